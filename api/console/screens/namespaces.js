// The namespaces with their size, quotas and unfinished tasks.
import { empty, field, filters, h, heading, link, list, meter, number, readPage, switcher } from '../kit.js'
import { quotaButton, quotasOf } from '../actions/cluster.js'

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

/** @param {Route} route */
export function namespacesScreen({ params: { sort, prefix, cursor } }) {
	const reading = readPage('namespaces', sort ? { sort, prefix, limit: RANKED } : { stats: true, order: 'asc', prefix, cursor })
	const orders = switcher('segments', 'Order', [
		['By name', { sort: null, cursor: null }, !sort],
		['By size', { sort: 'bytes', cursor: null }, sort === 'bytes'],
		['By quota', { sort: 'quota', cursor: null }, sort === 'quota']
	])
	const title = sort ? `The first ${RANKED}` : 'By name'
	const main = [
		heading('Namespaces', '', orders),
		filters('Search', field('Name begins with', { name: 'prefix', value: prefix })),
		list(title, reading, {
			id: it => it.name,
			columns: [
				['Name', it => link('agents', { ns: it.name }, it.name)],
				['Size', use('max_bytes'), 'number'],
				['Unfinished tasks', use('max_tasks'), 'number'],
				['Stored responses', use('max_answer_bytes'), 'number'],
				['Write limit', ({ quotas }) => (quotas.writes_per_s == null ? '–' : `${number(quotas.writes_per_s)}/s`), 'number'],
				['Action', it => quotaButton(it, 'Quotas…'), 'action']
			],
			none: empty('No namespace matches', 'To create one with a quota:', 'holdfast namespace create shop --max-bytes 10G')
		})
	]
	return { main }
}
