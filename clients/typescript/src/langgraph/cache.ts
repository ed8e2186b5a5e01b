// What a saver remembers of the threads that it has written or loaded last.
import { MOST_HASHED_BYTES, type ChainEnd, type Chained, type Hashed } from './pieces.js'
import { Recent } from './recent.js'

export class Cache {
  /** By a thread's entry. Null: the thread has no user. */
  readonly users: Recent<string | null>
  /** By the prefix of a namespace's checkpoints: the parts of the last one seen. */
  readonly parts: Recent<string[]>
  /** A channel's last value, by the prefix of its values. They change together. */
  readonly #ends: Recent<ChainEnd>
  readonly #hashed = new Recent<Hashed>(MOST_HASHED_BYTES, ({ middle }) => middle.length)

  constructor(size: number) {
    this.users = new Recent(size)
    this.parts = new Recent(size)
    this.#ends = new Recent(size)
  }

  lastValue(values: string): Chained | undefined {
    const end = this.#ends.get(values)
    return end && { end, hashed: this.#hashed.get(values) }
  }

  noteWritten(values: string, value: Chained | undefined): void {
    this.#ends.set(values, value?.end)
    this.#hashed.set(values, value?.hashed)
  }

  /** A run may be ahead of the read, and only the end of a chain can be continued. */
  noteRead(values: string, value: Chained): void {
    const known = this.lastValue(values)
    const isAhead = known?.end.chain === value.end.chain && known.end.length > value.end.length
    this.noteWritten(values, isAhead ? known : value)
  }
}
