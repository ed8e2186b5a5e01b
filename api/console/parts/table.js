// Tables, which show the present, and lists in pages, whose rows keep their places while new ones wait behind a button.
import { h } from '../core/dom.js'
import { count, number } from '../core/format.js'
import { currentRoute, linkWith } from '../core/route.js'
import { keep, redraw } from '../core/view.js'
import { absence, button, card, empty, loaded } from './widgets.js'

/** A table with more columns needs a wider card (styles/parts.css). */
const FEW_COLUMNS = 5

/** @type {Fn.table} */
export function table(rows, { id, columns, selected, style }) {
	const shown = columns.filter(it => it !== false)
	const titles = shown.map(([title, , style]) => h('th', { scope: 'col', class: style }, title))
	const body = rows.map(row => {
		const cells = shown.map(([title, cell, style]) => h('td', { class: style, 'data-label': title }, cell(row)))
		return h('tr', { key: id(row), class: id(row) === selected && 'selected' }, cells)
	})
	return h('div.rows', { class: shown.length > FEW_COLUMNS && 'many' }, h('table', { class: style }, h('thead', h('tr', titles)), h('tbody', body)))
}

/**
 * The page to show, and a button for the rows that are held back. The user's own changes are shown at once.
 * Held rows keep their own cursor, so that the next page continues after them.
 * @type {Fn.steady}
 */
function steady({ key, data, changes }, id) {
	const { items: latest = [], next_cursor } = data ?? {}
	const state = keep(`rows ${key}`, () => ({ rows: latest, next: next_cursor, changes }))
	const byId = new Map(latest.map(row => [id(row), row]))
	const takesAll = state.changes !== changes || state.rows.length === 0
	state.rows = takesAll ? latest : state.rows.map(row => byId.get(id(row)) ?? row)
	state.changes = changes
	const stayed = state.rows.filter(row => byId.has(id(row))).length
	const [added, removed] = [latest.length - stayed, state.rows.length - stayed]
	const isMoved = state.rows.some((row, i) => id(row) !== (latest[i] && id(latest[i])))
	const label = added ? `${number(added)} new` : removed ? `${number(removed)} gone` : isMoved && 'New order'
	if (!label) state.next = next_cursor
	function takeAll() {
		state.rows = []
		redraw()
	}
	return { rows: state.rows, next: state.next, news: label && button(label, takeAll, 'news') }
}

/** @type {Fn.pageOf} */
export function pageOf({ data, ...reading }, size, nameOf) {
	const { cursor } = currentRoute().params
	const all = data?.items ?? []
	const start = cursor ? all.findLastIndex((it, i) => nameOf(it, i) === cursor) + 1 || all.length : 0
	const end = start + size
	const page = data && { ...data, items: all.slice(start, end), next_cursor: end < all.length ? nameOf(all[end - 1], end - 1) : null }
	return { ...reading, key: `${reading.key} ${cursor}`, data: page }
}

/** @type {Fn.list} */
export function list(title, reading, layout) {
	const { cursor } = currentRoute().params
	const { rows, next, news } = steady(reading, layout.id)
	const first = cursor && h('a.button', { href: linkWith({ cursor: null }) }, 'First page')
	const onward = next && h('a.button', { href: linkWith({ cursor: next }) }, rows.length ? 'Next page' : 'Keep searching')
	return card(
		title,
		[news, layout.tools],
		loaded(reading, () => (rows.length > 0 ? table(rows, layout) : cursor && !next ? empty('No more rows', '') : absence(layout.none, reading))),
		(first || onward) && h('footer', h('span.muted', count(rows.length, 'row')), h('div.tools', first, onward))
	)
}
