// JSON that keeps the dates, bytes and URLs in the results of models and tools.
import { fromBase64, isBytes, toBase64 } from '../encoding.js'

const TAG = '$holdfast'

const DECODERS: Record<string, (value: never) => unknown> = {
  date: (text: string | null) => new Date(text ?? NaN),
  bytes: fromBase64,
  url: (text: string) => new URL(text),
  object: Object.fromEntries,
}

const hasTag = (value: unknown): value is { [TAG]: string; value: never } =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, TAG)

function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key] // Before its toJSON().
  if (isBytes(original)) return { [TAG]: 'bytes', value: toBase64(original) }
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

export const decode = <Value>(stored: unknown): Value =>
  JSON.parse(JSON.stringify(stored), (_, value: unknown) =>
    hasTag(value) ? DECODERS[value[TAG]]?.(value.value) : value,
  ) as Value
