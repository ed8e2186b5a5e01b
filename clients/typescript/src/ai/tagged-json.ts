// JSON that keeps the dates, bytes and URLs in the results of models and tools.
import { fromBase64, isBytes, toBase64 } from '../encoding.js'

const TAG = '$holdfast'
const DEEPEST = 64

const DECODERS: Record<string, (value: never) => unknown> = {
  date: (text: string | null) => new Date(text ?? NaN),
  bytes: fromBase64,
  url: (text: string) => new URL(text),
  object: Object.fromEntries,
}

/** Node's class, where there is one. */
const { Buffer } = globalThis as { Buffer?: { isBuffer(value: unknown): boolean; from(bytes: unknown): Uint8Array } }
const isBuffer = (value: unknown): boolean => Buffer?.isBuffer(value) ?? false

const hasTag = (value: unknown): value is { [TAG]: string; value: never; buffer?: true } =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, TAG)

function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key] // Before its toJSON().
  if (isBytes(original)) return { [TAG]: 'bytes', value: toBase64(original), buffer: isBuffer(original) || undefined }
  if (original instanceof Date) return { [TAG]: 'date', value }
  if (original instanceof URL) return { [TAG]: 'url', value }
  return hasTag(value) ? { [TAG]: 'object', value: Object.entries(value) } : value
}

/** A value with a bigint or a cycle is returned as it is, so that the step's own check says where that is. */
export function encode(value: object): unknown {
  try {
    return JSON.parse(JSON.stringify(value, replace))
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    return value
  }
}

function revive(_: string, value: unknown): unknown {
  if (!hasTag(value)) return value
  const decoded = DECODERS[value[TAG]]?.(value.value)
  return value.buffer && Buffer ? Buffer.from(decoded) : decoded
}

export const decode = <Value>(stored: unknown): Value => JSON.parse(JSON.stringify(stored), revive) as Value

/** Whether `decode` gives the value back with the same types. */
export function keepsItsTypes(value: unknown, depth = 0): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  if (typeof value !== 'object' || value === null) return typeof value !== 'function'
  if (isBytes(value) || value instanceof Date || value instanceof URL) return true
  const prototype: unknown = Object.getPrototypeOf(value)
  // Not a comparison with Object.prototype, which differs between realms.
  const isPlain = Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null
  return isPlain && depth < DEEPEST && Object.values(value).every((member) => keepsItsTypes(member, depth + 1))
}
