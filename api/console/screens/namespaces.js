// The namespaces with their size, quotas and unfinished tasks.
import { badge, capital, empty, filter, filters, h, heading, link, list, meter, number, readPage, switcher } from '../kit.js'
import { quotaButton, quotasOf } from '../actions/quotas.js'

const RANKED = 100

/** @param {string} name Of a quota. */
const use = name => (/** @type {Namespace} */ namespace) =>
	quotasOf(namespace).map(
		({ used, limit, fraction, format, ...quota }) =>
			quota.name === name && [
				used === undefined ? '–' : format(used), limit != null && h('span.muted', ` of ${format(limit)}`),
				h('span.detail', meter(fraction))
			]
	)

/** @param {Namespace} namespace */
export const namespaceLink = ({ name, mode }) => [link('agents', { ns: name }, name), mode !== 'open' && [' ', badge('warn', capital(mode))]]

/**
 * The node ranks only all namespaces together, so the matches of a prefix are sorted here.
 * @param {Route['params']} params @returns {[title: string, ListState<Namespace>]}
 */
function readNamespaces({ sort, prefix, cursor }) {
	if (sort && !prefix) return [`The first ${RANKED}`, readPage('namespaces', { sort, limit: RANKED })]
	const reading = readPage('namespaces', { stats: true, order: 'asc', prefix: prefix?.toLowerCase(), cursor, ...(sort && { limit: RANKED }) })
	if (!sort) return ['By name', reading]
	const rank = (/** @type {Namespace} */ it) => (sort === 'bytes' ? (it.stats?.bytes ?? 0) : Math.max(...quotasOf(it).map(it => it.fraction ?? -1)))
	const data = reading.data && { ...reading.data, items: reading.data.items.toSorted((a, b) => rank(b) - rank(a)) }
	const title = cursor || data?.next_cursor ? `Matches, sorted within each page of ${RANKED}` : 'Matches'
	return [title, { ...reading, key: `${reading.key} ${sort}`, data }]
}

/** @param {Route} route */
export function namespacesScreen({ params }) {
	const { sort, prefix } = params
	const [title, reading] = readNamespaces(params)
	const orders = switcher('segments', 'Order', [
		['By name', { sort: null, cursor: null }, !sort],
		['By size', { sort: 'bytes', cursor: null }, sort === 'bytes'],
		['By quota', { sort: 'quota', cursor: null }, sort === 'quota']
	])
	const main = [
		heading('Namespaces', '', orders),
		filters(filter('Name begins with', 'prefix', prefix)),
		list(title, reading, {
			id: it => it.name,
			columns: [
				['Name', namespaceLink, 'name'],
				['Size', use('max_bytes'), 'number'],
				['Unfinished tasks', use('max_tasks'), 'number'],
				['Stored responses', use('max_answer_bytes'), 'number'],
				['Write limit', ({ quotas }) => (quotas.writes_per_s == null ? '–' : `${number(quotas.writes_per_s)}/s`), 'number'],
				['Action', it => quotaButton(it, 'Quotas…'), 'action']
			],
			none: empty(sort === 'quota' && !prefix ? 'No namespace has a quota' : 'No namespace matches', 'To create one with a quota:', 'holdfast namespace create shop --max-bytes 10G')
		})
	]
	return { main }
}
