// The members, as the node that serves the page sees them.
import { badge, bytes, capital, card, count, dot, duration, h, isSilent, loaded, muted, number, table } from '../kit.js'
import { drainButton } from '../actions/drain.js'

const LAG_WARNING_MS = 10_000

/** @param {Member} member */
export const consoleLink = ({ name, api_address }) =>
	/^[\w.:[\]-]+$/.test(api_address ?? '') &&
	h('a', { href: `${location.protocol}//${api_address}/ui/${location.hash}` }, `Try the console of ${name}`)

/** @param {Member} member @param {Cluster} cluster */
function stateOf(member, cluster) {
	if (isSilent(member, cluster)) return dot(member.temporary ? 'grey' : 'bad', 'Unreachable')
	if (member.needs_state) return dot('warn', 'Needs the state')
	if (!member.healthy) return dot('warn', 'Not healthy')
	if (member.role !== 'spare' && member.lag_ms >= LAG_WARNING_MS) return dot('warn', 'Lagging')
	return member.drained ? dot('warn', 'Drained') : dot('good', 'Healthy')
}

/** @param {Member} member */
const lagOf = ({ lag, lag_ms }) => [duration(lag_ms), h('span.detail', count(lag, 'entry', 'entries'))]

/** @param {Member} member @param {Cluster} cluster */
function roundTripOf(member, cluster) {
	if (member.name === cluster.name || member.round_trip_ms === null || isSilent(member, cluster)) return '–'
	return member.round_trip_ms === 0 ? `<\u00a0${duration(1)}` : duration(member.round_trip_ms)
}

/** @param {Member} member */
function clockOf({ clock_offset_ms: ms }) {
	if (ms === null || ms === undefined) return '–'
	return Math.abs(ms) < 1000 ? 'in sync' : `${duration(Math.abs(ms))} ${ms > 0 ? 'ahead' : 'behind'}`
}

/** @param {Cluster} cluster */
function membersTable(cluster) {
	const heard = (/** @type {Member} */ it) =>
		it.name === cluster.name ? 'this node' : it.last_contact_ms === null ? 'never seen' : `seen ${duration(it.last_contact_ms)} ago`
	return table(cluster.members, {
		id: it => it.id,
		columns: [
			['Name', it => [h('b', it.name), it.zone && muted(` · ${it.zone}`), h('code.detail', it.api_address)], 'name'],
			['Role', it => (it.name === cluster.leader ? badge('info', 'Leader') : badge('', it.temporary ? 'Temporary' : capital(it.role)))],
			['State', it => [stateOf(it, cluster), h('span.detail', heard(it))], 'short'],
			['Lag', lagOf, 'number'],
			['Round trip', it => roundTripOf(it, cluster), 'number'],
			['Clock', clockOf, 'number'],
			['Free disk', it => (it.free_disk_bytes === null || isSilent(it, cluster) ? '–' : bytes(it.free_disk_bytes)), 'number'],
			['Action', it => it.role === 'voter' && drainButton(it, cluster), 'action']
		]
	})
}

/** @param {Reading<Cluster>} reading */
export function membersCard(reading) {
	const cluster = reading.data
	const versions = [...new Set(cluster?.members.flatMap(it => it.version ?? []))].join(', ')
	const about = cluster && muted(`version ${versions} · term ${number(cluster.term)} · revision ${number(cluster.revision)}`)
	return card('Members', about, loaded(reading, membersTable))
}
