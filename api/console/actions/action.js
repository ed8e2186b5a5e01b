// What all actions share: the button with its right, the confirmation, and the report of the outcome.
import {
	announce, asFailure, button, closeDialog, commandLine, errorText, field, h, health, keep, may, openDialog, redraw,
	refreshAfterChange, submitTo, valuesOf, visible
} from '../kit.js'

const NOTICE_MS = 6000

let latest = { text: '' }

export const notice = () => latest.text && h('p.notice', { 'aria-hidden': 'true' }, latest.text)

/** @param {string} text */
function report(text) {
	const own = (latest = { text })
	announce(text)
	setTimeout(() => {
		own.text = ''
		redraw()
	}, NOTICE_MS)
}

const outage = () => health.state !== 'live' && 'This node cannot accept writes at the moment'

/**
 * A disabled button can still get the focus, and then shows why it is disabled.
 * @param {Child} label @param {Look} look @param {() => unknown} onclick
 */
export function actionButton(label, { right, key, style, name }, onclick) {
	const title = may(right, key) ? outage() : `Needs the right ${right}`
	const props = { type: 'button', class: style, title, 'aria-label': name, 'aria-disabled': title && 'true' }
	return h('button', { ...props, onclick: () => title || onclick() }, label)
}

/** Returns whether it has succeeded. @param {{ isBusy: boolean, error: string }} state @param {() => Promise<string>} run */
async function perform(state, run) {
	if (state.isBusy) return false
	Object.assign(state, { isBusy: true, error: '' })
	redraw()
	try {
		report(await run())
	} catch (error) {
		state.error = asFailure(error).message
	}
	state.isBusy = false
	refreshAfterChange()
	redraw()
	return !state.error
}

/** @param {string} id @param {Child} label @param {Look} look @param {() => Promise<string>} run */
export function directAction(id, label, look, run) {
	const state = keep(`action ${id}`, () => ({ isBusy: false, error: '' }))
	return [actionButton(state.isBusy ? 'Working…' : label, look, () => perform(state, run)), state.error && errorText(state.error)]
}

/** @param {Confirmation} action */
export function confirmAction(action) {
	const state = { isBusy: false, error: '' }
	let values = action.values ?? {}
	let isOpen = true
	const obstacle = () => outage() || (action.typed !== undefined && values.typed !== visible(action.typed) && 'Type the id first')

	/** @param {Event} event */
	function oninput(event) {
		values = valuesOf(event)
		redraw()
	}

	async function submit() {
		if (obstacle()) return
		const hasSucceeded = await perform(state, () => action.run(values))
		if (hasSucceeded && isOpen) closeDialog()
		if (state.error && !isOpen) report(state.error)
	}

	const describe = () =>
		h(
			'form', { oninput, onsubmit: submitTo(submit) },
			action.ns && h('p.muted', 'In the namespace ', h('b', action.ns)),
			h('div', action.text), action.fields,
			action.typed !== undefined && field(['To confirm, type ', h('code', action.typed)], { name: 'typed' }),
			h('div', h('p.muted', 'On the command line'), commandLine(action.command(values))),
			action.progress?.(), state.error && errorText(state.error),
			h(
				'div.tools',
				state.isBusy && action.stop ? button('Stop', action.stop) : button('Close', closeDialog),
				h(
					'button',
					{
						class: action.typed === undefined ? 'primary' : 'danger',
						title: obstacle(),
						'aria-disabled': (state.isBusy || obstacle()) && 'true'
					},
					state.isBusy ? 'Working…' : action.verb
				)
			)
		)

	openDialog(action.title, describe, () => {
		isOpen = false
		action.stop?.()
	})
}
