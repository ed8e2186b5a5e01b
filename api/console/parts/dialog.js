// The one modal dialog of the page.
import { h } from '../core/dom.js'
import { afterDraw, keep, redraw } from '../core/view.js'

/** @type {{ title: string, describe: () => Child, onClose?: () => void } | null} */
let current = null

const element = () => document.querySelector('dialog')

/** @type {Fn.openDialog} */
export function openDialog(title, describe, onClose) {
	current = { title, describe, onClose }
	afterDraw(() => element()?.showModal())
	redraw()
}

function forget() {
	current?.onClose?.()
	current = null
	redraw()
}

export function closeDialog() {
	element()?.close()
	forget()
}

export function dialog() {
	keep('dialog', () => null, forget) // It ends with the frame, as after a 401.
	const shown = current // The event comes late, perhaps after the next dialog was asked for.
	const onclose = () => element()?.open || current !== shown || forget()
	return (
		current &&
		h('dialog', { 'aria-labelledby': 'dialog-title', onclose }, h('h2', { id: 'dialog-title' }, current.title), current.describe())
	)
}
