// The SHA-256 digests of values in pieces.
import { hex } from '../encoding.js'
import type { Hash, Platform } from '../settings.js'
import { sha256 } from '../sha256.js'
import { Recent } from './recent.js'

const MOST_HASHED_BYTES = 16 << 20

export async function digestOf(data: Uint8Array): Promise<string> {
  const subtle = globalThis.crypto?.subtle as SubtleCrypto | undefined
  return hex(subtle ? new Uint8Array(await subtle.digest('SHA-256', data as Uint8Array<ArrayBuffer>)) : sha256(data))
}

export interface Digest {
  sha256: string
  /** The data begins with the previous value. */
  isContinued: boolean
}

/** Hashes only what was added to a value, if the platform can continue a hash and the previous value is cached. */
export class Digests {
  /** By digest: the last values of the most active channels, and the state of SHA-256 after each. */
  readonly #hashed = new Recent<{ data: Uint8Array; state: Hash }>(MOST_HASHED_BYTES, ({ data }) => data.length)

  constructor(private readonly hashing: Platform['hashing']) {}

  async of(data: Uint8Array, before = { length: 0, sha256: '' }): Promise<Digest> {
    const { hashing } = this
    const start = data.subarray(0, before.length)
    if (hashing === undefined) {
      return { sha256: await digestOf(data), isContinued: before.sha256 === (await digestOf(start)) }
    }
    const last = this.#hashed.get(before.sha256)
    this.#hashed.set(before.sha256, undefined)
    const state = last && hashing.areEqual(last.data, start) ? last.state : hashing.sha256().update(start)
    const isContinued = before.sha256 === state.copy().digest('hex')
    const digest = state.update(data.subarray(before.length)).copy().digest('hex')
    // The data is copied, because a serializer may reuse its buffer.
    if (data.length <= MOST_HASHED_BYTES) this.#hashed.set(digest, { data: new Uint8Array(data), state })
    return { sha256: digest, isContinued }
  }
}
