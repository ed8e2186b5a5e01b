// Looks an id up as a session, a task, an item, a user and a request. A single match opens at once, unless it is a user.
import {
	ago, badge, card, command, commandLine, empty, errorMessage, exact, h, heading, link, linkTo, loaded, may, pathIn, read,
	readPage, table
} from '../kit.js'
import { readItem } from './items.js'
import { REQUEST_KINDS, UNLISTED, readRequests } from './requests.js'
import { OUTAGE, reasonOf, statusBadge, waitsForProvider } from './task-words.js'

const ID = /^(?!\.\.?$)[\w.:@-]{1,128}$/
const REQUEST_ID = /^[\da-f]{24}$/i
const USER_BYTES = 128
const USER_TASKS = 20

/** @param {string} id */
const isUserId = id => /^\P{Cc}+$/u.test(id) && new TextEncoder().encode(id).length <= USER_BYTES

/** @param {Task} task */
function causeOf({ waiting, error }) {
	const reason = waiting && waiting.reason !== 'backoff' && reasonOf(waiting.reason)
	if (!reason && !error) return '–'
	return [
		reason && h('p', reason.name, h('span.detail', reason.explanation)),
		error && [h('span.fault', error.type ?? 'No type'), errorMessage(error, 400)]
	]
}

/** @param {string} ns @param {string} user @param {Page<Task>} newest */
function tasksCard(ns, user, { items, next_cursor }) {
	const rows = items.filter(it => it.status !== 'succeeded')
	const tasks = table(rows, {
		id: it => it.id,
		columns: [
			['Task', it => [link('agents', { ns, id: it.agent_id, task: it.id }, h('code', it.id)), h('span.detail', it.agent_id)], 'id'],
			['State', it => (waitsForProvider(it) ? badge('dot warn', OUTAGE) : statusBadge(it)), 'short'],
			['Cause', causeOf, 'wide'],
			['Created', it => ago(it.created_at), 'number']
		]
	})
	return card(
		'Tasks of this user that have not succeeded', null,
		rows.length > 0 ? tasks : h('p.loading', items.length > 0 ? 'All have succeeded.' : 'This user has no tasks.'),
		next_cursor &&
			h('footer', h('span.muted', `Only the newest ${USER_TASKS} tasks were examined. To list all:`), commandLine(command(ns, 'task list', [], { user, all: true })))
	)
}

/** @param {string} ns @param {string} id */
function nothing(ns, id) {
	const title = `${ns} has no session, task, item or user with this id`
	if (!REQUEST_ID.test(id)) return empty(title, 'Enter the full id. Check the namespace, too.')
	return empty(title, may('admin') ? `No node lists a request with this id either. ${UNLISTED}` : 'To look up a request, you need the right admin.')
}

/** @param {Route} route */
export function findScreen({ ns, params: { q = '' } }) {
	const id = q.trim()
	/** @type {Reading<Session> | undefined} */
	const session = ID.test(id) ? read(pathIn(ns, 'sessions', id)) : undefined
	/** @type {Reading<Task> | undefined} */
	const task = ID.test(id) ? read(pathIn(ns, 'tasks', id)) : undefined
	const { reading: items, item } = readItem(ns, q)
	const userTasks = isUserId(q) ? readPage('tasks', { user_id: q, limit: USER_TASKS }, pathIn(ns)) : undefined
	const userSessions = userTasks && readPage('sessions', { user_id: q, limit: 1 }, pathIn(ns))
	const kinds = REQUEST_ID.test(id) && may('admin') ? /** @type {const} */ (['slow', 'audit']) : []
	const requests = kinds.map(kind => ({ kind, ...readRequests(kind, id) }))
	const isUser = [userTasks, userSessions].some(it => it?.data?.items.length)
	const isDeleted = session?.failure?.status === 410
	const matches = [
		(session?.data || isDeleted) && [isDeleted ? 'A deleted session' : 'A session', linkTo('sessions', { ns, id })],
		task?.data && [`A task of ${task.data.agent_id}`, linkTo('agents', { ns, id: task.data.agent_id, task: id })],
		item && ['An item', linkTo('items', { ns, key: q })],
		isUser && ['The sessions of this user', linkTo('sessions', { ns, user: q })],
		...requests.map(({ kind, data }) => data?.items.length && [`A request, under “${REQUEST_KINDS[kind]}”`, linkTo('requests', { kind, q: id })])
	].filter(Array.isArray)
	const readings = [session, task, items, userTasks, userSessions, ...requests].filter(it => it !== undefined)
	const isComplete = readings.every(it => it.data || it.failure)
	const failure = readings.map(it => it.failure).find(it => it && it.type !== 'not-found' && it.status !== 410)
	if (isComplete && !failure && matches.length === 1 && !isUser) location.replace(matches[0][1])
	const found = () => (matches.length > 0 ? h('ul.offers', matches.map(([text, href]) => h('li', h('a', { href }, text)))) : nothing(ns, id))
	return {
		main: [
			heading('Search', h('code', exact(q))), card('Matches', null, loaded({ data: isComplete || undefined, failure }, found)),
			isUser && userTasks?.data && tasksCard(ns, q, userTasks.data)
		]
	}
}
