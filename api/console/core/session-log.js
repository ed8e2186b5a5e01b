// The part of a session's log that is in the page, and its drafts.
// It follows a stream while that part reaches the end of the log. Without a leader, it reads a list instead.
import { health, isUpdating, watchers } from './health.js'
import { asFailure, bodyOf } from './http.js'
import { parseAnswer } from './json.js'
import { PAGE_SIZE, REFRESH_MS, get } from './reads.js'
import { follow } from './stream.js'
import { redraw } from './view.js'

const MAX_EVENTS = 500

export class SessionLog {
	/** @type {SessionEvent[]} */
	events = []
	/** @type {Map<string, unknown[]>} An array only grows. A draft that is rewritten gets a new one. */
	drafts = new Map()
	/** @type {Failure | undefined} */
	failure
	isLoaded = false
	hasEarlier = false
	hasLater = false
	#path
	#observer
	#at
	#isBusy = false
	#isClosed = false
	#listedAt = -Infinity
	/** @type {AbortController | null} */
	#stream = null

	/**
	 * @param {string} path Of the events. @param {number} at The number to begin at; 0 for the end of the log.
	 * @param {LogObserver} observer
	 */
	constructor(path, at, observer) {
		this.#path = path
		this.#at = at
		this.#observer = observer
		watchers.add(this.#steer)
		this.#open()
	}

	close() {
		this.#isClosed = true
		watchers.delete(this.#steer)
		this.#stopStream()
	}

	loadEarlier = () =>
		this.#load({ order: 'desc', before_seq: this.events[0]?.seq }, (items, hasMore) => {
			this.events = [...items.reverse(), ...this.events]
			this.hasEarlier = hasMore
			if (this.events.splice(MAX_EVENTS).length > 0) this.hasLater = true
		})

	loadLater = () =>
		this.#load({ after_seq: this.#lastSeq() }, (items, hasMore) => {
			this.#append(items)
			this.hasLater = hasMore
		})

	#lastSeq = () => this.events.at(-1)?.seq ?? 0

	#open() {
		if (!this.#at) return this.#loadNewest()
		return this.#load({ after_seq: this.#at - 1 }, (items, hasMore) => {
			this.#at = 0
			if (items.length === 0)
				this.#listedAt = -Infinity // Beyond the end: the newest events are shown instead.
			else Object.assign(this, { events: items, hasEarlier: items[0].seq > 1, hasLater: hasMore, isLoaded: true })
		})
	}

	/** Earlier events stay if the page joins them without a gap. */
	#loadNewest() {
		return this.#load({ order: 'desc' }, (items, hasMore) => {
			const joint = this.events.findIndex(it => it.seq === items.at(-1)?.seq)
			this.#observer.onFrame('list')
			if (joint < 0) this.hasEarlier = hasMore
			const known = this.events.splice(Math.max(0, joint))
			this.#append(items.reverse().map(item => known.find(it => it.seq === item.seq) ?? item))
			this.isLoaded = true
		})
	}

	/** @param {Params} params @param {(items: SessionEvent[], hasMore: boolean) => void} take */
	async #load(params, take) {
		if (this.#isBusy) return
		this.#isBusy = true
		this.#stopStream()
		this.#listedAt = performance.now()
		try {
			const page = await bodyOf(await get(this.#path, { ...params, limit: PAGE_SIZE }))
			this.failure = undefined
			take(page.items, page.next_cursor !== null)
		} catch (error) {
			this.failure = asFailure(error)
		}
		this.#isBusy = false
		this.#steer()
		redraw()
	}

	/** @param {SessionEvent[]} events */
	#append(events) {
		this.events.push(...events)
		for (const { id } of events) if (id) this.drafts.delete(id)
		if (this.events.splice(0, this.events.length - MAX_EVENTS).length > 0) this.hasEarlier = true
	}

	/** Starts or stops the stream, or reads the list. */
	#steer = () => {
		if (this.hasLater) this.drafts.clear()
		if (this.#isClosed || !isUpdating() || this.hasLater) return this.#stopStream()
		if (health.isReady && this.isLoaded && !this.failure) return this.#startStream()
		this.#stopStream()
		if (health.state === 'stale') this.drafts.clear()
		if (health.state !== 'gone' && performance.now() - this.#listedAt > REFRESH_MS) this.#open()
	}

	#startStream() {
		if (this.#stream || this.#isBusy) return
		this.#stream = new AbortController()
		const path = `${this.#path}?tasks=unfinished`
		follow(path, String(this.#lastSeq()), this.#stream.signal, this.#onFrame).catch(error => {
			this.failure = asFailure(error)
			this.#stopStream()
			this.#observer.onFrame('end')
			redraw()
		})
	}

	#stopStream() {
		this.#stream?.abort()
		this.#stream = null
	}

	/** @param {{ id: string, from: number, parts: unknown[] }} frame */
	#extendDraft({ id, from, parts }) {
		const known = this.drafts.get(id) ?? []
		const all = from < known.length ? known.slice(0, from) : known
		for (const part of parts) all.push(part)
		if (all.length > 0) this.drafts.set(id, all)
		else this.drafts.delete(id)
	}

	/** @param {Frame} frame */
	#onFrame = ({ type, data }) => {
		const fields = parseAnswer(data)
		redraw()
		if (type === 'event' && this.events.length >= MAX_EVENTS && !this.#observer.isEndInView()) {
			this.hasLater = true // Making room would remove what is being read.
			return this.#steer()
		}
		this.#observer.onFrame(type, type === 'event' ? fields : undefined)
		if (type === 'open') this.drafts.clear()
		else if (type === 'event') this.#append([fields])
		else if (type === 'rewind') this.events = this.events.filter(it => it.seq <= fields.after_seq)
		else if (type === 'draft') this.#extendDraft(fields)
		if (type === 'rewind' && this.events.length === 0 && this.hasEarlier) this.#loadNewest()
	}
}
