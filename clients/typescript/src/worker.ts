// A worker: its options, its instances, and its shutdown.
import * as is from './arguments.js'
import type { Client } from './client.js'
import type { Cluster, Scope } from './cluster.js'
import { Completions } from './completions.js'
import { KnownError } from './errors.js'
import { DEFAULT_TTL_MS, Instance, MOST_HELD, type InstanceContext } from './instance.js'
import { sendEnd, type Handler } from './run.js'
import { Slots } from './slots.js'
import { after, now, within } from './time.js'
import type { ErrorFields, Task } from './types.js'

// After the grace period: for ends that are under way, and for all that is left.
const LAST_ENDS_MS = 2500
const LEAVE_MS = 5000
// After this part of the grace period, no new step begins. Until then, short handlers finish.
const STEPS_SHARE_OF_GRACE = 0.1

export interface WorkerOptions {
  /** How many handlers run at a time: 1 (the default) to 10 000. */
  concurrency?: number
  /** How many more tasks are taken ahead, and withheld from other workers: 0 (the default) to 10 000. */
  prefetch?: number
  /** The lease: how long after its last poll the worker counts as lost. 1000 to 300 000; 15 000 by default. */
  ttl_ms?: number
  /** How long `close()` waits for handlers; 25 000 by default. */
  grace_ms?: number
  /** How long a task waits for its model provider after an error that `flagOutage` has flagged; 900 000 by default. */
  outage_ms?: number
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
  concurrency: is.integer(1, 10_000),
  prefetch: is.integer(0, 10_000),
  ttl_ms: is.integer(1000, 300_000),
  grace_ms: is.limit_ms,
  outage_ms: is.limit_ms,
  address: is.text,
  metadata: is.metadata,
  describeError: is.callback,
})

export class Worker {
  /** The name of the instance. Above 256 tasks, the worker also registers `NAME-2`, `NAME-3`, and so on. */
  readonly name: string
  /** Resolves when the worker is closed. Rejects if the cluster refuses it, for example for a missing right. */
  readonly done: Promise<void>
  readonly #cluster: Cluster
  readonly #instances: Instance[]
  readonly #grace_ms: number
  readonly #ttl_ms: number
  readonly #polling = new AbortController()
  readonly #ending = new AbortController()
  #closing: Promise<void> | undefined
  #last_step_at = Infinity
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
    const { concurrency = 1, prefetch = 0, ttl_ms = DEFAULT_TTL_MS, grace_ms = 25_000, address, metadata } = options
    this.#ttl_ms = ttl_ms
    this.#grace_ms = grace_ms
    const context: InstanceContext = {
      cluster,
      handler,
      clientOf,
      completions: new Completions((operation) => sendEnd(context, operation), cluster.nextTurn),
      describeError: options.describeError,
      outage_ms: options.outage_ms ?? 900_000,
      silenced: this.#ending.signal,
      isLeaving: () => now() >= this.#last_step_at,
      slots: new Slots(cluster, concurrency, ttl_ms),
      registration: { ttl_ms, address, metadata },
      polling: this.#polling.signal,
      onProgress: () => this.#onIdle?.(),
    }
    const capacity = concurrency + prefetch
    const length = Math.ceil(capacity / MOST_HELD)
    this.#instances = Array.from({ length }, (_, i) => {
      const name = i === 0 ? this.name : `${this.name}-${i + 1}`
      return new Instance(context, `agents/${agent_id}/instances/${name}`, Math.ceil((capacity - i) / length))
    })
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
    const stopWatching = this.#watchEventLoop()
    try {
      await Promise.all(this.#instances.map((instance) => instance.serve()))
    } catch (error) {
      this.#polling.abort()
      for (const instance of this.#instances) {
        instance.stopAll('lost')
        instance.drain()
      }
      this.#closing ??= this.#finishEnds()
      throw error
    } finally {
      stopWatching()
    }
    await this.#closing
  }

  async #untilAll(isReady: (instance: Instance) => boolean, limit_ms: number): Promise<void> {
    const isOver = (): boolean => this.#instances.every(isReady)
    if (isOver()) return
    await within(new Promise<void>((resolve) => (this.#onIdle = () => isOver() && resolve())), limit_ms)
  }

  async #finishEnds(limit_ms = LAST_ENDS_MS): Promise<void> {
    await this.#untilAll(({ runs }) => [...runs].every((run) => run.state !== 'ending'), limit_ms)
    this.#ending.abort()
  }

  async #close(): Promise<void> {
    this.#last_step_at = now() + STEPS_SHARE_OF_GRACE * this.#grace_ms
    for (const instance of this.#instances) instance.drain()
    await this.#untilAll(({ runs }) => runs.size === 0, this.#grace_ms)
    const began = now()
    for (const instance of this.#instances) instance.stopAll('shutdown')
    await this.#untilAll(({ isRegistering }) => !isRegistering, LAST_ENDS_MS) // Deleting an instance needs its epoch.
    this.#polling.abort()
    await this.#finishEnds(began + LAST_ENDS_MS - now())
    await Promise.all(this.#instances.map((instance) => instance.unregister(began + LEAVE_MS - now())))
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
