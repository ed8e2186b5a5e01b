// Commands of `holdfast`, quoted for the shell.
import { visible } from './dom.js'

/** @param {string} word */
export function quote(word) {
	if (/^[\w@%+=:,./-]+$/.test(word)) return word
	if (visible(word) === word) return `'${word.replaceAll("'", "'\\''")}'`
	const escaped = [...word].map(it =>
		visible(it) === it ? it.replace(/['\\]/, '\\$&') : [...new TextEncoder().encode(it)].map(octal).join('')
	)
	return `$'${escaped.join('')}'`
}

/** @param {number} byte */
const octal = byte => `\\${byte.toString(8).padStart(3, '0')}`

/** @type {Fn.command} */
export function command(ns, verb, operands = [], flags = {}) {
	const options = Object.entries(flags).flatMap(([name, value]) => {
		if (value === false || value == null) return []
		return value === true ? [`--${name}`] : [`--${name}`, String(value)]
	})
	const words = operands.some(it => it.startsWith('-')) ? [...options, '--', ...operands] : [...operands, ...options]
	return ['holdfast', ...(ns ? ['-n', quote(ns)] : []), verb, ...words.map(quote)].join(' ')
}
