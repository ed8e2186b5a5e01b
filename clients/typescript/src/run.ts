// One attempt of a task: its handler, and the request that ends it.
import * as is from './arguments.js'
import { pathOf } from './builders.js'
import { call } from './call.js'
import type { Client } from './client.js'
import type { Cluster, Scope } from './cluster.js'
import type { Completions } from './completions.js'
import { Draft, type DraftOptions } from './draft.js'
import { HoldfastError, InvalidArgument, KnownError, messageOf } from './errors.js'
import { runInside } from './hooks.js'
import { write, type Operation } from './operation.js'
import { Backoff, TIMED_OUT, sleep, within } from './time.js'
import { collectInto, transactionOf, type Step, type Transaction } from './transaction.js'
import type { ErrorFields, Task } from './types.js'

// The nodes keep the first 2048 bytes.
const LONGEST_MESSAGE = 2048
// How long a stopped handler may take before it is reported. Nodes wait 30 s for a cancelled one.
const STUCK_MS = { lost: 5000, cancelled: 30_000 }
// These statuses reject the request itself, so they would also reject that of another attempt.
const INVALID = [400, 413, 414]

/**
 * - `cancelled`: somebody has cancelled the task. The effects are kept if the handler returns within 30 s.
 * - `lost`: the task has ended, or another worker may have it.
 * - `shutdown`: the worker is closing, and its grace period is over.
 */
export type StopReason = 'cancelled' | 'lost' | 'shutdown'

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
    super(
      `the handler of task ${id} (agent ${agent_id}) is still running ${waited_ms / 1000} s after it was told to stop ` +
        `(${reason}), and occupies one of the worker's slots: pass task.signal to the calls that it waits for`,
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

/** What a handler gets: the task's row, and the means to work on it. */
export interface RunningTask<Payload = unknown> extends Omit<Task, 'payload' | 'result' | 'duplicate'> {
  payload: Payload
  /** Aborts with `TaskStopped` when the handler should stop. */
  readonly signal: AbortSignal
  readonly stop_reason: StopReason | undefined
  /** Operations that are executed together with the end of the task, or not at all. */
  readonly effects: Transaction
  /** Takes back one of the effects, by the index that its method has returned. */
  discardEffect(index: number): void
  /** A client whose writes are refused with `Fenced` once this attempt is over. */
  readonly client: Client
  /** A new draft in the task's session. It is stopped when the handler returns. */
  draft<Part = unknown>(options?: DraftOptions): Draft<Part>
  /** Stores up to 16 KiB of JSON, which the next attempt finds in `progress`. */
  saveProgress(progress: unknown): Promise<void>
}

/** Its return value is the task's result. */
export type Handler<Payload = unknown> = (task: RunningTask<Payload>) => unknown

export interface RunContext {
  cluster: Cluster
  handler: Handler<never>
  clientOf(scope: Scope): Client
  completions: Completions
  describeError?: (error: unknown, task: Task) => ErrorFields
  /** Aborts when the worker sends nothing more. */
  silenced: AbortSignal
}

/** Repeats the request until it is answered, or the worker sends nothing more. */
export async function sendEnd({ cluster, silenced }: RunContext, operation: Operation): Promise<void> {
  await call({ cluster }, operation, { deadline_ms: Infinity, signal: silenced, background: true })
}

const statusOf = (error: unknown): number => (error instanceof HoldfastError ? (error.status ?? 0) : 0)

export class Run {
  state: 'waiting' | 'running' | 'ending' = 'waiting'
  stop_reason: StopReason | undefined
  readonly #context: RunContext
  readonly #effects: Step[] = []
  #discarded: Set<number> | undefined
  readonly #drafts: Draft<never>[] = []
  #stopper: AbortController | undefined
  /** Nothing is sent for the task. */
  #isAbandoned = false
  /** The error that says why the result or an effect can never be stored. */
  #unstorable: { error: unknown } | undefined
  #stopWatching: (() => void) | undefined

  constructor(
    context: RunContext,
    readonly row: Task,
  ) {
    this.#context = context
  }

  /** Does nothing after the handler has returned. */
  stop(reason: StopReason): void {
    if (this.state === 'ending') return
    if (reason !== 'cancelled') {
      this.#isAbandoned = true
      for (const draft of this.#drafts) draft.stop()
    }
    if (this.state === 'running' && this.stop_reason === undefined && reason !== 'shutdown') void this.#watch(reason)
    this.stop_reason ??= reason
    this.#stopper?.abort(new TaskStopped(this.stop_reason))
  }

  async #watch(reason: keyof typeof STUCK_MS): Promise<void> {
    const { cluster, silenced } = this.#context
    const returned = new Promise<void>((resolve) => (this.#stopWatching = resolve))
    if ((await within(returned, STUCK_MS[reason], silenced)) === TIMED_OUT)
      cluster.warn(new HandlerStuck(this.row, reason, STUCK_MS[reason]))
  }

  /** Calls `onReturn` when the handler has returned, and resolves when the end was answered. Never rejects. */
  async execute(onReturn: () => void): Promise<void> {
    const { handler, cluster } = this.#context
    this.state = 'running'
    let end: () => Promise<void>
    try {
      const task = this.#task() as RunningTask<never>
      const result = await (cluster.aroundHandler
        ? runInside(cluster.aroundHandler, 'options.aroundHandler', task, () => handler(task))
        : handler(task))
      end = () => this.#succeed(result)
    } catch (error) {
      if (!(error instanceof Release) && this.stop_reason === undefined) cluster.report(error)
      end = () => this.#endAfter(error)
    }
    this.state = 'ending'
    this.#stopWatching?.()
    Object.freeze(this.#effects)
    for (const draft of this.#drafts) draft.stop()
    onReturn()
    if (!this.#isAbandoned) await end().catch((error: unknown) => this.#endAfterRefusal(error))
  }

  /** Gives back a task whose handler has not started. Never rejects. */
  async decline(): Promise<void> {
    this.state = 'ending'
    if (!this.#isAbandoned)
      await this.#send(this.#step('release', {})).catch((error: unknown) => this.#endAfterRefusal(error))
  }

  #task(): RunningTask {
    const { cluster, clientOf } = this.#context
    const { id, epoch, session_id } = this.row
    const scope = { cluster, fence: `${id}=${epoch}` }
    // Most handlers use few of these, so each is made when it is first needed.
    let effects: Transaction | undefined
    let client: Client | undefined
    const getEffects = (): Transaction => (effects ??= this.#guarded(collectInto(this.#effects)))
    const getReason = (): StopReason | undefined => this.stop_reason
    const getSignal = (): AbortSignal => {
      this.#stopper ??= new AbortController()
      if (this.stop_reason !== undefined) this.#stopper.abort(new TaskStopped(this.stop_reason))
      return this.#stopper.signal
    }
    return {
      ...(this.row as Task & { payload: unknown }),
      get signal() {
        return getSignal()
      },
      get stop_reason() {
        return getReason()
      },
      get effects() {
        return getEffects()
      },
      discardEffect: (index) => {
        is.rule((value) => Number.isInteger(value) && index in this.#effects, 'the index of an effect')(index, 'index')
        if (this.state === 'ending') throw new InvalidArgument('the effects', 'were already sent')
        this.#discarded ??= new Set()
        this.#discarded.add(index)
      },
      get client() {
        return (client ??= clientOf(scope))
      },
      draft: <Part>(options: DraftOptions = {}) => {
        if (session_id === null)
          throw new InvalidArgument('task.session_id', 'is null, but a draft belongs to a session')
        const draft = new Draft<Part>(scope, pathOf('sessions', session_id), options)
        if (this.#isAbandoned || this.state === 'ending') draft.stop()
        else this.#drafts.push(draft as Draft<never>)
        return draft
      },
      saveProgress: async (progress) => {
        is.json(progress, 'progress')
        await call(scope, this.#step('progress', { progress }))
      },
    }
  }

  /** Running the handler again would repeat its work, only to be rejected in the same way. */
  #encode<T>(encode: () => T): T {
    try {
      return encode()
    } catch (error) {
      this.#unstorable = { error }
      throw error
    }
  }

  /** Runs the methods of the effects through `#encode`. */
  #guarded(effects: Transaction): Transaction {
    const groups: Record<string, (...values: never[]) => number>[] = [effects.sessions, effects.items, effects.tasks]
    for (const group of groups) {
      for (const [name, method] of Object.entries(group))
        group[name] = (...values) => this.#encode(() => method(...values))
    }
    return effects
  }

  #step(name: string, fields: object): Operation {
    return write('POST', `${pathOf('tasks', this.row.id)}/${name}`, { epoch: this.row.epoch, ...fields })
  }

  #send(operation: Operation): Promise<void> {
    return sendEnd(this.#context, operation)
  }

  async #succeed(result: unknown): Promise<void> {
    const isCancelled = this.stop_reason === 'cancelled'
    const end = this.#encode(() => {
      if (result !== undefined && !isCancelled) is.json(result, 'result')
      return isCancelled ? this.#step('release', {}) : this.#step('complete', { result })
    })
    const effects = this.#effects.filter((_, index) => !this.#discarded?.has(index))
    try {
      if (effects.length > 0) await this.#send(transactionOf([...effects, end]))
      else await (isCancelled ? this.#send(end) : this.#context.completions.send(end))
    } catch (error) {
      if (INVALID.includes(statusOf(error))) this.#unstorable = { error }
      throw error
    }
  }

  #endAfter(error: unknown): Promise<void> {
    if (this.stop_reason === 'cancelled') return this.#send(this.#step('release', {}))
    return error instanceof Release
      ? this.#send(this.#step('release', { delay_ms: error.delay_ms }))
      : this.#fail(error)
  }

  /** A task that was merely dropped would come again for ever, so the attempt has to fail. */
  async #endAfterRefusal(error: unknown): Promise<void> {
    if (this.#context.silenced.aborted) return
    this.#context.cluster.report(error)
    await this.#fail(error)
  }

  #describe(error: unknown): ErrorFields | undefined {
    const { describeError, cluster } = this.#context
    try {
      const name = (Object(error) as { name?: unknown }).name
      const { type, message } = describeError?.(error, this.row) ?? {
        type: typeof name === 'string' ? name : 'Error',
        message: messageOf(error),
      }
      return { type: type?.slice(0, LONGEST_MESSAGE), message: message?.slice(0, LONGEST_MESSAGE) }
    } catch (failure) {
      cluster.report(failure)
      return undefined
    }
  }

  /** Never rejects. */
  async #fail(cause: unknown): Promise<void> {
    const { cluster, silenced } = this.#context
    const retry = this.#unstorable && this.#unstorable.error === cause ? false : undefined
    const choices = cause instanceof Fail ? { retry: cause.retry, delay_ms: cause.delay_ms } : { retry }
    const backoff = new Backoff()
    let fields: object = { error: this.#describe(cause), ...choices }
    for (let refusals = 0; !silenced.aborted;) {
      try {
        return await this.#send(this.#step('fail', fields))
      } catch (error) {
        const status = statusOf(error)
        if (status === 404 || status === 409 || silenced.aborted) return
        cluster.report(error)
        const isInvalid = INVALID.includes(status)
        if (isInvalid) fields = ++refusals === 1 ? choices : { retry: choices.retry }
        if (!isInvalid || refusals > 2) await sleep(backoff.next(), silenced)
      }
    }
  }
}
