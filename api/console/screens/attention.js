// What needs attention, each with its remedy.
import {
	QUOTA_WARNING, RANKED, ago, card, count, gapIn, h, health, icon, isAhead, isSilent, link, loaded, percent, readPage,
	roughly, sentence
} from '../kit.js'
import { quotaButton, quotasOf } from '../actions/quotas.js'
import { consoleLink } from './members.js'

const MAX_OF_A_KIND = 5
const NEW_FAILURE_MS = 20 * 60_000
/** @type {Values} */
const QUOTA_NOUNS = { max_bytes: '', max_tasks: ' unfinished tasks', max_answer_bytes: ' for stored responses' }

/** @param {Cluster} cluster @returns {Concern[]} */
function ofCluster(cluster) {
	const { name, members, warnings } = cluster
	const silent = health.state === 'stale' ? members.filter(it => !it.temporary && isSilent(it, cluster)) : []
	const others = warnings.filter(text => !silent.some(it => text.startsWith(`${it.name} has not been seen`)))
	const advice = ` is unreachable. Start it. If it is running, ${name} is cut off, and the cluster may be working.`
	return [
		...silent.map(it => ({ id: it.name, tone: 'bad', text: [h('b', it.name), advice], remedy: consoleLink(it) })),
		...others.map((text, i) => ({ id: `warning ${i}`, tone: 'warn', text: sentence(text) }))
	]
}

/** @param {RankedAgent} agent @returns {Concern[]} */
function ofWaiting({ namespace: ns, id, instances, queued, oldest_wait_ms, paused_until }) {
	if (instances > 0 || isAhead(paused_until)) return []
	const text = [
		h('b', `${ns} / ${id}`),
		` has no worker. ${count(queued, 'task is waiting', 'tasks are waiting')}, the oldest for ${roughly(oldest_wait_ms ?? 0)}.`
	]
	return [{ id: `wait ${ns} ${id}`, tone: 'bad', text, remedy: link('agents', { ns, id }, 'Open the agent') }]
}

/** @param {RankedAgent} agent @returns {Concern[]} */
function ofFailing({ namespace: ns, id, failed, last_failed_at }) {
	if (!failed || !last_failed_at || Date.now() - Date.parse(last_failed_at) > NEW_FAILURE_MS) return []
	const text = [h('b', `${ns} / ${id}`), ` has ${count(failed, 'failed task')}. The last one failed ${ago(last_failed_at)}.`]
	return [{ id: `failure ${ns} ${id}`, tone: 'warn', text, remedy: link('agents', { ns, id }, 'See the failures') }]
}

/** @param {Namespace} namespace @returns {Concern[]} */
const ofQuotas = namespace =>
	quotasOf(namespace).flatMap(({ name, fraction, limit, format }) => {
		if (fraction === null || fraction <= QUOTA_WARNING) return []
		const use = ` uses ${percent(fraction)} of its ${format(limit ?? 0)}${QUOTA_NOUNS[name]}. At the quota, its writes are rejected.`
		const remedy = quotaButton(namespace, 'Change the quota', 'link')
		return [{ id: `${name} ${namespace.name}`, tone: fraction < 1 ? 'warn' : 'bad', text: [h('b', namespace.name), use], remedy }]
	})

/** @type {Fn.firstFew} */
const firstFew = (all, id) =>
	all.length > MAX_OF_A_KIND
		? [...all.slice(0, MAX_OF_A_KIND), { id, tone: 'warn', text: `At least ${all.length - MAX_OF_A_KIND} more ${id}.` }]
		: all

/** @param {Cluster | undefined} cluster */
export function attentionCard(cluster) {
	const [waiting, failing] = ['wait', 'failure'].map(sort => readPage('agents', { sort, limit: RANKED }))
	const fullest = readPage('namespaces', { sort: 'quota', limit: 20 })
	const concerns = [
		...(cluster ? ofCluster(cluster) : []),
		...firstFew(waiting.data?.items.flatMap(ofWaiting) ?? [], 'without a worker'),
		...(waiting.data && gapIn(waiting) ? [{ id: 'part', tone: 'warn', text: `More than ${RANKED} agents have waiting tasks. Others may have no worker.` }] : []),
		...firstFew(failing.data?.items.flatMap(ofFailing) ?? [], 'with new failures'),
		...firstFew(fullest.data?.items.flatMap(ofQuotas) ?? [], 'near a quota')
	].sort((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'))
	const title = health.state === 'stale' ? 'What to do' : 'Needs attention'
	const broken = [waiting, failing, fullest].find(it => it.failure && health.state === 'live')
	const row = (/** @type {Concern} */ { id, tone, text, remedy }) =>
		h('li', { key: id, class: tone }, icon(tone === 'bad' ? tone : 'warn'), h('p', text), remedy)
	return (
		(concerns.length > 0 || broken) &&
		card(title, null, broken && loaded({ failure: broken.failure }, () => null), h('ul.concerns', concerns.map(row)))
	)
}
