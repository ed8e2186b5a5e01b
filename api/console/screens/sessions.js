// The sessions of a namespace, by agent, user and status.
import {
	ago, badge, bytes, capital, choice, command, empty, exact, filter, filters, h, heading, link, list, number, oneLine,
	readIn, shorten, spelled
} from '../kit.js'

const TONES = { active: 'good', paused: 'warn', closed: 'grey' }

/** @param {Session} session */
export const sessionBadge = ({ status }) => badge(`dot ${TONES[status]}`, capital(status))

/** Empty if the session has none. @param {Session} session */
export const titleOf = ({ metadata }) => shorten(oneLine(metadata.title ?? ''), 100)

/** @param {Route} route */
export function sessionsScreen({ ns, params: { agent, user, status, cursor } }) {
	const [user_id, others] = spelled('user', user_id => readIn(ns, 'sessions', { user_id, limit: 1 }), user)
	const reading = readIn(ns, 'sessions', { agent_id: agent, user_id, status, cursor })
	const main = [
		heading('Sessions', ''),
		filters(
			filter('Agent', 'agent', agent), filter('User', 'user', user),
			choice('Status', 'status', status ?? '', [['', 'Any'], ...Object.keys(TONES).map(it => [it, capital(it)])])
		),
		others,
		list('Newest first', reading, {
			id: it => it.id,
			columns: [
				['Session', it => [link('sessions', { ns, id: it.id }, h('code', it.id)), titleOf(it) && h('span.detail', titleOf(it))], 'name'],
				['Status', sessionBadge, 'short'],
				['Agent', it => exact(it.agent_id ?? '–')],
				['User', it => exact(it.user_id ?? '–')],
				['Events', it => number(it.event_count), 'number'],
				['Size', it => bytes(it.event_bytes), 'number'],
				['Updated', it => ago(it.updated_at), 'number']
			],
			none: empty(
				agent || user || status ? 'No session matches' : `${ns} has no sessions yet`,
				'The first event can create its session:',
				command(ns, 'session append', ['s1', '"hello"'], { create: true })
			)
		})
	]
	return { main }
}
