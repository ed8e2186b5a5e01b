// The attempts of one call or stream: which endpoint is next, how long it may take, and how long to pause.
import type { Cluster } from './cluster.js'
import { utf8 } from './encoding.js'
import { InvalidArgument, isUnrouted, messageOf } from './errors.js'
import type { Gate } from './gate.js'
import type { Affinity } from './patience.js'
import { authorizationOf } from './settings.js'
import { ABORTED, Backoff, TIMED_OUT, now, sleep, within, withinMoving } from './time.js'
import { isUntrusted, type Exchange, type HttpRequest, type HttpResponse } from './transport.js'
import type { Problem } from './types.js'
import { ABANDONED, type Witness } from './witness.js'

const FIRST_LIMIT_MS = 2000
const LONGEST_LIMIT_MS = 16_000
// Socket buffers, proxies and fetch() hide an upload's progress, so a body gets the time that a slow link needs.
const FIRST_MS_PER_KIB = 8
const MOST_MS_PER_KIB = 1024
// Queued calls whose deadlines are this close are one batch, and gain nothing by giving way to each other.
const BATCH_MS = 1000
const SLOW_TOKEN_MS = 10
const QUOTED_CHARACTERS = 200

export interface Success {
  response: HttpResponse
  /** Empty for a stream, which the caller reads and closes. */
  body: Uint8Array
  exchange: Exchange
}

export interface Failure {
  /** For people: what has happened at which endpoint. */
  reason: string
  /** Empty if there was no response. */
  problem: Partial<Problem>
  /** The node may have executed the request. */
  isUncertain: boolean
  /** The response did not arrive in time. */
  isTimeout?: boolean
  retry_after_ms?: number
  cause?: unknown
}

export type Outcome = Success | Failure

/** The call ended before its turn came. This says nothing about the endpoint. */
export const QUEUED: Failure = {
  reason: "it was still queued behind this client's other requests",
  problem: {},
  isUncertain: false,
}

/** The call gave its turn to later calls, because it would probably have ended without a response. */
export const TOO_LATE: Failure = {
  reason: 'the cluster is too slow to respond in the time that the call had left',
  problem: {},
  isUncertain: false,
}

export const isFailure = (outcome: Outcome): outcome is Failure => 'reason' in outcome

export const textOf = (body: Uint8Array): string => new TextDecoder().decode(body)

export const shortTypeOf = (type: string): string => type.replace(/^.*\//, '')

export function describeProblem({ status, type, detail, field, needs }: Partial<Problem>, where = ''): string {
  const hint = `${field ? ` (${field})` : ''}${needs ? ` (needs ${needs})` : ''}`
  return `${status}${type ? ` ${type}` : ''}${where}${detail ? `: ${detail}` : ''}${hint}`
}

/** Balancers answer with pages of their own, so the body may be anything. */
function parseProblem(response: HttpResponse, body: Uint8Array): Partial<Problem> {
  const { status } = response
  const text = textOf(body)
  const type = response.header('holdfast-problem') // HEAD has no body.
  try {
    const problem = Object(JSON.parse(text)) as Partial<Problem>
    if (typeof problem.type === 'string') return { ...problem, status, type: shortTypeOf(problem.type) }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  return {
    status,
    type,
    detail: text
      .slice(0, QUOTED_CHARACTERS)
      .replace(/[\s\p{Cc}]+/gu, ' ')
      .trim(),
  }
}

function parseRetryAfter(text: string | undefined): number | undefined {
  const delay_ms = /^\d+$/.test(text ?? '') ? 1000 * Number(text) : Date.parse(text ?? '') - Date.now()
  return Number.isNaN(delay_ms) ? undefined : delay_ms
}

/** A proxy can send any 5xx, or a timeout, after it has forwarded the request. Only a node knows that it did nothing. */
function isUncertain({ status, header }: HttpResponse, body: Uint8Array): boolean {
  if (status < 500 && status !== 408 && status !== 499) return false
  const isFromNode = header('holdfast-problem') !== undefined || /"type":\s*"\/problems\//.test(textOf(body))
  return !(isFromNode && [408, 503, 507].includes(status))
}

function refusalOf(endpoint: string, response: HttpResponse, body: Uint8Array): Failure {
  const problem = parseProblem(response, body)
  const { type, retry_after_ms } = problem
  const where = type === undefined || response.status >= 500 || isUnrouted(problem) ? ` from ${endpoint}` : ''
  return {
    reason: describeProblem(problem, where),
    problem,
    isUncertain: isUncertain(response, body),
    retry_after_ms:
      typeof retry_after_ms === 'number' ? retry_after_ms : parseRetryAfter(response.header('retry-after')),
  }
}

export interface RetryOptions {
  /** For the requests of a lock or an instance. */
  affinity?: Affinity
  /** The first attempt waits this long for a response, even if the cluster has been fast so far. */
  first_patience_ms?: number
}

interface AttemptOptions {
  wait_ms?: number
  end?: number
  isStream?: boolean
  /** The attempt first waits for a place there. That time does not count as silence. */
  gate?: Gate
  /** Called if the token is slow to arrive. */
  onWait?: () => void
}

export class Attempts {
  readonly #affinity: Affinity | undefined
  readonly #first_patience_ms: number
  readonly #most_patience_ms: number
  readonly #cluster: Cluster
  readonly #signal: AbortSignal | undefined
  readonly #backoff = new Backoff()
  readonly #untrusted = new Set<number>()
  #index: number
  #limit_ms = FIRST_LIMIT_MS
  #ms_per_kib = FIRST_MS_PER_KIB
  #failures = 0
  /** That of the last attempt. */
  #exchange: Exchange | undefined
  #token: 'usual' | 'refresh' | 'refreshed' = 'usual'
  /** The gate in which the call has a place. */
  #held: Gate | undefined

  /** A caller that passes a gate to `send` must call `leaveGate` in the end. */
  constructor(cluster: Cluster, signal: AbortSignal | undefined, deadline_ms = Infinity, options: RetryOptions = {}) {
    const { affinity, first_patience_ms = 0 } = options
    cluster.checkEndpoints()
    this.#cluster = cluster
    this.#signal = signal
    this.#affinity = affinity
    this.#first_patience_ms = first_patience_ms
    // If the node is frozen, there must be time left for another.
    this.#most_patience_ms = Math.floor(Math.min(deadline_ms / 2, affinity?.most_patience_ms ?? Infinity))
    this.#index = this.#firstIndex
  }

  get #firstIndex(): number {
    return this.#affinity?.index ?? this.#cluster.current
  }

  get #patience_ms(): number {
    const least_ms = this.#failures === 0 ? this.#first_patience_ms : 0
    return Math.min(Math.max(this.#cluster.responseTimes.patience_ms, least_ms), this.#most_patience_ms)
  }

  get endpoint(): string {
    return this.#cluster.endpoints[this.#index] as string
  }

  get witness(): Witness | undefined {
    return this.#cluster.witnesses[this.#index]
  }

  /** No endpoint has a certificate that can be verified. */
  get isNoneTrusted(): boolean {
    return this.#untrusted.size === this.#cluster.endpoints.length
  }

  /** Makes one attempt. `url` is a path with its query. It ends after a silence, when the signal aborts, or at `end`. */
  async send(request: HttpRequest, options: AttemptOptions): Promise<Outcome> {
    const outcome = await this.#sendInTurn(request, options)
    // After a timeout, the call keeps its place. Only its next, longer attempt can show how slow the cluster is.
    if (!(isFailure(outcome) && outcome.isTimeout)) this.leaveGate()
    return outcome
  }

  leaveGate(): void {
    this.#held?.leave()
    this.#held = undefined
  }

  async #sendInTurn(request: HttpRequest, options: AttemptOptions): Promise<Outcome> {
    const { gate, wait_ms = 0, end = Infinity } = options
    let refusal = gate === undefined || this.#tryEnter(gate) ? undefined : await this.#enter(gate, end)
    if (refusal) return refusal
    const asked_at = now()
    const { authorization, isPending } = this.#askForToken()
    if (isPending && !(await this.#hasEnded(authorization, Math.min(SLOW_TOKEN_MS, end - asked_at)))) {
      this.leaveGate() // Callers with other tokens can use the place meanwhile.
      options.onWait?.()
      const limit_ms = Math.min(this.#limit_ms + wait_ms, end - asked_at)
      if (!(await this.#hasEnded(authorization, asked_at + limit_ms - now()))) return this.#noteNoToken(limit_ms)
      refusal = gate === undefined || this.#tryEnter(gate) ? undefined : await this.#enter(gate, end)
    }
    return refusal ?? (await this.#sendNow(request, authorization, options))
  }

  #tryEnter(gate: Gate): boolean {
    this.#held ??= gate.tryEnter() ? gate : undefined
    return this.#held !== undefined
  }

  /** Waits for a place. Returns the reason if the attempt must not be sent. */
  async #enter(gate: Gate, end: number): Promise<Failure | undefined> {
    if (!(await gate.wait(end, this.#signal))) return QUEUED
    this.#held = gate
    if (now() >= end || this.#signal?.aborted) return QUEUED
    if (end - now() < this.#patience_ms && gate.last_end > end + BATCH_MS) return TOO_LATE
    if (this.#failures === 0) this.#index = this.#firstIndex // It may have changed meanwhile.
    return undefined
  }

  async #hasEnded(promise: Promise<unknown>, limit_ms: number): Promise<boolean> {
    return Array.isArray(await within(Promise.allSettled([promise]), limit_ms, this.#signal))
  }

  #noteNoToken(limit_ms: number): Failure {
    this.#limit_ms = Math.min(2 * this.#limit_ms, LONGEST_LIMIT_MS)
    const late = `no token from the token function within ${Math.round(limit_ms)} ms`
    return {
      reason: `${this.endpoint}: ${this.#signal?.aborted ? 'cancelled' : late}`,
      problem: {},
      isUncertain: false,
    }
  }

  async #sendNow(
    request: HttpRequest,
    asked: Promise<string | undefined>,
    { wait_ms = 0, end = Infinity, isStream = false },
  ): Promise<Outcome> {
    const { endpoint, witness } = this
    const began = now()
    const limit_ms = this.#limit_ms
    let patience_ms = 0
    let active_at = began
    let hasResponse = false
    let exchange: Exchange | undefined
    let isOver = false
    let isAbandoned = false
    const waiter = {
      began_at: began,
      abandon(): void {
        isAbandoned = true
        exchange?.abort()
      },
    }

    const onProgress = (): void => void (active_at = now())
    const dueAt = (): number => {
      const upload_ms = !hasResponse && exchange?.mayBeSent() ? this.#uploadTime(request, end - began) : 0
      patience_ms = Math.max(patience_ms, this.#patience_ms) // Response times can grow while the attempt waits.
      return Math.min(active_at + Math.max(limit_ms, patience_ms) + wait_ms + upload_ms, end)
    }
    const attempt = async (): Promise<Outcome | undefined> => {
      const authorization = await asked
      if (isOver) return undefined
      const headers = { ...this.#cluster.headers, ...request.headers, ...(authorization && { authorization }) }
      const isReserved = this.#affinity !== undefined
      const sent_at = now()
      exchange = this.#cluster.transport({ ...request, url: endpoint + request.url, headers, isReserved }, onProgress)
      this.#exchange = exchange
      witness?.add(waiter)
      const response = await exchange.response
      witness?.noteResponse(response, authorization)
      const response_ms = now() - sent_at - wait_ms - this.#uploadTime(request, end - began)
      hasResponse = true
      onProgress()
      const isGood = response.status >= 200 && response.status < 300
      const body = isStream && isGood ? new Uint8Array() : await response.bytes()
      if (isAbandoned) throw new Error(ABANDONED) // A body without a length would seem complete.
      this.#cluster.revision = Math.max(this.#cluster.revision, Number(response.header('holdfast-revision')) || 0)
      if (!isOver) this.#noteResponse(response.status, response_ms, wait_ms === 0)
      return isGood ? { response, body, exchange } : refusalOf(endpoint, response, body)
    }
    const failure = (reason: string, cause?: unknown): Failure => {
      isOver = true
      exchange?.abort()
      if (this.#affinity) this.#affinity.index = undefined
      return { reason: `${endpoint}: ${reason}`, problem: {}, isUncertain: exchange?.mayBeSent() ?? false, cause }
    }

    try {
      const outcome = await withinMoving(attempt(), dueAt, limit_ms + wait_ms, this.#cluster.nextTurn, this.#signal)
      if (outcome === ABORTED) return failure('cancelled')
      if (outcome === TIMED_OUT || outcome === undefined) {
        const waited_ms = Math.round(dueAt() - began)
        this.#limit_ms = Math.min(2 * this.#limit_ms, LONGEST_LIMIT_MS)
        this.#ms_per_kib = Math.min(2 * this.#ms_per_kib, MOST_MS_PER_KIB)
        const missing = hasResponse ? 'complete response' : 'response'
        return { ...failure(`no ${missing} within ${waited_ms} ms`), isTimeout: true }
      }
      return outcome
    } catch (error) {
      // The limit stays, because the cluster was not slow.
      if (isAbandoned) return { ...failure(ABANDONED), isTimeout: true }
      if (exchange === undefined && !(error instanceof InvalidArgument)) {
        return failure(`the token function failed: ${messageOf(error)}`, error)
      }
      if (isUntrusted(error)) this.#untrusted.add(this.#index)
      return failure(messageOf((error as Error | undefined)?.cause ?? error), error)
    } finally {
      witness?.delete(waiter)
    }
  }

  /** Chooses where later calls start. `response_ms` excludes the time for which the request may wait or upload. */
  #noteResponse(status: number, response_ms: number, isTimed: boolean): void {
    const [cluster, affinity] = [this.#cluster, this.#affinity]
    const isGood = status >= 200 && status < 300
    if (isGood && this.#failures > 0) cluster.current = this.#index
    if (affinity) affinity.index = isGood && response_ms <= affinity.most_patience_ms ? this.#index : undefined
    if (!isTimed || status >= 500) return
    cluster.responseTimes.note(response_ms)
    if (cluster.current === this.#index && cluster.responseTimes.shouldMoveAfter(response_ms))
      cluster.current = (this.#index + 1) % cluster.endpoints.length
  }

  #uploadTime({ body = '' }: HttpRequest, left_ms: number): number {
    const needed_ms = Math.floor((typeof body === 'string' ? utf8(body) : body).length / 1024) * this.#ms_per_kib
    // If the first node is frozen, there must be time left for another.
    const mustShare = this.#cluster.endpoints.length > 1 && this.#ms_per_kib === FIRST_MS_PER_KIB
    return mustShare ? Math.min(needed_ms, left_ms / 2) : needed_ms
  }

  #askForToken(): { authorization: Promise<string | undefined>; isPending: boolean } {
    let isPending = false
    const ask = async (): Promise<string | undefined> => {
      const result = this.#cluster.askForToken({ refresh: this.#token === 'refresh' })
      isPending = typeof result === 'object' && result !== null
      const token = await result
      if (this.#token === 'refresh') this.#token = 'refreshed'
      return authorizationOf(token, 'the result of the token function')
    }
    return { authorization: ask(), isPending }
  }

  /** True once after a 401, if the next attempt can have a fresh token. */
  shouldRefreshToken(failure: Failure): boolean {
    if (failure.problem.status !== 401 || this.#token !== 'usual' || !this.#cluster.hasTokenFunction) return false
    this.#token = 'refresh'
    return true
  }

  /** The token has worked, so a later 401 is a new case. */
  noteAccepted(): void {
    this.#token = 'usual'
  }

  /**
   * Moves to the next endpoint. It pauses after a 429, and whenever all endpoints were tried, at most until `end`.
   * Returns whether there is time for another attempt.
   */
  async moveOn(failure: Failure | undefined, end = Infinity): Promise<boolean> {
    const { endpoints } = this.#cluster
    if (failure !== undefined && failure.problem.status !== 429) this.#exchange?.avoid?.()
    this.#exchange = undefined
    const next = (this.#index + 1) % endpoints.length
    if (this.#cluster.current === this.#index) this.#cluster.current = next
    this.#index = next
    if (failure !== undefined && (++this.#failures % endpoints.length === 0 || failure.problem.status === 429)) {
      const pause_ms = failure.retry_after_ms ?? this.#backoff.next()
      const left_ms = end - now()
      await sleep(Math.min(pause_ms, left_ms), this.#signal)
      if (pause_ms >= left_ms) return false // A timer can fire just before the clock reaches `end`.
    }
    return now() < end
  }
}
