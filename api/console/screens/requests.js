// Slow requests with what they waited for, and deletions and refusals with their token.
import {
	PAGE_SIZE, callout, capital, duration, empty, field, filters, h, heading, list, muted, read, shares, switcher,
	time
} from '../kit.js'

/** @type {Record<string, [tone: string, text: string]>} */
const WAITS = {
	leader_ms: ['bad', 'a leader'],
	commit_ms: ['warn', 'the commit'],
	execution_ms: ['info', 'the execution'],
	client_ms: ['violet', 'the client']
}

/** @param {LoggedRequest} request */
function waits({ waits }) {
	const parts = Object.entries(WAITS)
		.map(([name, [tone, text]]) => ({ tone, text, value: waits[name] }))
		.filter(it => it.value > 0)
		.sort((a, b) => b.value - a.value)
	return parts.length > 0 ? [parts.map(it => `${it.text} ${duration(it.value)}`).join(', '), shares(parts)] : muted('nothing')
}

/** @param {boolean} isAudit @returns {Column<LoggedRequest>[]} */
const columns = isAudit => [
	['Time', it => [time(it.at), h('span.detail', `on ${it.node}`)], 'short'],
	isAudit && ['Action', it => [h('b', capital(it.action.replaceAll('-', ' '))), ' ', h('code', it.target), h('span.detail', it.detail)]],
	['Request', it => [h('code', `${it.method} ${it.route?.replace('/v1/namespaces/{ns}/', '') ?? ''}`), h('code.detail', it.id)]],
	['Namespace', it => it.namespace ?? '–'],
	['Token', it => it.token ?? muted('none')],
	['Status', it => it.status, 'number'],
	!isAudit && ['Took', it => h('b', duration(it.duration_ms)), 'number'],
	!isAudit && ['Waited for', waits]
]

/** The node sends its whole list, which is short. @param {List<LoggedRequest>} reading @param {Route['params']} params */
function pageOf({ data, ...reading }, { q = '', cursor }) {
	const matches = data?.items.filter(it => [it.id, it.target, it.namespace, it.token].some(text => (text ?? '').includes(q)))
	const start = Number(cursor) || 0
	const end = start + PAGE_SIZE
	const page = matches && { items: matches.slice(start, end), next_cursor: end < matches.length ? String(end) : null }
	return { ...reading, key: `${reading.key} ${start} ${q}`, data: page }
}

/** @param {Route} route */
export function requestsScreen({ params }) {
	const isAudit = params.kind === 'audit'
	/** @type {List<LoggedRequest>} */
	const reading = read('v1/requests', { kind: isAudit ? 'audit' : 'slow' })
	const missing = reading.data?.missing?.join(', ')
	const title = isAudit ? 'Deletions and refusals' : 'Slow requests'
	const none = isAudit
		? empty('No deletion or refusal was found', 'A request such as this one would be listed:', 'holdfast session delete ID')
		: empty(
				'No slow request was found',
				'A request is listed if it takes longer than this setting of its node:',
				'holdfastd --slow-request 500ms'
			)
	const main = [
		heading('Requests', 'Each node keeps the last 256 of each kind until it restarts.'),
		switcher('tabs', 'Kind', [
			['Slow', { kind: null, cursor: null }, !isAudit],
			['Deletions and refusals', { kind: 'audit', cursor: null }, isAudit]
		]),
		filters('Search', field('Request id, target, namespace or token', { name: 'q', value: params.q })),
		missing && callout('warn', `The requests of ${missing} are missing`, 'A member is down, or did not respond in time.'),
		list(title, pageOf(reading, params), { id: it => `${it.node} ${it.id} ${it.action} ${it.target}`, columns: columns(isAudit), none })
	]
	return { main }
}
