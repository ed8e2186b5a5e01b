// Limits the requests in flight, so that a burst of calls reuses connections instead of opening one for each call.
import { now, within } from './time.js'

interface Waiter {
  /** Undefined once the caller has stopped waiting. */
  admit?: () => void
  /** When the caller stops waiting. */
  end: number
  next?: Waiter
}

export class Gate {
  #free: number
  #first: Waiter | undefined
  #last: Waiter | undefined

  constructor(places: number) {
    this.#free = places
  }

  /** The deadline of the last caller in the queue. */
  get last_end(): number {
    return this.#last?.end ?? -Infinity
  }

  /** Takes a place if one is free. */
  tryEnter(): boolean {
    if (this.#free === 0) return false
    this.#free--
    return true
  }

  /** Queues for a place after `tryEnter` has failed. Returns false at the time `end`, or when the signal aborts. */
  async wait(end: number, signal: AbortSignal | undefined): Promise<boolean> {
    const waiter: Waiter = { end }
    if (this.#last === undefined) this.#first = waiter
    else this.#last.next = waiter
    this.#last = waiter

    let isAdmitted = false
    await within(new Promise((resolve) => (waiter.admit = () => resolve((isAdmitted = true)))), end - now(), signal)
    waiter.admit = undefined
    return isAdmitted
  }

  /** Passes the place to the caller that has waited longest. */
  leave(): void {
    while (this.#first !== undefined) {
      const { admit, next } = this.#first
      this.#first = next
      if (next === undefined) this.#last = undefined
      if (admit !== undefined) return admit()
    }
    this.#free++
  }
}
