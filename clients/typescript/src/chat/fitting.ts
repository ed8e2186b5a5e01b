// An answer that exceeds a request loses its oldest large tool outputs, so that the rest of it can be stored.
import type { RunningTask } from '../run.js'
import { sizeOf } from './values.js'

export const REMOVED = 'The tool has run. Its output was removed, because the answer exceeds 4 MiB.'

/** What remains of the 4 MiB is for an approval, and for the task's effects. */
const FITTED_BYTES = 3 * 1024 * 1024
const SMALL_OUTPUT_BYTES = 1024

/** Smaller outputs are always streamed and stored. */
export const isLargeOutput = (output: unknown): boolean => sizeOf(output ?? null) > SMALL_OUTPUT_BYTES

/**
 * Replaces the first values that have a large output, until `size_bytes` has fallen to 3 MiB. `withoutOutput` returns
 * undefined for all other values.
 */
export function withoutOldestOutputs<Value>(
  values: Value[],
  size_bytes: number,
  withoutOutput: (value: Value) => Value | undefined,
  sizeOfValue: (value: Value) => number = sizeOf,
): { values: Value[]; removed: number } {
  let removed = 0
  const fitted = values.map((value) => {
    const short = size_bytes > FITTED_BYTES ? withoutOutput(value) : undefined
    if (short === undefined) return value
    size_bytes -= sizeOfValue(value) - sizeOfValue(short)
    removed++
    return short
  })
  return { values: fitted, removed }
}

export function reportRemoved({ client, id }: RunningTask<unknown>, removed: number): void {
  if (removed === 0) return
  client.report(new Error(`the answer of task ${id} exceeds 4 MiB, so ${removed} of its tool outputs are not stored`))
}
