// Large values are kept in chains of pieces. A value that has grown at its end continues the chain of the one before.
import type { Client } from '../client.js'
import { concat, fromBase64, toBase64 } from '../encoding.js'
import { digestOf, type Digests } from './digests.js'
import { lastSegmentOf, type Bytes, type PiecedBytes, type ThreadKeys } from './layout.js'
import { readRanges, type Row, type Write } from './requests.js'

const PIECE_BYTES = 512 * 1024
/** These change when a list grows: its length in MessagePack, and its bracket in JSON. */
const HEAD_BYTES = 5
const TAIL_BYTES = 1

/** The largest value of a channel that is kept without pieces. */
export const SMALL_VALUE = 1024
/** The same for what never grows. */
export const SMALL_RECORD = 64 * 1024

/** Where a value ends in its chain. */
export interface ChainEnd extends Pick<PiecedBytes, 'chain' | 'length' | 'sha256'> {
  /** The offset of the value's last piece. */
  last_offset: number
}

/** For a value that may grow. */
export interface Channel {
  digests: Digests
  before?: ChainEnd
}

export interface Stored {
  bytes: Bytes
  /** The pieces to write, with their conditions. */
  writes: Write[]
  end?: ChainEnd
}

export class MissingPieces extends Error {}

/** Decides how to store the data. Writes that continue the chain at `before` fail unless it still ends there. */
export async function cut(
  hf: Client,
  keys: ThreadKeys,
  data: Uint8Array,
  small: number,
  channel?: Channel,
): Promise<Stored> {
  if (data.length <= small) return { bytes: { base64: toBase64(data) }, writes: [] }
  const middle = data.subarray(HEAD_BYTES, -TAIL_BYTES)
  const { sha256, isContinued } = channel
    ? await channel.digests.of(middle, channel.before)
    : { sha256: await digestOf(middle), isContinued: false }
  const before = isContinued ? channel?.before : undefined
  const { chain, length, last_offset } = before ?? { chain: hf.newId(), length: 0, last_offset: 0 }
  const end = { chain, length: middle.length, sha256, last_offset }
  const writes: Write[] = isContinued ? [{ key: keys.piece(chain, last_offset), conditions: { if_match: '*' } }] : []
  for (let offset = length; offset < middle.length; offset += PIECE_BYTES) {
    const value = middle.subarray(offset, offset + PIECE_BYTES)
    writes.push({ key: keys.piece(chain, offset), value, conditions: { if_none_match: '*' } })
    end.last_offset = offset
  }
  const [head, tail] = [toBase64(data.subarray(0, HEAD_BYTES)), toBase64(data.subarray(-TAIL_BYTES))]
  return { bytes: { head, tail, chain, length: end.length, sha256: end.sha256 }, writes, end }
}

/** The pieces of some values of one thread. */
export class Pieces {
  private constructor(
    private readonly keys: ThreadKeys,
    private readonly chains: Map<string, Row<Uint8Array>[]>,
  ) {}

  /** Reads each chain once, as far as the longest of its values needs. */
  static async read(hf: Client, keys: ThreadKeys, wanted: readonly Bytes[]): Promise<Pieces> {
    const lengths = new Map<string, number>()
    for (const bytes of wanted) {
      if ('chain' in bytes) lengths.set(bytes.chain, Math.max(bytes.length, lengths.get(bytes.chain) ?? 0))
    }
    const ranges = [...lengths].map(([chain, length]) => ({
      prefix: keys.pieces(chain),
      before: keys.piece(chain, length),
      bytes: 2 * length + 500 * 1024, // A page may consist of 500 tiny pieces with their rows.
    }))
    const rows = (await readRanges(hf, ranges)) as Row<Uint8Array>[][]
    return new Pieces(keys, new Map([...lengths.keys()].map((chain, i) => [chain, rows[i] ?? []])))
  }

  /** Throws `MissingPieces` unless the digest is right. */
  async join(bytes: Bytes): Promise<{ data: Uint8Array; end?: ChainEnd }> {
    if (!('chain' in bytes)) return { data: fromBase64(bytes.base64) }
    const { chain, length } = bytes
    const limit = this.keys.piece(chain, length)
    const rows = (this.chains.get(chain) ?? []).filter(({ key }) => key < limit)
    const data = concat([fromBase64(bytes.head), ...rows.map(({ value }) => value), fromBase64(bytes.tail)])
    const last = rows.at(-1)
    if (last === undefined || (await digestOf(data.subarray(HEAD_BYTES, -TAIL_BYTES))) !== bytes.sha256) {
      throw new MissingPieces(`the items below ${this.keys.pieces(chain)} were changed or deleted; delete the thread`)
    }
    return { data, end: { chain, length, sha256: bytes.sha256, last_offset: Number(lastSegmentOf(last.key)) } }
  }
}
