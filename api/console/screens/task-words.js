// How the console words the status of a task and its reason for waiting.
import { badge, between, errorMessage, h, linkWith, since, until } from '../kit.js'

/** @type {Record<Task['status'], [tone: string, name: string]>} */
export const STATUSES = {
	queued: ['warn', 'Waiting'],
	running: ['info', 'Running'],
	failed: ['bad', 'Failed'],
	succeeded: ['good', 'Succeeded'],
	cancelled: ['grey', 'Cancelled']
}

/** @type {Record<string, [tone: string, name: string, explanation: string]>} */
const REASONS = {
	blocked: ['violet', 'Blocked', 'Another task must finish first.'],
	lane: ['info', 'Behind another task', 'An earlier task of the same session or lane is running or waiting.'],
	suspended: ['grey', 'Suspended', 'The handler waits for a signal, its children or a deadline, without a worker.'],
	backoff: ['bad', 'Between attempts', 'The last attempt failed.'],
	scheduled: ['grey', 'Not due yet', 'The start is set to a later time.'],
	'read-only': ['warn', 'Read-only', 'No task starts while the namespace is read-only.'],
	paused: ['warn', 'Paused', 'The agent is paused.'],
	'no-worker': ['bad', 'No worker', 'No worker of this agent is alive. Start one.'],
	'max-running': ['warn', 'At the limit', 'The agent is running as many tasks as it allows.'],
	rate: ['teal', 'At the rate limit', 'The agent allows no more starts at the moment.'],
	busy: ['good', 'Workers are busy', 'No worker has asked for more tasks yet.']
}

/** @param {string} reason */
export function reasonOf(reason) {
	const [tone, name, explanation] = REASONS[reason] ?? ['grey', reason, '']
	return { tone, name, explanation }
}

/** @param {Task} task */
export const statusBadge = ({ status, cancelling, suspended_on }) =>
	suspended_on
		? badge('dot grey', 'Suspended')
		: badge(`dot ${STATUSES[status][0]}`, cancelling && status === 'running' ? 'Cancelling' : STATUSES[status][1])

/** Opens the task's panel. @param {string} id */
export const taskLink = id => h('a', { href: linkWith({ task: id }) }, h('code', id))

/** A holder is AGENT/INSTANCE. @param {string | null} holder */
export const onWorker = holder => (holder ? ` on ${holder.split('/').pop()}` : '')

export const OUTAGE = 'Waiting for its provider'

/** @type {Fn.waitsForProvider} */
export const waitsForProvider = ({ waiting, error }) => waiting?.reason === 'backoff' && error?.type === 'outage'

/** @param {Task} task */
export function progressOf({ status, waiting, error, holder, started_at, ended_at }) {
	const message = errorMessage(error, 120)
	if (waitsForProvider({ waiting, error })) return [OUTAGE, message]
	if (waiting)
		return [reasonOf(waiting.reason).name, waiting.task_id ? ` (${waiting.task_id})` : waiting.until && `, for ${waiting.reason === 'suspended' ? 'at most ' : ''}${until(waiting.until)}`]
	if (status === 'running' && started_at) return `Running for ${since(started_at)}${onWorker(holder)}`
	if (status === 'failed') return [h('span.fault', error?.type ?? 'Failed'), message]
	return status === 'succeeded' && started_at ? `Took ${between(started_at, ended_at)}` : STATUSES[status][1]
}
