// What all calls of one client share.
import { InvalidArgument, messageOf } from './errors.js'
import { FailureLog } from './failure-log.js'
import { Gate } from './gate.js'
import { uuidMaker } from './ids.js'
import { ResponseTimes } from './patience.js'
import { checkOptions, endpointsOf, type HoldfastOptions, type Platform, type TokenSource } from './settings.js'
import type { PlatformTransport, Transport } from './transport.js'
import type { Consistency, Task } from './types.js'
import { userAgentHeader } from './version.js'
import { Witness } from './witness.js'

export class Cluster {
  readonly endpoints: readonly string[]
  readonly namespace: string
  readonly consistency: Consistency
  readonly deadline_ms: number
  readonly transport: Transport
  /** Completions and drafts never wait for the application's calls, and the renewals of locks wait for neither. */
  readonly gates: { calls: Gate; background: Gate; locks: Gate }
  readonly responseTimes = new ResponseTimes()
  /** One for each endpoint. There are none for a single endpoint, or with fetch(). */
  readonly witnesses: readonly Witness[]
  readonly uuid: () => string
  readonly hostname: () => string
  readonly nextTurn: Platform['nextTurn']
  readonly stepContext: Platform['stepContext']
  readonly hashing: Platform['hashing']
  readonly askForToken: TokenSource
  readonly hasTokenFunction: boolean
  readonly headers = userAgentHeader()
  readonly aroundRequest: HoldfastOptions['aroundRequest']
  readonly aroundHandler: HoldfastOptions['aroundHandler']
  readonly #onError: HoldfastOptions['onError']
  readonly #guard: ((endpoint: string) => void) | undefined
  readonly #failures = new FailureLog()
  /** The index of the endpoint at which calls begin. */
  current: number
  /** The highest that a response has shown. */
  revision = 0
  hasWarnedOfHeaders = false

  constructor(given: HoldfastOptions, platform: Platform) {
    checkOptions(given, 'options')
    const options = platform.withDefaults(given)
    const { token } = options
    this.endpoints = endpointsOf(options)
    this.#guard = given.endpoints === undefined ? platform.guardDefaults?.() : undefined
    this.namespace = options.namespace ?? 'default'
    this.consistency = options.consistency ?? 'linearizable'
    this.deadline_ms = options.deadline_ms ?? 30_000
    this.transport = platform.transport(options)
    const canAsk = (this.transport as PlatformTransport).hasBackground && this.endpoints.length > 1
    this.witnesses = canAsk ? this.endpoints.map((_, index) => new Witness(this, index)) : []
    const newGate = (): Gate => new Gate(platform.mostRequests)
    this.gates = { calls: newGate(), background: newGate(), locks: newGate() }
    this.uuid = uuidMaker(platform.fillRandom)
    this.hostname = platform.hostname
    this.nextTurn = platform.nextTurn
    this.stepContext = platform.stepContext
    this.hashing = platform.hashing
    this.askForToken = typeof token === 'function' ? token : () => token
    this.hasTokenFunction = typeof token === 'function'
    this.aroundRequest = options.aroundRequest
    this.aroundHandler = options.aroundHandler
    this.#onError = options.onError
    this.current = Math.floor(Math.random() * this.endpoints.length)
  }

  /** A token function or a hook may depend on the caller, so callers cannot share a request. */
  get dependsOnCaller(): boolean {
    return this.hasTokenFunction || this.aroundRequest !== undefined
  }

  /** Checked on use, because a server that renders a page also creates the page's client. */
  checkEndpoints(): void {
    if (this.endpoints.length === 0)
      throw new InvalidArgument('options.endpoints', 'is a path, which works only in a browser; use a URL here')
    this.#guard?.(this.endpoints[this.current] as string)
  }

  /** Reports a problem that must not go unnoticed, so it is printed if there is no `onError`. */
  warn(error: Error): void {
    if (this.#onError === undefined) console.warn(`holdfast-client: ${error.message}`)
    else this.report(error)
  }

  /** Reports why a task's attempt or step has failed. Without `onError`, a summary is printed. */
  reportFailure(error: unknown, task: Task): void {
    if (this.#onError === undefined) this.#failures.print(error, task)
    else this.report(error)
  }

  /** Passes an error in the background to the application. */
  report(error: unknown): void {
    if (this.#onError === undefined) return
    const reported = error instanceof Error ? error : new Error(messageOf(error), { cause: error })
    // An error of the callback itself has nowhere to go, and must not end the process.
    new Promise((resolve) => resolve(this.#onError?.(reported))).catch(() => undefined)
  }
}

/** A client's access to the cluster. That of a handler fences its writes with the task's epoch. */
export interface Scope {
  cluster: Cluster
  /** The value of Task-Epoch. */
  fence?: string
}
