// JSON values on their way into a session's log.
import { isDeeper } from '../arguments.js'
import { utf8 } from '../encoding.js'

/** Events in one append. */
export const MAX_APPENDED = 256
// The limits of a request, minus what the transaction around a message needs.
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024 - 2048
const MAX_MESSAGE_DEPTH = 64 - 6

export const sizeOf = (value: unknown): number => utf8(JSON.stringify(value)).length

export const whyTooDeep = (value: unknown): string | undefined =>
  isDeeper(value, MAX_MESSAGE_DEPTH) ? `has more than ${MAX_MESSAGE_DEPTH} levels of nesting` : undefined

export const whyTooLarge = (size_bytes: number): string | undefined =>
  size_bytes > MAX_MESSAGE_BYTES ? 'exceeds the limit of 4 MiB' : undefined

/** Why an event cannot hold this JSON value, or undefined if it can. */
export const whyUnstorable = (value: unknown): string | undefined => whyTooDeep(value) ?? whyTooLarge(sizeOf(value))

/** Parts of ECMAScript 2026. A page's browser may lack them, and never parses exactly. */
const RAW = JSON as unknown as {
  rawJSON(text: string): object
  isRawJSON?(value: unknown): value is { rawJSON: string }
}

function keepInteger(_: string, value: unknown, context?: { source?: string }): unknown {
  const source = typeof value === 'number' && !Number.isSafeInteger(value) ? (context?.source ?? '') : ''
  return /^-?\d+$/.test(source) ? RAW.rawJSON(source) : value
}

/** For JSON that is written back. An integer beyond 2^53 becomes raw JSON, which `structuredClone` refuses. */
export const parseExactly = (text: string): unknown => JSON.parse(text, /\d{16}/.test(text) ? keepInteger : undefined)

/** The value as a page would get it. */
export const copyOf = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T

/** A page has only the rounded form of a raw integer. */
const rounded = (value: unknown): unknown => (RAW.isRawJSON?.(value) ? Number(value.rawJSON) : value)

/** Compares JSON values. The order of members does not count, nor do those that are undefined. */
export function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a === 'number' || typeof b === 'number') return rounded(a) === rounded(b)
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b || Array.isArray(a) !== Array.isArray(b)) return false
  const [left, right] = [a as Record<string, unknown>, b as Record<string, unknown>]
  return Object.keys({ ...left, ...right }).every((name) => isSame(left[name], right[name]))
}
