// Tells a slow cluster from a frozen node, by the response times that the client has recently seen.
//
// A node executes a request even if its client has left, so a client that retries too early multiplies the load.
// A frozen node sends no responses, and a single slow response is ignored, so neither extends any wait.
import { now } from './time.js'

const HALF_LIFE_MS = 10_000
const LONGEST_RESPONSE_MS = 8000
const SLOW_MS = 2000
const MOVE_INTERVAL_MS = 10_000

export class ResponseTimes {
  /** The three longest times as of `#noted_at`, in ascending order. */
  #longest_ms = [0, 0, 0]
  #noted_at = 0
  #moved_at = -Infinity

  /** How long a response is worth waiting for: twice the third longest time. */
  get patience_ms(): number {
    return Math.floor(2 * (this.#longest_ms[0] as number) * this.#decay())
  }

  note(response_ms: number): void {
    const decay = this.#decay()
    if (response_ms <= (this.#longest_ms[0] as number) * decay) return
    const others_ms = this.#longest_ms.slice(1).map((time_ms) => time_ms * decay)
    this.#longest_ms = [Math.min(response_ms, LONGEST_RESPONSE_MS), ...others_ms].sort((a, b) => a - b)
    this.#noted_at = now()
  }

  /** Whether later calls should start at the next endpoint. Otherwise a patient client would stay on one slow node. */
  shouldMoveAfter(response_ms: number): boolean {
    if (response_ms <= SLOW_MS || now() - this.#moved_at < MOVE_INTERVAL_MS) return false
    this.#moved_at = now()
    return true
  }

  #decay(): number {
    return 0.5 ** (Math.max(now() - this.#noted_at, 0) / HALF_LIFE_MS)
  }
}

/**
 * Shared by the requests of one lock or one instance. They use reserved connections, and return to the endpoint that
 * last responded, because a new connection is slowest when the cluster is overloaded.
 */
export interface Affinity {
  /** The endpoint's index. Undefined if the last attempt has failed, or took longer than `most_patience_ms`. */
  index?: number
  /** If that node is frozen, this leaves enough of the TTL for another. */
  readonly most_patience_ms: number
}
