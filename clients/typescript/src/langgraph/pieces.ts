// Large values are kept in chains of pieces, which grow only at their end. A value consists of spans of its chain. A
// channel's new value reuses the spans that it shares with the previous one, and appends its other bytes.
import type { Client } from '../client.js'
import { concat, fromBase64, toBase64 } from '../encoding.js'
import { internalsOf } from '../internals.js'
import { digestOf, type Digest } from './digests.js'
import { lastSegmentOf, type Bytes, type PiecedBytes, type Span, type ThreadKeys } from './layout.js'
import { readRanges, type Write } from './requests.js'
import { findMatches, joined, offsetsIn, piecesIn, spansOf, type Match } from './spans.js'

const PIECE_BYTES = 512 * 1024
/** These change when a list grows: its length in MessagePack, and its bracket in JSON. */
const HEAD_BYTES = 5
const TAIL_BYTES = 1
/** After a value with more spans, a new chain starts, so that reading takes few ranges. */
const MOST_SPANS = 16

/** The largest value of a channel that is kept without pieces. */
export const SMALL_VALUE = 1024
/** The same for what never grows. */
export const SMALL_RECORD = 64 * 1024
export const MOST_HASHED_BYTES = 16 << 20

/** Where a chain ended when a value was stored, with the value's spans and digest. */
export interface ChainEnd {
  chain: string
  length: number
  /** The offset of the chain's last piece. */
  last: number
  spans: Span[]
  sha256: string
}

/** A value without its head and tail. */
export interface Hashed {
  middle: Uint8Array
  digest: Digest
  /** The sorted offsets of its pieces, as far as they are known. */
  offsets: number[]
}

/** A value in pieces. Without `hashed`, the next value can share only all of it. */
export interface Chained {
  end: ChainEnd
  hashed?: Hashed
}

export interface Stored {
  bytes: Bytes
  /** The pieces to write, with their conditions. */
  writes: Write[]
  chained?: Chained
}

export class MissingPieces extends Error {}

/** The bytes are copied, because a serializer may reuse its buffer or hand it to the application. */
function chainedOf(end: ChainEnd, middle: Uint8Array, digest: Digest, offsets: readonly number[]): Chained {
  if (middle.length > MOST_HASHED_BYTES) return { end }
  return { end, hashed: { middle: new Uint8Array(middle), digest, offsets: offsetsIn(end.spans, offsets) } }
}

/** Hashes the new value, and finds what it shares with the one before. */
async function compare(hf: Client, middle: Uint8Array, before: Chained | undefined): Promise<[Match[], Digest]> {
  const { hashing } = internalsOf(hf)
  if (before === undefined) return [[], await digestOf(hashing, middle)]
  const { end, hashed } = before
  const size = end.spans.reduce((sum, [, from, to]) => sum + to - from, 0)
  const [beginning, all] = [middle.subarray(0, size), [{ newAt: 0, oldAt: 0, size }]]
  if (hashed === undefined) {
    const start = await digestOf(hashing, beginning)
    return [start.sha256 === end.sha256 ? all : [], await digestOf(hashing, middle, start)]
  }
  if (hashing?.areEqual(hashed.middle, beginning)) return [all, await digestOf(hashing, middle, hashed.digest)]
  return [findMatches(hashed.middle, middle), await digestOf(hashing, middle)]
}

/** Decides how to store the data. Writes that continue the chain of `before` fail unless it still ends there. */
export async function cut(
  hf: Client,
  keys: ThreadKeys,
  data: Uint8Array,
  small: number,
  before?: Chained,
): Promise<Stored> {
  if (data.length <= small) return { bytes: { base64: toBase64(data) }, writes: [] }
  const middle = data.subarray(HEAD_BYTES, -TAIL_BYTES)
  const [matches, digest] = await compare(hf, middle, before)
  const old = before && matches.length > 0 && before.end.spans.length <= MOST_SPANS ? before : undefined
  const chain = old?.end.chain ?? hf.newId()
  let { length, last } = old?.end ?? { length: 0, last: 0 }
  const writes: Write[] = old ? [{ key: keys.piece(chain, last), conditions: { if_match: '*' } }] : []
  const [parts, offsets] = [[] as Span[], [...(old?.hashed?.offsets ?? [])]]
  let done = 0
  for (const match of [...(old ? matches : []), { newAt: middle.length, oldAt: 0, size: 0 }]) {
    for (let at = done; at < match.newAt; at += PIECE_BYTES) {
      const value = middle.subarray(at, Math.min(at + PIECE_BYTES, match.newAt))
      last = length
      length += value.length
      writes.push({ key: keys.piece(chain, last), value, conditions: { if_none_match: '*' } })
      parts.push([last, last, length])
      offsets.push(last)
    }
    parts.push(...spansOf(match, old?.end.spans ?? [], offsets))
    done = match.newAt + match.size
  }

  const [spans, { sha256 }] = [joined(parts), digest]
  const place = spans.length === 1 && middle.length === length ? { chain } : { shared: chain, spans, last }
  const [head, tail] = [toBase64(data.subarray(0, HEAD_BYTES)), toBase64(data.subarray(-TAIL_BYTES))]
  const chained = chainedOf({ chain, length, last, spans, sha256 }, middle, digest, offsets)
  return { bytes: { head, tail, ...place, length, sha256 }, writes, chained }
}

const placeOf = (bytes: PiecedBytes): [chain: string, spans: Span[]] =>
  'chain' in bytes ? [bytes.chain, [[0, 0, bytes.length]]] : [bytes.shared, bytes.spans]

const nameOf = (chain: string, { length, sha256 }: ChainEnd | PiecedBytes): string => `${chain} ${length} ${sha256}`

/** The ranges of offsets that hold the spans, in order and without overlaps. */
function covering(spans: Span[]): [start: number, end: number][] {
  const ranges: [number, number][] = []
  for (const [piece, , end] of spans.sort((a, b) => a[0] - b[0])) {
    const last = ranges.at(-1)
    if (last !== undefined && piece <= last[1]) last[1] = Math.max(last[1], end)
    else ranges.push([piece, end])
  }
  return ranges
}

interface Chain {
  /** What the values need, and the greatest length that they know. */
  spans: Span[]
  length: number
  /** What was read, in order. */
  offsets: number[]
  pieces: Uint8Array[]
}

/** The pieces of some values of one thread. */
export class Pieces {
  private constructor(
    private readonly hf: Client,
    private readonly keys: ThreadKeys,
    private readonly chains: Map<string, Chain>,
    /** The values that were not read, by `nameOf`. */
    private readonly cached: Map<string, Chained>,
  ) {}

  /** Reads the pieces of the values' spans, each of them once, except for the `known` values. */
  static async read(hf: Client, keys: ThreadKeys, wanted: readonly Bytes[], known: Chained[] = []): Promise<Pieces> {
    const cached = new Map(known.filter(({ hashed }) => hashed).map((one) => [nameOf(one.end.chain, one.end), one]))
    const chains = new Map<string, Chain>()
    for (const bytes of wanted) {
      if ('base64' in bytes) continue
      const [id, spans] = placeOf(bytes)
      if (cached.has(nameOf(id, bytes))) continue
      const chain = chains.get(id) ?? { spans: [], length: 0, offsets: [], pieces: [] }
      chain.spans.push(...spans)
      chain.length = Math.max(chain.length, bytes.length)
      chains.set(id, chain)
    }
    const ranges = [...chains].flatMap(([id, chain]) =>
      covering(chain.spans).map(([start, end]) => ({
        chain,
        prefix: keys.pieces(id),
        after: start > 0 ? keys.piece(id, start - 1) : undefined,
        before: keys.piece(id, end),
        // The last piece may go on, and a page may consist of 500 tiny pieces with their rows.
        bytes: 2 * (Math.min(end + PIECE_BYTES, chain.length) - start) + 500 * 1024,
      })),
    )
    const found = await readRanges(hf, ranges)
    for (const [i, { chain }] of ranges.entries()) {
      for (const { key, value } of found[i] ?? []) {
        chain.offsets.push(Number(lastSegmentOf(key)))
        chain.pieces.push(value as Uint8Array)
      }
    }
    return new Pieces(hf, keys, chains, cached)
  }

  /** Throws `MissingPieces` unless the digest is right. */
  async join(bytes: Bytes): Promise<{ data: Uint8Array; chained?: Chained }> {
    if ('base64' in bytes) return { data: fromBase64(bytes.base64) }
    const [[chain, spans], { length, sha256 }] = [placeOf(bytes), bytes]
    const [head, tail] = [fromBase64(bytes.head), fromBase64(bytes.tail)]
    const known = this.cached.get(nameOf(chain, bytes))
    if (known?.hashed) return { data: concat([head, known.hashed.middle, tail]), chained: known }
    const { offsets, pieces } = this.chains.get(chain) as Chain
    const parts = [head]
    let at = 0
    for (const span of spans) {
      const [from, to] = piecesIn(span, offsets)
      for (let i = from; i < to; i++) {
        at = offsets[i] as number
        parts.push((pieces[i] as Uint8Array).subarray(Math.max(span[1] - at, 0), span[2] - at))
      }
    }
    const data = concat([...parts, tail])
    const middle = data.subarray(HEAD_BYTES, -TAIL_BYTES)
    const digest = await digestOf(internalsOf(this.hf).hashing, middle)
    if (digest.sha256 !== sha256) {
      throw new MissingPieces(`the items below ${this.keys.pieces(chain)} were changed or deleted; delete the thread`)
    }
    const last = 'last' in bytes ? bytes.last : at
    return { data, chained: chainedOf({ chain, length, last, spans, sha256 }, middle, digest, offsets) }
  }
}
