// The steps and waits of one run: which of them execute, and how they end the run.
//
// Frameworks swallow exceptions, so an exception alone never decides anything here. The first `ending` does.
import * as is from './arguments.js'
import { runChildren, type NewChild } from './children.js'
import type { Cluster, Scope } from './cluster.js'
import { Fenced, InvalidArgument, messageOf } from './errors.js'
import type { Operation } from './operation.js'
import { StepBody, type DraftMaker, type RunningStep } from './step-body.js'
import { FAILURE, OWN, RESET, firstNameOf, type Failure, type StepHistory } from './step-history.js'
import { StepOrder } from './step-order.js'
import {
  backoffOf,
  checkStepOptions,
  checkWaitOptions,
  failureAfterRefusal,
  forbidsRetry,
  labelOf,
  misuse,
  type StepOptions,
} from './step-rules.js'
import { StepStore, type Commit } from './step-store.js'
import { Release, RunEnded, StepFailed, TaskStopped, type StopReason } from './task-errors.js'
import { onAbort, within } from './time.js'
import type { ErrorFields, StepRecord, Task } from './types.js'

const MOST_EFFECTS = 255
// How long the pending steps of a stopped task may take after its handler has returned.
const STOPPED_STEPS_MS = 5000
const ONE_AT_A_TIME = 'nothing may run beside a wait, so await each step and wait before the next wait begins'

/** The member of a task through which the integrations reach its steps. It works across copies of the package. */
export const STEPS = Symbol.for('holdfast-client.steps')

/** Undefined for a task that an application's test has made up. */
export const stepsOf = (task: object): Steps | undefined => (task as { [STEPS]?: () => Steps })[STEPS]?.()

export interface Suspension {
  name: string
  timeout_ms: number
  /** The task also wakes when its children have finished. */
  children?: true
}

export type Ending = { error: unknown } | { wait: Suspension }

/** What the steps need from their run. */
export interface StepHost {
  cluster: Cluster
  /** Its writes are fenced. */
  scope: Scope
  row: Task
  /** The task's signal. */
  signal: AbortSignal
  silenced: AbortSignal
  newDraft: DraftMaker
  isAbandoned(): boolean
  /** The worker is closing, and begins no more steps. */
  isLeaving(): boolean
  describe(error: unknown): ErrorFields | undefined
  /** Whether the task will wait for its provider if this error ends the run. */
  waitsAfter(error: unknown): boolean
  stop(reason: StopReason): void
}

type Kind = StepRecord['kind']
type Work = (step: RunningStep) => unknown
/** Returns an error if the run must not continue with a wait, or with its completion. */
type Guard = (next: 'wait' | 'completion') => Error | undefined

/** A stored value that the handler may reject, so that the next attempt computes another. */
export interface Rejectable {
  step: string
  isRejectedBy(error: unknown): boolean
}

function outcomeOf({ name, status, value, error }: StepRecord): unknown {
  if (status === 'failed') throw new StepFailed(name, error ?? {})
  return value ?? null
}

export class Steps {
  ending: Ending | undefined
  /** The longest backoff of the steps whose failures this run has stored. */
  backoff_ms: number | undefined
  /** It applies until the next step or wait begins. */
  rejectable: Rejectable | undefined
  readonly #host: StepHost
  readonly #store: StepStore
  readonly #order: StepOrder
  readonly #guards: Guard[] = []
  /** By label: the steps and waits that the run must begin before anything new, with the errors if it does not. */
  readonly #expected = new Map<string, unknown>()
  /** The errors that are stored as failures with attempts left. */
  readonly #retried = new Set<unknown>()
  /** Two steps were pending at once, so the task's counter of attempts says nothing about either. */
  #hasBranched = false
  #hasReportedOrder = false
  readonly #names = { step: new Set<string>(), wait: new Set<string>() }
  /** The steps and waits that have not settled, with their labels. */
  readonly #pending = new Map<Promise<unknown>, string>()
  #pendingWait: string | undefined
  /** Failures that the handler has seen. They are stored if it continues. */
  readonly #failures: StepFailed[] = []
  #loaded: Promise<void> | undefined
  /** Resolves when the records are loaded and earlier failures are stored. */
  #ready: Promise<void> | undefined
  #isClosed = false
  #shouldReportLateCall = false

  constructor(host: StepHost) {
    this.#host = host
    this.#store = new StepStore(host.cluster, host.row, host.silenced)
    this.#order = new StepOrder(host.cluster.nextTurn)
    onAbort(host.signal, () => this.#order.stopWaiting())
  }

  /** The step of this run whose function is the caller. */
  get current(): StepBody | undefined {
    const body = this.#host.cluster.stepContext.getStore()
    return body?.row === this.#host.row && body.isExecuting ? body : undefined
  }

  /** This run has stored a record, which gives the task its attempts back and ends a wait for its provider. */
  get hasProgressed(): boolean {
    return this.#store.hasProgressed
  }

  /** Attempts count from the last progress. */
  get isLastAttempt(): boolean {
    const { attempt, max_attempts } = this.#host.row
    return (this.#store.hasProgressed ? Math.min(attempt, 1) : attempt) >= max_attempts
  }

  /** A step with attempts left has ended the run, so the task continues whatever its own `max_attempts`. */
  get isStepRetried(): boolean {
    return this.ending !== undefined && 'error' in this.ending && this.#retried.has(this.ending.error)
  }

  async history(): Promise<StepHistory> {
    await this.#load()
    return this.#store.history
  }

  waitsAfter(error: unknown): boolean {
    return this.#host.waitsAfter(error)
  }

  nextTurn(): Promise<void> {
    return this.#host.cluster.nextTurn()
  }

  step(name: string, work: Work, options?: StepOptions): Promise<unknown> {
    const check = (): void => {
      is.callback(work, 'work')
      if (options !== undefined) checkStepOptions(options, 'options')
    }
    return this.#begin('step', name, check, () => this.#replayOrExecute(name, work, options))
  }

  /** `convert` makes the result from the outcome. */
  wait(name: string, options: { timeout_ms: number }, convert = (outcome: unknown) => outcome): Promise<unknown> {
    return this.#begin(
      'wait',
      name,
      () => checkWaitOptions(options, 'options'),
      () => {
        const record = this.#store.history.take('wait', name)
        if (record === undefined || record.status === 'waiting')
          throw this.#end({ wait: { name, timeout_ms: options.timeout_ms } })
        return convert(record.status === 'done' ? { value: record.value ?? null } : undefined)
      },
    )
  }

  /** A wait that also uses its name for a step. */
  children(name: string, tasks: readonly NewChild[], options: { timeout_ms: number }): Promise<unknown> {
    const { history } = this.#store
    const check = (): void => {
      checkWaitOptions(options, 'options')
      if (this.#names.step.has(name)) throw new InvalidArgument('its name', 'was already used for a step')
      this.#names.step.add(name)
    }
    return this.#begin('wait', name, check, async () => {
      const host = {
        ...this.#host,
        wait_end: history.take('wait', name)?.ended_at ?? null,
        isStored: (step: string) => history.has(step),
        step: (step: string, work: Work) => this.#replayOrExecute(step, work),
      }
      const outcomes = await runChildren(host, name, tasks).catch((error: unknown) => {
        throw error instanceof Fenced ? this.#lose() : this.#end({ error })
      })
      if (outcomes) return outcomes
      throw this.#end({ wait: { name, timeout_ms: options.timeout_ms, children: true } })
    })
  }

  /**
   * Until the run begins this step or wait, it may only replay steps. Anything else ends it with the error. If the step
   * is executing, its exception is no failure, and it can begin again.
   */
  expect(kind: Kind, name: string, error: unknown): void {
    this.#expected.set(labelOf(kind, name), error)
  }

  addGuard(guard: Guard): void {
    this.#guards.push(guard)
  }

  /** Ends the run if a guard objects. */
  checkGuards(next: Parameters<Guard>[0] = 'completion'): void {
    this.#endIfExpecting()
    for (const guard of this.#guards) {
      const error = this.#isOver ? undefined : guard(next)
      if (error) this.#end({ error })
    }
  }

  /** For a task that fails for good: the operation after which `retry` gives its steps new attempts, if one is needed. */
  async reset(): Promise<Operation | undefined> {
    if (this.#host.row.steps) await (this.#loaded ?? this.#store.load())
    if (!this.#store.history.hasFailures) return undefined
    return this.#store.encode(RESET + this.#host.cluster.uuid(), { value: null })
  }

  /** Throws if the caller is the function of a step, which later runs skip. */
  refuseInsideStep(what: string, remedy: string): void {
    const body = this.current
    if (body === undefined) return
    body.isMisused = true
    throw this.#end({ error: misuse(`${what} was used inside ${labelOf('step', body.name)}: ${remedy}`) })
  }

  /** The handler has thrown. */
  endWith(error: unknown): void {
    if (this.#loaded === undefined) return // The run has not used steps.
    const { rejectable } = this
    if (!this.#isOver && rejectable?.isRejectedBy(error)) this.#keepPending(this.#discard(rejectable.step, error), '')
    this.#end(this.endingAfter(error))
  }

  /** How the run ends if the handler throws this error now. */
  endingAfter(error: unknown): Ending {
    const isDecisive = error instanceof StepFailed || error instanceof Release
    return this.ending ?? { error: isDecisive ? error : (this.#failures[0] ?? error) }
  }

  /** Waits for the pending steps and waits, and accepts no more. Afterwards, `ending` is final. */
  async close(hasHandlerReturned: boolean): Promise<void> {
    const seen = new Set(this.#failures)
    this.#order.stopWaiting()
    if (this.#pending.size > 0) {
      const settled = this.settled()
      await within(settled, Infinity, this.#host.signal)
      await within(settled, STOPPED_STEPS_MS)
    }
    const unseen = this.#failures.find((failure) => !seen.has(failure))
    if (unseen) this.#end({ error: unseen })
    this.checkGuards()
    this.#shouldReportLateCall = hasHandlerReturned && (this.ending ? 'wait' in this.ending : !this.#isOver)
    this.#isClosed = true
  }

  /** Resolves when nothing is pending, including the steps that directly follow those that are. */
  async settled(): Promise<void> {
    do {
      await Promise.allSettled(this.#pending.keys())
      await this.#host.cluster.nextTurn()
    } while (this.#pending.size > 0)
  }

  get #isOver(): boolean {
    return this.ending !== undefined || this.#isClosed || this.#host.signal.aborted
  }

  /** What steps and waits throw once the run is over. */
  #interruption(): unknown {
    const { signal } = this.#host
    return signal.aborted && this.ending === undefined ? signal.reason : new RunEnded()
  }

  /** Only the first ending counts. Returns the exception for the caller. */
  #end(ending: Ending): unknown {
    if (!this.#isOver) {
      this.ending = ending
      this.#order.stopWaiting()
      void this.settled().then(() => this.#host.stop('ended'))
    }
    return this.#interruption()
  }

  #endIfExpecting(): void {
    for (const error of this.#expected.values()) this.#end({ error })
  }

  #lose(): TaskStopped {
    this.#host.stop('lost')
    return new TaskStopped('lost')
  }

  #begin(kind: Kind, name: string, check: () => void, act: () => unknown): Promise<unknown> {
    const label = labelOf(kind, name)
    try {
      this.#admit(kind, name, label, check)
    } catch (error) {
      // The delay keeps a loop that swallows the exception from blocking the process.
      const refusal = this.nextTurn().then(() => Promise.reject(error))
      refusal.catch(() => undefined) // The run's ending has the error, and the handler may never await this.
      return refusal
    }
    if (kind === 'wait') this.#pendingWait = label
    this.#hasBranched ||= this.#pending.size > 0
    this.rejectable = undefined
    this.#order.noteActivity()
    return this.#keepPending(this.#perform(kind, act), label)
  }

  #keepPending(promise: Promise<unknown>, label: string): Promise<unknown> {
    this.#pending.set(promise, label)
    // This runs before the caller's continuation, and marks the promise as handled.
    const forget = (): void => {
      this.#pending.delete(promise)
      if (this.#pendingWait === label) this.#pendingWait = undefined
    }
    promise.then(forget, forget)
    return promise
  }

  #admit(kind: Kind, name: string, label: string, check: () => void): void {
    if (this.#shouldReportLateCall) {
      this.#shouldReportLateCall = false
      const remedy = this.ending ? ONE_AT_A_TIME : 'await it in the handler'
      this.#host.cluster.warn(misuse(`${label} of task ${this.#host.row.id} began after its run ended: ${remedy}`))
    }
    this.refuseInsideStep(label, 'call it from the handler, before or after that step')
    this.#expected.delete(label)
    if (kind === 'step' && this.#store.history.positionOf(name) === undefined) this.#endIfExpecting()
    if (kind === 'wait' && this.#pending.size === 0) this.checkGuards('wait')
    if (this.#isOver) throw this.#interruption()
    try {
      is.label(name, 'its name')
      if (name.startsWith(OWN)) throw new InvalidArgument('its name', `must not begin with ${OWN}`)
      check()
    } catch (error) {
      throw this.#end({ error: misuse(`${label} is invalid: ${messageOf(error)}`, error) })
    }
    if (this.#names[kind].has(name))
      throw this.#end({ error: misuse(`${label} was used twice: give each its own name, for example with a counter`) })
    const other = kind === 'wait' ? this.#pending.values().next().value : this.#pendingWait
    if (other !== undefined) throw this.#end({ error: misuse(`${label} overlaps ${other}: ${ONE_AT_A_TIME}`) })
    this.#names[kind].add(name)
  }

  #load(): Promise<void> {
    return (this.#loaded ??= this.#store.load().then(
      (count) => this.#order.expect(this.#store.history.positions, count),
      (error: unknown) => Promise.reject(this.#end({ error })),
    ))
  }

  async #perform(kind: Kind, act: () => unknown): Promise<unknown> {
    this.#ready ??= this.#load()
    for (const failure of this.#failures.splice(0))
      this.#ready = this.#order.pause(this.#ready.then(() => this.#storeFailed(failure)))
    await this.#ready
    // A wait stays pending for a turn, so that whatever runs beside it is noticed.
    if (kind === 'wait') await this.nextTurn()
    if (this.#isOver) throw this.#interruption()
    return act()
  }

  /** The handler has continued after the failure, so it becomes the step's record. */
  async #storeFailed({ step, type, message }: StepFailed): Promise<void> {
    const { existing } = await this.#commit(step, [this.#store.encode(step, { error: { type, message } })])
    if (existing === undefined || (existing.error?.type === type && existing.error.message === message)) return
    throw this.#end({ error: new Release() })
  }

  async #replayOrExecute(name: string, work: Work, options?: StepOptions): Promise<unknown> {
    const { history } = this.#store
    const position = history.positionOf(name)
    const record = history.take('step', name)
    if (position === undefined && record === undefined) {
      if (this.#host.isLeaving()) throw this.#end({ error: new Release() })
      return this.#execute(name, work, options)
    }
    if (position !== undefined) {
      if (this.#order.wasSkipped(position)) this.#reportOrder(name)
      await this.#order.turnOf(position)
    }
    if (record) return outcomeOf(record)
    throw this.#exceptionFor(new StepFailed(name, history.finalErrorOf(name) ?? {}))
  }

  #reportOrder(name: string): void {
    if (this.#hasReportedOrder) return
    this.#hasReportedOrder = true
    const problem = `${labelOf('step', name)} of task ${this.#host.row.id} was replayed after steps that it once preceded`
    const cause = 'the handler was changed, or one of its parallel branches does I/O outside steps'
    this.#host.cluster.warn(Object.assign(new Error(`${problem}: ${cause}`), { name: 'StepOrderChanged' }))
  }

  async #execute(name: string, work: Work, options?: StepOptions): Promise<unknown> {
    const { cluster, row, newDraft } = this.#host
    const body = new StepBody(row, name)
    let isCommitted = false
    try {
      let value: unknown
      try {
        value = await cluster.stepContext.run(body, () => work(body.argument(cluster.namespace, newDraft)))
      } catch (error) {
        body.close()
        throw await this.#exceptionAfter(body, error, options)
      }
      body.close()
      if (body.isMisused) throw this.#interruption()
      const record = this.#encode(body, value ?? null)
      const { seq, existing } = await this.#commit(name, [record, ...body.effects])
      isCommitted = existing === undefined
      await this.#order.turnOf(seq)
      if (existing) return outcomeOf(existing)
      return (JSON.parse(record.body as string) as { value?: unknown }).value ?? null
    } finally {
      if (!this.#isOver) body.endDrafts(isCommitted) // The end of a run ends all its drafts.
    }
  }

  #encode({ name, effects }: StepBody, value: unknown): Operation {
    let remedy = 'return plain JSON data'
    try {
      is.json(value, 'value')
      if (effects.length <= MOST_EFFECTS) return this.#store.encode(name, { value })
      remedy = 'divide them among several steps'
      throw new InvalidArgument('step.effects', `has more than ${MOST_EFFECTS} operations`)
    } catch (error) {
      const message = `${labelOf('step', name)} cannot be stored (${messageOf(error)}): ${remedy}`
      throw this.#end({ error: misuse(message, error) })
    }
  }

  async #commit(name: string, operations: Operation[]): Promise<Commit> {
    if (this.#isClosed || this.#host.isAbandoned()) throw this.#interruption()
    try {
      return await this.#order.track(this.#store.commit(name, operations))
    } catch (error) {
      if (error instanceof Fenced && !error.op) throw this.#lose()
      if (this.#isOver && !this.#host.silenced.aborted) this.#host.cluster.report(error)
      throw this.#end({ error: failureAfterRefusal(labelOf('step', name), error) })
    }
  }

  /** What a step throws after its function has thrown `error`. */
  async #exceptionAfter({ name, invalidEffect }: StepBody, error: unknown, options?: StepOptions): Promise<unknown> {
    const { cluster, row, signal, describe } = this.#host
    if (signal.aborted) return error
    if (this.#expected.has(labelOf('step', name))) {
      this.#names.step.delete(name)
      return error
    }
    if (error instanceof Release || error instanceof RunEnded) return this.#end({ error })
    if (error !== undefined && error === invalidEffect)
      return this.#end({ error: misuse(`${labelOf('step', name)} has an invalid effect: ${messageOf(error)}`, error) })
    // An outage is not stored as a failure of the step, unless the step has its own retry policy.
    if (options === undefined && this.waitsAfter(error)) return this.#end({ error })
    const count = this.#store.history.failuresOf(name) + 1
    const isCounted = options !== undefined || count > 1 || this.#hasBranched || forbidsRetry(error)
    const isLast = isCounted ? count >= (options?.max_attempts ?? row.max_attempts) : this.isLastAttempt
    const final = isLast || forbidsRetry(error)
    // The run reports only the error that ends it.
    if (final || this.#isOver) cluster.reportFailure(error, row)
    if (!final) this.#end({ error })
    if (!final && !isCounted) return this.#interruption()
    const failure = new StepFailed(name, describe(error) ?? {}, { cause: error })
    if (isCounted) {
      const { seq } = await this.#storeFailure(failure, { final })
      if (final) await this.#order.turnOf(seq)
      else this.#backOff(count, error, options)
    }
    return this.#exceptionFor(failure)
  }

  #exceptionFor(failure: StepFailed): unknown {
    if (this.#isOver) return this.#interruption()
    this.#failures.push(failure)
    return failure
  }

  async #storeFailure({ step, type, message }: StepFailed, flags: Omit<Failure, 'step' | 'error'>): Promise<Commit> {
    const name = FAILURE + this.#host.cluster.uuid()
    const value = { step, error: { type, message }, ...flags }
    const commit = await this.#commit(name, [this.#store.encode(name, { value })])
    this.#store.history.addFailure(value, commit.seq)
    return commit
  }

  #backOff(count: number, error: unknown, options?: StepOptions): void {
    this.#retried.add(error)
    this.backoff_ms = Math.max(this.backoff_ms ?? 0, backoffOf(count, error, this.#host.row, options))
  }

  /** The handler has thrown because of the step's value, so the next attempt must not get that value again. */
  async #discard(step: string, error: unknown): Promise<void> {
    const { cluster, row, describe } = this.#host
    const failure = new StepFailed(step, describe(error) ?? {}, { cause: error })
    const count = this.#store.history.failuresOf(firstNameOf(step)) + 1
    const final = count >= row.max_attempts
    await this.#storeFailure(failure, { final, discarded: true })
    if (!final) return this.#backOff(count, error)
    cluster.reportFailure(error, row)
    this.ending = { error: failure }
  }
}
