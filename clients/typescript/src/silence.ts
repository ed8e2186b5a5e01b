// How long a stream may be silent before its reader connects again.
import { now } from './time.js'

/** For the streams of an answer, which a person is waiting for. */
export const SHORTEST_HEARTBEAT_MS = 1000
/** Every stream has something at least this often. */
export const LONGEST_HEARTBEAT_MS = 15_000
export const SILENCE_MS = 35_000
const MISSED_HEARTBEATS = 3
const RESET_MS = 60_000

/**
 * Shared by the connections of one stream. A proxy that buffers also holds back heartbeats, so the limit doubles with
 * each timeout, and stays until they have arrived regularly for a minute.
 */
export class SilenceLimit {
  /** According to the last server that has announced a heartbeat. */
  #base_ms = Infinity
  #factor = 1
  #read_at = 0
  #silent_at = 0

  /** For a read that begins now, on a connection that has announced this heartbeat. */
  forRead(heartbeat_ms: number | undefined): number {
    if (this.#factor > 1) {
      const time = now()
      if (time - this.#read_at >= this.#base_ms) this.#silent_at = time
      if (time - this.#silent_at >= RESET_MS) this.#factor = 1
      this.#read_at = time
    }
    if (heartbeat_ms === undefined) return SILENCE_MS
    this.#base_ms = MISSED_HEARTBEATS * heartbeat_ms
    return this.#limit_ms
  }

  /** Short only after a timeout, when a balancer may choose the dead server again. */
  forResponse(): number {
    return this.#factor > 1 ? this.#limit_ms : SILENCE_MS
  }

  noteTimeout(): void {
    if (this.#limit_ms < SILENCE_MS) this.#factor *= 2
    this.#read_at = this.#silent_at = now()
  }

  get #limit_ms(): number {
    return Math.min(this.#factor * this.#base_ms, SILENCE_MS)
  }
}
