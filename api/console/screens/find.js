// Looks an id up as a session, a task, an item and a user. A single match opens at once, unless it is a user.
import {
	ago, badge, card, command, commandLine, empty, h, heading, link, linkTo, loaded, pathIn, read, readPage, shorten,
	steadyUnderPointer, table
} from '../kit.js'
import { readItem } from './items.js'
import { OUTAGE, statusBadge, waitsForProvider } from './task-words.js'

const ID = /^(?!\.\.?$)[\w.:@-]{1,128}$/
const USER_BYTES = 128
const USER_TASKS = 20

/** @param {string} id */
const isUserId = id => /^\P{Cc}+$/u.test(id) && new TextEncoder().encode(id).length <= USER_BYTES

/** @param {string} ns @param {string} user @param {List<Task>} reading The user's newest tasks. */
function errorsCard(ns, user, { data, changes }) {
	const title = 'Tasks of this user with an error'
	// A task that has succeeded keeps the error of an earlier attempt.
	const unsuccessful = data?.items.filter(it => it.error && it.status !== 'succeeded') ?? []
	const { rows, news } = steadyUnderPointer(title, unsuccessful, it => it.id, changes)
	const errors = table(rows, {
		id: it => it.id,
		columns: [
			['Task', it => [link('agents', { ns, id: it.agent_id, task: it.id }, h('code', it.id)), h('span.detail', it.agent_id)], 'id'],
			['State', it => (waitsForProvider(it) ? badge('dot warn', OUTAGE) : statusBadge(it)), 'short'],
			['Last error', ({ error }) => [h('span.fault', error?.type ?? 'No type'), h('code.detail', shorten(error?.message ?? '', 400))], 'wide'],
			['Created', it => ago(it.created_at), 'number']
		]
	})
	return card(
		title, news, rows.length > 0 ? errors : h('p.loading', 'No task has an error.'),
		data?.next_cursor &&
			h('footer', h('span.muted', `Only the newest ${USER_TASKS} tasks were examined. To list all:`), commandLine(command(ns, 'task list', [], { user, all: true })))
	)
}

/** @param {Route} route */
export function findScreen({ ns, params: { q = '' } }) {
	const id = q.trim()
	/** @type {Reading<Session> | undefined} */
	const session = ID.test(id) ? read(pathIn(ns, 'sessions', id)) : undefined
	/** @type {Reading<Task> | undefined} */
	const task = ID.test(id) ? read(pathIn(ns, 'tasks', id)) : undefined
	const { reading: items, item } = readItem(ns, q)
	const userTasks = isUserId(id) ? readPage('tasks', { user_id: id, limit: USER_TASKS }, pathIn(ns)) : undefined
	const isUser = Boolean(userTasks?.data?.items.length)
	const isDeleted = session?.failure?.status === 410
	const matches = [
		(session?.data || isDeleted) && [isDeleted ? 'A deleted session' : 'A session', linkTo('sessions', { ns, id })],
		task?.data && [`A task of ${task.data.agent_id}`, linkTo('agents', { ns, id: task.data.agent_id, task: id })],
		item && ['An item', linkTo('items', { ns, key: q })],
		isUser && ['The sessions of this user', linkTo('sessions', { ns, user: id })]
	].filter(Array.isArray)
	const readings = [session, task, items, userTasks].filter(it => it !== undefined)
	const isComplete = readings.every(it => it.data || it.failure)
	const failure = readings.map(it => it.failure).find(it => it && it.type !== 'not-found' && it.status !== 410)
	if (isComplete && !failure && matches.length === 1 && !isUser) location.replace(matches[0][1])
	const found = () =>
		matches.length > 0
			? h(
					'ul.offers',
					matches.map(([text, href]) => h('li', h('a', { href }, text)))
				)
			: empty(`${ns} has no session, task or item with this id, and no task of such a user`, 'Enter the full id. Check the namespace, too.')
	return {
		main: [
			heading('Search', h('code', q)), card('Matches', null, loaded({ data: isComplete || undefined, failure }, found)),
			isUser && userTasks && errorsCard(ns, id, userTasks)
		]
	}
}
