// The namespaces with their size, quotas and unfinished tasks.
import { command, empty, field, filters, h, heading, isUnsupported, link, list, meter, number, readCluster, readPage, switcher } from '../kit.js'
import { quotaButton, quotasOf } from '../actions/cluster.js'

const RANKED = 100

/** @param {string} name Of a quota. */
const use = (name) => (/** @type {Namespace} */ namespace) =>
  quotasOf(namespace).map(
    ({ used, limit, fraction, format, ...quota }) =>
      quota.name === name && [
        used === undefined ? '–' : format(used),
        limit != null && h('span.muted', ` of ${format(limit)}`),
        fraction !== null && h('span.detail', meter(fraction)),
      ],
  )

/** @param {Route} route */
export function namespacesScreen({ params: { sort, prefix, cursor } }) {
  /** @type {List<Namespace>} */
  let reading = readPage('v1/namespaces', sort ? { sort, prefix, limit: RANKED } : { stats: true, order: 'asc', prefix, cursor })
  if (isUnsupported(reading) && !sort && !prefix) reading = readPage('v1/namespaces', { order: 'asc', cursor })
  const cluster = readCluster()?.data
  const orders = switcher('segments', 'Order', [
    ['By name', { sort: null, cursor: null }, !sort],
    ['By size', { sort: 'bytes', cursor: null }, sort === 'bytes'],
    ['By quota', { sort: 'quota', cursor: null }, sort === 'quota'],
  ])
  const title = sort ? `The ${sort === 'quota' ? 'fullest' : 'largest'}, up to ${RANKED}` : 'By name'
  const main = [
    heading('Namespaces', 'Each tenant has its own data and quotas.', orders),
    filters('Search', field('Name begins with', { name: 'prefix', value: prefix })),
    list(title, reading, {
      id: (it) => it.name,
      columns: [
        ['Name', (it) => link('agents', { ns: it.name }, it.name)],
        ['Size', use('max_bytes'), 'number'],
        ['Unfinished tasks', use('max_tasks'), 'number'],
        ['Stored answers', use('max_answer_bytes'), 'number'],
        ['Sessions', ({ stats }) => stats && number(stats.sessions.active + stats.sessions.paused + stats.sessions.closed), 'number'],
        ['Items', ({ stats }) => stats && number(stats.items), 'number'],
        ['Write limit', ({ quotas }) => (quotas.writes_per_s == null ? '–' : `${number(quotas.writes_per_s)}/s`), 'number'],
        ['Action', (it) => quotaButton(it, cluster, 'Quotas…'), 'action'],
      ],
      none:
        sort === 'quota'
          ? empty('No such namespace has a quota', 'To set one:', 'holdfast namespace patch default --max-bytes 10G')
          : empty('No namespace matches', 'To create one:', command(null, 'namespace create', [prefix || 'shop'])),
    }),
  ]
  return { main }
}
