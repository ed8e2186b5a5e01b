// The namespaces with their size, quotas and unfinished tasks.
import {
	RANKED, badge, callout, capital, empty, filter, filters, gapIn, getAll, h, heading, link, list, meter, number, pageOf, readPage, readWith, switcher
} from '../kit.js'
import { quotaButton, quotasOf } from '../actions/quotas.js'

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

/** The node ranks only the first 100 of all namespaces. The others, and the matches of a prefix, are read and sorted here. @type {Fn.readSorted} */
function readSorted(sort, prefix, cursor) {
	const top = prefix ? undefined : readPage('namespaces', { sort, limit: RANKED })
	if (top && !cursor) return [{ ...top, data: top.data && { ...top.data, next_cursor: gapIn(top) ? String(top.data.items.length) : null } }]
	/** @type {List<Namespace>} */
	const all = readWith(`namespaces ${prefix}`, () => getAll('v1/namespaces', { stats: true, order: 'asc', prefix }))
	const rank = (/** @type {Namespace} */ it) => (sort === 'bytes' ? (it.stats?.bytes ?? 0) : Math.max(...quotasOf(it).map(it => it.fraction ?? -1)))
	const first = top ? top.data?.items : []
	const others = all.data?.items.filter(it => !top || (rank(it) >= 0 && !first?.some(({ name }) => name === it.name)))
	const data = first && others && { items: [...first, ...others.sort((a, b) => rank(b) - rank(a))] }
	const reading = { ...all, key: `${all.key} ${sort}`, failure: top?.failure ?? all.failure, data }
	const advice = `Only the first ${number(all.data?.items.length ?? 0)} by name were sorted. Search for a longer prefix.`
	return [pageOf(reading, RANKED, (_, i) => String(i + 1)), all.data && gapIn(all) && callout('warn', 'Namespaces are missing', advice)]
}

/** @param {Route} route */
export function namespacesScreen({ params }) {
	const { sort, cursor } = params
	const prefix = params.prefix?.toLowerCase() ?? ''
	const [reading, gap] = sort ? readSorted(sort, prefix, cursor) : [readPage('namespaces', { stats: true, order: 'asc', prefix, cursor })]
	const orders = switcher('segments', 'Order', [
		['By name', { sort: null, cursor: null }, !sort],
		['By size', { sort: 'bytes', cursor: null }, sort === 'bytes'],
		['By quota', { sort: 'quota', cursor: null }, sort === 'quota']
	])
	const main = [
		heading('Namespaces', '', orders),
		filters(filter('Name begins with', 'prefix', params.prefix)), gap,
		list(sort ? (sort === 'bytes' ? 'Largest first' : 'Fullest first') : 'By name', reading, {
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
