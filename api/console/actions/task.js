// Actions on one task.
import { Failure, command, count, field, h, isAhead, pathIn, write } from '../kit.js'
import { actionButton, confirmAction, directAction } from './action.js'

/** The value is sent as it was typed, so that long numbers keep their digits. @param {string} name @param {string} value */
function signalBody(name, value) {
	try {
		JSON.parse(value)
	} catch {
		throw new Failure(400, { detail: 'The value must be JSON, such as true, 42 or "text" with its quotes' })
	}
	return `{"name":${JSON.stringify(name)},"value":${value}}`
}

/** @param {string} name @param {Task} task */
function effectOfSignal(name, { suspended_on, children }) {
	if (name === suspended_on) return ['The task stops waiting, and continues.', children > 0 && ' If it then finishes, its unfinished children are cancelled.']
	return [suspended_on && ['The task keeps waiting for ', h('code', suspended_on), '. '], 'The signal is kept until the task waits for this name.']
}

/** @param {string} ns @param {Task} task */
function signalButton(ns, task) {
	const { id, suspended_on } = task
	/** @type {(values: Values) => Confirmation} */
	function describe(values) {
		// A wait's own name can end with a space.
		const name = values.name === suspended_on ? values.name : values.name.trim()
		const value = values.value.trim() || 'null'
		return {
			title: `Send a signal to ${id}`,
			ns,
			text: ['Only the first signal with a name counts, and it cannot be taken back.'],
			fields: [
				field('Name', { name: 'name', value: suspended_on, required: true }), field('Value (JSON)', { name: 'value', placeholder: 'null' }),
				h('p', effectOfSignal(name, task))
			],
			verb: 'Send signal',
			command: command(ns, 'task signal', [id, name, value]),
			async run() {
				await write('POST', pathIn(ns, 'tasks', id, 'signal'), signalBody(name, value))
				return `The signal was sent to ${id}.`
			}
		}
	}
	const open = () => confirmAction(describe, { name: suspended_on ?? '', value: '' })
	return actionButton('Send signal…', { right: `write:${ns}`, style: suspended_on ? 'primary' : '' }, open)
}

/** @param {Task} task */
const effectOfCancel = ({ status, steps, children, parent, blocks }) => [
	status === 'running'
		? 'Its worker is asked to stop it within 30 s. You can retry it later, unless it still commits its effects.'
		: 'It is cancelled immediately. You can retry it later.',
	steps > 0 && 'It is half finished. Its completed steps are not undone.',
	children > 0 && h('b', `This also cancels its ${count(children, 'unfinished child', 'unfinished children')}, running or not.`),
	(parent ?? blocks) && [h('code', parent ?? blocks), ' no longer waits for it, and gets no result from it.']
]

/** @param {string} ns @param {Task} task */
function cancelButton(ns, task) {
	const { id } = task
	/** @type {() => Confirmation} */
	const describe = () => ({
		title: `Cancel the task ${id}`,
		ns,
		text: effectOfCancel(task),
		verb: 'Cancel task',
		isHarmful: true,
		command: command(ns, 'task cancel', [id]),
		async run() {
			const { status } = await write('POST', pathIn(ns, 'tasks', id, 'cancel'))
			if (status === 'running') return `The worker of ${id} was asked to stop.`
			return status === 'cancelled' ? `${id} is cancelled.` : `${id} has already ${status}.`
		}
	})
	return actionButton('Cancel task…', { right: `write:${ns}` }, () => confirmAction(describe))
}

/** @param {string} ns @param {Task} task */
export function taskButtons(ns, task) {
	const { id, status } = task
	const retry = (/** @type {string} */ label, /** @type {string} */ outcome, /** @type {object | undefined} */ fields) =>
		directAction(`retry ${id}`, label, { right: `write:${ns}`, style: 'primary' }, async () => {
			await write('POST', pathIn(ns, 'tasks', id, 'retry'), fields)
			return `${id} ${outcome}.`
		})
	if (status === 'succeeded') return null
	if (status === 'cancelled' && task.attempts?.some(it => it.error?.type === 'effects-kept'))
		return h('p.detail', 'It committed its effects after it was cancelled, so it cannot be retried.')
	if (status === 'failed' || status === 'cancelled')
		return h('div.tools', retry('Retry', task.steps ? 'continues after its stored steps' : 'starts over', undefined))
	return h(
		'div.tools',
		status === 'queued' && !task.suspended_on && isAhead(task.run_at) && retry('Run now', 'is due now', { now: true }),
		// A signal would end the wait for the children, and the clients then cancel them.
		!task.waits_for_children && signalButton(ns, task),
		!task.cancelling && cancelButton(ns, task)
	)
}
