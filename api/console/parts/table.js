// Tables, and lists in pages. Rows keep their places while they are updated; new ones wait behind a button.
import { h } from '../core/dom.js'
import { count, number } from '../core/format.js'
import { currentRoute, linkWith } from '../core/route.js'
import { keep, redraw } from '../core/view.js'
import { button, card, empty, loaded } from './widgets.js'

/** @template Row @param {Row[]} rows @param {Layout<Row>} layout */
export function table(rows, { id, columns, selected, style }) {
	const shown = columns.filter(it => it !== false)
	const cells = (/** @type {Row} */ row) => shown.map(([title, cell, style]) => h('td', { class: style, 'data-label': title }, cell(row)))
	return h(
		'table', { class: style },
		h(
			'thead',
			h(
				'tr',
				shown.map(([title, , style]) => h('th', { scope: 'col', class: style }, title))
			)
		),
		h(
			'tbody',
			rows.map(row => h('tr', { key: id(row), class: id(row) === selected && 'selected' }, cells(row)))
		)
	)
}

/**
 * The rows to show, and a button for those that are held back. The user's own changes are shown at once.
 * @template Row @param {string} key @param {Row[]} latest @param {(row: Row) => string} id
 * @param {number} changes See Reading. @param {boolean} holds
 */
function steady(key, latest, id, changes, holds) {
	const state = keep(`rows ${key}`, () => ({ rows: latest, changes }))
	const byId = new Map(latest.map(row => [id(row), row]))
	const takesAll = !holds || state.changes !== changes || state.rows.length === 0
	state.rows = takesAll ? latest : state.rows.map(row => byId.get(id(row)) ?? row)
	state.changes = changes
	const stayed = state.rows.filter(row => byId.has(id(row))).length
	const [added, removed] = [latest.length - stayed, state.rows.length - stayed]
	const isMoved = state.rows.some((row, i) => row !== latest[i])
	const label = added ? `${number(added)} new` : removed ? `${number(removed)} gone` : isMoved && 'New order'
	function takeAll() {
		state.rows = []
		redraw()
	}
	return { rows: state.rows, news: label && button(label, takeAll, 'news') }
}

/**
 * For a card that describes the present: its rows are held only while the pointer is over it.
 * @template Row @param {string} title Of the card. @param {Row[]} latest @param {(row: Row) => string} id
 */
export const steadyUnderPointer = (title, latest, id, changes = 0) =>
	steady(title, latest, id, changes, document.querySelector(`[data-card="${title}"]:hover`) !== null)

/**
 * A card with one page of a list. The cursor is in the URL.
 * @template Row @param {string} title @param {ListState<Row>} reading
 * @param {ListLayout<Row>} layout
 */
export function list(title, reading, layout) {
	const { cursor } = currentRoute().params
	const { items = [], next_cursor: next } = reading.data ?? {}
	const { rows, news } = steady(reading.key, items, layout.id, reading.changes, true)
	const first = cursor && h('a.button', { href: linkWith({ cursor: null }) }, 'First page')
	const onward = next && h('a.button', { href: linkWith({ cursor: next }) }, rows.length ? 'Next page' : 'Keep searching')
	const nothing = next ? empty('No match so far', 'A node examines a limited number of rows for each page.') : layout.none
	return card(
		title,
		[news, layout.tools],
		loaded(reading, () => (rows.length > 0 ? table(rows, layout) : cursor && !next ? empty('No more rows', '') : nothing)),
		(first || onward) && h('footer', h('span.muted', count(rows.length, 'row')), h('div.tools', first, onward))
	)
}
