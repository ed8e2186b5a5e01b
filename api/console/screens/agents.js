// The agents of a namespace.
import { command, dot, empty, heading, isAhead, link, list, number, readIn, roughly } from '../kit.js'

/** @param {Agent} agent */
function stateOf({ paused_until, manual, instances, oldest_wait_ms, queued, running, max_running }) {
	if (isAhead(paused_until)) return dot('warn', 'Paused')
	if (manual) return dot('violet', 'For people')
	if (instances === 0) return dot(queued > 0 && oldest_wait_ms !== null ? 'bad' : 'grey', 'No worker')
	if (running >= (max_running ?? Infinity)) return dot('warn', 'At the limit')
	return dot('good', running > 0 ? 'Working' : 'Idle')
}

/** @param {Route} route */
export function agentsScreen({ ns, params }) {
	const reading = readIn(ns, 'agents', { order: 'asc', cursor: params.cursor })
	const main = [
		heading('Agents', 'Open one to see why its tasks wait or fail.'),
		list('By name', reading, {
			id: it => it.id,
			columns: [
				['Agent', it => link('agents', { ns, id: it.id }, it.id)],
				['State', stateOf, 'short'],
				['Workers', it => number(it.instances), 'number'],
				['Waiting', it => number(it.queued), 'number'],
				['Longest wait', it => (it.oldest_wait_ms == null ? '–' : roughly(it.oldest_wait_ms)), 'number'],
				['Running', it => number(it.running), 'number'],
				['Failed', it => number(it.failed), 'number']
			],
			none: empty(
				`${ns} has no agents yet`, 'The first task or worker creates its agent:',
				command(ns, 'task create', ['greeter', '{"name": "Ada"}'])
			)
		})
	]
	return { main }
}
