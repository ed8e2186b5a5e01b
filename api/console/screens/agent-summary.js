// Why an agent's tasks wait, its failures by type of error, and its workers.
import {
	ago, card, clock, columns, count, dot, empty, errorMessage, h, icon, linkWith, list, loaded, muted, number,
	pathIn, read, readPage, shares, since, sum, table
} from '../kit.js'
import { limitButton, resumeButton } from '../actions/agent.js'
import { bulkButton, bulkLink } from '../actions/bulk.js'
import { reasonOf } from './task-words.js'

/** @param {string} task @param {Child} text */
const opener = (task, text) => h('a.strong', { href: linkWith({ task }), title: `Open the task ${task}` }, text)
const incomplete = () => h('footer', muted('This covers at most 10\u202f000 tasks in 100 groups, so the numbers are lower bounds.'))

/** @type {Fn.remedy} */
function remedy(ns, agent, reason) {
	if (reason === 'paused') return resumeButton(ns, agent, 'link')
	return (reason === 'max-running' || reason === 'rate') && limitButton(ns, agent, 'Raise the limit…', 'link')
}

/** @type {Fn.waitingCard} */
function waitingCard({ ns, params }, agent, reading) {
	const id = (/** @type {WaitingGroup} */ it) => it.reason
	const rows = reading.data?.waiting.items.toSorted((a, b) => b.count - a.count) ?? []
	const explain = (/** @type {string} */ reason) =>
		agent.manual && reason === 'no-worker' ? 'A person has to decide.' : reasonOf(reason).explanation
	const groups = () => [
		h('div.strip', shares(rows.map(it => ({ tone: reasonOf(it.reason).tone, value: it.count })))),
		table(rows, {
			id,
			selected: rows.find(it => it.oldest.id === params.task)?.reason,
			columns: [
				['Reason', it => opener(it.oldest.id, dot(reasonOf(it.reason).tone, reasonOf(it.reason).name)), 'short'],
				['Tasks', it => h('b', number(it.count)), 'number'],
				['Cause', it => [muted(explain(it.reason)), ' ', remedy(ns, agent, it.reason)], 'wide'],
				['Longest wait', it => (it.reason === 'scheduled' && it.until ? `first at ${clock(it.until)}` : since(it.oldest.since)), 'number']
			]
		})
	]
	return card(
		'Why tasks wait', null,
		loaded(reading, ({ waiting }) => [rows.length > 0 ? groups() : h('p.loading', 'No tasks are waiting.'), !waiting.complete && incomplete()])
	)
}

/** @type {Fn.failuresCard} */
function failuresCard({ ns, params }, agent, revision, reading) {
	const id = (/** @type {FailureGroup} */ it) => it.type ?? ''
	const rows = reading.data?.failures.items ?? []
	const failed = /** @type {const} */ ({ kind: 'retry', status: 'failed' })
	const open = rows.find(it => it.newest.id === params.task)
	const groups = (/** @type {Summary} */ summary) =>
		table(rows, {
			id,
			selected: open && id(open),
			columns: [
				[
					'Error, with its newest message',
					it => [opener(it.newest.id, it.type ?? 'No type'), errorMessage(it.newest, 160)]
				],
				['Tasks', it => h('b', number(it.count)), 'number'],
				['Last 20 min', it => columns(it.per_minute, `${count(sum(it.per_minute), 'failure')} in the last 20 minutes`), 'short'],
				['Newest', it => ago(it.newest.ended_at), 'number'],
				[
					'Action',
					it => {
						const selection = {
							...failed,
							error: id(it),
							total: it.count,
							revision: summary.revision,
							isPartial: !summary.failures.complete
						}
						return bulkButton(ns, agent, selection, [icon('retry'), `Retry ${number(it.count)}…`])
					},
					'action'
				]
			]
		})
	return card(
		'Failures',
		bulkLink(ns, agent, { ...failed, total: agent.failed, revision }),
		loaded(reading, summary => [
			rows.length > 0 ? groups(summary) : h('p.loading', 'No task has failed.'),
			!summary.failures.complete && incomplete()
		])
	)
}

/** @param {Route} route @param {Agent} agent */
function workersCard({ ns, params }, { id }) {
	const reading = readPage('instances', { order: 'asc', cursor: params.cursor }, pathIn(ns, 'agents', id))
	return list('Workers', reading, {
		id: it => it.id,
		columns: [
			['Instance', it => dot('good', h('code', it.id))],
			['Metadata', it => muted(Object.entries(it.metadata).map(([name, value], i) => `${i ? ' · ' : ''}${name} ${value}`))],
			['Running', it => it.running ?? '–', 'number'],
			['Up for', it => since(it.created_at), 'number']
		],
		none: empty('No worker is alive', 'Start one with a client library:', `hf.worker('${id}', handler)`)
	})
}

/** @type {Fn.agentSummary} */
export function agentSummary(route, agent, revision) {
	/** @type {Reading<Summary>} */
	const summary = read(pathIn(route.ns, 'agents', agent.id, 'summary'))
	return [waitingCard(route, agent, summary), failuresCard(route, agent, revision, summary), workersCard(route, agent)]
}
