// The state of the cluster in one sentence, and the cards below it.
import {
	announceChange, bytes, card, count, empty, h, heading, health, icon, link, loaded, may, meter, muted,
	number, read, readPage, switcher, table, token
} from '../kit.js'
import { quotasOf } from '../actions/quotas.js'
import { attentionCard } from './attention.js'
import { membersCard } from './members.js'
import { namespaceLink } from './namespaces.js'
import { rateCards } from './rates.js'

const LARGEST = 4
const ARCHIVE_LAG_MS = 60_000

/** @type {Fn.verdict} */
function verdict(cluster) {
	const { name, members, revision, warnings } = cluster
	const voters = members.filter(it => it.role === 'voter')
	const healthy = voters.filter(it => it.healthy).length
	const needed = Math.floor(voters.length / 2) + 1
	const copy = `All screens show its own copy, at revision ${number(revision)}.`
	if (health.state === 'gone') return ['warn', 'The state of the cluster is unknown', `This is the last report of ${name}.`]
	if (health.state === 'stale' && health.causes.includes('no-leader')) {
		return ['bad', `${name} has no leader, and accepts no writes`, `${needed} of ${voters.length} voters are needed. ${copy}`]
	}
	if (health.state === 'stale') return ['bad', `${name} is not ready (${health.causes.join(', ')})`, copy]
	const share = `${healthy} of ${count(voters.length, 'voter')} ${healthy === 1 ? 'is' : 'are'} healthy`
	if (healthy < needed) return ['bad', 'Too few voters are healthy', `${share}, and writes need ${needed}.`]
	const lag = cluster.archive_lag_ms > ARCHIVE_LAG_MS ? 'behind' : 'up to date'
	const reserve = healthy > needed ? `${healthy - needed === 1 ? 'one' : healthy - needed} may fail` : 'none may fail'
	const detail = `${share}, so ${reserve}. ${cluster.archive === 'none' ? 'There is no archive' : `The ${cluster.archive} archive is ${lag}`}.`

	if (members.some(it => !it.healthy && !it.temporary)) return ['warn', 'The cluster is working, but not all members are healthy', detail]
	return warnings.length > 0
		? ['warn', `The cluster is working, with ${count(warnings.length, 'warning')}`, detail]
		: ['good', 'The cluster is healthy', detail]
}

/** @param {List<Namespace>} reading */
function largestCard(reading) {
	/** @type {Column<Namespace>[]} */
	const columns = [
		['Name', namespaceLink],
		['Size', it => bytes(it.stats?.bytes ?? 0), 'number'],
		['Quota used', it => meter(quotasOf(it)[0].fraction) ?? muted('no quota'), 'number']
	]
	const all = link('namespaces', { sort: 'bytes' }, `All ${reading.data?.total ? number(reading.data.total) : ''}`)
	return card('Largest namespaces', all, loaded(reading, ({ items }) => table(items, { id: it => it.name, columns, style: 'slim' })))
}

function firstSteps() {
	const needsToken = token() || !may('write:default')
	const text = [
		'Start a session or create a task. They appear in the namespace default.',
		needsToken && ' Replace TOKEN with a token that may write there.',
		location.protocol === 'https:' && " If the nodes use the cluster's own authority, also set HOLDFAST_CA to the path of its ca.pem."
	]
	const settings = `export HOLDFAST_ENDPOINTS=${location.origin}${needsToken ? ' HOLDFAST_TOKEN=TOKEN' : ''}`
	const commands = [settings, 'holdfast session append s1 --create --string hello', 'holdfast task create greeter']
	return card('First steps', null, empty('The cluster holds no data yet', text, ...commands))
}

/** @param {Route} route */
export function overviewScreen({ params }) {
	/** @type {Reading<Cluster>} */
	const cluster = read('v1/cluster')
	const largest = readPage('namespaces', { sort: 'bytes', limit: LARGEST })
	const isHour = params.range === '1h'
	const isEmpty = largest.data?.items.length === 1 && largest.data.items[0].stats?.bytes === 0
	const [tone, title, detail] = cluster.data ? verdict(cluster.data) : [undefined, 'Overview', '']
	if (tone) announceChange('cluster', title)
	const charts = !isEmpty && rateCards(isHour ? 60 : 20)
	const range = switcher('segments', 'Time range', [
		['20 min', { range: null }, !isHour],
		['1 h', { range: '1h' }, isHour]
	])
	const main = [
		h(
			'div.verdict',
			h('span.emblem', { class: tone }, tone && icon(tone === 'good' ? tone : 'warn')),
			heading(title, detail, charts && range)
		),
		attentionCard(cluster.data), isEmpty && firstSteps(), charts,
		h('div.pair', membersCard(cluster), !isEmpty && largestCard(largest))
	]
	return { main }
}
