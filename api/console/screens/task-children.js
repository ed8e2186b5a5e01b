// The children of one task, in pages and by status. The failed ones come first.
import { button, choice, h, keep, loaded, number, pathIn, readPage, redraw, section, valuesOf } from '../kit.js'
import { STATUSES, statusBadge, taskLink } from './task-words.js'

const FILTERS = [['', 'Any'], ...Object.entries(STATUSES).map(([status, [, name]]) => [status, name])]

/** @param {Task} task */
const row = task => h('li', { class: STATUSES[task.status][0], key: task.id }, h('div', taskLink(task.id), statusBadge(task)))

/** @param {string} ns @param {Task} task */
export function childList(ns, { id, children }) {
	const state = keep(`children ${ns} ${id}`, () => ({ status: '', cursor: '' }))
	const readChildren = (/** @type {Params} */ params) => readPage('tasks', { parent: id, ...params }, pathIn(ns))
	const show = (/** @type {Partial<typeof state>} */ changes) => {
		Object.assign(state, changes)
		redraw()
	}
	const newest = readChildren({}).data
	if (!newest?.items.length) return null
	const hasPages = Boolean(newest.next_cursor)
	const failed = hasPages && !state.status && !state.cursor ? readChildren({ status: 'failed' }).data : undefined

	/** @param {Page<Task>} page */
	function rows({ items, next_cursor }) {
		const first = failed?.items ?? items.filter(it => it.status === 'failed')
		const all = [...first, ...items.filter(it => !first.some(({ id }) => id === it.id))]
		return [
			failed?.next_cursor && h('p.detail', 'More may have failed. Choose that status to see all.'),
			all.length > 0 ? h('ol.history.children', all.map(row)) : h('p.muted', next_cursor ? 'No match so far.' : 'No match.'),
			(state.cursor || next_cursor) && h(
				'div.tools',
				state.cursor && button('First page', () => show({ cursor: '' })),
				next_cursor && button(all.length > 0 ? 'Next page' : 'Keep searching', () => show({ cursor: next_cursor }))
			)
		]
	}

	const oninput = (/** @type {Event} */ event) => show({ status: valuesOf(event).status, cursor: '' })
	return section(
		'Children', h('p.detail', `${number(children)} unfinished. Failed ones come first, then the newest.`),
		hasPages && h('form', { oninput }, choice('Status', 'status', state.status, FILTERS)),
		loaded(readChildren(state), rows)
	)
}
