// The steps and waits of one task, oldest first. A value is read when it is opened.
import { PAGE_SIZE, bodyOf, button, get, h, json, keep, loaded, pathIn, read, readWith, redraw, time } from '../kit.js'

const OUTCOMES = { done: ['good', 'done'], failed: ['bad', 'failed'], waiting: ['info', 'waiting'], timed_out: ['grey', 'timed out'] }

/** A task has at most 2000, and the API orders them by name. @param {string} path @returns {Promise<[StepRecord[], Response]>} */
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
	const set = (/** @type {Partial<typeof state>} */ changes) => () => {
		Object.assign(state, changes)
		redraw()
	}
	const row = (/** @type {StepRecord} */ record) => {
		const { kind, name, seq, status, error } = record
		const isOpen = state.open === seq
		return h(
			'li', { class: OUTCOMES[status][0], key: seq },
			h('div', h('span', kind === 'wait' && 'Wait for ', h('code', name), `: ${OUTCOMES[status][1]}`), time(record.ended_at ?? record.created_at)),
			error && [h('p.detail', h('span.fault', error.type)), h('pre.detail', error.message)],
			status === 'done' && button(isOpen ? 'Hide value' : 'Show value', set({ open: isOpen ? 0 : seq }), 'plain'),
			isOpen && valueOf(path, record)
		)
	}
	return loaded(readWith(path, () => fetchAll(path)), records => [
		records.length > state.shown && button('Show earlier steps', set({ shown: state.shown * 4 })),
		h('ol.history.steps', records.slice(-state.shown).map(row))
	])
}
