// Looks an id up as a session, a task and an item. A single match opens at once.
import { card, empty, h, heading, linkTo, loaded, pathIn, read } from '../kit.js'
import { readItem } from './items.js'

const ID = /^(?!\.\.?$)[\w.:@-]{1,128}$/

/** @param {Route} route */
export function findScreen({ ns, params: { q = '' } }) {
	const id = q.trim()
	/** @type {Reading<Session> | undefined} */
	const session = ID.test(id) ? read(pathIn(ns, 'sessions', id)) : undefined
	/** @type {Reading<Task> | undefined} */
	const task = ID.test(id) ? read(pathIn(ns, 'tasks', id)) : undefined
	const { reading: items, item } = readItem(ns, q)
	const isDeleted = session?.failure?.status === 410
	const matches = [
		(session?.data || isDeleted) && [isDeleted ? 'A deleted session' : 'A session', linkTo('sessions', { ns, id })],
		task?.data && [`A task of ${task.data.agent_id}`, linkTo('agents', { ns, id: task.data.agent_id, task: id })],
		item && ['An item', linkTo('items', { ns, key: q })]
	].filter(Array.isArray)
	const readings = [session, task, items].filter(it => it !== undefined)
	const isComplete = readings.every(it => it.data || it.failure)
	const failure = readings.map(it => it.failure).find(it => it && it.type !== 'not-found' && it.status !== 410)
	if (isComplete && !failure && matches.length === 1) location.replace(matches[0][1])
	const found = () =>
		matches.length > 0
			? h(
					'ul.offers',
					matches.map(([text, href]) => h('li', h('a', { href }, text)))
				)
			: empty(`${ns} has no session, task or item with this id`, 'Enter the full id. Check the namespace, too.')
	return { main: [heading('Search', h('code', q)), card('Matches', null, loaded({ data: isComplete || undefined, failure }, found))] }
}
