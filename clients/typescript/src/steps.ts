// The steps and waits of one run: which of them execute, and how they end the run.
//
// Frameworks swallow exceptions, so an exception alone never decides anything here. The first `ending` does.
import * as is from './arguments.js'
import type { Cluster } from './cluster.js'
import { Fenced, InvalidArgument, isInvalidRequest, messageOf, type HoldfastError } from './errors.js'
import type { Operation } from './operation.js'
import { StepBody, type DraftMaker, type RunningStep } from './step-body.js'
import { StepStore } from './step-store.js'
import { Fail, Release, RunEnded, StepFailed, TaskStopped, type StopReason } from './task-errors.js'
import { within } from './time.js'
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
}

export type Ending = { error: unknown } | { wait: Suspension }

/** What the steps need from their run. */
export interface StepHost {
  cluster: Cluster
  row: Task
  /** The task's signal. */
  signal: AbortSignal
  silenced: AbortSignal
  newDraft: DraftMaker
  isAbandoned(): boolean
  describe(error: unknown): ErrorFields | undefined
  stop(reason: StopReason): void
}

type Kind = StepRecord['kind']

const checkWait = is.object({ timeout_ms: is.milliseconds }, ['timeout_ms'])

export const labelOf = (kind: Kind, name: unknown): string => `${kind} ${JSON.stringify(String(name).slice(0, 200))}`

const misuse = (message: string, cause?: unknown): Fail =>
  Object.assign(new Fail(message, { retry: false, cause }), { name: 'StepMisuse' })

/** The error with which the attempt fails after the nodes have refused a record. */
export function failureAfterRefusal(label: string, error: unknown): unknown {
  const { status, type } = Object(error) as Partial<HoldfastError>
  const message = `${label} cannot be stored (${messageOf(error)})`
  if (type === 'steps-full') return misuse(`${message}: continue the work in a new task`, error)
  if (status === 413) return misuse(`${message}: store large data elsewhere, and return a reference to it`, error)
  return isInvalidRequest(error) ? misuse(`${message}: correct the invalid value`, error) : error
}

function outcomeOf({ name, status, value, error }: StepRecord): unknown {
  if (status === 'failed') throw new StepFailed(name, error ?? {})
  return value ?? null
}

export class Steps {
  ending: Ending | undefined
  readonly #host: StepHost
  readonly #store: StepStore
  readonly #names = { step: new Set<string>(), wait: new Set<string>() }
  /** The steps and waits that have not settled, with their labels. */
  readonly #pending = new Map<Promise<unknown>, string>()
  #pendingWait: string | undefined
  /** Failures that the handler has seen. They are stored if it continues. */
  readonly #failures: StepFailed[] = []
  /** Resolves when the records are loaded and earlier failures are stored. */
  #ready: Promise<void> | undefined
  #isClosed = false
  #shouldReportLateCall = false

  constructor(host: StepHost) {
    this.#host = host
    this.#store = new StepStore(host.cluster, host.row, host.silenced)
  }

  /** The step of this run whose function is the caller. */
  get current(): StepBody | undefined {
    const body = this.#host.cluster.stepContext.getStore()
    return body?.row === this.#host.row && body.isExecuting ? body : undefined
  }

  /** Attempts count from the last progress. */
  get isLastAttempt(): boolean {
    const { attempt, max_attempts } = this.#host.row
    return (this.#store.hasProgressed ? Math.min(attempt, 1) : attempt) >= max_attempts
  }

  step(name: string, work: (step: RunningStep) => unknown): Promise<unknown> {
    return this.#begin(
      'step',
      name,
      () => is.callback(work, 'work'),
      (record) => (record ? outcomeOf(record) : this.#execute(name, work)),
    )
  }

  /** `convert` makes the result from the outcome. */
  wait(name: string, options: { timeout_ms: number }, convert = (outcome: unknown) => outcome): Promise<unknown> {
    return this.#begin(
      'wait',
      name,
      () => checkWait(options, 'options'),
      (record) => {
        if (record === undefined || record.status === 'waiting')
          throw this.#end({ wait: { name, timeout_ms: options.timeout_ms } })
        return convert(record.status === 'done' ? { value: record.value ?? null } : undefined)
      },
    )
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
    if (this.#ready === undefined) return // The run has not used steps.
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
    if (this.#pending.size > 0) {
      const settled = this.settled()
      await within(settled, Infinity, this.#host.signal)
      await within(settled, STOPPED_STEPS_MS)
    }
    const unseen = this.#failures.find((failure) => !seen.has(failure))
    if (unseen) this.#end({ error: unseen })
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
      void this.settled().then(() => this.#host.stop('ended'))
    }
    return this.#interruption()
  }

  #begin(kind: Kind, name: string, check: () => void, act: (record?: StepRecord) => unknown): Promise<unknown> {
    const label = labelOf(kind, name)
    let promise: Promise<unknown>
    try {
      this.#admit(kind, name, label, check)
      if (kind === 'wait') this.#pendingWait = label
      promise = this.#perform(kind, name, act)
      this.#pending.set(promise, label)
    } catch (error) {
      // The delay keeps a loop that swallows the exception from blocking the process.
      promise = this.#host.cluster.nextTurn().then(() => Promise.reject(error))
    }
    // This runs before the caller's continuation, and marks the promise as handled.
    const forget = (): void => {
      if (this.#pending.delete(promise) && kind === 'wait') this.#pendingWait = undefined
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
    if (this.#isOver) throw this.#interruption()
    try {
      is.label(name, 'its name')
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

  async #perform(kind: Kind, name: string, act: (record?: StepRecord) => unknown): Promise<unknown> {
    this.#ready ??= this.#store.load().catch((error: unknown) => Promise.reject(this.#end({ error })))
    for (const failure of this.#failures.splice(0)) this.#ready = this.#ready.then(() => this.#storeFailure(failure))
    await this.#ready
    // A wait stays pending for a turn, so that whatever runs beside it is noticed.
    if (kind === 'wait') await this.#host.cluster.nextTurn()
    if (this.#isOver) throw this.#interruption()
    return act(this.#store.take(kind, name))
  }

  async #storeFailure({ step, type, message }: StepFailed): Promise<void> {
    const existing = await this.#commit(step, [this.#store.encode(step, { error: { type, message } })])
    if (existing === undefined || (existing.error?.type === type && existing.error.message === message)) return
    throw this.#end({ error: new Release() })
  }

  async #execute(name: string, work: (step: RunningStep) => unknown): Promise<unknown> {
    const { cluster, row, newDraft } = this.#host
    const body = new StepBody(row, name)
    let isCommitted = false
    try {
      let value: unknown
      try {
        value = await cluster.stepContext.run(body, () => work(body.argument(cluster.namespace, newDraft)))
      } catch (error) {
        throw this.#exceptionAfter(body, error)
      } finally {
        body.close()
      }
      if (body.isMisused) throw this.#interruption()
      const record = this.#encode(body, value ?? null)
      const existing = await this.#commit(name, [record, ...body.effects])
      if (existing) return outcomeOf(existing)
      isCommitted = true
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

  async #commit(name: string, operations: Operation[]): Promise<StepRecord | undefined> {
    if (this.#isClosed || this.#host.isAbandoned()) throw this.#interruption()
    try {
      return await this.#store.commit(name, operations)
    } catch (error) {
      if (error instanceof Fenced && !error.op) {
        this.#host.stop('lost')
        throw new TaskStopped('lost')
      }
      if (this.#isOver && !this.#host.silenced.aborted) this.#host.cluster.report(error)
      throw this.#end({ error: failureAfterRefusal(labelOf('step', name), error) })
    }
  }

  /** What a step throws after its function has thrown `error`. */
  #exceptionAfter({ name, invalidEffect }: StepBody, error: unknown): unknown {
    const { cluster, signal, describe } = this.#host
    if (signal.aborted) return error
    if (error instanceof Release || error instanceof RunEnded) return this.#end({ error })
    if (error !== undefined && error === invalidEffect)
      return this.#end({ error: misuse(`${labelOf('step', name)} has an invalid effect: ${messageOf(error)}`, error) })
    const isFinal = this.isLastAttempt || (error instanceof Fail && error.retry === false)
    // The run reports only the error that ends it.
    if (isFinal || this.#isOver) cluster.report(error)
    if (!isFinal || this.#isOver) return this.#end({ error })
    const failure = new StepFailed(name, describe(error) ?? {}, { cause: error })
    this.#failures.push(failure)
    return failure
  }
}
