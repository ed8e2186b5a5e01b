// Slow requests with what they waited for, and deletions and refusals with their token.
import {
	PAGE_SIZE, callout, capital, card, duration, empty, exact, filter, filters, h, heading, linkWith, list, loaded, muted,
	pageOf, read, shares, switcher, table, time
} from '../kit.js'

export const REQUEST_KINDS = { slow: 'Slow requests', audit: 'Deletions and refusals' }
export const UNLISTED =
	"Only slow requests, deletions, administrative changes and refusals with 401 or 403 are kept. Refusals for a rate limit or a quota (429 and 507) are not. A restart empties a node's lists, but its log still has those requests."

/** @type {[request: RegExp, name: string][]} The names of administrative changes, by method, route, status and detail. */
const CHANGES = [
	[/members.* drained:true/, 'Drain'],
	[/members.* drained:false/, 'Undo drain'],
	[/^DELETE.*members/, 'Remove member'],
	[/^POST.*members/, 'Add member'],
	[/members/, 'Change member'],
	[/cluster\/transfer/, 'Transfer leadership'],
	[/cluster\/time/, 'Accept time'],
	[/^DELETE.*tokens/, 'Delete token'],
	[/^PUT.*tokens.* 201 /, 'Create token'],
	[/tokens.* sha256:\w+,/, 'Rotate token'],
	[/^PATCH.*tokens/, 'Change token'],
	[/tokens/, 'Set token'],
	[/^DELETE.*issuers/, 'Delete issuer'],
	[/issuers/, 'Set issuer'],
	[/^DELETE.*import/, 'Abort import'],
	[/import/, 'Import'],
	[/^PUT.*{ns}/, 'Set namespace'],
	[/ mode:/, 'Change mode'],
	[/ (max_\w+|writes_per_s|quotas):/, 'Change quotas'],
	[/{ns}/, 'Change namespace']
]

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

/** The secret that a token keeps shows how its rotation has ended, if the start is still listed. @param {LoggedRequest} request */
function endOfRotation({ target, detail, at }) {
	const kept = /^sha256:(\w+)$/.exec(detail ?? '')?.[1]
	if (!kept) return undefined
	const start = readRequests('audit').data?.items.find(it => it.target === target && it.at <= at && it.detail?.match(`^sha256:(${kept},|\\w+,${kept})`))
	return start ? (start.detail?.endsWith(kept) ? 'Undo rotation' : 'Finish rotation') : 'Keep one secret'
}

/** @param {LoggedRequest} request */
function actionOf(request) {
	const { action, method, route, status, target, detail } = request
	const change = action === 'administer' && (endOfRotation(request) ?? CHANGES.find(([it]) => it.test(`${method} ${route} ${status} ${detail}`))?.[1])
	return [h('b', change || capital(action.replaceAll('-', ' '))), ' ', h('code', exact(target ?? '')), h('span.detail', detail)]
}

/** @param {boolean} isAudit @returns {Column<LoggedRequest>[]} */
const columns = isAudit => [
	['Time', it => [time(it.at), h('span.detail', `on ${it.node}`)], 'short'],
	isAudit && ['Action', actionOf, 'name'],
	['Request', it => [h('code', `${it.method} ${it.route?.replace('/v1/namespaces/{ns}/', '') ?? ''}`), h('code.detail', it.id)], 'id'],
	['Namespace', it => it.namespace ?? '–', 'word'],
	['Token', it => it.token ?? muted('none'), 'word'],
	['Status', it => it.status, 'number'],
	!isAudit && ['Took', it => h('b', duration(it.duration_ms)), 'number'],
	!isAudit && ['Waited for', waits]
]

/** @param {LoggedRequest} request */
const id = ({ node, id, action, target }) => [node, id, action, target].join(' ')

/** @type {Fn.readRequests} */
export function readRequests(kind, query = '', ns = '') {
	/** @type {List<LoggedRequest>} */
	const { data, ...reading } = read('v1/requests', { kind })
	const wanted = query.trim().toLowerCase().normalize()
	const matches = (/** @type {LoggedRequest} */ it) =>
		ns
			? it.action === 'delete-session' && it.namespace === ns && it.target === query
			: [it.id, it.target, it.namespace, it.token].some(text => text?.toLowerCase().normalize().includes(wanted))
	return { ...reading, key: `${reading.key} ${query} ${ns}`, data: data && { ...data, items: data.items.filter(matches) } }
}

/** @param {keyof REQUEST_KINDS} kind Of the tab that is not shown. @param {string} query */
function otherMatches(kind, query) {
	const reading = readRequests(kind, query)
	if (!reading.data) return card(REQUEST_KINDS[kind], null, loaded(reading, () => null))
	const rows = reading.data.items
	const more = h('a', { href: linkWith({ kind, cursor: null }) }, rows.length > PAGE_SIZE ? `All ${rows.length} matches` : 'Open this tab')
	return rows.length > 0 && card(REQUEST_KINDS[kind], more, table(rows.slice(0, PAGE_SIZE), { id, columns: columns(kind === 'audit') }))
}

/** @param {boolean} isAudit */
const noRequests = isAudit =>
	isAudit
		? empty('No deletion or refusal was found', 'A request such as this one would be listed:', 'holdfast session delete ID')
		: empty('No slow request was found', 'A request is listed if it takes longer than this setting of its node:', 'holdfastd --slow-request 500ms')

/** @param {Route} route */
export function requestsScreen({ params: { q, 'q.deleted_in': ns, ...params } }) {
	const isAudit = params.kind === 'audit'
	const kind = isAudit ? 'audit' : 'slow'
	const reading = readRequests(kind, q, ns)
	const missing = reading.data?.missing?.join(', ')
	const others = q && !ns && otherMatches(isAudit ? 'slow' : 'audit', q)
	const none = q ? empty(others ? 'No match on this tab' : 'No request matches', '') : noRequests(isAudit)
	const main = [
		heading('Requests', 'Each node keeps the last 256 of each kind.'),
		switcher('tabs', 'Kind', [
			['Slow', { kind: null, cursor: null, q }, !isAudit],
			[REQUEST_KINDS.audit, { kind: 'audit', cursor: null }, isAudit]
		]),
		filters(filter('Request id, target, namespace or token', 'q', q)),
		missing && callout('warn', `The requests of ${missing} are missing`, 'A member is down, or did not respond in time.'),
		list(ns ? `Deletions of the session ${q} in ${ns}` : REQUEST_KINDS[kind], pageOf(reading, PAGE_SIZE, id), { id, columns: columns(isAudit), none }),
		others, h('p.detail', UNLISTED)
	]
	return { main }
}
