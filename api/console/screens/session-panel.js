// Beside a session: its tasks, its items, its fields and its state.
import { absence, bytes, command, commandLine, exact, expiry, facts, h, json, link, loaded, muted, number, readIn, section } from '../kit.js'
import { progressOf, statusBadge, taskLink } from './task-words.js'

/** @type {Fn.tasksOf} */
function tasksOf(ns, id, reading) {
	const row = (/** @type {Task} */ task) =>
		h('li', { key: task.id }, h('div', taskLink(task.id), statusBadge(task)), h('span.detail', progressOf(task)))
	return section(
		'Tasks',
		loaded(reading, ({ items, next_cursor }) => [
			items.length > 0 ? h('ul.tasks', items.map(row)) : muted('This session has no tasks.'),
			next_cursor && [muted('These are the newest. To list all:'), commandLine(command(ns, 'task list', [], { session: id, all: true }))]
		])
	)
}

/** The items that end with the session. A chat's LangGraph thread has many, so it is one link. @param {string} ns @param {string} id */
function itemsOf(ns, id) {
	const [prefix, thread] = [`@session/${id}/`, `lg-py/t/ai-chat.${id}/`]
	const hasThread = Boolean(readIn(ns, 'items', { prefix: thread, limit: 1 }).data?.items.length)
	const row = (/** @type {Item} */ { key, size_bytes }) =>
		h('li', { key }, h('div', link('items', { ns, prefix, key }, h('code', exact(key.slice(prefix.length) || key))), h('span.detail', bytes(size_bytes))))
	const reading = readIn(ns, 'items', { prefix, limit: 20 })
	return section(
		'Items',
		loaded(reading, ({ items, next_cursor }) => [
			items.length > 0 ? h('ul.items', items.map(row)) : !hasThread && absence(muted('This session has no items.'), reading),
			next_cursor && h('p', link('items', { ns, prefix }, 'Show all')),
			hasThread && h('p', link('items', { ns, prefix: thread }, 'The LangGraph thread'))
		])
	)
}

/** @type {Fn.sessionPanel} */
export function sessionPanel(ns, session, tasks) {
	const { id, agent_id, user_id, owner, metadata, state = '{}' } = session
	const details = facts([
		['Agent', agent_id && link('sessions', { ns, agent: agent_id }, agent_id)],
		['User', user_id && link('sessions', { ns, user: user_id }, h('code', exact(user_id)))],
		['Owner', owner?.holder],
		['Expires', expiry(session)],
		...Object.entries(metadata)
	])
	return h(
		'aside.panel', { 'aria-label': 'About the session' }, tasks && [tasksOf(ns, id, tasks), itemsOf(ns, id)],
		section('Details', details),
		h('section', h('header', h('h2', 'State'), muted(`revision ${number(session.revision)}`)), json(`${id}-state`, state)),
		section('On the command line', commandLine(command(ns, 'session events', [id], { follow: true })))
	)
}
