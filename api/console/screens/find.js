// Looks an id up as a session, a task, an item, a user and a request. A single match opens at once, unless it is a user.
import {
	absence, ago, badge, bodyOf, card, command, commandLine, empty, errorMessage, exact, gapIn, get, getBody, h, heading, link, linkTo,
	loaded, may, pathIn, queryOf, read, readIn, readWith, spellings, table
} from '../kit.js'
import { readItem } from './items.js'
import { REQUEST_KINDS, UNLISTED, readRequests } from './requests.js'
import { OUTAGE, reasonOf, statusBadge, waitsForProvider } from './task-words.js'

const ID = /^(?!\.\.?$)[\w.:@-]{1,128}$/
const REQUEST_ID = /^[\da-f]{24}$/i
const USER_BYTES = 128
const UNSUCCESSFUL = ['failed', 'queued', 'running', 'cancelled']
/** The limits of the look-up: a user's sessions, and the tasks of each status that the user or one session contributes. */
const [USER_SESSIONS, USER_TASKS, SESSION_TASKS] = [50, 20, 5]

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

/** Asks for each status, so that newer tasks cannot hide a failed one. A task in the user's session may have no user_id. @type {Fn.fetchTasks} */
async function fetchTasks(ns, user_id) {
	/** @type {Page<Session>} */
	const sessions = await getBody(pathIn(ns, 'sessions'), { user_id, sort: 'updated', limit: USER_SESSIONS })
	const owners = [{ user_id, limit: USER_TASKS }, ...sessions.items.map(it => ({ session_id: it.id, limit: SESSION_TASKS }))]
	const ops = owners.flatMap(it => UNSUCCESSFUL.map(status => ({ method: 'GET', path: `tasks${queryOf({ ...it, status })}` })))
	const response = await get(pathIn(ns, 'transactions'), {}, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ ops }) })
	/** @type {{ results: { body: Page<Task> }[] }} */
	const { results } = await bodyOf(response)
	const byId = new Map(results.flatMap(it => it.body.items).map(it => [it.id, it]))
	const items = [...byId.values()].sort((a, b) => b.created_at.localeCompare(a.created_at))
	return [{ items, next_cursor: sessions.next_cursor ?? results.find(it => it.body.next_cursor)?.body.next_cursor }, response]
}

/** @param {string} ns @param {string} user */
function tasksCard(ns, user) {
	const reading = readWith(`tasks of ${ns} ${user}`, () => fetchTasks(ns, user))
	const rows = reading.data?.items ?? []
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
		loaded(reading, () => [
			rows.length > 0 ? tasks : absence(h('p.loading', "There are none, also in this user's sessions."), reading),
			gapIn(reading) &&
				h('footer', h('span.muted', "There may be more. To list this user's own tasks:"), commandLine(command(ns, 'task list', [], { user, all: true })))
		])
	)
}

/** @type {Fn.nothing} */
function nothing(ns, id, requests) {
	const title = `${ns} has no session, task, item or user with this id`
	if (!REQUEST_ID.test(id)) return empty(title, 'Enter the full id. Check the namespace, too.')
	if (!may('admin')) return empty(title, 'To look up a request, you need the right admin.')
	return absence(empty(title, `No node lists a request with this id either. ${UNLISTED}`), ...requests)
}

/** @param {Route} route */
export function findScreen({ ns, params: { q = '' } }) {
	const id = q.trim()
	/** @type {Reading<Session> | undefined} */
	const session = ID.test(id) ? read(pathIn(ns, 'sessions', id)) : undefined
	/** @type {Reading<Task> | undefined} */
	const task = ID.test(id) ? read(pathIn(ns, 'tasks', id)) : undefined
	const items = spellings(q).map(key => readItem(ns, key))
	const names = spellings(q).filter(isUserId)
	const owned = names.map(user_id => /** @type {const} */ (['tasks', 'sessions']).map(kind => readIn(ns, kind, { user_id, limit: 1 })))
	const users = names.filter((_, i) => owned[i].some(it => it.data?.items.length))
	const kinds = REQUEST_ID.test(id) && may('admin') ? /** @type {const} */ (['slow', 'audit']) : []
	const requests = kinds.map(kind => ({ kind, ...readRequests(kind, id) }))
	const isDeleted = session?.failure?.status === 410
	const as = (/** @type {string} */ name) => (name === q ? '' : `, spelled ${exact(name)}`)
	const matches = [
		(session?.data || isDeleted) && [isDeleted ? 'A deleted session' : 'A session', linkTo('sessions', { ns, id })],
		task?.data && [`A task of ${task.data.agent_id}`, linkTo('agents', { ns, id: task.data.agent_id, task: id })],
		...items.map(({ item }) => item && [`An item${as(item.key)}`, linkTo('items', { ns, key: item.key })]),
		...users.map(user => [`The sessions of this user${as(user)}`, linkTo('sessions', { ns, user })]),
		...requests.map(({ kind, data }) => data?.items.length && [`A request, under “${REQUEST_KINDS[kind]}”`, linkTo('requests', { kind, q: id })])
	].filter(Array.isArray)
	const readings = [session, task, ...items.map(it => it.reading), ...owned.flat(), ...requests].filter(it => it !== undefined)
	const isComplete = readings.every(it => it.data || it.failure)
	const failure = readings.map(it => it.failure).find(it => it && it.type !== 'not-found' && it.status !== 410)
	if (isComplete && !failure && matches.length === 1 && users.length === 0) location.replace(matches[0][1])
	const offers = h('ul.offers', matches.map(([text, href]) => h('li', h('a', { href }, text))))
	const found = () => (matches.length > 0 ? offers : absence(nothing(ns, id, requests), ...(failure ? [{ failure }] : [])))
	return {
		main: [
			heading('Search', h('code', exact(q))), card('Matches', null, loaded({ data: isComplete || undefined, failure }, found)),
			users.map(user => tasksCard(ns, user))
		]
	}
}
