// What all actions share: the button with its right, the confirmation, and the report of the outcome.
import {
	Failure, announce, asFailure, button, callout, closeDialog, commandLine, errorText, exact, field, fromInput, h, health, keep, may,
	openDialog, redraw, refreshAfterChange, refreshers, sentence, submitTo
} from '../kit.js'

const NOTICE_MS = 6000
const CHANGED = 'It has changed since it was shown, so nothing was done.'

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

/** @type {Fn.actionButton} */
export function actionButton(label, { right, key, style, name }, onclick) {
	const title = may(right, key) ? outage() : `Needs the right ${right}`
	const props = { type: 'button', class: style, title, 'aria-label': name, 'aria-disabled': title && 'true' }
	return h('button', { ...props, onclick: () => title || onclick() }, label)
}

/** For `catch`: a failure with one of these statuses becomes the value. @template T @param {number[]} statuses @param {T} value */
const onStatus = (statuses, value) => (/** @type {unknown} */ error) => (statuses.includes(asFailure(error).status) ? value : Promise.reject(error))

/** Returns whether it has succeeded. @type {Fn.perform} */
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

/** @type {Fn.directAction} */
export function directAction(id, label, look, run) {
	const state = keep(`action ${id}`, () => ({ isBusy: false, error: '' }))
	// A change may remove the button with its error, so a 412 is reported like a success.
	const act = () => perform(state, () => run().catch(onStatus([412], CHANGED)))
	return [actionButton(state.isBusy ? 'Working…' : label, look, act), state.error && errorText(state.error)]
}

/** @type {Fn.confirmAction} */
export function confirmAction(row, readAgain, describe) {
	const state = { isBusy: false, error: '' }
	/** @type {Partial<Values>} */
	let edits = {}
	let accepted = row
	let exists = true
	let isOpen = true
	let reads = 0

	async function refresh() {
		const own = ++reads
		const current = await readAgain().catch(onStatus([404, 410], undefined))
		if (own !== reads) return
		exists = current !== undefined
		row = current ?? row
		redraw()
	}

	// The screen reports a node that fails.
	const follow = () => state.isBusy || refresh().catch(asFailure)

	/** @param {Confirmation} action */
	const obstacleTo = action => outage() || (exists ? action.obstacle : 'It no longer exists')

	/** @param {Confirmation} action */
	const isConfirmed = ({ typed }) =>
		typed === undefined || [edits.typed ?? '', fromInput(edits.typed ?? '')].some(it => it.normalize() === typed.normalize())

	/** @param {Partial<Values>} values */
	async function run(values) {
		await refresh()
		const action = describe(row, values)
		const isSame = JSON.stringify(action.basis) === JSON.stringify(describe(accepted, values).basis)
		if (!isOpen) return 'Nothing was done.'
		if (isSame && !obstacleTo(action)) {
			const outcome = await action.run().catch(onStatus([412], ''))
			if (outcome) return outcome
			await refresh()
		}
		accepted = row
		throw new Failure(412, { detail: CHANGED + (obstacleTo(describe(row, values)) ? '' : ' Check it, and confirm again') })
	}

	async function submit() {
		const action = describe(row, edits)
		if (obstacleTo(action)) return
		if (!isConfirmed(action)) state.error = 'Type the name above first.'
		else if ((await perform(state, () => run(edits))) && isOpen) closeDialog()
		if (state.error && !isOpen) report(state.error)
		redraw()
	}

	/** @param {{ target: HTMLInputElement }} event */
	function oninput({ target }) {
		edits = { ...edits, [target.name]: target.value }
		redraw()
	}

	function form() {
		const action = describe(row, edits)
		const { ns, typed, stop } = action
		const obstacle = obstacleTo(action)
		return h(
			'form', { oninput, onsubmit: submitTo(submit) },
			ns && h('p.muted', 'In the namespace ', h('b', ns)),
			action.text.map(it => it && h('p', it)), action.fields,
			typed !== undefined && field(['To confirm, type ', h('code', exact(typed))], { name: 'typed' }),
			h('div', h('p.muted', 'On the command line'), commandLine(action.command)),
			action.progress, obstacle && !state.isBusy && h('div', { role: 'alert' }, callout('warn', sentence(obstacle))), state.error && errorText(state.error),
			h(
				'div.tools',
				state.isBusy && stop ? button('Stop', stop) : button('Close', closeDialog),
				h(
					'button',
					{ class: action.isHarmful || typed !== undefined ? 'danger' : 'primary', 'aria-disabled': (state.isBusy || obstacle || !isConfirmed(action)) && 'true' },
					state.isBusy ? 'Working…' : action.verb
				)
			)
		)
	}

	const { title, stop } = describe(row, edits)
	openDialog(title, form, () => {
		isOpen = false
		refreshers.delete(follow)
		stop?.()
	})
	refreshers.add(follow)
	follow()
}
