// Waiting, on the monotonic clock, and with signals.

const LONGEST_TIMER_MS = 2 ** 31 - 1
const FIRST_PAUSE_MS = 50
const LONGEST_PAUSE_MS = 2000
/** How long requests are sent separately after a node or proxy has refused a batch. */
export const BATCHING_PAUSE_MS = 60_000

type Cancel = () => void

export const now = (): number => performance.now()

/** Like setTimeout, for any length, including Infinity. */
export function after(delay_ms: number, callback: () => void): Cancel {
  if (delay_ms === Infinity) return () => undefined
  let cancelRest: Cancel | undefined
  const timer =
    delay_ms <= LONGEST_TIMER_MS
      ? setTimeout(callback, Math.max(Math.ceil(delay_ms), 0))
      : setTimeout(() => (cancelRest = after(delay_ms - LONGEST_TIMER_MS, callback)), LONGEST_TIMER_MS)
  return () => {
    clearTimeout(timer)
    cancelRest?.()
  }
}

// Node prints a warning when a signal has more than ten listeners, so all calls share one.
const listeners = new WeakMap<AbortSignal, Set<() => void>>()

/** Calls back when the signal aborts, or at once if it has. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): Cancel {
  if (signal?.aborted) callback()
  if (signal === undefined || signal.aborted) return () => undefined
  const callbacks = listeners.get(signal) ?? new Set()
  if (!listeners.has(signal)) {
    listeners.set(signal, callbacks)
    signal.addEventListener('abort', () => callbacks.forEach((each) => each()), { once: true })
  }
  callbacks.add(callback)
  return () => callbacks.delete(callback)
}

export const TIMED_OUT = Symbol('timed out')
export const ABORTED = Symbol('aborted')

/** Settles like the promise, or resolves earlier with the reason why the wait has ended. */
export function within<T>(
  promise: Promise<T> | undefined,
  limit_ms: number,
  signal?: AbortSignal,
): Promise<T | typeof TIMED_OUT | typeof ABORTED> {
  return new Promise((resolve, reject) => {
    let stopListening: Cancel | undefined = undefined
    const end = <V>(settle: (value: V) => void, value: V): void => {
      stopTimer()
      stopListening?.()
      settle(value)
    }
    const stopTimer = after(limit_ms, () => end(resolve, TIMED_OUT))
    stopListening = onAbort(signal, () => end(resolve, ABORTED))
    promise?.then(
      (value) => end(resolve, value),
      (error: unknown) => end(reject, error),
    )
  })
}

/**
 * Like `within`, until a time that can change. That time is read again at least every `interval_ms`. A busy event loop
 * runs its timers before it reads what has arrived meanwhile, so the wait ends only after a turn that changes nothing.
 */
export async function withinMoving<T>(
  promise: Promise<T>,
  dueAt: () => number,
  interval_ms: number,
  nextTurn: () => Promise<void>,
  signal?: AbortSignal,
): Promise<T | typeof TIMED_OUT | typeof ABORTED> {
  for (;;) {
    const outcome = await within(promise, Math.min(dueAt() - now(), interval_ms), signal)
    if (outcome !== TIMED_OUT) return outcome
    const due_at = dueAt()
    if (now() < due_at) continue
    if (now() === due_at) return outcome // A punctual timer, as under a test's fake clock: the loop was not busy.
    const late = await Promise.race([promise, nextTurn().then((): typeof TIMED_OUT => TIMED_OUT)])
    if (late !== TIMED_OUT || dueAt() <= due_at) return late
  }
}

/** Like `withinMoving`, for many waits in a row. They share one timer and one listener, until `close()`. */
export class RepeatedWait<T> {
  readonly #nextTurn: () => Promise<void>
  readonly #signal: AbortSignal | undefined
  readonly #stopListening: Cancel
  #stopTimer: Cancel | undefined
  #resolve: ((outcome: T | typeof TIMED_OUT | typeof ABORTED) => void) | undefined
  #limit_ms = 0
  #due_at = 0

  constructor(nextTurn: () => Promise<void>, signal: AbortSignal | undefined) {
    this.#nextTurn = nextTurn
    this.#signal = signal
    this.#stopListening = onAbort(signal, () => this.#abort())
  }

  for(promise: Promise<T>, limit_ms: number): Promise<T | typeof TIMED_OUT | typeof ABORTED> {
    return new Promise((resolve, reject) => {
      promise.then(resolve, reject)
      this.#resolve = resolve
      this.#due_at = now() + limit_ms
      if (this.#signal?.aborted) this.#abort()
      else if (this.#stopTimer === undefined || limit_ms < this.#limit_ms) this.#checkTime()
      this.#limit_ms = limit_ms
    })
  }

  close(): void {
    this.#stopTimer?.()
    this.#stopListening()
  }

  #abort(): void {
    this.#stopTimer?.()
    this.#resolve?.(ABORTED)
  }

  #checkTime(): void {
    const left_ms = this.#due_at - now()
    const resolve = this.#resolve // Without effect once its wait has ended.
    this.#stopTimer?.()
    this.#stopTimer = left_ms > 0 ? after(left_ms, () => this.#checkTime()) : undefined
    if (left_ms === 0) resolve?.(TIMED_OUT)
    else if (left_ms < 0) void this.#nextTurn().then(() => resolve?.(TIMED_OUT))
  }
}

/** Returns early when the signal aborts. */
export async function sleep(delay_ms: number, signal?: AbortSignal): Promise<void> {
  if (delay_ms > 0) await within(undefined, delay_ms, signal)
}

/** Random pauses below a limit that doubles. */
export class Backoff {
  #limit_ms = FIRST_PAUSE_MS

  next(): number {
    const pause_ms = Math.random() * this.#limit_ms
    this.#limit_ms = Math.min(2 * this.#limit_ms, LONGEST_PAUSE_MS)
    return pause_ms
  }
}
