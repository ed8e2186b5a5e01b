// Actions on an agent or a schedule.
import { Failure, choice, clock, command, count, duration, field, getBody, icon, isAhead, muted, pathIn, write } from '../kit.js'
import { actionButton, confirmAction, directAction } from './action.js'

const PAUSE_MINUTES = [5, 15, 60, 360, 1440]
const LIMITS = /** @type {const} */ ([['max_running', 'Tasks at a time'], ['max_starts_per_minute', 'Starts per minute']])

/** @type {Fn.confirmForAgent} */
export const confirmForAgent = (ns, agent, describe) => confirmAction(agent, () => getBody(pathIn(ns, 'agents', agent.id)), describe)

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
	/** @type {Describe<Agent>} */
	const describe = ({ paused_until }, { time = '15m' }) => ({
		title: `Pause ${agent.id}`,
		ns,
		text: [
			'No task starts during the pause, and no suspended task resumes. Running tasks continue, and new ones wait.',
			isAhead(paused_until) && `This replaces its present pause, which lasts until ${clock(paused_until)} UTC.`
		],
		basis: isAhead(paused_until) && paused_until,
		fields: choice('Pause for', 'time', '15m', PAUSE_MINUTES.map(it => [`${it}m`, duration(it * 60_000)])),
		verb: 'Pause',
		command: command(ns, 'agent set', [agent.id], { pause: time }),
		async run() {
			await write('PATCH', pathIn(ns, 'agents', agent.id), { pause_ms: parseInt(time) * 60_000 })
			return `${agent.id} is paused.`
		}
	})
	return [actionButton([icon('pause'), 'Pause…'], { right: `write:${ns}` }, () => confirmForAgent(ns, agent, describe))]
}

/** @param {string} ns @param {Agent} agent */
export function limitButton(ns, agent, label = 'Limit…', style = '') {
	/** @type {Describe<Agent>} */
	function describe(agent, edits) {
		const edited = LIMITS.filter(([name]) => name in edits)
		const limits = edited.map(([name]) => /** @type {const} */ ([name, edits[name] ? Number(edits[name]) : null]))
		const flags = limits.map(([name, it]) => [name.replaceAll('_', '-'), it ?? 'none'])
		return {
			title: `Limit ${agent.id}`,
			ns,
			text: [
				`The limits apply to all its workers together. It has ${count(agent.running, 'running task')} now, and a lower limit stops none.`,
				'A suspended task does not count as running. Each retry, and each return from a suspension, counts as a start.'
			],
			basis: edited.map(([name]) => agent[name]),
			fields: LIMITS.map(([name, label]) => field([label, name in edits && muted(` · present limit: ${agent[name] ?? 'none'}`)], { name, defaultValue: agent[name], type: 'number', min: 1, placeholder: 'No limit' })),
			verb: 'Set limits',
			command: command(ns, 'agent set', [agent.id], Object.fromEntries(flags)),
			async run() {
				if (limits.length === 0) throw new Failure(400, { detail: 'Change a limit first' })
				await write('PATCH', pathIn(ns, 'agents', agent.id), Object.fromEntries(limits))
				return `The limits of ${agent.id} are set.`
			}
		}
	}
	return actionButton(label, { right: `write:${ns}`, style }, () => confirmForAgent(ns, agent, describe))
}

/** @param {string} ns @param {Schedule} schedule */
export function scheduleButton(ns, { id, paused }) {
	const verb = paused ? 'Resume' : 'Pause'
	return directAction(`schedule ${id}`, verb, { right: `write:${ns}`, name: `${verb} ${id}` }, async () => {
		await write('PATCH', pathIn(ns, 'schedules', id), { paused: !paused })
		return `${id} is ${paused ? 'resumed' : 'paused'}.`
	})
}
