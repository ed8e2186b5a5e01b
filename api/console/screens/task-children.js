// The children of one task, in pages and by status. The failed ones come first.
import { absence, button, choice, currentRoute, go, h, linkWith, loaded, number, readIn, section, valuesOf } from '../kit.js'
import { STATUSES, statusBadge, taskLink } from './task-words.js'

const FILTERS = [['', 'Any'], ...Object.entries(STATUSES).map(([status, [, name]]) => [status, name])]

/** @param {Task} task */
const row = task => h('li', { class: STATUSES[task.status][0], key: task.id }, h('div', taskLink(task.id), statusBadge(task)))

/** @param {string} ns @param {Task} task */
export function childList(ns, { id, children }) {
	const { 'task.status': status = '', 'task.cursor': cursor } = currentRoute().params
	const readChildren = (/** @type {Params} */ params) => readIn(ns, 'tasks', { parent: id, ...params })
	const show = (/** @type {string} */ status, cursor = '') => go(linkWith({ 'task.status': status, 'task.cursor': cursor }))
	const newest = readChildren({}).data
	if (!newest?.items.length) return null
	const hasPages = Boolean(newest.next_cursor)
	const failed = hasPages && !status && !cursor ? readChildren({ status: 'failed' }).data : undefined
	const reading = readChildren({ status, cursor })

	/** @param {Page<Task>} page */
	function rows({ items, next_cursor }) {
		const first = failed?.items ?? items.filter(it => it.status === 'failed')
		const all = [...first, ...items.filter(it => !first.some(({ id }) => id === it.id))]
		return [
			failed?.next_cursor && h('p.detail', 'More may have failed. Choose that status to see all.'),
			all.length > 0 ? h('ol.history.children', all.map(row)) : absence(h('p.muted', 'No match.'), reading),
			(cursor || next_cursor) && h(
				'div.tools',
				cursor && button('First page', () => show(status)),
				next_cursor && button(all.length > 0 ? 'Next page' : 'Keep searching', () => show(status, next_cursor))
			)
		]
	}

	const oninput = (/** @type {Event} */ event) => show(valuesOf(event).status)
	return section(
		'Children', h('p.detail', `${number(children)} unfinished. Failed ones come first, then the newest.`),
		(hasPages || status) && h('form', { oninput }, choice('Status', 'status', status, FILTERS)),
		loaded(reading, rows)
	)
}
