// Completes the tasks of a worker that have no effects. A request costs the worker far more than a short handler
// does, so tasks whose handlers return together share one transaction. No task waits for another one.
import { HoldfastError } from './errors.js'
import type { Operation } from './operation.js'
import { transactionOf } from './transaction.js'

// A worker runs at most 256 tasks, which a transaction can take. With such bodies, it stays below 4 MiB.
const LONGEST_BODY = 4096

interface Batch {
  ends: Operation[]
  /** Resolves with false if each task has to send its own request. */
  isDone: Promise<boolean>
}

export class Completions {
  readonly #send: (operation: Operation) => Promise<unknown>
  #open: Batch | undefined

  constructor(send: (operation: Operation) => Promise<unknown>) {
    this.#send = send
  }

  /** Rejects only with an error of this task's own request. */
  async send(end: Operation): Promise<void> {
    const isSmall = (end.body?.length ?? 0) <= LONGEST_BODY
    if (!isSmall || !(await this.#join(end))) await this.#send(end)
  }

  #join(end: Operation): Promise<boolean> {
    if (this.#open === undefined) {
      const ends: Operation[] = []
      this.#open = { ends, isDone: Promise.resolve().then(() => this.#sendTogether(ends)) }
    }
    this.#open.ends.push(end)
    return this.#open.isDone
  }

  async #sendTogether(ends: Operation[]): Promise<boolean> {
    this.#open = undefined
    if (ends.length === 1) return false
    try {
      await this.#send(transactionOf(ends))
      return true
    } catch (error) {
      // One fenced task fails the transaction. Repeating a `complete` is harmless, and tells each task its own outcome.
      if (error instanceof HoldfastError) return false
      throw error
    }
  }
}
