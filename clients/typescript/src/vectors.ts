// Vectors, as docs/api/search.md describes them.
import { toBase64 } from './encoding.js'
import { InvalidArgument } from './errors.js'

export const MOST_DIMENSIONS = 4096

/** An array or a typed array. */
export type Vector = ArrayLike<number>

export function numbersOf(vector: unknown, name: string): number[] {
  const isList = Array.isArray(vector) || ArrayBuffer.isView(vector)
  const numbers = isList && (vector as Vector).length <= MOST_DIMENSIONS ? Array.from(vector as Vector) : []
  const squares = numbers.reduce((sum, x) => sum + (typeof x === 'number' ? x * x : NaN), 0)
  if (squares > 0 && squares < Infinity) return numbers
  const rule = 'whose sum of squares is finite and not zero'
  throw new InvalidArgument(name, `must be an array of 1 to ${MOST_DIMENSIONS} numbers ${rule}`)
}

/** The compact form for an item's value: one byte per dimension. It keeps the direction, but not the length. */
export function encodeVector(vector: Vector): string {
  const numbers = numbersOf(vector, 'vector')
  const peak = Math.max(...numbers.map(Math.abs))
  return toBase64(Uint8Array.from(numbers, (x) => Math.floor((127 * x) / peak + 0.5)))
}
