// The small pieces that screens are made of.
import { exact, fromInput, h, spellings } from '../core/dom.js'
import { clock, percent, shorten } from '../core/format.js'
import { health } from '../core/health.js'
import { go, linkTo, linkWith } from '../core/route.js'
import { icon } from './icons.js'

export const QUOTA_WARNING = 0.85
/** The length of a list that the node sorts. */
export const RANKED = 100

/** @type {Fn.heading} */
export const heading = (title, detail, ...tools) =>
	h('div.heading', h('div', h('h1', { tabindex: -1 }, title), h('p.muted', detail)), h('div.tools', tools))

/** @type {Fn.card} */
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
/** @type {Fn.link} */
export const link = (screen, params, text) => h('a', { href: linkTo(screen, params) }, text)
/** @param {Child} label @param {() => unknown} onclick */
export const button = (label, onclick, style = '') => h('button', { type: 'button', class: style, onclick }, label)

/** @type {Fn.facts} */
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

/** @type {Fn.switcher} */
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

/** @type {Fn.choice} */
export const choice = (label, name, value, options) =>
	h(
		'label', h('span', label),
		h(
			'select', { name, value },
			options.map(([it, text]) => h('option', { value: it }, text))
		)
	)

/** @type {Fn.filter} */
export const filter = (label, name, value = '') => field(label, { name, value: exact(value) })

/** @type {Fn.spelled} */
export function spelled(param, probe, text = '') {
	const all = spellings(text)
	const [first = text, ...others] = all.filter(it => all.length > 1 && probe(it).data?.items.length)
	return [first, others.map(it => h('p', 'This spelling has matches too: ', h('a', { href: linkWith({ [param]: it, cursor: null }) }, h('code', exact(it)))))]
}

/** @type {Fn.filters} */
export function filters(...fields) {
	/** @param {Values} values */
	function search(values) {
		const params = Object.entries(values).map(([name, text]) => [name, fromInput(text)])
		go(linkWith({ ...Object.fromEntries(params), cursor: null }))
	}
	return h('form.filters', { onsubmit: submitTo(search) }, fields, h('button', 'Search'))
}

/** @type {Fn.errorMessage} */
export const errorMessage = (error, length = Infinity) => error?.message && h('pre.detail', shorten(String(error.message).trim(), length))

/** @type {Fn.commandLine} */
export const commandLine = text => h('code.command', text.split(/( +)/).map((it, i) => (i % 2 ? it : h('span', it))))

/** @type {Fn.empty} */
export const empty = (title, text, ...commands) =>
	h('div.empty', h('p', h('b', title)), text && h('p.muted', text), commands.map(commandLine))

/** @type {Fn.gapIn} */
export function gapIn(...sources) {
	const missing = new Set(sources.flatMap(it => it.data?.missing ?? []))
	if (sources.some(it => !it.data)) return 'Not everything could be read.'
	if (missing.size > 0) return `${[...missing].join(', ')} did not respond.`
	return sources.some(({ data }) => data?.next_cursor || (data?.total ?? 0) > RANKED) && 'Only a part was examined.'
}

/** @type {Fn.absence} */
export function absence(claim, ...sources) {
	const gap = gapIn(...sources)
	return gap ? empty('No match so far', gap) : claim
}

/** @type {Fn.callout} */
export const callout = (tone, title, ...body) => h('div.callout', { class: tone }, h('b', title), h('div', body))

/** @param {Child} message */
export const errorText = message => h('p.error', { role: 'alert' }, icon('bad'), h('span', message))

/** @type {Fn.loaded} */
export function loaded({ data, failure }, describe) {
	const isExplained = data !== undefined && (failure?.status === 0 || health.state !== 'live')
	return [
		failure && !isExplained && errorText([failure.message, failure.type && muted(` (${failure.status} ${failure.type})`)]),
		data === undefined ? !failure && h('p.loading', 'Loading…') : describe(data)
	]
}
