import { Agents } from './agents.js'
import * as is from './arguments.js'
import { bodyOf, type Reply } from './call.js'
import type { Scope } from './cluster.js'
import { followChanges, type ChangeFrame, type ChangeOptions } from './follow.js'
import { INTERNALS, type Internals } from './internals.js'
import { Items } from './items.js'
import { withLock, type Lock, type LockOptions } from './lock.js'
import { request, type RequestOptions } from './request.js'
import type { Handler } from './run.js'
import { Schedules } from './schedules.js'
import { Sessions } from './sessions.js'
import { Tasks } from './tasks.js'
import {
  checkTransactionOptions,
  collectInto,
  commit,
  type Step,
  type Transaction,
  type TransactionOptions,
  type TransactionResult,
} from './transaction.js'
import type { PlatformTransport } from './transport.js'
import { Worker, type WorkerOptions } from './worker.js'

/** All that can be done in one namespace. `new Holdfast()` makes one, and a handler gets one as `task.client`. */
export class Client {
  readonly namespace: string
  readonly sessions: Sessions
  readonly items: Items
  readonly tasks: Tasks
  readonly agents: Agents
  readonly schedules: Schedules
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
    this.namespace = scope.cluster.namespace
    this.sessions = new Sessions(scope)
    this.items = new Items(scope)
    this.tasks = new Tasks(scope)
    this.agents = new Agents(scope)
    this.schedules = new Schedules(scope)
    const { dependsOnCaller, transport, nextTurn, hashing } = scope.cluster
    const internals: Internals = {
      commit: (steps) => commit(scope, steps, {}),
      // Outside Node.js, a turn needs a timer, which a test may have faked.
      sharingTurn: (transport as PlatformTransport).hasBackground && !dependsOnCaller ? nextTurn : undefined,
      read: (operation, options) => bodyOf(scope, operation, options),
      hashing,
    }
    Object.assign(this, { [INTERNALS]: internals })
  }

  /** The function only collects operations. One request then executes all of them, or none. */
  async transaction(
    collect: (tx: Transaction) => unknown,
    options: TransactionOptions = {},
  ): Promise<TransactionResult> {
    is.callback(collect, 'collect')
    checkTransactionOptions(options, 'options')
    const steps: Step[] = []
    await collect(collectInto(steps))
    return commit(this.#scope, steps, options)
  }

  /** Starts a worker, which runs the handler for tasks of this agent until it is closed. */
  worker<Payload = unknown>(agent_id: string, handler: Handler<Payload>, options: WorkerOptions = {}): Worker {
    return new Worker(this.#scope.cluster, (scope) => new Client(scope), agent_id, handler, options)
  }

  /** Takes the lock with this item key, runs the function, and releases the lock. Throws `PreconditionFailed` if it stays taken. */
  lock<T>(key: string, options: LockOptions, work: (lock: Lock) => T | Promise<T>): Promise<T> {
    return withLock(this.#scope, key, options, work)
  }

  /** Yields which resources of the namespace change, until the loop is left or the signal aborts. */
  changes(options: ChangeOptions = {}): AsyncGenerator<ChangeFrame, void> {
    return followChanges(this.#scope.cluster, options)
  }

  /** Any other request, with retries and a key. The path is relative to the namespace, unless it begins with a slash. */
  request<Body = unknown>(method: string, path: string, options: RequestOptions = {}): Promise<Reply<Body>> {
    return request(this.#scope, method, path, options)
  }

  /** A new UUID of version 7, for example for an event. It also works on pages that have no `crypto.randomUUID()`. */
  newId(): string {
    return this.#scope.cluster.uuid()
  }

  /** Passes an error in the background to the option `onError`. For libraries that are built on the client. */
  report(error: unknown): void {
    this.#scope.cluster.report(error)
  }
}
