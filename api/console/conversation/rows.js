// The rows of a session: its events, as messages or as JSON, and its drafts.
import { MAX_SHOWN_BYTES, badge, button, bytes, h, isTooLarge, json, muted, number, oneLine, redraw, shorten, time } from '../kit.js'
import { answersIn } from './draft.js'
import { withFurtherParts } from './further-parts.js'
import { AWAITING, errorOf, isString, messageOf } from './message.js'

const PREVIEW_LENGTH = 200
const OWN_ROLES = ['user', 'human', 'question']

/** @type {WeakMap<SessionEvent, EventRow>} */
const rows = new WeakMap()

/** @param {SessionEvent} event @returns {EventRow} */
function rowOf(event) {
	const known = rows.get(event)
	if (known) return known
	const data = JSON.parse(event.data)
	const removes = event.type === 'messages_removed' ? [data].flat().filter(isString) : []
	const row = { message: messageOf(event, data), isError: errorOf(data) !== undefined, removes }
	rows.set(event, row)
	return row
}

/** @param {EventRow} row @param {Partial<EventRow>} changes */
function change(row, changes) {
	Object.assign(row, changes, { drawn: undefined })
	redraw()
}

/** @type {Fn.partRow} */
function partRow(part, length, isPast = false) {
	if (part.kind === 'tool') return h('div.call', muted('Tool'), h('code', part.name), part.states.map(it => (isPast && it === AWAITING ? badge('grey', 'Approval requested') : badge(...it))))
	if (part.kind === 'other') {
		const image = part.image && h('img', { src: part.image, alt: part.text, loading: 'lazy' })
		return [h('div.attachment', muted(part.label), h('code', shorten(part.text ?? '', PREVIEW_LENGTH))), image]
	}
	const text = h('pre', shorten(part.text, length))
	if (part.kind === 'text') return text
	return part.kind === 'error' ? h('div.aside.bad', h('p', 'Error'), text) : h('div.aside.grey', h('p', 'Reasoning'), text)
}

/** @type {Fn.bubble} */
function bubble(event, row, { role, parts, ending }, isPast) {
	const length = row.isWhole ? Infinity : MAX_SHOWN_BYTES
	const longest = parts.reduce((most, it) => Math.max(most, 'text' in it ? (it.text?.length ?? 0) : 0), 0)
	const isPlain = parts.length > 0 && parts.every(it => it.kind === 'text' || it.kind === 'reasoning')
	return h(
		'div.message', { class: OWN_ROLES.includes(role) && 'own' }, h('p', role, ending && [' ', badge('warn', ending)]),
		parts.length > 0 ? parts.map(it => partRow(it, length, isPast)) : h('span.detail', 'No text'),
		longest > length && button(`Show all ${number(longest)} characters`, () => change(row, { isWhole: true }), 'link'),
		!isPlain && details(event, row, muted('JSON'))
	)
}

/** The JSON is made when it is opened, which keeps the page small. @type {Fn.details} */
function details(event, row, summary) {
	const ontoggle = (/** @type {Event} */ { target }) => change(row, { isOpen: /** @type {HTMLDetailsElement} */ (target).open })
	return h('details', { ontoggle }, h('summary', summary), row.isOpen && json(`event-${event.seq}`, event.data))
}

/** @type {Fn.asData} */
function asData(event, row, note) {
	const preview = isTooLarge(event.data) ? bytes(new Blob([event.data]).size) : shorten(event.data, PREVIEW_LENGTH)
	return details(event, row, [badge('', event.type), note && muted(note), h('code', { class: row.isError && 'fault' }, preview)])
}

/**
 * A message is shown at the place of its first version, with the contents of its last. The other versions, and a
 * message that was removed, get a note instead.
 * @param {SessionEvent[]} events
 */
function versionsOf(events) {
	/** @type {Map<string | undefined, SessionEvent>} By the id of a message. */
	const firsts = new Map()
	/** @type {Map<SessionEvent, SessionEvent | string>} The last version, or the note. */
	const shown = new Map()
	for (const event of events) {
		const { message, removes } = rowOf(event)
		const first = firsts.get(message?.id)
		shown.set(event, first ? `updates #${first.seq}` : event)
		if (first) shown.set(first, event)
		else if (message?.id) firsts.set(message.id, event)
		for (const id of removes) {
			const removed = firsts.get(id)
			if (removed) shown.set(removed, `removed by #${event.seq}`)
			firsts.delete(id)
		}
	}
	return shown
}

/** @type {Fn.eventRows} */
export const eventRows = (ns, session, events, asJson, isPast) =>
	[...versionsOf(events)].map(([event, version]) => {
		const row = rowOf(event)
		const [last, note] = isString(version) ? [event, version] : [version]
		const message = asJson || note ? null : (withFurtherParts(ns, session, last) ?? rowOf(last).message)
		if (row.drawn?.message !== message || row.drawn.note !== note || row.drawn.isPast !== isPast) {
			const body = message ? bubble(last, row, message, isPast) : asData(event, row, note)
			row.drawn = { message, note, isPast, shape: h('li', { key: event.seq }, h('span.seq', event.seq), body, time(event.created_at)) }
		}
		return row.drawn.shape
	})

/** A draft lacks the name of a call that was approved in an earlier message. @param {Part} part @param {SessionEvent[]} events */
function withName(part, events) {
	if (part.kind !== 'tool' || part.name) return part
	const calls = events.flatMap(it => rowOf(it).message?.parts ?? []).filter(it => it.kind === 'tool')
	return { ...part, name: calls.findLast(it => it.id === part.id)?.name ?? '' }
}

/** @type {Fn.draftRows} */
export const draftRows = (drafts, events) =>
	answersIn(drafts).map(({ id, parts }) => {
		const title = h('p', badge('dot info', 'Draft'), ' ', muted('being written'))
		const body = parts.length > 0 ? parts.map(it => partRow(withName(it, events), Infinity)) : h('span.detail', 'No text yet')
		return h('li', { key: `draft ${id}` }, h('span.seq'), h('div.message.draft', title, body))
	})

/** For screen readers. @param {SessionEvent} event */
export function spoken(event) {
	const { role = event.type, parts = [] } = rowOf(event).message ?? {}
	const text = parts.flatMap(it => (it.kind === 'text' || it.kind === 'error' ? it.text : [])).join(' ')
	return `${role}: ${oneLine(shorten(text, 300)) || `event ${event.seq}`}`
}
