// Finds the bytes that a value shares with the previous one, and their place in its chain.
import type { Span } from './layout.js'

const SHORTEST_MATCH = 256

/** Bytes that both values have. */
export interface Match {
  newAt: number
  oldAt: number
  size: number
}

/** Finds the beginning and the end of `old` in `data`. */
export function findMatches(old: Uint8Array, data: Uint8Array): Match[] {
  let front = 0
  while (front < old.length && old[front] === data[front]) front++
  if (front === old.length) return [{ newAt: 0, oldAt: 0, size: front }]
  if (front < SHORTEST_MATCH) front = 0
  let back = { newAt: 0, oldAt: 0, size: 0 }
  // Messages can end alike, so go on while there is room for a longer match.
  for (let end = data.length; end - front >= Math.max(back.size + 1, SHORTEST_MATCH); end--) {
    if (data[end - SHORTEST_MATCH] !== old[old.length - SHORTEST_MATCH]) continue
    const most = Math.min(old.length, end - front)
    let size = 0
    while (size < most && old[old.length - 1 - size] === data[end - 1 - size]) size++
    if (size < SHORTEST_MATCH) continue
    if (size > back.size) back = { newAt: end - size, oldAt: old.length - size, size }
    end -= size - 1
  }
  return [{ newAt: 0, oldAt: 0, size: front }, back].filter(({ size }) => size > 0)
}

/** How many of the sorted offsets are below the limit. */
function countBelow(offsets: readonly number[], limit: number): number {
  let [low, high] = [0, offsets.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((offsets[middle] as number) < limit) low = middle + 1
    else high = middle
  }
  return low
}

/** The parts of the old value's spans that hold the match. `offsets` are the known pieces. */
export function* spansOf(match: Match, old: readonly Span[], offsets: readonly number[]): Generator<Span> {
  let at = 0
  for (const [piece, start, end] of old) {
    const first = start + Math.max(match.oldAt - at, 0)
    const last = Math.min(end, start + match.oldAt + match.size - at)
    at += end - start
    if (first < last) yield [Math.max(piece, offsets[countBelow(offsets, first + 1) - 1] ?? 0), first, last]
  }
}

/** Merges each span into the previous one, if it continues that. */
export function joined(spans: readonly Span[]): Span[] {
  const found: Span[] = []
  for (const span of spans) {
    const last = found.at(-1)
    if (last?.[2] === span[1]) last[2] = span[2]
    else found.push([...span])
  }
  return found
}

/** The part of the sorted offsets whose pieces hold the span. */
export function piecesIn([piece, , end]: Span, offsets: readonly number[]): [from: number, to: number] {
  return [countBelow(offsets, piece), countBelow(offsets, end)]
}

/** Those of the sorted offsets whose pieces hold any of the spans. */
export function offsetsIn(spans: readonly Span[], offsets: readonly number[]): number[] {
  const held = spans.map((span) => offsets.slice(...piecesIn(span, offsets)))
  return held.length === 1 ? (held[0] as number[]) : [...new Set(held.flat())].sort((a, b) => a - b)
}
