// The steps and waits of one task, oldest first. A value is read when it is opened.
import {
	PAGE_SIZE, button, currentRoute, errorMessage, getAll, getBody, go, h, json, keep, linkWith, loaded, pathIn, read, readWith, redraw, time
} from '../kit.js'

const OUTCOMES = { done: ['good', 'done'], failed: ['bad', 'failed'], waiting: ['info', 'waiting'], timed_out: ['grey', 'timed out'] }

// The clients store their own data in records with these names.
const OWN = '$holdfast/'
const FAILURE = `${OWN}failure/`
const CHILDREN = `${OWN}children/`
// Each failure needs a request, because only its value names the step.
const NEWEST_FAILURES = 100

/** The handler's records with their failures. A step that has only failed stands at its first failure. @type {Fn.fetchEntries} */
async function fetchEntries(path, notes) {
	/** @type {[Page<StepRecord>, Response]} A task has at most 4000, and the API orders them by name. */
	const [{ items }, response] = await getAll(path)
	const records = items.sort((a, b) => a.seq - b.seq)
	const failures = records.filter(it => it.name.startsWith(FAILURE))
	/** @type {Map<string, StepEntry>} */
	const entries = new Map(records.filter(it => !it.name.startsWith(OWN)).map(it => [`${it.kind} ${it.name}`, { ...it, failures: [] }]))
	for (const record of failures.slice(-NEWEST_FAILURES)) {
		if (!notes.has(record.name)) {
			/** @type {Page<StepRecord>} */
			const page = await getBody(path, { kind: 'step', name: record.name, values: 'true' })
			notes.set(record.name, Object(JSON.parse(page.items[0]?.value ?? 'null')))
		}
		const { step, error, final, discarded } = notes.get(record.name) ?? {}
		if (typeof step !== 'string') continue
		const entry = entries.get(`step ${step}`) ?? { ...record, name: step, isMissing: true, failures: [] }
		entry.failures.push({ ...record, error: error ?? null, final, discarded })
		entries.set(`step ${step}`, entry)
	}
	const hasOutcomes = records.some(it => it.name.startsWith(CHILDREN))
	return [{ entries: [...entries.values()].sort((a, b) => a.seq - b.seq), failures: failures.length, hasOutcomes }, response]
}

/** @param {string} path */
function readSteps(path) {
	const notes = keep(`failures ${path}`, () => new Map())
	return readWith(path, () => fetchEntries(path, notes))
}

/** @type {Fn.hasStoredOutcomes} */
export function hasStoredOutcomes(ns, { id, parent, steps }) {
	/** @type {List<StepRecord> | undefined} */
	const own = parent ? read(pathIn(ns, 'tasks', parent, 'steps'), { kind: 'step', name: CHILDREN + id.replace(/-\d+$/, '/0') }) : undefined
	return Boolean(own?.data?.items.length || (steps && readSteps(pathIn(ns, 'tasks', id, 'steps')).data?.hasOutcomes))
}

/** @param {StepRecord['error']} error @param {string} lead */
const errorOf = (error, lead = '') => [
	h('p.detail', lead, h('span.fault', String(error?.type ?? 'No type'))), errorMessage(error)
]

/** @param {StepEntry['failures'][number]} failure */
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
	const shown = Number(currentRoute().params['task.steps']) || PAGE_SIZE
	const state = keep(`steps ${path}`, () => ({ open: 0 }))
	const open = (/** @type {number} */ seq) => () => {
		state.open = seq
		redraw()
	}
	const row = (/** @type {StepEntry} */ record) => {
		const { kind, name, seq, status, error, failures, isMissing } = record
		const [tone, outcome] = isMissing ? ['bad', 'no result'] : OUTCOMES[status]
		const isOpen = state.open === seq
		return h(
			'li', { class: tone, key: seq },
			h('div', h('span', kind === 'wait' && 'Wait for ', h('code', name), `: ${outcome}`), time(record.ended_at ?? record.created_at)),
			failures.map(failureOf),
			error && !failures.at(-1)?.final && errorOf(error),
			status === 'done' && !isMissing && button(isOpen ? 'Hide value' : 'Show value', open(isOpen ? 0 : seq), 'link'),
			isOpen && valueOf(path, record)
		)
	}
	return loaded(readSteps(path), ({ entries, failures }) => [
		failures > NEWEST_FAILURES && h('p.detail', `Only the newest ${NEWEST_FAILURES} of ${failures} failures are shown.`),
		entries.length > shown && button('Show earlier steps', () => go(linkWith({ 'task.steps': shown * 4 }))),
		h('ol.history.steps', entries.slice(-shown).map(row))
	])
}
