// What all actions share: the button with its right, the confirmation, and the report of the outcome.
import {
	announce, asFailure, button, closeDialog, commandLine, errorText, exact, field, h, health, keep, may, openDialog, redraw,
	refreshAfterChange, submitTo, valuesOf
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

/**
 * @param {(values: Values) => Confirmation} describe Called for each drawing, so that the dialog follows its fields.
 * @param {Values} values What the fields have at first.
 */
export function confirmAction(describe, values = {}) {
	const state = { isBusy: false, error: '' }
	let isOpen = true

	/** @param {Confirmation} action */
	function obstacleTo({ typed }) {
		const isConfirmed = typed === undefined || values.typed === typed || values.typed?.trim() === exact(typed)
		return outage() || (!isConfirmed && 'Type the name above first')
	}

	/** @param {Event} event */
	function oninput(event) {
		values = valuesOf(event)
		redraw()
	}

	async function submit() {
		const action = describe(values)
		if (obstacleTo(action)) return
		const hasSucceeded = await perform(state, action.run)
		if (hasSucceeded && isOpen) closeDialog()
		if (state.error && !isOpen) report(state.error)
	}

	function form() {
		const action = describe(values)
		const { ns, typed, stop } = action
		const obstacle = obstacleTo(action)
		return h(
			'form', { oninput, onsubmit: submitTo(submit) },
			ns && h('p.muted', 'In the namespace ', h('b', ns)),
			action.text.map(it => it && h('p', it)), action.fields,
			typed !== undefined && field(['To confirm, type ', h('code', exact(typed))], { name: 'typed' }),
			h('div', h('p.muted', 'On the command line'), commandLine(action.command)),
			action.progress, state.error && errorText(state.error),
			h(
				'div.tools',
				state.isBusy && stop ? button('Stop', stop) : button('Close', closeDialog),
				h(
					'button',
					{ class: action.isHarmful || typed !== undefined ? 'danger' : 'primary', title: obstacle, 'aria-disabled': (state.isBusy || obstacle) && 'true' },
					state.isBusy ? 'Working…' : action.verb
				)
			)
		)
	}

	const { title, stop } = describe(values)
	openDialog(title, form, () => {
		isOpen = false
		stop?.()
	})
}
