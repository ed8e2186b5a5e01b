// Silence cannot tell a dead node from a slow cluster, so a client leaves a node early only on the word of another.
// While something waits at one endpoint, the client asks the next to respond when that member has gone silent.
import type { Cluster } from './cluster.js'
import { SILENCE_MS } from './silence.js'
import { now } from './time.js'
import type { HttpResponse } from './transport.js'

const LATE_MS = 200
const HEAD_MS = 2000
const CONNECT_MS = 500
const LONGEST_PAUSE_MS = 60_000
/** Two members that cannot reach each other blame each other. So after one is left, the others are safe for so long. */
const SAFE_MS = 10_000

export const ABANDONED = 'another node reports that this one is silent'

/** An attempt or an open stream. */
export interface Waiter {
  readonly began_at: number
  abandon(): void
}

const pause = (delay_ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, delay_ms).unref())

/** Asks about the member at one endpoint. */
export class Witness {
  readonly #cluster: Cluster
  readonly #index: number
  /** The oldest is first. */
  readonly #waiters = new Set<Waiter>()
  #member: string | undefined
  /** That of the last successful request here, which is empty without a token. */
  #authorization: string | undefined
  #refused: string | undefined
  #left_at = -Infinity
  #isWatching = false
  /** Chooses among the other endpoints. */
  #turn = 0
  #pause_ms = LATE_MS

  constructor(cluster: Cluster, index: number) {
    this.#cluster = cluster
    this.#index = index
  }

  noteResponse({ status, header }: HttpResponse, authorization = ''): void {
    this.#member = /^[\da-f]{8}/.exec(header('holdfast-request-id') ?? '')?.[0] ?? this.#member
    if (status >= 200 && status < 300) this.#authorization = authorization
    if (!this.#isWatching) void this.#watch()
  }

  add(waiter: Waiter): void {
    this.#waiters.add(waiter)
    if (!this.#isWatching) void this.#watch()
  }

  delete(waiter: Waiter): void {
    this.#waiters.delete(waiter)
  }

  async #watch(): Promise<void> {
    this.#isWatching = true
    for (;;) {
      const [oldest] = this.#waiters
      const [member, authorization] = [this.#member, this.#authorization]
      if (oldest === undefined || member === undefined || authorization === undefined) break
      // A node logs each refusal, which would displace a real one from its audit list.
      if (this.#cluster.witnesses.some((each) => each.#refused === authorization)) break
      const early_ms = oldest.began_at + LATE_MS - now()
      const pause_ms = early_ms > 0 ? early_ms : this.#heed(member, await this.#ask(member, authorization))
      if (pause_ms > 0) await pause(pause_ms)
    }
    this.#isWatching = false
  }

  /** For how long the member has been silent, which is 0 if it is not. Undefined if the question has failed. */
  async #ask(member: string, authorization: string): Promise<number | undefined> {
    const { endpoints, namespace, headers, transport } = this.#cluster
    const other = endpoints[(this.#index + 1 + (this.#turn % (endpoints.length - 1))) % endpoints.length] as string
    const timers: NodeJS.Timeout[] = []
    try {
      const exchange = transport({
        url: `${other}/v1/namespaces/${namespace}/silence/${member}`,
        method: 'GET',
        headers: authorization ? { ...headers, authorization } : headers,
        isBackground: true,
      })
      // A socket that is still connecting keeps the process alive in any case.
      const dropIfUnwanted = (): void => void (this.#waiters.size === 0 && !exchange.mayBeSent() && exchange.abort())
      timers.push(setTimeout(exchange.abort, HEAD_MS).unref())
      for (let ms = CONNECT_MS; ms < HEAD_MS; ms += CONNECT_MS) timers.push(setTimeout(dropIfUnwanted, ms).unref())
      const response = await exchange.response
      timers.forEach(clearTimeout)
      timers.push(setTimeout(exchange.abort, SILENCE_MS).unref())
      if (response.status === 401 || response.status === 403) this.#refused = authorization
      const { silent_ms } = JSON.parse(new TextDecoder().decode(await response.bytes())) as { silent_ms?: unknown }
      return response.status === 200 && typeof silent_ms === 'number' ? silent_ms : undefined
    } catch {
      return undefined // The waiters keep their own time limits, and report their own failures.
    } finally {
      timers.forEach(clearTimeout)
    }
  }

  /** Abandons the waiters if the answer allows that. Returns the time until the next question. */
  #heed(member: string, silent_ms: number | undefined): number {
    if (silent_ms === undefined) {
      const pause_ms = this.#pause_ms
      this.#pause_ms = Math.min(2 * pause_ms, LONGEST_PAUSE_MS)
      this.#turn++
      return pause_ms
    }
    this.#pause_ms = LATE_MS
    if (silent_ms === 0 || member !== this.#member) return LATE_MS
    const { responseTimes, witnesses } = this.#cluster
    const safe_ms = witnesses.map((each) => (each === this ? 0 : each.#left_at + SAFE_MS - now()))
    const wait_ms = Math.max(responseTimes.patience_ms - silent_ms, ...safe_ms)
    if (wait_ms > 0) return wait_ms
    for (const waiter of this.#waiters) {
      this.#left_at = now()
      this.#waiters.delete(waiter)
      waiter.abandon()
    }
    return 0
  }
}
