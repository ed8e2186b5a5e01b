// Actions on an agent, one task or a schedule.
import { Failure, choice, command, count, duration, field, h, icon, isAhead, pathIn, write } from '../kit.js'
import { actionButton, confirmAction, directAction } from './action.js'

const PAUSE_MINUTES = [5, 15, 60, 360, 1440]

/** @param {string} ns @param {Agent} agent */
export function resumeButton(ns, { id }, style = '') {
	return directAction(`resume ${style}`, [!style && icon('play'), 'Resume'], { right: `write:${ns}`, style }, async () => {
		await write('PATCH', pathIn(ns, 'agents', id), { pause_ms: 0 })
		return `${id} is resumed.`
	})
}

/** @param {string} ns @param {Agent} agent */
export function pauseButton(ns, agent) {
	if (isAhead(agent.paused_until)) return resumeButton(ns, agent)
	const open = () =>
		confirmAction({
			title: `Pause ${agent.id}`,
			ns,
			text: 'No task starts during the pause. Running tasks continue, and new ones wait.',
			fields: choice(
				'Pause for', 'time', '15m', PAUSE_MINUTES.map(it => [`${it}m`, duration(it * 60_000)])
			),
			values: { time: '15m' },
			verb: 'Pause',
			command: ({ time }) => command(ns, 'agent set', [agent.id], { pause: time }),
			async run({ time }) {
				await write('PATCH', pathIn(ns, 'agents', agent.id), { pause_ms: parseInt(time) * 60_000 })
				return `${agent.id} is paused.`
			}
		})
	return [actionButton([icon('pause'), 'Pause…'], { right: `write:${ns}` }, open)]
}

/** @param {string} ns @param {Agent} agent */
export function limitButton(ns, agent, label = 'Limit…', style = '') {
	/** @type {Values} */
	const before = { max_running: String(agent.max_running ?? ''), max_starts_per_minute: String(agent.max_starts_per_minute ?? '') }
	const limit = (/** @type {string} */ label, /** @type {string} */ name) =>
		field(label, { name, value: before[name], type: 'number', min: 1, placeholder: 'No limit' })
	const open = () =>
		confirmAction({
			title: `Limit ${agent.id}`,
			ns,
			text: `The limits apply to all its workers together. It has ${count(agent.running, 'running task')} now.`,
			fields: [limit('Tasks at a time', 'max_running'), limit('Starts per minute', 'max_starts_per_minute')],
			values: before,
			verb: 'Set limits',
			command(values) {
				const flags = Object.entries(values).map(([name, it]) => [name.replaceAll('_', '-'), it ? Number(it) : 'none'])
				return command(ns, 'agent set', [agent.id], Object.fromEntries(flags))
			},
			async run(values) {
				const limits = Object.entries(values).map(([name, it]) => [name, it ? Number(it) : null])
				await write('PATCH', pathIn(ns, 'agents', agent.id), Object.fromEntries(limits))
				return `The limits of ${agent.id} are set.`
			}
		})
	return actionButton(label, { right: `write:${ns}`, style }, open)
}

/** The value is sent as it was typed, so that long numbers keep their digits. @param {Values} values */
function signalBody({ name, value }) {
	const text = value.trim() || 'null'
	try {
		JSON.parse(text)
	} catch {
		throw new Failure(400, { detail: 'The value must be JSON, such as true, 42 or "text" with its quotes' })
	}
	return `{"name":${JSON.stringify(name)},"value":${text}}`
}

/** @param {string} ns @param {Task} task */
function signalButton(ns, { id, suspended_on }) {
	const values = { name: suspended_on ?? '', value: '' }
	const open = () =>
		confirmAction({
			title: `Send a signal to ${id}`,
			ns,
			text: 'Only the first signal with a name counts, and it cannot be taken back.',
			fields: [field('Name', { name: 'name', value: values.name, required: true }), field('Value (JSON)', { name: 'value', placeholder: 'null' })],
			values,
			verb: 'Send signal',
			command: ({ name, value }) => command(ns, 'task signal', [id, name, value.trim() || 'null']),
			async run(typed) {
				await write('POST', pathIn(ns, 'tasks', id, 'signal'), signalBody(typed))
				return `The signal was sent to ${id}.`
			}
		})
	return actionButton('Send signal…', { right: `write:${ns}`, style: suspended_on ? 'primary' : '' }, open)
}

/** @param {string} ns @param {Task} task */
export function taskButtons(ns, task) {
	const { id, status } = task
	const right = `write:${ns}`
	const retry = (/** @type {string} */ label, /** @type {string} */ outcome, /** @type {object | undefined} */ fields) =>
		directAction(`retry ${id}`, label, { right, style: 'primary' }, async () => {
			await write('POST', pathIn(ns, 'tasks', id, 'retry'), fields)
			return `${id} ${outcome}.`
		})
	const cancel = () =>
		confirmAction({
			title: `Cancel the task ${id}`,
			ns,
			text: status === 'running'
				? 'Its worker is asked to stop it within 30 s. You can retry it later, unless it still commits its effects.'
				: 'It is cancelled immediately. You can retry it later.',
			verb: 'Cancel task',
			command: () => command(ns, 'task cancel', [id]),
			async run() {
				const after = await write('POST', pathIn(ns, 'tasks', id, 'cancel'))
				return after.status === 'running' ? `The worker of ${id} was asked to stop.` : `${id} has the status ${after.status}.`
			}
		})
	if (status === 'cancelled' && task.attempts?.some(it => it.error?.type === 'effects-kept'))
		return h('p.detail', 'It committed its effects after it was cancelled, so it cannot be retried.')
	return h(
		'div.tools', status === 'failed' || status === 'cancelled'
			? retry('Retry', task.steps ? 'continues after its stored steps' : 'starts over', undefined)
			: status === 'queued' && task.attempts && !task.suspended_on && isAhead(task.run_at) && retry('Run now', 'is due now', { now: true }),
		(status === 'queued' || status === 'running') && 'steps' in task && signalButton(ns, task),
		(status === 'queued' || status === 'running') && !task.cancelling && actionButton('Cancel task…', { right }, cancel)
	)
}

/** @param {string} ns @param {Schedule} schedule */
export function scheduleButton(ns, { id, paused }) {
	const verb = paused ? 'Resume' : 'Pause'
	return directAction(`schedule ${id}`, verb, { right: `write:${ns}`, name: `${verb} ${id}` }, async () => {
		await write('PATCH', pathIn(ns, 'schedules', id), { paused: !paused })
		return `${id} is ${paused ? 'resumed' : 'paused'}.`
	})
}
