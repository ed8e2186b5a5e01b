// Beside a session: its tasks, its fields and its state.
import { command, commandLine, exact, expiry, facts, h, json, link, loaded, muted, number, section } from '../kit.js'
import { progressOf, statusBadge, taskLink } from './task-words.js'

/** @param {string} ns @param {string} id @param {List<Task>} reading */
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

/** @param {string} ns @param {Session} session @param {List<Task> | undefined} tasks */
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
		'aside.panel', { 'aria-label': 'About the session' }, tasks && tasksOf(ns, id, tasks),
		section('Details', details),
		h('section', h('header', h('h2', 'State'), muted(`revision ${number(session.revision)}`)), json(`${id}-state`, state)),
		section('On the command line', commandLine(command(ns, 'session events', [id], { follow: true })))
	)
}
