// What a screen reads while it is drawn is fetched, kept up to date, and forgotten when no screen reads it.
import { may } from './access.js'
import { health, isUpdating, probe, watchers } from './health.js'
import { asFailure, backOff, bodyOf, pathIn, send } from './http.js'
import { queryOf } from './route.js'
import { keep, redraw } from './view.js'

export const PAGE_SIZE = 50
export const REFRESH_MS = 5000
const ATTEMPTS = 5
const MAX_PAGES = 20

/** @type {Set<Reading<unknown>>} */
const readings = new Set()
/** @type {Set<() => unknown>} Called whenever the readings are refreshed. */
export const refreshers = new Set()
/** Counts the user's own changes. */
let changes = 0
let refreshedAt = performance.now()
let lastState = health.state

/** @type {Fn.get} */
export async function get(path, params = {}, init) {
	const readsState = /^v1\/(namespaces|agents)/.test(path)
	for (let attempt = 1; ; attempt++) {
		try {
			return await send(path + queryOf({ ...params, consistency: readsState && !health.isReady && 'stale' }), init)
		} catch (error) {
			if (!asFailure(error).isTransient || attempt === ATTEMPTS || health.state === 'gone') throw error
			await Promise.all([probe(), backOff(attempt)])
		}
	}
}

/** @param {string} path @param {Params} [params] */
export const getBody = async (path, params) => bodyOf(await get(path, params))

/** @type {Fn.getNamed} */
export const getNamed = async (path, member, name, params) =>
	(await getBody(path, { ...params, prefix: name, limit: 1 })).items.find((/** @type {Values} */ it) => it[member] === name)

/** @type {Fn.getAll} */
export async function getAll(path, params) {
	const items = []
	for (let cursor, pages = 1; ; pages++) {
		const response = await get(path, { ...params, limit: 500, cursor })
		const page = await bodyOf(response)
		items.push(...page.items)
		cursor = page.next_cursor
		if (!cursor || pages === MAX_PAGES) return [{ items, next_cursor: cursor }, response]
	}
}

/** @template T */
export class Reading {
	/** @type {T | undefined} The last answer. It stays while the node cannot be reached. */
	data
	/** @type {Failure | undefined} */
	failure
	revision = 0
	/** How many of the user's own changes the data includes. */
	changes = 0
	#fetch
	#isBusy = false
	#isOutdated = false

	/** @param {string} key @param {() => Promise<[T, Response]>} fetch */
	constructor(key, fetch) {
		this.key = key
		this.#fetch = fetch
		this.refresh()
	}

	async refresh() {
		this.#isOutdated = true
		if (this.#isBusy) return
		this.#isBusy = true
		while (this.#isOutdated) {
			const included = changes
			this.#isOutdated = false
			try {
				const [data, response] = await this.#fetch()
				const revision = Number(response.headers.get('Holdfast-Revision'))
				Object.assign(this, { data, revision, changes: included, failure: undefined })
			} catch (error) {
				this.failure = asFailure(error)
				if (!this.failure.isTransient) this.data = undefined
			}
			redraw()
		}
		this.#isBusy = false
	}
}

/** @type {Fn.readWith} */
export function readWith(key, fetch) {
	const reading = keep(
		`read ${key}`, () => new Reading(key, fetch), it => readings.delete(it)
	)
	readings.add(reading)
	return reading
}

/** @type {Fn.read} */
export const read = (path, params = {}) =>
	readWith(path + queryOf(params), async () => {
		const response = await get(path, params)
		return [await bodyOf(response), response]
	})

/** @type {Fn.readPage} */
export const readPage = (kind, params = {}, parent = 'v1') => read(`${parent}/${kind}`, { limit: PAGE_SIZE, ...params })

/** @type {Fn.readIn} */
export const readIn = (ns, kind, params) => readPage(kind, params, pathIn(ns))

/** @returns {Reading<Cluster> | undefined} */
export const readCluster = () => (may('monitor') ? read('v1/cluster') : undefined)

function refreshAll() {
	refreshedAt = performance.now()
	lastState = health.state
	for (const reading of readings) reading.refresh()
	for (const refresh of refreshers) refresh()
}

export function refreshAfterChange() {
	changes++
	refreshAll()
}

watchers.add(() => {
	const isDue = performance.now() - refreshedAt > REFRESH_MS - 200 || health.state !== lastState
	if (health.state === 'gone') lastState = 'gone'
	else if (isDue && isUpdating()) refreshAll()
})
