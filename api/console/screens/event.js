// One event or draft of a session.
import { badge, bytes, json, h, isTooLarge, muted, redraw, shorten, time } from '../kit.js'

const PREVIEW_LENGTH = 200

/** @type {WeakMap<SessionEvent, { asJson: boolean, shape: Child }>} Events do not change, so each is described once. */
const described = new WeakMap()
/** @type {WeakSet<SessionEvent>} */
const opened = new WeakSet()

/** @param {unknown} value @param {string} name @returns {unknown} */
const memberOf = (value, name) => (typeof value === 'object' && value ? Reflect.get(value, name) : undefined)
/** @param {unknown} value */
const isString = value => typeof value === 'string'

/** @param {unknown} data */
function textOf(data) {
	const whole = [data, memberOf(data, 'content'), memberOf(data, 'text')].find(isString)
	const lists = [memberOf(data, 'content'), memberOf(data, 'parts')].filter(Array.isArray)
	const texts = lists.map(list => list.map(it => memberOf(it, 'text')).filter(isString))
	return whole ?? texts.find(it => it.length > 0)?.join('\n')
}

/** `text` is undefined unless the event is a message. @param {SessionEvent} event */
export function messageOf(event) {
	const data = isTooLarge(event.data) ? null : JSON.parse(event.data)
	const role = memberOf(data, 'role')
	return { role: isString(role) ? role : event.type, text: textOf(data), isError: Boolean(memberOf(data, 'error')) }
}

/** The JSON is made when it is opened, which keeps the page small. @param {SessionEvent} event @param {boolean} asJson */
function body(event, asJson) {
	const { role, text, isError } = messageOf(event)
	if (text !== undefined && !asJson) return h('div.message', { class: role === 'user' && 'own' }, h('p', role), h('pre', text))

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
