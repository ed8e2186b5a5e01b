// One attempt of a task: its handler, and the request that ends it.
import * as is from './arguments.js'
import { pathOf } from './builders.js'
import { call } from './call.js'
import { explainedMessageOf } from './causes.js'
import { DEEPEST_RESULT, EFFECTS_KEPT } from './child-rows.js'
import type { ChildOutcome, NewChild } from './children.js'
import type { Client } from './client.js'
import type { Cluster, Scope } from './cluster.js'
import type { Completions } from './completions.js'
import { Draft, keepAlive, type DraftOptions } from './draft.js'
import { Fenced, HoldfastError, InvalidArgument, isInvalidRequest, isNeverStored } from './errors.js'
import { runInside } from './hooks.js'
import { repeatable, write, type Operation } from './operation.js'
import { OUTAGE_TYPE, readWaitingTime, waitAfter, type OutageWait } from './outages.js'
import type { RunningStep } from './step-body.js'
import { failureAfterRefusal, labelOf, misuse, type StepOptions } from './step-rules.js'
import { STEPS, Steps, type Ending, type Suspension } from './steps.js'
import {
  Fail,
  HandlerStuck,
  LONGEST_MESSAGE,
  Release,
  StepFailed,
  TaskStopped,
  type StopReason,
} from './task-errors.js'
import { Backoff, TIMED_OUT, now, sleep, within } from './time.js'
import { collectInto, transactionOf, type Step, type Transaction } from './transaction.js'
import type { ErrorFields, Stored, Task } from './types.js'

// How long a stopped handler may take before it is reported. Nodes wait 30 s for a cancelled one.
const STUCK_MS = { lost: 5000, ended: 5000, cancelled: 30_000 }

const RUN = Symbol.for('holdfast-client.run')

/** The members of a task that only the library uses. */
interface Internals {
  [RUN](): Run
  [STEPS](): Steps
}

type Lazy = 'signal' | 'stop_reason' | 'effects' | 'client'
type Outcome = Ending | { result: unknown }

type Children = <Result = unknown>(
  name: string,
  tasks: readonly NewChild[],
  options: { timeout_ms: number },
) => Promise<ChildOutcome<Result>[]>
/** The method hides the row's count. This type only lets programs pass a running task where a `Task` is expected. */
type RowsCount = number

/** What a handler gets: the task's row, and the means to work on it. */
export interface RunningTask<Payload = unknown> extends Omit<Task, 'payload' | 'result' | 'duplicate' | 'children'> {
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
  /** Executes `work` and stores its value under `name`. Later runs of the handler get that value without executing it. */
  step<Value>(name: string, work: (step: RunningStep) => Value, options?: StepOptions): Promise<Stored<Awaited<Value>>>
  /** Creates the tasks once, waits for all of them without holding a worker, and returns their outcomes in that order. */
  children: Children & RowsCount
  /** Waits for `tasks.signal()` without holding a worker; the handler then runs again. Undefined after the timeout. */
  waitFor<Value = unknown>(name: string, options: { timeout_ms: number }): Promise<{ value: Value } | undefined>
  /** A wait without a result. A signal with this name ends it early. */
  sleep(name: string, ms: number): Promise<void>
}

/** Its return value is the task's result. */
export type Handler<Payload = unknown> = (task: RunningTask<Payload>) => unknown

export interface RunContext {
  cluster: Cluster
  handler: Handler<never>
  clientOf(scope: Scope): Client
  completions: Completions
  /** Completes a task without effects, in the next poll if possible. */
  complete(run: Run, end: Operation): Promise<void>
  describeError?: (error: unknown, task: Task) => ErrorFields
  outage_ms: number
  /** Aborts when the worker sends nothing more. */
  silenced: AbortSignal
  /** The worker is closing, and begins no more steps. */
  isLeaving(): boolean
}

/** Repeats the request until it is answered, or the worker sends nothing more. */
export async function sendEnd(
  { cluster, silenced }: Pick<RunContext, 'cluster' | 'silenced'>,
  operation: Operation,
): Promise<void> {
  await call({ cluster }, operation, { deadline_ms: Infinity, signal: silenced, background: true, ignoreBody: true })
}

/** Undefined for a task that an application's test has made up. */
const runOf = (task: object): Run | undefined => (task as Partial<Internals>)[RUN]?.()

/** If the end of the task is refused, the attempt fails with what `convert` makes of that error. */
export function convertRefusal(task: object, convert: (error: unknown) => unknown): void {
  const run = runOf(task)
  if (run) run.convertRefusal = convert
}

/** Whether the task's worker is closing, and begins no more steps. */
export const isLeaving = (task: object): boolean => runOf(task)?.isLeaving ?? false

/** Makes the run end with a release, and without its effects, whatever the handler returns or throws. */
export function releaseAtEnd(task: object): void {
  const run = runOf(task)
  if (run) run.mustRelease = true
}

const statusOf = (error: unknown): number => (error instanceof HoldfastError ? (error.status ?? 0) : 0)

export class Run {
  state: 'waiting' | 'running' | 'ending' = 'waiting'
  stop_reason: StopReason | undefined
  convertRefusal: ((error: unknown) => unknown) | undefined
  mustRelease = false
  readonly #context: RunContext
  readonly #effects: Step[] = []
  #collector: Transaction | undefined
  #client: Client | undefined
  #discarded: Set<number> | undefined
  readonly #drafts: Draft<never>[] = []
  #stopper: AbortController | undefined
  /** Nothing is sent for the task. */
  #isAbandoned = false
  /** The error that says why the result or an effect can never be stored. */
  #unstorable: { error: unknown } | undefined
  #stopWatching: (() => void) | undefined
  /** Ends the wait for the handler. */
  #leaveHandler: ((outcome: undefined) => void) | undefined
  #steps: Steps | undefined
  /** How long the task had waited for its provider when this run began. Undefined if it was not waiting. */
  #waited_ms: number | undefined
  #started_at = 0

  constructor(
    context: RunContext,
    readonly row: Task,
  ) {
    this.#context = context
  }

  get isLeaving(): boolean {
    return this.#context.isLeaving()
  }

  /** Does nothing after the handler has returned. */
  stop(reason: StopReason): void {
    if (this.state === 'ending') return
    if (reason === 'lost' || reason === 'shutdown') {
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
    if ((await within(returned, STUCK_MS[reason], silenced)) !== TIMED_OUT) return
    cluster.warn(new HandlerStuck(this.row, reason, STUCK_MS[reason]))
    if (this.#steps?.ending) this.#leaveHandler?.(undefined)
  }

  /** Resolves with undefined if the handler outlives the end of its run. */
  #callHandler(): Promise<Outcome | undefined> {
    const { handler, cluster } = this.#context
    const run = async (task: RunningTask<never>): Promise<Outcome> => {
      try {
        const result = await (cluster.aroundHandler
          ? runInside(cluster.aroundHandler, 'options.aroundHandler', task, () => this.#unlessSuspended(task))
          : handler(task))
        return { result }
      } catch (error) {
        this.#steps?.endWith(error)
        return { error }
      }
    }
    return new Promise((resolve) => {
      this.#leaveHandler = resolve
      void run(this.#task()).then(resolve)
    })
  }

  /** Calls the handler for a hook, which sees the error that has ended the run. A suspension is not an error. */
  async #unlessSuspended(task: RunningTask<never>): Promise<unknown> {
    const { handler } = this.#context
    try {
      const result = await handler(task)
      if (this.#steps?.ending === undefined) return result
    } catch (error) {
      if (this.#steps?.ending === undefined) throw error
    }
    if ('error' in this.#steps.ending) throw this.#steps.ending.error
    return undefined
  }

  /** Resolves early if the run is stopped. Never rejects. */
  async #readWaitingTime(): Promise<void> {
    const { cluster } = this.#context
    const signal = this.#signal()
    try {
      this.#waited_ms = await readWaitingTime(cluster, this.row, signal)
    } catch (error) {
      if (!signal.aborted) cluster.report(error)
    }
  }

  /** Calls `onReturn` when the run's slot is free, and resolves when the nodes have acknowledged its end. Never rejects. */
  async execute(onReturn: () => void): Promise<void> {
    if (this.#context.outage_ms > 0 && this.row.attempt > 1) {
      await this.#readWaitingTime()
      if (this.stop_reason !== undefined) {
        onReturn()
        return this.decline()
      }
    }
    this.state = 'running'
    this.#started_at = now()
    const returned = await this.#callHandler()
    if (this.#steps) await this.#steps.close(returned !== undefined)
    const outcome = this.mustRelease ? { error: new Release() } : (this.#steps?.ending ?? (returned as Outcome))
    if ('error' in outcome && (this.stop_reason ?? 'ended') === 'ended') {
      // The cause of a StepFailed was reported when it occurred.
      const { error } = outcome
      if (!(error instanceof Release || error instanceof StepFailed))
        this.#context.cluster.reportFailure(error, this.row)
    }
    if (this.#steps?.ending) this.stop('ended')
    this.state = 'ending'
    this.#stopWatching?.()
    Object.freeze(this.#effects)
    for (const draft of this.#drafts) draft.stop()
    onReturn()
    if (!this.#isAbandoned) await this.#end(outcome).catch((error: unknown) => this.#endAfterRefusal(error))
  }

  #end(outcome: Outcome): Promise<void> {
    if ('result' in outcome) return this.#succeed(outcome.result)
    return 'wait' in outcome ? this.#suspend(outcome.wait) : this.#endAfter(outcome.error)
  }

  /** Gives back a task whose handler has not started. Never rejects. */
  async decline(): Promise<void> {
    this.state = 'ending'
    if (this.#isAbandoned) return
    const release = this.#request('release', {})
    await this.#context.completions.send([release]).catch((error: unknown) => this.#endAfterRefusal(error))
  }

  /**
   * Most handlers use few of these members, so each is made when it is first needed. They are own properties, which
   * `{ ...task }` copies. All tasks share the getters: V8 is many times slower with objects that have their own.
   */
  static readonly #GETTERS = Object.entries<(run: Run) => unknown>({
    signal: (run) => run.#signal(),
    stop_reason: (run) => run.stop_reason,
    effects: (run) => (run.#collector ??= collectInto(run.#effects, (add) => run.#addEffect(add))),
    client: (run) => (run.#client ??= run.#context.clientOf(run.#scope())),
  } satisfies Record<Lazy, (run: Run) => unknown>).map(([name, read]) => ({
    name,
    descriptor: {
      enumerable: true,
      configurable: true,
      get(this: Internals): unknown {
        return read(this[RUN]())
      },
    },
  }))

  #task(): RunningTask<never> {
    const self = (): Run => this
    const task: Omit<RunningTask<never>, Lazy> & Internals = {
      // Not after the row: V8 is much slower at adding members to a literal that starts with a spread.
      discardEffect: (index) => this.#discardEffect(index),
      draft: (options) => this.#draft(options),
      saveProgress: async (progress) => {
        is.json(progress, 'progress')
        await call(this.#scope(), this.#request('progress', { progress }))
      },
      step: (name, work, options) => this.#getSteps().step(name, work, options) as Promise<never>,
      waitFor: (name, options) => this.#getSteps().wait(name, options) as Promise<never>,
      sleep: (name, ms) => this.#getSteps().wait(name, { timeout_ms: ms }, () => undefined) as Promise<void>,
      [STEPS]: this.#getSteps.bind(this),
      [RUN]: self,
      ...(this.row as Task & { payload: never }),
      // It replaces the row's count.
      children: ((name: string, tasks: NewChild[], options: { timeout_ms: number }) =>
        this.#getSteps().children(name, tasks, options)) as never,
    }
    for (const { name, descriptor } of Run.#GETTERS) Object.defineProperty(task, name, descriptor)
    return task as typeof task & Pick<RunningTask, Lazy>
  }

  #discardEffect(index: number): void {
    is.rule((value) => Number.isInteger(value) && index in this.#effects, 'the index of an effect')(index, 'index')
    if (this.state === 'ending') throw new InvalidArgument('the effects', 'were already sent')
    this.#discarded ??= new Set()
    this.#discarded.add(index)
  }

  #scope(): Scope {
    return { cluster: this.#context.cluster, fence: `${this.row.id}=${this.row.epoch}` }
  }

  #signal(): AbortSignal {
    this.#stopper ??= new AbortController()
    if (this.stop_reason !== undefined) this.#stopper.abort(new TaskStopped(this.stop_reason))
    return this.#stopper.signal
  }

  #draft<Part>(options: DraftOptions = {}): Draft<Part> {
    const { session_id } = this.row
    if (session_id === null) throw new InvalidArgument('task.session_id', 'is null, but a draft belongs to a session')
    const draft = new Draft<Part>(this.#scope(), pathOf('sessions', session_id), options)
    if (this.#isAbandoned || this.state === 'ending') draft.stop()
    else this.#drafts.push(draft as Draft<never>)
    keepAlive(draft as Draft<never>)
    return draft
  }

  #getSteps(): Steps {
    if (this.#steps) return this.#steps
    this.#steps = new Steps({
      cluster: this.#context.cluster,
      scope: this.#scope(),
      row: this.row,
      signal: this.#signal(),
      silenced: this.#context.silenced,
      newDraft: (options) => this.#draft(options),
      isAbandoned: () => this.#isAbandoned,
      isLeaving: () => this.#context.isLeaving(),
      describe: (error) => this.#describe(error),
      waitsAfter: (error) => this.#waitAfter(error) !== undefined,
      stop: (reason) => this.stop(reason),
    })
    if (this.state === 'ending') void this.#steps.close(true)
    return this.#steps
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

  #addEffect(add: () => number): number {
    this.#steps?.refuseInsideStep('task.effects', 'use step.effects, which commit with the step')
    return this.#encode(add)
  }

  #request(name: string, fields: object): Operation {
    return write('POST', `${pathOf('tasks', this.row.id)}/${name}`, { epoch: this.row.epoch, ...fields })
  }

  #send(operation: Operation): Promise<void> {
    return sendEnd(this.#context, operation)
  }

  #completion(result: unknown): Operation {
    if (result !== undefined) is.json(result, 'result')
    if (this.row.parent && is.isDeeper(result, DEEPEST_RESULT))
      throw misuse(`the result of a child has more than ${DEEPEST_RESULT} levels of nesting: return it as JSON text`)
    return this.#request('complete', { result })
  }

  /** After the type `effects-kept`, neither `retry` nor a retried parent starts the task again. */
  #endOfCancelled(hasEffects: boolean): Operation {
    return hasEffects ? this.#request('fail', { error: EFFECTS_KEPT }) : this.#request('release', {})
  }

  async #succeed(result: unknown): Promise<void> {
    const isCancelled = this.stop_reason === 'cancelled'
    const effects = this.#effects.filter((_, index) => !this.#discarded?.has(index))
    const end = isCancelled ? this.#endOfCancelled(effects.length > 0) : this.#encode(() => this.#completion(result))
    try {
      if (effects.length > 0 || isCancelled) await this.#context.completions.send([...effects, end])
      else await this.#context.complete(this, end)
    } catch (error) {
      if (isNeverStored(error)) this.#unstorable = { error }
      throw error
    }
  }

  async #suspend(wait: Suspension): Promise<void> {
    try {
      await this.#send(repeatable(this.#request('suspend', wait)))
    } catch (error) {
      // A repeated request is fenced, because the first one has changed the epoch.
      if (!(error instanceof Fenced)) throw failureAfterRefusal(labelOf('wait', wait.name), error)
    }
  }

  /** Undefined unless the error makes the task wait for its provider. */
  #waitAfter(error: unknown): OutageWait | undefined {
    const steps = this.#steps
    if (steps?.isStepRetried) return undefined
    return waitAfter(error, {
      outage_ms: this.#context.outage_ms,
      waited_ms: steps?.hasProgressed ? undefined : this.#waited_ms,
      run_ms: now() - this.#started_at,
      isLastAttempt: steps?.isLastAttempt ?? this.row.attempt >= this.row.max_attempts,
    })
  }

  #endAfter(error: unknown): Promise<void> {
    if (this.stop_reason === 'cancelled') return this.#send(this.#request('release', {}))
    const wait = this.#waitAfter(error)
    if (wait?.request === 'fail') return this.#fail(error, wait)
    if (wait) return this.#context.completions.send([this.#request('release', { delay_ms: wait.delay_ms })])
    // A step can have more attempts than its task. Its stored failure has lowered the task's `attempt` to 1.
    const isReleased = error instanceof Release || (this.#steps?.isStepRetried && this.row.max_attempts === 1)
    return isReleased ? this.#send(this.#request('release', { delay_ms: this.#delayAfter(error) })) : this.#fail(error)
  }

  /** Undefined for the task's own backoff. */
  #delayAfter(error: unknown): number | undefined {
    const own_ms = error instanceof Fail || error instanceof Release ? error.delay_ms : undefined
    const backoff_ms = this.#steps?.backoff_ms
    return backoff_ms === undefined ? own_ms : Math.max(backoff_ms, own_ms ?? 0)
  }

  /** Fails the attempt. If the worker only dropped the task, each poll would deliver it again. */
  async #endAfterRefusal(error: unknown): Promise<void> {
    const { cluster, silenced } = this.#context
    if (silenced.aborted) return
    // Only a task's epoch has a `reason`. That attempt has already ended in another way, so it is not printed.
    if (error instanceof Fenced && error.reason) cluster.report(error)
    else cluster.reportFailure(error, this.row)
    await this.#fail(this.convertRefusal?.(error) ?? error)
  }

  #describe(error: unknown): ErrorFields | undefined {
    const { describeError, cluster } = this.#context
    if (error instanceof StepFailed) return { type: error.type, message: error.message }
    try {
      const name = (Object(error) as { name?: unknown }).name
      const { type, message } = describeError?.(error, this.row) ?? {
        type: typeof name === 'string' ? name : 'Error',
        message: explainedMessageOf(error),
      }
      return { type: type?.slice(0, LONGEST_MESSAGE), message: message?.slice(0, LONGEST_MESSAGE) }
    } catch (failure) {
      cluster.report(failure)
      return undefined
    }
  }

  /** False if `fail` has to be sent alone. Never rejects. */
  async #failWithReset(fields: object): Promise<boolean> {
    try {
      const reset = await this.#getSteps().reset()
      // The record lowers `attempt`, so the request has to say that no attempt is left.
      if (reset)
        await this.#send(repeatable(transactionOf([reset, this.#request('fail', { ...fields, retry: false })])))
      return reset !== undefined
    } catch (error) {
      if (!(error instanceof Fenced) && !this.#context.silenced.aborted) this.#context.cluster.report(error)
      return false
    }
  }

  /** With `wait`, the failure begins the task's wait for its provider. Never rejects. */
  async #fail(cause: unknown, wait?: OutageWait): Promise<void> {
    const { cluster, silenced } = this.#context
    const retry = this.#unstorable && this.#unstorable.error === cause ? false : undefined
    const delay_ms = wait ? Math.max(wait.delay_ms, this.#steps?.backoff_ms ?? 0) : this.#delayAfter(cause)
    const choices = { retry: cause instanceof Fail ? cause.retry : retry, delay_ms }
    const described = this.#describe(cause)
    const backoff = new Backoff()
    let fields: object = { error: wait ? { ...described, type: OUTAGE_TYPE } : described, ...choices }
    if (this.row.steps || this.#steps) {
      const isFinal = choices.retry === false || this.#getSteps().isLastAttempt
      if (isFinal && (await this.#failWithReset(fields))) return
    }
    for (let refusals = 0; !silenced.aborted;) {
      try {
        return await this.#send(this.#request('fail', fields))
      } catch (error) {
        const status = statusOf(error)
        if (status === 404 || status === 409 || silenced.aborted) return
        cluster.report(error)
        const isInvalid = isInvalidRequest(error)
        if (isInvalid) fields = ++refusals === 1 ? choices : { retry: choices.retry }
        if (!isInvalid || refusals > 2) await sleep(backoff.next(), silenced)
      }
    }
  }
}
