// Actions on an agent or a schedule.
import { choice, command, count, duration, field, icon, isAhead, pathIn, write } from '../kit.js'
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
	/** @type {(values: Values) => Confirmation} */
	const describe = ({ time }) => ({
		title: `Pause ${agent.id}`,
		ns,
		text: ['No task starts during the pause, and no suspended task resumes. Running tasks continue, and new ones wait.'],
		fields: choice('Pause for', 'time', '15m', PAUSE_MINUTES.map(it => [`${it}m`, duration(it * 60_000)])),
		verb: 'Pause',
		command: command(ns, 'agent set', [agent.id], { pause: time }),
		async run() {
			await write('PATCH', pathIn(ns, 'agents', agent.id), { pause_ms: parseInt(time) * 60_000 })
			return `${agent.id} is paused.`
		}
	})
	return [actionButton([icon('pause'), 'Pause…'], { right: `write:${ns}` }, () => confirmAction(describe, { time: '15m' }))]
}

/** @param {string} ns @param {Agent} agent */
export function limitButton(ns, agent, label = 'Limit…', style = '') {
	/** @type {Values} */
	const before = { max_running: String(agent.max_running ?? ''), max_starts_per_minute: String(agent.max_starts_per_minute ?? '') }
	const limit = (/** @type {string} */ label, /** @type {string} */ name) =>
		field(label, { name, value: before[name], type: 'number', min: 1, placeholder: 'No limit' })
	/** @type {(values: Values) => Confirmation} */
	function describe(values) {
		const limits = Object.entries(values).map(([name, it]) => /** @type {const} */ ([name, it ? Number(it) : null]))
		const flags = limits.map(([name, it]) => [name.replaceAll('_', '-'), it ?? 'none'])
		return {
			title: `Limit ${agent.id}`,
			ns,
			text: [
				`The limits apply to all its workers together. It has ${count(agent.running, 'running task')} now, and a lower limit stops none.`,
				'A suspended task does not count as running. Each retry, and each return from a suspension, counts as a start.'
			],
			fields: [limit('Tasks at a time', 'max_running'), limit('Starts per minute', 'max_starts_per_minute')],
			verb: 'Set limits',
			command: command(ns, 'agent set', [agent.id], Object.fromEntries(flags)),
			async run() {
				await write('PATCH', pathIn(ns, 'agents', agent.id), Object.fromEntries(limits))
				return `The limits of ${agent.id} are set.`
			}
		}
	}
	return actionButton(label, { right: `write:${ns}`, style }, () => confirmAction(describe, before))
}

/** @param {string} ns @param {Schedule} schedule */
export function scheduleButton(ns, { id, paused }) {
	const verb = paused ? 'Resume' : 'Pause'
	return directAction(`schedule ${id}`, verb, { right: `write:${ns}`, name: `${verb} ${id}` }, async () => {
		await write('PATCH', pathIn(ns, 'schedules', id), { paused: !paused })
		return `${id} is ${paused ? 'resumed' : 'paused'}.`
	})
}
