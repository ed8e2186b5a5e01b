// Beside a session: its tasks, its fields and its state.
import { command, commandLine, expiry, facts, h, json, link, linkWith, loaded, muted, number, section, steadyUnderPointer } from '../kit.js'
import { progressOf, statusBadge } from './task-words.js'

/** @param {string} ns @param {string} id @param {List<Task>} reading */
function tasksOf(ns, id, reading) {
	const { rows, news } = steadyUnderPointer('Tasks', reading.data?.items ?? [], it => it.id, reading.changes)
	const row = (/** @type {Task} */ task) =>
		h(
			'li', { key: task.id },
			h('div', h('a', { href: linkWith({ task: task.id }) }, h('code', task.id)), statusBadge(task)),
			h('p.detail', progressOf(task))
		)
	return h(
		'section', { 'data-card': 'Tasks' }, h('header', h('h2', 'Tasks'), news),
		loaded(reading, ({ next_cursor }) => [
			rows.length > 0 ? h('ul.tasks', rows.map(row)) : muted('This session has no tasks.'),
			next_cursor && [muted('These are the newest. To list all:'), commandLine(command(ns, 'task list', [], { session: id, all: true }))]
		])
	)
}

/** @param {string} ns @param {Session} session @param {List<Task> | undefined} tasks */
export function sessionPanel(ns, session, tasks) {
	const { id, agent_id, user_id, owner, metadata, state = '{}' } = session
	const details = facts([
		['Agent', agent_id && link('sessions', { ns, agent: agent_id }, agent_id)],
		['User', user_id && link('sessions', { ns, user: user_id }, h('code', user_id))],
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
