// Actions on one task.
import { Failure, command, count, field, getBody, h, isAhead, pathIn, write } from '../kit.js'
import { actionButton, confirmAction, directAction } from './action.js'

export const STORED_OUTCOMES = "A parent that has stored its children's outcomes gets the same ones again, so a repaired child changes nothing for it."

/** @type {Fn.confirmForTask} */
const confirmForTask = (ns, task, describe) =>
	confirmAction(task, () => getBody(pathIn(ns, 'tasks', task.id)), (task, edits) => ({
		...describe(task, edits),
		obstacle: task.ended_at && `This task has ended with the status ${task.status}`
	}))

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
	/** @type {Describe<Task>} */
	function describe(task, edits) {
		const name = edits.name?.trim() ?? suspended_on ?? ''
		const value = edits.value?.trim() || 'null'
		const effect = effectOfSignal(name, task)
		return {
			title: `Send a signal to ${id}`,
			ns,
			text: ['Only the first signal with a name counts, and it cannot be taken back.'],
			basis: effect,
			fields: [
				field('Name', { name: 'name', value: suspended_on, required: true }), field('Value (JSON)', { name: 'value', placeholder: 'null' }),
				h('p', effect)
			],
			verb: 'Send signal',
			command: command(ns, 'task signal', [id, name, value]),
			async run() {
				await write('POST', pathIn(ns, 'tasks', id, 'signal'), signalBody(name, value))
				return `The signal was sent to ${id}.`
			}
		}
	}
	const open = () => confirmForTask(ns, task, describe)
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
	/** @type {Describe<Task>} */
	const describe = task => ({
		title: `Cancel the task ${id}`,
		ns,
		text: effectOfCancel(task),
		basis: [task.status, task.steps > 0, task.children > 0],
		verb: 'Cancel task',
		isHarmful: true,
		command: command(ns, 'task cancel', [id]),
		async run() {
			// The revision of an active task changes too often to be a condition.
			const isIdle = task.status === 'queued' && !task.children
			const { status } = await write('POST', pathIn(ns, 'tasks', id, 'cancel'), undefined, isIdle ? task.revision : undefined)
			if (status === 'running') return `The worker of ${id} was asked to stop.`
			return status === 'cancelled' ? `${id} is cancelled.` : `${id} has already ${status}.`
		}
	})
	return actionButton('Cancel task…', { right: `write:${ns}` }, () => confirmForTask(ns, task, describe))
}

/** @type {Fn.taskButtons} */
export function taskButtons(ns, task, hasOutcomes) {
	const { id, status } = task
	const retry = (/** @type {string} */ label, /** @type {string} */ outcome, /** @type {object | undefined} */ fields) =>
		directAction(`retry ${id}`, label, { right: `write:${ns}`, style: 'primary' }, async () => {
			await write('POST', pathIn(ns, 'tasks', id, 'retry'), fields, task.revision)
			return `${id} ${outcome}.${hasOutcomes ? ` ${STORED_OUTCOMES}` : ''}`
		})
	if (status === 'succeeded') return null
	if (status === 'cancelled' && task.attempts?.some(it => it.error?.type === 'effects-kept'))
		return h('p.detail', 'It committed its effects after it was cancelled, so it cannot be retried.')
	if (status === 'failed' || status === 'cancelled')
		return h('div.tools', retry('Retry', task.steps ? 'continues after its stored steps' : 'starts over', undefined), hasOutcomes && h('p.detail', STORED_OUTCOMES))
	return h(
		'div.tools',
		status === 'queued' && !task.suspended_on && isAhead(task.run_at) && retry('Run now', 'is due now', { now: true }),
		// A signal would end the wait for the children, and the clients then cancel them.
		!task.waits_for_children && signalButton(ns, task),
		!task.cancelling && cancelButton(ns, task)
	)
}
