// The panel that opens beside a list, or in its place if the window is narrow.
import { h } from '../core/dom.js'
import { linkWith } from '../core/route.js'
import { afterDraw, keep } from '../core/view.js'
import { icon } from './icons.js'

/** The panel takes the focus, and gives it back when it closes. A screen beside it does not scroll. */
function takeFocus() {
	const opener = /** @type {HTMLElement | null} */ (document.activeElement)
	afterDraw(() => document.getElementById('panel-title')?.focus({ preventScroll: document.querySelector('.screen')?.checkVisibility() }))
	return opener
}

/** @param {HTMLElement | null} opener */
const returnFocus = opener => document.activeElement === document.body && opener?.focus()

/** @type {Fn.panel} */
export function panel(param, title, mark, ...body) {
	keep(`panel ${title}`, takeFocus, returnFocus)
	const close = h('a.button.plain', { href: linkWith({ [param]: null }), 'aria-label': 'Close the panel' }, icon('close'))
	return h(
		'aside.panel.opened', { key: title, 'aria-labelledby': 'panel-title' },
		h('header', h('h2', { id: 'panel-title', tabindex: -1 }, title), mark, close),
		body
	)
}
