// Sends the drafts of one client in rounds. Drafts share requests, and few requests are in flight. So under overload,
// each request carries more parts, and the client's other calls do not wait. A request that waits for its token or for a
// retry counts only against the limit of that token, so that other tokens continue.
import { describeProblem, shortTypeOf } from './attempts.js'
import { call, errorOf, targetOf } from './call.js'
import type { Caller } from './caller.js'
import type { Cluster } from './cluster.js'
import { Aborted, HoldfastError, isInvalidRequest, isUnserved } from './errors.js'
import type { Operation } from './operation.js'
import { BATCHING_PAUSE_MS, after, now } from './time.js'
import type { Problem } from './types.js'

const INTERVAL_MS = 50
const MOST_REQUESTS = 16
const BATCH_DRAFTS = 256
// A batch is complete when it has this many characters. Many proxies accept only 1 MiB.
const BATCH_LENGTH = 256 * 1024

/** A draft as the sender sees it. */
export interface DraftSource {
  /** The request for this draft alone, without its body. */
  readonly request: Operation
  readonly fence: string | undefined
  /** The JSON members that identify the draft in a batch. */
  readonly identity: string
  /** Undefined if the client has a fixed token. */
  readonly caller: Caller | undefined
  /** Whether there is something to send, or still a reason to retry. */
  isWanted(): boolean
  /** The JSON members `from` and `parts`. */
  encode(): string
  /** Called once for each `begin()` or `enqueue()`. No error means success. */
  settle(error?: unknown): void
  /** Called instead of `settle()` if the draft is no longer wanted. */
  skip(): void
}

/** Drafts, oldest first, in groups that may share a request. The groups take turns. */
type Groups = Map<unknown, Set<DraftSource>>

function addTo(groups: Groups, group: unknown, draft: DraftSource): void {
  groups.set(group, (groups.get(group) ?? new Set<DraftSource>()).add(draft))
}

function soon({ caller }: DraftSource, callback: () => void): void {
  if (caller)
    after(0, callback) // An async token function can answer first.
  else void Promise.resolve().then(callback)
}

const senders = new WeakMap<Cluster, DraftSender>()

export class DraftSender {
  readonly #cluster: Cluster
  /** For the next round. */
  #waiting: DraftSource[] = []
  /** For the end of this turn of the event loop. */
  #beginning: DraftSource[] = []
  /** Of earlier rounds. */
  readonly #due: Groups = new Map()
  /** First parts, which go before those. */
  readonly #urgent: Groups = new Map()
  /** Requests by group. */
  readonly #requests = new Map<unknown, number>()
  /** One function for each request that does not wait. */
  readonly #active = new Set<() => void>()
  #round_at = -Infinity
  #unbatched_until = -Infinity

  private constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  static of(cluster: Cluster): DraftSender {
    const sender = senders.get(cluster) ?? new DraftSender(cluster)
    senders.set(cluster, sender)
    return sender
  }

  /** Somebody is waiting for the first parts of a draft, so they do not wait for a round. */
  begin(draft: DraftSource): void {
    if (this.#beginning.push(draft) > 1) return
    if (this.#waiting.length === 0 && now() >= this.#round_at + INTERVAL_MS) this.#round_at = now()
    soon(draft, () => {
      for (const first of this.#beginning) addTo(this.#urgent, first.caller?.group, first)
      this.#beginning = []
      this.#sendDue()
    })
  }

  enqueue(draft: DraftSource): void {
    if (this.#waiting.push(draft) > 1) return
    const time = now()
    this.#round_at = Math.max(this.#round_at + INTERVAL_MS, time)
    if (this.#round_at > time) after(this.#round_at - time, () => this.#beginRound())
    else soon(draft, () => this.#beginRound())
  }

  #beginRound(): void {
    // Small delays of the timer do not add up. After a long one, the process is busy and must not try to catch up.
    if (now() - this.#round_at > INTERVAL_MS / 2) this.#round_at = now()
    for (const draft of this.#waiting) addTo(this.#due, draft.caller?.group, draft)
    this.#waiting = []
    this.#sendDue()
  }

  #sendDue(): void {
    for (const groups of [this.#urgent, this.#due]) {
      for (const [group, due] of groups) {
        if (this.#active.size === MOST_REQUESTS) return
        if (this.#countRequests(due.values().next().value?.caller?.group, 0) === MOST_REQUESTS) continue
        const [drafts, contents] = this.#takeBatch(due)
        groups.delete(group)
        if (due.size > 0) groups.set(group, due) // The loop reaches it again.
        this.#startRequest(drafts, contents)
      }
    }
  }

  #startRequest(drafts: DraftSource[], contents: string[]): void {
    const [first] = drafts
    if (first === undefined) return
    const group = first.caller?.group
    const leave = (): void => {
      this.#active.delete(leave)
      this.#sendDue()
    }
    const send = (): Promise<void> =>
      drafts.length === 1 ? this.#sendAlone(first, contents.join(), leave) : this.#sendBatch(drafts, contents, leave)
    this.#active.add(leave)
    this.#countRequests(group, 1)
    void (first.caller?.run(send) ?? send()).finally(() => {
      this.#countRequests(group, -1)
      leave()
    })
  }

  #countRequests(group: unknown, change: number): number {
    const count = (this.#requests.get(group) ?? 0) + change
    if (count === 0) this.#requests.delete(group)
    else this.#requests.set(group, count)
    return count
  }

  #takeBatch(due: Set<DraftSource>): [DraftSource[], string[]] {
    const most = now() < this.#unbatched_until ? 1 : BATCH_DRAFTS
    const drafts: DraftSource[] = []
    const contents: string[] = []
    let length = 0
    for (const draft of due) {
      due.delete(draft)
      if (!draft.isWanted()) {
        draft.skip()
        continue
      }
      const content = draft.encode()
      contents.push(content)
      length += content.length
      if (drafts.push(draft) === most || length >= BATCH_LENGTH) break
    }
    return [drafts, contents]
  }

  /** Stopped drafts are not retried. Their attempt may finish, because aborting it would close its connection. */
  async #call(drafts: DraftSource[], operation: Operation, onWait: () => void, fence?: string): Promise<unknown> {
    const retries = new AbortController()
    const check = (): Operation => {
      if (!drafts.some((draft) => draft.isWanted())) retries.abort()
      return operation
    }
    const options = { signal: retries.signal, background: true, onRetry: check, onWait, renew: check }
    return (await call({ cluster: this.#cluster, fence }, operation, options)).body
  }

  async #sendAlone(draft: DraftSource, content: string, onWait: () => void): Promise<void> {
    try {
      await this.#call([draft], { ...draft.request, body: `{${content}}` }, onWait, draft.fence)
      draft.settle()
    } catch (error) {
      draft.settle(error)
    }
  }

  async #sendBatch(drafts: DraftSource[], contents: string[], onWait: () => void): Promise<void> {
    const body = `{"drafts":[${drafts.map((draft, i) => `{${draft.identity},${contents[i]}}`).join()}]}`
    let results: unknown
    try {
      const reply = await this.#call(drafts, { method: 'POST', path: 'drafts', kind: 'repeatable', body }, onWait)
      results = (Object(reply) as { results?: unknown }).results
    } catch (error) {
      if (isUnserved(error) || error instanceof Aborted) return drafts.forEach((draft) => draft.settle(error))
      const isBadToken = error instanceof HoldfastError && error.status === 401
      return this.#sendSeparately(drafts, isInvalidRequest(error) || isBadToken)
    }
    if (!Array.isArray(results) || results.length !== drafts.length) return this.#sendSeparately(drafts, false)
    for (const [i, draft] of drafts.entries()) {
      const result = Object(results[i]) as Partial<Problem>
      if (result.status === 200) draft.settle()
      else if (draft.isWanted()) draft.settle(this.#errorOf(draft, result))
      else draft.skip()
    }
  }

  /** The batch has failed as a whole. If a draft fails alone too, it reports the cause. */
  #sendSeparately(drafts: DraftSource[], isRouteServed: boolean): void {
    if (!isRouteServed) this.#unbatched_until = now() + BATCHING_PAUSE_MS
    for (const draft of drafts) addTo(this.#due, draft, draft)
  }

  #errorOf({ request }: DraftSource, result: Partial<Problem>): HoldfastError {
    const problem = { ...result, type: shortTypeOf(String(result.type)) }
    const failure = { reason: describeProblem(problem), problem, isUncertain: false }
    return errorOf(failure, { method: 'POST', path: targetOf(this.#cluster, request.path), may_be_executed: false })
  }
}
