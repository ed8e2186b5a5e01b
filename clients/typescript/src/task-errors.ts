// The exceptions that a handler throws or receives.
import * as is from './arguments.js'
import { utf8 } from './encoding.js'
import { KnownError } from './errors.js'
import type { ErrorFields, Task } from './types.js'

// The nodes keep this many bytes of an error.
const LONGEST_TYPE = 128
export const LONGEST_MESSAGE = 2048

/**
 * - `cancelled`: somebody has cancelled the task. The effects are kept if the handler returns within 30 s.
 * - `lost`: the task has ended, or another worker may have it.
 * - `shutdown`: the worker is closing, and its grace period is over.
 * - `ended`: a step or a wait has ended this run of the handler.
 */
export type StopReason = 'cancelled' | 'lost' | 'shutdown' | 'ended'

/** The reason of a task's signal. */
export class TaskStopped extends KnownError {
  protected static override readonly kinds = ['TaskStopped']
  override name = 'AbortError' // What other libraries look for.

  constructor(readonly reason: StopReason) {
    super(`the task was stopped: ${reason}`)
  }
}

/** Reported once for a handler that ignores its signal. */
export class HandlerStuck extends KnownError {
  protected static override readonly kinds = ['HandlerStuck']
  readonly task_id: string

  constructor({ id, agent_id }: Task, reason: StopReason, waited_ms: number) {
    const advice = reason === 'ended' ? ': let RunEnded pass, and' : ", and occupies one of the worker's slots:"
    super(
      `the handler of task ${id} (agent ${agent_id}) is still running ${waited_ms / 1000} s after it was told to stop ` +
        `(${reason})${advice} pass task.signal to the calls that it waits for`,
    )
    this.task_id = id
  }
}

/** Thrown by a handler to fail its task without a further attempt (`retry: false`), or with a delay of its own. */
export class Fail extends KnownError {
  protected static override readonly kinds = ['Fail']
  readonly retry: boolean | undefined
  readonly delay_ms: number | undefined

  constructor(message: string, options: { retry?: boolean; delay_ms?: number; cause?: unknown } = {}) {
    is.object({ retry: is.boolean, delay_ms: is.milliseconds, cause: () => undefined })(options, 'options')
    super(message, options)
    this.retry = options.retry
    this.delay_ms = options.delay_ms
  }
}

/** Thrown by a handler to return its task to the queue. The attempt does not count, and the effects are discarded. */
export class Release extends KnownError {
  protected static override readonly kinds = ['Release']
  readonly delay_ms: number | undefined

  constructor(options: { delay_ms?: number } = {}) {
    is.object({ delay_ms: is.milliseconds })(options, 'options')
    super('the handler has released the task')
    this.delay_ms = options.delay_ms
  }
}

/** In streaming mode, the decoder leaves out a character that was cut. */
const truncated = (text: string, bytes: number): string =>
  new TextDecoder().decode(utf8(text).subarray(0, bytes), { stream: true })

/** A step has failed for good. The handler may catch this and continue. Only the first run has the `cause`. */
export class StepFailed extends Fail {
  protected static override readonly kinds = ['StepFailed', 'Fail']
  readonly type: string | null

  constructor(
    /** The name of the step. */
    readonly step: string,
    { type, message }: ErrorFields,
    options: { cause?: unknown } = {},
  ) {
    // Shortened as in the record, so that every run sees the same error.
    super(truncated(message ?? '', LONGEST_MESSAGE), { ...options, retry: false })
    this.type = truncated(type?.replace(/\p{Cc}/gu, '') ?? '', LONGEST_TYPE) || null
  }
}

/** Thrown by steps and waits when this run of the handler is over. Catching it does not continue the run. */
export class RunEnded extends KnownError {
  protected static override readonly kinds = ['RunEnded']
  override name = 'AbortError' // What other libraries look for.

  constructor() {
    super('this run of the task has ended; let this exception pass')
  }
}
