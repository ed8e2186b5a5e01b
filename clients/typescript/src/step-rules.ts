// What a handler may pass to a step, how long a failed step backs off, and the errors for misuse.
import * as is from './arguments.js'
import { isNeverStored, messageOf, type HoldfastError } from './errors.js'
import { Fail } from './task-errors.js'
import type { StepRecord, Task } from './types.js'

// The default of a task.
const LONGEST_BACKOFF_MS = 3_600_000

/** The retry policy of one step. Each option defaults to the task's setting. */
export interface StepOptions {
  /** How often the step may fail before it throws `StepFailed`: 1 to 1000. Crashes do not count. */
  max_attempts?: number
  /** The delay after its first failure, which doubles each time. */
  backoff_ms?: number
  max_backoff_ms?: number
}

export const checkStepOptions = is.object({
  max_attempts: is.integer(1, 1000),
  backoff_ms: is.milliseconds,
  max_backoff_ms: is.milliseconds,
} satisfies is.ShapeOf<StepOptions>)

export const checkWaitOptions = is.object({ timeout_ms: is.milliseconds }, ['timeout_ms'])

/** The delay after a step's failure number `count`. */
export function backoffOf(count: number, error: unknown, task: Task, options: StepOptions = {}): number {
  if (error instanceof Fail && error.delay_ms !== undefined) return error.delay_ms
  const first_ms = options.backoff_ms ?? task.backoff_ms
  const longest_ms = options.max_backoff_ms ?? Math.max(task.max_backoff_ms ?? LONGEST_BACKOFF_MS, first_ms)
  return Math.min(first_ms * 2 ** (count - 1), longest_ms)
}

export const forbidsRetry = (error: unknown): boolean => error instanceof Fail && error.retry === false

export const labelOf = (kind: StepRecord['kind'], name: unknown): string =>
  `${kind} ${JSON.stringify(String(name).slice(0, 200))}`

export const misuse = (message: string, cause?: unknown): Fail =>
  Object.assign(new Fail(message, { retry: false, cause }), { name: 'StepMisuse' })

/** The error with which the attempt fails after the nodes have refused a record. */
export function failureAfterRefusal(label: string, error: unknown): unknown {
  const { status, type } = Object(error) as Partial<HoldfastError>
  const message = `${label} cannot be stored (${messageOf(error)})`
  if (type === 'steps-full') return misuse(`${message}: continue the work in a new task`, error)
  if (status === 413) return misuse(`${message}: store large data elsewhere, and return a reference to it`, error)
  return isNeverStored(error) ? misuse(`${message}: correct the invalid value`, error) : error
}
