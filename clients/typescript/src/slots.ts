// Limits how many handlers of a worker run at a time. Tasks start in the order in which they arrived.
import type { Cluster } from './cluster.js'
import type { Run } from './run.js'
import { now } from './time.js'

// Handlers that never wait would otherwise block polls and completions until all prefetched tasks have run.
const USUAL_TURN_MS = 50
// Handlers that wait, as for a model, extend the turn. Otherwise the rest of a burst would start only after the frames
// of the first answers.
const EXTENSION_MS = 2
const LONGEST_TURN_MS = 250
const TURNS_PER_LEASE = 15

export class Slots {
  readonly #cluster: Cluster
  readonly #waiting = new Map<Run, () => void>()
  readonly #longest_turn_ms: number
  #free: number
  /** When the first handler of this turn of the event loop started, and how many slots were free then. */
  #turn: { began: number; free: number } | undefined

  constructor(cluster: Cluster, count: number, ttl_ms: number) {
    this.#cluster = cluster
    this.#longest_turn_ms = Math.min(ttl_ms / TURNS_PER_LEASE, LONGEST_TURN_MS)
    this.#free = count
  }

  /** Calls `start` when the run has a slot, which the caller must then release. */
  request(run: Run, start: () => void): void {
    this.#waiting.set(run, start)
    this.#fill()
  }

  /** Returns false if the run was not waiting. */
  withdraw(run: Run): boolean {
    return this.#waiting.delete(run)
  }

  release(): void {
    this.#free++
    this.#fill()
  }

  #fill(): void {
    for (const [run, start] of this.#waiting) {
      if (this.#free === 0 || !this.#hasTime()) return
      this.#waiting.delete(run)
      this.#free--
      start()
    }
  }

  #hasTime(): boolean {
    if (this.#turn !== undefined) {
      const extension_ms = EXTENSION_MS * Math.max(this.#turn.free - this.#free, 0)
      return now() - this.#turn.began <= Math.min(USUAL_TURN_MS + extension_ms, this.#longest_turn_ms)
    }
    this.#turn = { began: now(), free: this.#free }
    void this.#cluster.nextTurn().then(() => {
      this.#turn = undefined
      this.#fill()
    })
    return true
  }
}
