// One event or draft of a session.
import { badge, bytes, json, h, isTooLarge, muted, redraw, shorten, time } from '../kit.js'
import { isString, memberOf, messageOf } from './message.js'

const PREVIEW_LENGTH = 200

/** @type {WeakMap<SessionEvent, { asJson: boolean, shape: Child }>} Events do not change, so each is described once. */
const described = new WeakMap()
/** @type {WeakSet<SessionEvent>} */
const opened = new WeakSet()

/** @param {SessionEvent} event @param {boolean} asJson */
function body(event, asJson) {
	const { role, text, calls, isError } = messageOf(event)
	if (asJson || (text === undefined && calls.length === 0)) return details(event, isError)
	return h(
		'div.message', { class: role === 'user' && 'own' }, h('p', role),
		calls.map(({ name, states }) => h('div.call', muted('Tool'), h('code', name), states.map(([tone, label]) => badge(tone, label)))),
		text !== undefined && h('pre', text), calls.length > 0 && details(event, isError)
	)
}

/** The JSON is made when it is opened, which keeps the page small. @param {SessionEvent} event @param {boolean} isError */
function details(event, isError) {
	/** @param {Event} toggle */
	function ontoggle({ target }) {
		if (/** @type {HTMLDetailsElement} */ (target).open) opened.add(event)
		described.delete(event)
		redraw()
	}
	const preview = isTooLarge(event.data) ? bytes(new Blob([event.data]).size) : shorten(event.data, PREVIEW_LENGTH)
	return h(
		'details', { ontoggle },
		h('summary', badge('', event.type), h('code', { class: isError && 'fault' }, preview)),
		opened.has(event) && json(`event-${event.seq}`, event.data)
	)
}

/** @param {SessionEvent} event @param {boolean} asJson */
export function eventRow(event, asJson) {
	if (described.get(event)?.asJson !== asJson) {
		const shape = h('li', { key: event.seq }, h('span.seq', event.seq), body(event, asJson), time(event.created_at))
		described.set(event, { asJson, shape })
	}
	return described.get(event)?.shape
}

/** @param {string} id @param {unknown[]} parts */
export function draftRow(id, parts) {
	const text = parts.map(it => [it, memberOf(it, 'delta')].find(isString)).join('')
	const title = h('p', badge('dot info', 'Draft'), ' ', muted('being written, not stored yet'))
	return h('li', { key: `draft ${id}` }, h('span.seq'), h('div.message.draft', title, h('pre', text)))
}
