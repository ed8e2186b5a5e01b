import * as is from './arguments.js'
import { call } from './call.js'
import type { Scope } from './cluster.js'
import { Fenced, HoldfastError, OutcomeUnknown, Unavailable } from './errors.js'
import { write, type Operation } from './operation.js'
import { now, sleep } from './time.js'

const INTERVAL_MS = 50

export interface DraftOptions {
  session_epoch?: number
}

/** Shows the parts of an event to those who follow the session. It never makes its caller wait or fail. */
export class Draft<Part = unknown> {
  /** Give the event this id, so that it replaces the draft. */
  readonly id: string
  readonly #parts: Part[] = []
  readonly #encoded: string[] = []
  readonly #stopper = new AbortController()
  readonly #scope: Scope
  readonly #request: Operation
  /** How many parts the nodes have. */
  #from = 0
  #sent_at = -Infinity
  #isSending = false

  constructor(scope: Scope, sessionPath: string, options: DraftOptions) {
    is.object({ session_epoch: is.integer() })(options, 'options')
    this.id = scope.cluster.uuid()
    this.#scope = scope
    this.#request = { ...write('POST', `${sessionPath}/drafts/${this.id}`, undefined, options), kind: 'repeatable' }
  }

  /** All that were added, whether or not they were sent. */
  get parts(): readonly Part[] {
    return this.#parts
  }

  add(part: Part): void {
    this.#parts.push(part)
    if (this.#stopper.signal.aborted) return
    try {
      is.json(part, 'part')
      this.#encoded.push(JSON.stringify(part))
    } catch (error) {
      return this.#fail(error)
    }
    if (!this.#isSending) void this.#sendAll()
  }

  /** Sends nothing more. Call it before the event is appended; a worker does that for the drafts of its task. */
  stop(): void {
    this.#stopper.abort()
  }

  /** Stops the draft, and removes it from those who follow the session. For a draft that no event will replace. */
  end(): void {
    this.stop()
    if (this.#sent_at === -Infinity) return
    const request = { ...this.#request, body: '{"from":0,"parts":[]}' }
    call(this.#scope, request, { background: true }).catch((error: unknown) => {
      if (!(error instanceof Fenced)) this.#scope.cluster.report(error) // Otherwise it has ended with its task.
    })
  }

  #fail(error: unknown): void {
    this.stop()
    this.#scope.cluster.report(error)
  }

  async #sendAll(): Promise<void> {
    const { signal } = this.#stopper
    this.#isSending = true
    while (this.#from < this.#encoded.length) {
      await sleep(this.#sent_at + INTERVAL_MS - now(), signal)
      if (signal.aborted) return
      const count = this.#encoded.length
      const body = `{"from":${this.#from},"parts":[${this.#encoded.slice(this.#from).join(',')}]}`
      this.#sent_at = now()
      try {
        await call(this.#scope, { ...this.#request, body }, { signal, background: true })
        this.#from = count
      } catch (error) {
        if (signal.aborted) return
        if (error instanceof Unavailable || error instanceof OutcomeUnknown) {
          this.#scope.cluster.report(error)
          if (this.#encoded.length === count) break // The next part tries again.
        } else if (error instanceof HoldfastError && error.type === 'draft-conflict') {
          const { parts = 0 } = error
          this.#from = parts <= this.#encoded.length ? parts : 0
        } else {
          return this.#fail(error)
        }
      }
    }
    this.#isSending = false
  }
}
