// One agent: its summary, its tasks by status, and its schedules.
import {
	ago, clock, command, count, dot, empty, h, heading, isAhead, link, list, loaded, muted, number, pathIn,
	read, readIn, switcher, time
} from '../kit.js'
import { limitButton, pauseButton, scheduleButton } from '../actions/agent.js'
import { bulkButton, bulkLink } from '../actions/bulk.js'
import { agentSummary } from './agent-summary.js'
import { taskPanel } from './task.js'
import { STATUSES, progressOf, taskLink } from './task-words.js'

/** @param {Agent} agent */
const settingsOf = ({ instances, max_running, max_starts_per_minute, paused_until, manual }) =>
	[
		manual ? 'its tasks are for people' : count(instances, 'worker'),
		max_running != null && `at most ${count(max_running, 'task')} at a time`,
		max_starts_per_minute && `at most ${count(max_starts_per_minute, 'start')} per minute`,
		isAhead(paused_until) && `paused until ${clock(paused_until)} UTC`
	]
		.filter(Boolean)
		.join(' · ')

/** @type {Fn.tasks} */
function tasks({ ns, params }, agent, revision, status) {
	const hasEnded = status !== 'queued' && status !== 'running'
	const reading = readIn(ns, 'tasks', { agent_id: agent.id, status, order: hasEnded ? 'desc' : 'asc', cursor: params.cursor })
	const all = { status, total: agent[status], revision }
	const name = STATUSES[status][1]
	return list(`${name} tasks`, reading, {
		id: it => it.id,
		selected: params.task,
		tools: [
			status === 'failed' && bulkLink(ns, agent, { ...all, kind: 'retry' }),
			hasEnded && bulkLink(ns, agent, { ...all, kind: 'purge' })
		],
		columns: [
			['Task', it => [taskLink(it.id), h('span.detail', it.type)], 'name'],
			['State', progressOf, 'wide'],
			['Session', it => (it.session_id ? link('sessions', { ns, id: it.session_id }, h('code', it.session_id)) : '–')],
			['Attempts', it => `${it.attempt} of ${Math.max(it.max_attempts, it.attempt)}`, 'number'],
			[hasEnded ? 'Ended' : 'Created', it => ago(it.ended_at ?? it.created_at), 'number']
		],
		none: empty(`No ${name.toLowerCase()} tasks`, 'To create a task:', command(ns, 'task create', [agent.id]))
	})
}

/** The API lists the schedules of a namespace, so those of the agent are picked from each page. @param {Route} route @param {Agent} agent */
function schedules({ ns, params }, { id }) {
	const { data, ...reading } = readIn(ns, 'schedules', { order: 'asc', cursor: params.cursor })
	const own = data && { ...data, items: data.items.filter(it => it.task.agent_id === id) }
	return list(
		'Schedules', { ...reading, data: own },
		{
			id: it => it.id,
			columns: [
				['Schedule', it => [h('b', it.id), it.warnings.map(text => h('span.detail', text))]],
				['When', it => [h('code', it.cron), h('span.detail', it.time_zone)]],
				['State', it => (it.paused ? dot('warn', 'Paused') : dot('good', 'Active')), 'short'],
				['Last', it => (it.last_at ? time(it.last_at) : '–'), 'number'],
				['Next', it => (it.next_at ? time(it.next_at) : '–'), 'number'],
				['Action', it => scheduleButton(ns, it), 'action']
			],
			none: empty('No schedules', 'A schedule creates tasks at certain times:', command(ns, 'schedule create', ['daily', '0 9 * * *', id]))
		}
	)
}

/** @param {Route} route */
export function agentScreen(route) {
	const { ns, params } = route
	const { id = '', tab = '' } = params
	/** @type {Reading<Agent>} */
	const reading = read(pathIn(ns, 'agents', id))
	const { data: agent, revision } = reading
	const statuses = /** @type {Status[]} */ (Object.keys(STATUSES))
	const status = statuses.find(it => it === tab)
	/** @type {(label: Child, name: string) => [Child, Params, boolean]} */
	const choice = (label, name) => [label, { tab: name, cursor: null }, tab === name]
	const tools = agent && [
		pauseButton(ns, agent), limitButton(ns, agent),
		bulkButton(
			ns, agent,
			{ kind: 'cancel', status: 'queued', total: agent.queued, revision },
			`Cancel ${count(agent.queued, 'waiting task')}…`
		)
	]
	const main = [
		heading(id, agent && settingsOf(agent), tools),
		loaded(reading, agent => [
			switcher('tabs', 'Agent sections', [
				choice('Summary', ''),
				...statuses.map(it => choice([STATUSES[it][1], ' ', muted(number(agent[it]))], it)),
				choice('Schedules', 'schedules')
			]),
			status ? tasks(route, agent, revision, status) : tab === 'schedules' ? schedules(route, agent) : agentSummary(route, agent, revision)
		])
	]
	return { main, panel: params.task && taskPanel(ns, params.task) }
}
