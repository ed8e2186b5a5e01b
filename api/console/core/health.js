// Whether the node answers and has a leader, and whether the page should ask at all.
import { asFailure, bodyOf, send } from './http.js'
import { redraw } from './view.js'

const PROBE_INTERVAL_MS = 1000
const PROBE_TIMEOUT_MS = 4000
/** An election is shorter than this, and changes nothing on the page. */
const PATIENCE_MS = 2000

export const health = {
	/** What /readyz has said last. It decides how the page reads. */
	isReady: true,
	/** @type {'live' | 'stale' | 'gone'} What the page says. */
	state: 'live',
	/** @type {string[]} */
	causes: [],
	heardAt: Date.now(),
	isPaused: false
}

/** @type {Set<() => void>} Called after each probe, and when updates stop or continue. */
export const watchers = new Set()
/** @type {Promise<void> | null} */
let probing = null
/** @type {number | null} */
let failingSince = null

export const isUpdating = () => !health.isPaused && !document.hidden

/** @param {Member} member @param {Cluster} cluster */
export const isSilent = ({ name, healthy, last_contact_ms }, cluster) =>
	name !== cluster.name && !healthy && (last_contact_ms ?? Infinity) > PATIENCE_MS

const notify = () => watchers.forEach(watcher => watcher())

async function ask() {
	const failure = await send('readyz', { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
		.then(bodyOf)
		.then(() => null, asFailure)
	const answers = !failure || failure.type !== undefined // A proxy's own error is no problem document.
	const before = health.state
	if (answers) health.heardAt = Date.now()
	health.isReady = !failure || (answers && failure.status !== 503)
	health.causes = failure?.problem.causes ?? []
	failingSince = health.isReady ? null : (failingSince ?? performance.now())
	if (failingSince === null) health.state = 'live'
	else if (performance.now() - failingSince >= PATIENCE_MS - 100) health.state = answers ? 'stale' : 'gone'
	if (health.state !== 'live' || before !== 'live') redraw()
	notify()
}

export const probe = () => (probing ??= ask().finally(() => (probing = null)))

function onActivityChange() {
	if (health.state === 'live') failingSince = null
	if (isUpdating()) probe()
	else notify()
	redraw()
}

export function togglePause() {
	health.isPaused = !health.isPaused
	onActivityChange()
}

export function watchHealth() {
	document.addEventListener('visibilitychange', onActivityChange)
	setInterval(() => isUpdating() && probe(), PROBE_INTERVAL_MS)
	return probe()
}
