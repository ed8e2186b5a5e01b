// A worker: one registration, one poll at a time, and the handlers of the tasks that the polls bring.
import * as is from './arguments.js'
import { bodyOf, call, type SendOptions } from './call.js'
import type { Client } from './client.js'
import type { Cluster, Scope } from './cluster.js'
import { Completions } from './completions.js'
import { KnownError, isAbsence, isRefusal } from './errors.js'
import { repeatable, withQuery, write, type Operation } from './operation.js'
import { Run, sendEnd, type Handler, type RunContext } from './run.js'
import type { StopReason } from './task-errors.js'
import { Backoff, after, now, sleep, within } from './time.js'
import type { ErrorFields, PollResult, Task } from './types.js'

const MOST_TAKEN = 32
const LONGEST_WAIT_MS = 30_000
// The return of a stopped handler wakes no poll, so polls are short while there is one.
const SHORT_WAIT_MS = 200
// After the grace period: for ends that are under way, and for all that is left.
const LAST_ENDS_MS = 2500
const LEAVE_MS = 5000

export interface WorkerOptions {
  /** How many handlers run at a time: 1 (the default) to 256. */
  concurrency?: number
  /** The lease: how long after its last poll the worker counts as lost. 1000 to 300 000; 15 000 by default. */
  ttl_ms?: number
  /** How long `close()` waits for handlers; 25 000 by default. */
  grace_ms?: number
  /** Shown with the instance. */
  address?: string
  metadata?: Record<string, string>
  /** What is stored of a handler's exception. By default its name and message, which all followers of the session see. */
  describeError?: (error: unknown, task: Task) => ErrorFields
}

/** Reported when the event loop was blocked for more than half of the lease. */
export class ProcessBlocked extends KnownError {
  protected static override readonly kinds = ['ProcessBlocked']

  constructor(
    readonly blocked_ms: number,
    ttl_ms: number,
  ) {
    super(
      `the process was blocked for ${blocked_ms} ms, and a worker loses its tasks after ${ttl_ms} ms: ` +
        'move long computations to a worker thread, or raise ttl_ms',
    )
  }
}

const checkOptions = is.object({
  concurrency: is.integer(1, 256),
  ttl_ms: is.integer(1000, 300_000),
  grace_ms: is.limit_ms,
  address: is.text,
  metadata: is.metadata,
  describeError: is.callback,
})

export class Worker {
  /** The name of the instance. */
  readonly name: string
  /** Resolves when the worker is closed. Rejects if the cluster refuses it, for example for a missing right. */
  readonly done: Promise<void>
  readonly #cluster: Cluster
  readonly #context: RunContext
  readonly #path: string
  readonly #options: WorkerOptions
  readonly #ttl_ms: number
  readonly #polling = new AbortController()
  readonly #ending = new AbortController()
  /** All runs, until their end was answered. */
  readonly #runs = new Set<Run>()
  /** Those that polls name, by task id. */
  readonly #holding = new Map<string, Run>()
  readonly #waiting = new Set<Run>()
  readonly #running = new Set<Run>()
  #epoch: number | undefined
  #isRegistering = false
  /** When the last poll that was answered was sent. */
  #renewed_at = 0
  #closing: Promise<void> | undefined
  #onIdle: (() => void) | undefined

  constructor(
    cluster: Cluster,
    clientOf: (scope: Scope) => Client,
    agent_id: string,
    handler: Handler<never>,
    options: WorkerOptions,
  ) {
    is.id(agent_id, 'agent_id')
    is.callback(handler, 'handler')
    checkOptions(options, 'options')
    cluster.checkEndpoints()
    this.name = `${cluster
      .hostname()
      .replace(/[^\w.-]/g, '-')
      .slice(0, 100)}-${cluster.uuid().slice(-12)}`
    this.#cluster = cluster
    this.#context = {
      cluster,
      handler,
      clientOf,
      completions: new Completions((operation) => sendEnd(this.#context, operation)),
      describeError: options.describeError,
      silenced: this.#ending.signal,
    }
    this.#path = `agents/${agent_id}/instances/${this.name}`
    this.#options = { ...options }
    this.#ttl_ms = options.ttl_ms ?? 15_000
    this.done = this.#serve()
    this.done.catch((error: unknown) => cluster.report(error))
  }

  /**
   * Takes no more tasks, waits for the handlers for the grace period, stops the others, and unregisters. Their tasks
   * go to other workers without counting an attempt. Returns at most 5 s after the grace period, and never rejects.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  async #serve(): Promise<void> {
    const { signal } = this.#polling
    const stopWatching = this.#watchEventLoop()
    let backoff = new Backoff()
    try {
      while (!signal.aborted) {
        const began = now()
        try {
          if (this.#epoch === undefined) await this.#register()
          await this.#poll()
          backoff = new Backoff()
        } catch (error) {
          if (signal.aborted) break
          if (this.#epoch !== undefined && isAbsence(error)) this.#epoch = undefined
          else if (isRefusal(error)) throw error
          else this.#noteFailure(began)
          this.#cluster.report(error)
          await sleep(backoff.next(), signal)
        }
      }
    } catch (error) {
      this.#polling.abort()
      this.#stopAll('lost')
      this.#closing ??= this.#finishEnds()
      throw error
    } finally {
      stopWatching()
    }
    await this.#closing
  }

  #persistently(): SendOptions {
    const { signal } = this.#polling
    return { deadline_ms: Infinity, signal, background: true, onRetry: (began) => this.#noteFailure(began) }
  }

  async #register(): Promise<void> {
    const { address, metadata } = this.#options
    const operation = write('PUT', this.#path, { ttl_ms: this.#ttl_ms, address, metadata })
    this.#isRegistering = true
    try {
      this.#epoch = (await bodyOf<{ epoch: number }>({ cluster: this.#cluster }, operation, this.#persistently())).epoch
    } finally {
      this.#isRegistering = false
      this.#onIdle?.()
    }
  }

  /** Only an attempt that began after the lease counts: a process that was blocked first asks what it still has. */
  #noteFailure(began: number): void {
    if (began - this.#renewed_at > this.#ttl_ms) this.#stopAll('lost')
  }

  async #poll(): Promise<void> {
    let sent_at = 0
    let named = new Map<string, Run>()
    const renew = (): Operation => {
      sent_at = now()
      named = new Map(this.#holding)
      const holding = Object.fromEntries(Array.from(named, ([id, run]) => [id, run.row.epoch]))
      const take = this.#closing ? 0 : Math.min(Math.max(this.#freeSlots() - this.#waiting.size, 0), MOST_TAKEN)
      const hasStopped = [...this.#running].some((run) => run.stop_reason !== undefined)
      const wait_ms = hasStopped ? SHORT_WAIT_MS : Math.min(Math.floor(this.#ttl_ms / 3), LONGEST_WAIT_MS)
      return {
        ...repeatable(write('POST', `${this.#path}/poll`, { epoch: this.#epoch, holding, take, wait_ms })),
        wait_ms,
      }
    }
    const { tasks, stop } = await bodyOf<PollResult>({ cluster: this.#cluster }, renew(), {
      ...this.#persistently(),
      renew,
    })
    this.#renewed_at = sent_at

    for (const [id, reason] of Object.entries(stop)) {
      const run = named.get(id)
      if (run === undefined) continue
      this.#forget(run)
      this.#stop(run, reason === 'cancelled' ? 'cancelled' : 'lost')
    }
    for (const row of tasks) this.#accept(row)
    this.#startWaiting()
  }

  #freeSlots(): number {
    return (this.#options.concurrency ?? 1) - this.#running.size
  }

  #accept(row: Task): void {
    const earlier = this.#holding.get(row.id)
    if (earlier?.row.epoch === row.epoch) return
    if (earlier !== undefined) this.#stop(earlier, 'lost')
    const run = new Run(this.#context, row)
    this.#runs.add(run)
    this.#holding.set(row.id, run)
    this.#waiting.add(run)
  }

  #startWaiting(): void {
    for (const run of this.#waiting) {
      if (this.#closing) {
        this.#decline(run)
      } else if (this.#freeSlots() > 0) {
        this.#waiting.delete(run)
        this.#running.add(run)
        const onReturn = (): void => {
          this.#running.delete(run)
          this.#startWaiting()
        }
        void run.execute(onReturn).then(() => this.#finish(run))
      }
    }
  }

  #decline(run: Run): void {
    this.#waiting.delete(run)
    void run.decline().then(() => this.#finish(run))
  }

  #stop(run: Run, reason: StopReason): void {
    run.stop(reason)
    if (this.#waiting.has(run)) this.#decline(run)
  }

  #stopAll(reason: StopReason): void {
    for (const run of this.#runs) this.#stop(run, reason)
  }

  #forget(run: Run): void {
    if (this.#holding.get(run.row.id) === run) this.#holding.delete(run.row.id)
  }

  #finish(run: Run): void {
    this.#forget(run)
    this.#runs.delete(run)
    this.#onIdle?.()
  }

  async #until(isOver: () => boolean, limit_ms: number): Promise<void> {
    if (isOver()) return
    await within(new Promise<void>((resolve) => (this.#onIdle = () => isOver() && resolve())), limit_ms)
  }

  async #finishEnds(limit_ms = LAST_ENDS_MS): Promise<void> {
    await this.#until(() => [...this.#runs].every((run) => run.state !== 'ending'), limit_ms)
    this.#ending.abort()
  }

  async #close(): Promise<void> {
    await Promise.resolve() // Until #closing is set.
    this.#startWaiting()
    await this.#until(() => this.#runs.size === 0, this.#options.grace_ms ?? 25_000)
    const began = now()
    this.#stopAll('shutdown')
    await this.#until(() => !this.#isRegistering, LAST_ENDS_MS) // Deleting the instance needs its epoch.
    this.#polling.abort()
    await this.#finishEnds(began + LAST_ENDS_MS - now())
    if (this.#epoch === undefined) return
    const leave = write('DELETE', withQuery(this.#path, { epoch: this.#epoch }))
    const options = { deadline_ms: began + LEAVE_MS - now(), background: true }
    await call({ cluster: this.#cluster }, leave, options).catch((error: unknown) => {
      if (!isAbsence(error)) this.#cluster.report(error)
    })
  }

  /** Returns the way to stop. */
  #watchEventLoop(): () => void {
    const interval_ms = this.#ttl_ms / 20
    let cancel: () => void
    const watch = (since: number): void => {
      cancel = after(interval_ms, () => {
        const blocked_ms = Math.round(now() - since)
        if (blocked_ms > this.#ttl_ms / 2) this.#cluster.report(new ProcessBlocked(blocked_ms, this.#ttl_ms))
        watch(now())
      })
    }
    watch(now())
    return () => cancel()
  }
}
