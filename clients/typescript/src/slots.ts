// Limits how many handlers of a worker run at a time. Tasks start in the order in which they arrived.
import type { Cluster } from './cluster.js'
import type { Run } from './run.js'
import { now } from './time.js'

// Handlers that never wait would otherwise block polls and completions until all prefetched tasks have run.
const LONGEST_TURN_MS = 50

export class Slots {
  readonly #cluster: Cluster
  readonly #waiting = new Map<Run, () => void>()
  #free: number
  /** When the first handler of this turn of the event loop started. */
  #turn_began: number | undefined

  constructor(cluster: Cluster, count: number) {
    this.#cluster = cluster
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
    if (this.#turn_began !== undefined) return now() - this.#turn_began <= LONGEST_TURN_MS
    this.#turn_began = now()
    void this.#cluster.nextTurn().then(() => {
      this.#turn_began = undefined
      this.#fill()
    })
    return true
  }
}
