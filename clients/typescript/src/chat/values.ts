// JSON values on their way into a session's log.
import { isDeeper } from '../arguments.js'
import { utf8 } from '../encoding.js'

/** Events in one append. */
export const MAX_APPENDED = 256
// The limits of a request, minus what the transaction around a message needs.
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024 - 2048
const MAX_MESSAGE_DEPTH = 64 - 6

export const sizeOf = (value: unknown): number => utf8(JSON.stringify(value)).length

/** Why an event cannot hold this JSON value, or undefined if it can. */
export function whyUnstorable(value: unknown): string | undefined {
  if (isDeeper(value, MAX_MESSAGE_DEPTH)) return `has more than ${MAX_MESSAGE_DEPTH} levels of nesting`
  return sizeOf(value) > MAX_MESSAGE_BYTES ? 'exceeds the limit of 4 MiB' : undefined
}

/** Compares JSON values. The order of members does not count, nor do those that are undefined. */
export function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b || Array.isArray(a) !== Array.isArray(b)) return false
  const [left, right] = [a as Record<string, unknown>, b as Record<string, unknown>]
  return Object.keys({ ...left, ...right }).every((name) => isSame(left[name], right[name]))
}
