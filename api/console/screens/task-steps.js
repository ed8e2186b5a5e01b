// The steps and waits of one task, oldest first. A value is read when it is opened.
import { PAGE_SIZE, bodyOf, button, errorMessage, get, h, json, keep, loaded, pathIn, read, readWith, redraw, time } from '../kit.js'

const OUTCOMES = { done: ['good', 'done'], failed: ['bad', 'failed'], waiting: ['info', 'waiting'], timed_out: ['grey', 'timed out'] }

// The clients store their own data in records with these names.
const OWN = '$holdfast/'
const FAILURE = `${OWN}failure/`
// Each failure needs a request, because only its value names the step.
const NEWEST_FAILURES = 100

/** @typedef {{ step?: string, error?: StepRecord['error'], final?: boolean, discarded?: boolean }} FailureNote */
/** @typedef {StepRecord & { failures: (StepRecord & FailureNote)[], isMissing?: boolean }} Entry */

/** A task has at most 4000, and the API orders them by name. @param {string} path @returns {Promise<[StepRecord[], Response]>} */
async function fetchAll(path) {
	/** @type {StepRecord[]} */
	const records = []
	for (let cursor; ; ) {
		const response = await get(path, { limit: 500, cursor })
		/** @type {Page<StepRecord>} */
		const page = await bodyOf(response)
		records.push(...page.items)
		cursor = page.next_cursor
		if (!cursor) return [records.sort((a, b) => a.seq - b.seq), response]
	}
}

/**
 * The handler's records with their failures. A step that has only failed stands at its first failure.
 * @param {string} path @param {Map<string, FailureNote>} notes Those already read. @returns {Promise<[Entry[], Response]>}
 */
async function fetchEntries(path, notes) {
	const [records, response] = await fetchAll(path)
	/** @type {Map<string, Entry>} */
	const entries = new Map(records.filter(it => !it.name.startsWith(OWN)).map(it => [`${it.kind} ${it.name}`, { ...it, failures: [] }]))
	for (const record of records.filter(it => it.name.startsWith(FAILURE)).slice(-NEWEST_FAILURES)) {
		if (!notes.has(record.name)) {
			/** @type {Page<StepRecord>} */
			const page = await bodyOf(await get(path, { kind: 'step', name: record.name, values: 'true' }))
			notes.set(record.name, Object(JSON.parse(page.items[0]?.value ?? 'null')))
		}
		const { step, error, final, discarded } = notes.get(record.name) ?? {}
		if (typeof step !== 'string') continue
		const entry = entries.get(`step ${step}`) ?? { ...record, name: step, isMissing: true, failures: [] }
		entry.failures.push({ ...record, error: error ?? null, final, discarded })
		entries.set(`step ${step}`, entry)
	}
	return [[...entries.values()].sort((a, b) => a.seq - b.seq), response]
}

/** @param {StepRecord['error']} error @param {string} lead */
const errorOf = (error, lead = '') => [
	h('p.detail', lead, h('span.fault', String(error?.type ?? 'No type'))), errorMessage(error)
]

/** @param {Entry['failures'][number]} failure */
const failureOf = ({ error, final, discarded }) => errorOf(error, discarded ? 'Response discarded: ' : final ? 'Failed for good: ' : 'Failed: ')

/** @param {string} path @param {StepRecord} record */
function valueOf(path, { kind, name, seq }) {
	/** @type {List<StepRecord>} */
	const reading = read(path, { kind, name, values: 'true' })
	return loaded(reading, ({ items }) => json(`step-${seq}`, items[0]?.value ?? 'null'))
}

/** @param {string} ns @param {string} id */
export function stepList(ns, id) {
	const path = pathIn(ns, 'tasks', id, 'steps')
	const state = keep(`steps ${path}`, () => ({ shown: PAGE_SIZE, open: 0 }))
	/** @type {Map<string, FailureNote>} */
	const notes = keep(`failures ${path}`, () => new Map())
	const set = (/** @type {Partial<typeof state>} */ changes) => () => {
		Object.assign(state, changes)
		redraw()
	}
	const row = (/** @type {Entry} */ record) => {
		const { kind, name, seq, status, error, failures, isMissing } = record
		const [tone, outcome] = isMissing ? ['bad', 'no result'] : OUTCOMES[status]
		const isOpen = state.open === seq
		return h(
			'li', { class: tone, key: seq },
			h('div', h('span', kind === 'wait' && 'Wait for ', h('code', name), `: ${outcome}`), time(record.ended_at ?? record.created_at)),
			failures.map(failureOf),
			error && !failures.at(-1)?.final && errorOf(error),
			status === 'done' && !isMissing && button(isOpen ? 'Hide value' : 'Show value', set({ open: isOpen ? 0 : seq }), 'link'),
			isOpen && valueOf(path, record)
		)
	}
	return loaded(readWith(path, () => fetchEntries(path, notes)), records => [
		records.length > state.shown && button('Show earlier steps', set({ shown: state.shown * 4 })),
		h('ol.history.steps', records.slice(-state.shown).map(row))
	])
}
