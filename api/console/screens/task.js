// One task: why it waits, its attempts, and its payload.
import {
	between, callout, command, commandLine, count, duration, errorMessage, exact, facts, h, isAhead, json, link, loaded, panel,
	pathIn, read, section, time, until
} from '../kit.js'
import { taskButtons } from '../actions/task.js'
import { childList } from './task-children.js'
import { hasStoredOutcomes, stepList } from './task-steps.js'
import { OUTAGE, STATUSES, onWorker, reasonOf, statusBadge, taskLink, waitsForProvider } from './task-words.js'

const KEPT_ATTEMPTS = 5

/** @param {Task} task */
function whyItWaits({ waiting, error, attempt, max_attempts, blocked_by, suspended_on, children = 0, waits_for_children }) {
	if (!waiting) return null
	if (waits_for_children && waiting.until)
		return callout('info', 'Suspended', `It waits for ${count(children, 'child task')}, for at most ${until(waiting.until)}.`)
	if (suspended_on && waiting.until)
		return callout('info', 'Suspended', 'It waits for the signal ', h('code', suspended_on), `, for at most ${until(waiting.until)}.`)
	if (waitsForProvider({ waiting, error }) && waiting.until)
		return callout('warn', OUTAGE, `The next try is due in ${until(waiting.until)}.`, errorMessage(error))
	const { name, explanation } = reasonOf(waiting.reason)
	const due =
		waiting.until &&
		` ${waiting.reason === 'backoff' ? `Attempt ${attempt + 1} of ${Math.max(max_attempts, attempt + 1)} is due` : 'It can start'} in ${until(waiting.until)}.`
	const other = waiting.task_id && [
		' It waits for ', taskLink(waiting.task_id), blocked_by > 1 && ` and ${count(blocked_by - 1, 'other')}`, '.'
	]
	return callout('warn', name, explanation, due, other)
}

/** @type {Fn.step} */
const step = (tone, text, at, ...details) => h('li', { class: tone }, h('div', h('span', text), at && time(at)), details)

/** @param {Pick<Attempt, 'error' | 'holder'>} attempt */
const errorOf = ({ error, holder }) => [
	h('p.detail', h('span.fault', error?.type ?? 'No type'), onWorker(holder)),
	errorMessage(error)
]

/** @param {Task} task */
function history(task) {
	const { status, attempts = [], attempt, started_at, ended_at, error } = task
	const ending = (/** @type {Attempt} */ it) =>
		` ${['cancelled', 'effects-kept'].includes(it.error?.type ?? '') ? 'was cancelled' : 'failed'}${it.started_at ? ` after ${between(it.started_at, it.ended_at)}` : ''}`
	const current = h('b', `Attempt ${attempt}`)
	return h(
		'ol.history', step('', 'Created', task.created_at, attempts.length >= KEPT_ATTEMPTS && h('p.detail', `Only the last ${KEPT_ATTEMPTS} unsuccessful attempts are kept.`)),
		attempts.map(it => step('bad', [h('b', `Attempt ${it.attempt}`), ending(it)], it.ended_at, errorOf(it))),
		attempts.length === 0 && error && step('bad', 'The last error', null, errorOf({ error, holder: null })),
		status === 'queued' && !task.suspended_on && isAhead(task.run_at) && step('', `Attempt ${attempt + 1} is due`, task.run_at),
		status === 'running' && step('info', [current, ` started${onWorker(task.holder)}`], started_at),
		ended_at &&
			step(
				STATUSES[status][0],
				[h('b', STATUSES[status][1]), status === 'succeeded' && started_at && ` after ${between(started_at, ended_at)}`],
				ended_at
			)
	)
}

/** @param {string} ns @param {Task} task */
function details(ns, task) {
	const { agent_id, session_id, user_id, lane, blocks, parent } = task
	const span = (/** @type {number | null | undefined} */ ms) => typeof ms === 'number' && duration(ms)
	return facts([
		['Agent', link('agents', { ns, id: agent_id, task: task.id }, agent_id)],
		['Type', task.type],
		['Session', session_id && link('sessions', { ns, id: session_id }, h('code', session_id))],
		['User', user_id && link('sessions', { ns, user: user_id }, h('code', exact(user_id)))],
		['Lane', lane !== session_id && lane],
		['Blocks', blocks && taskLink(blocks)],
		['Parent', parent && taskLink(parent)],
		['Priority', task.priority],
		['Parallel', lane && task.parallel],
		['Max attempts', task.max_attempts],
		['Backoff', span(task.backoff_ms)],
		['Max backoff', span(task.max_backoff_ms)],
		['Timeout', span(task.timeout_ms)],
		['Retention', span(task.retention_ms)]
	])
}

/** @param {string} ns @param {string} id */
export function taskPanel(ns, id) {
	/** @type {Reading<Task>} */
	const reading = read(pathIn(ns, 'tasks', id))
	const value = (/** @type {string} */ title, /** @type {string | undefined} */ text) =>
		text && text !== 'null' && section(title, json(`${id}-${title.toLowerCase()}`, text))
	const body = (/** @type {Task} */ task) => [
		h('section', whyItWaits(task), taskButtons(ns, task, Boolean(task.ended_at) && hasStoredOutcomes(ns, task))), section('History', history(task)),
		Boolean(task.steps) && section('Steps', stepList(ns, id)), childList(ns, task),
		h('section', details(ns, task)), value('Payload', task.payload), value('Progress', task.progress),
		value('Result', task.result),
		section('On the command line', commandLine(command(ns, 'task get', [id])))
	]
	return panel('task', id, reading.data && statusBadge(reading.data), loaded(reading, body))
}
