// The small pieces that screens are made of.
import { exact, fromInput, h } from '../core/dom.js'
import { clock, percent, shorten } from '../core/format.js'
import { health } from '../core/health.js'
import { go, linkTo, linkWith } from '../core/route.js'
import { icon } from './icons.js'

export const QUOTA_WARNING = 0.85

/** @param {Child} title @param {Child} detail @param {Child[]} tools */
export const heading = (title, detail, ...tools) =>
	h('div.heading', h('div', h('h1', { tabindex: -1 }, title), h('p.muted', detail)), h('div.tools', tools))

/** @param {string} title @param {Child} tools @param {Child[]} body */
export const card = (title, tools, ...body) =>
	h('section.card', h('header', h('h2', title), h('div.tools', tools)), body)

/** @param {string} title @param {Child[]} body */
export const section = (title, ...body) => h('section', h('h2', title), body)

/** @param {Child} text */
export const muted = text => h('span.muted', text)
/** @param {string} tone @param {string} text */
export const badge = (tone, text) => h('span.badge', { class: tone }, text)
/** @param {string} tone @param {Child} text */
export const dot = (tone, text) => h('span.dot', { class: tone }, text)
/** @param {string} at */
export const time = at => h('time', { datetime: at, title: `${at.slice(0, -1).replace('T', ' ')} UTC` }, clock(at))
/** @param {string} screen @param {Params} params @param {Child} text */
export const link = (screen, params, text) => h('a', { href: linkTo(screen, params) }, text)
/** @param {Child} label @param {() => unknown} onclick */
export const button = (label, onclick, style = '') => h('button', { type: 'button', class: style, onclick }, label)

/** Names and values; those without a value are left out. @param {[string, Child][]} pairs */
export const facts = pairs =>
	h(
		'dl',
		pairs.map(([name, value]) => (value || value === 0) && [h('dt', name), h('dd', value)])
	)

/** @param {number | null} fraction */
export function meter(fraction) {
	if (fraction === null) return null
	const used = h('rect', { class: fraction > QUOTA_WARNING ? 'warn' : 'info', width: `${Math.min(1, fraction) * 100}%` })
	return h('span.meter', h('svg', { 'aria-hidden': 'true' }, used), h('span', percent(fraction)))
}

/** @param {string} style @param {string} label @param {[Child, Params, boolean][]} choices */
export const switcher = (style, label, choices) =>
	h(
		'nav', { class: style, 'aria-label': label },
		choices.map(([text, params, isOn]) => h('a', { href: linkWith(params), 'aria-current': isOn && 'true' }, text))
	)

/** @param {Event} event Of a form. */
export const valuesOf = ({ currentTarget: form }) =>
	/** @type {Values} */ (Object.fromEntries(new FormData(/** @type {HTMLFormElement} */ (form))))

/** @param {(values: Values) => unknown} take */
export const submitTo = take => (/** @type {SubmitEvent} */ event) => {
	event.preventDefault()
	take(valuesOf(event))
}

/** @param {Child} label @param {Props} props */
export const field = (label, props) =>
	h('label', h('span', label), h('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...props }))

/** @param {string} label @param {string} name @param {string} value @param {string[][]} options Values with their texts. */
export const choice = (label, name, value, options) =>
	h(
		'label', h('span', label),
		h(
			'select', { name, value },
			options.map(([it, text]) => h('option', { value: it }, text))
		)
	)

/** A text field for `filters`. @param {string} label @param {string} name */
export const filter = (label, name, value = '') => field(label, { name, value: exact(value) })

/** A form whose values become parameters of the screen. @param {Child[]} fields */
export function filters(...fields) {
	/** @param {Values} values */
	function search(values) {
		const params = Object.entries(values).map(([name, text]) => [name, fromInput(text)])
		go(linkWith({ ...Object.fromEntries(params), cursor: null }))
	}
	return h('form.filters', { onsubmit: submitTo(search) }, fields, h('button', 'Search'))
}

/** The message of a task's error, with its line breaks. @param {{ message?: string | null } | null | undefined} error */
export const errorMessage = (error, length = Infinity) => error?.message && h('pre.detail', shorten(String(error.message).trim(), length))

/** Each word is a block, so that no line ends within a flag. @param {string} text */
export const commandLine = text => h('code.command', text.split(/( +)/).map((it, i) => (i % 2 ? it : h('span', it))))

/** @param {string} title @param {Child} text @param {string[]} commands Those that would fill the screen. */
export const empty = (title, text, ...commands) =>
	h('div.empty', h('p', h('b', title)), text && h('p.muted', text), commands.map(commandLine))

/** @param {string} tone @param {Child} title @param {Child[]} body */
export const callout = (tone, title, ...body) => h('div.callout', { class: tone }, h('b', title), h('div', body))

/** @param {Child} message */
export const errorText = message => h('p.error', { role: 'alert' }, icon('bad'), h('span', message))

/**
 * The data of a reading, or why there is none. That the node is gone is said once, at the top of the page.
 * @template T @param {Outcome<T>} reading @param {(data: T) => Child} describe
 */
export function loaded({ data, failure }, describe) {
	const isExplained = data !== undefined && (failure?.status === 0 || health.state !== 'live')
	return [
		failure && !isExplained && errorText([failure.message, failure.type && muted(` (${failure.status} ${failure.type})`)]),
		data === undefined ? !failure && h('p.loading', 'Loading…') : describe(data)
	]
}
