// If a task kills its worker's process, all tasks of that worker lose an attempt, and after equal backoffs they meet
// again. A suspect is a task that would fail if that happened once more. With `isolate_ms`, a worker starts one suspect
// at a time, so that a crash fails only that one.
import { now, within } from './time.js'
import type { Task } from './types.js'

/** The delay of a released suspect, in which other tasks can overtake it. */
export const SUSPECT_DELAY_MS = 200
const FEWEST_ATTEMPTS = 3

const isSuspect = ({ attempt, max_attempts, error }: Task): boolean =>
  error?.type === 'worker-lost' && attempt >= Math.max(max_attempts, FEWEST_ATTEMPTS)

export class Suspects {
  readonly #isolate_ms: number
  /** The releases of other suspects that the nodes have not acknowledged. */
  readonly #releases = new Set<Promise<void>>()
  #chosen: Task | undefined
  #isolated_until = 0

  constructor(isolate_ms: number) {
    this.#isolate_ms = isolate_ms
  }

  /** While this holds, the worker takes no tasks. A blocked process could not release the suspects among them. */
  get isIsolating(): boolean {
    return this.#chosen !== undefined && now() < this.#isolated_until
  }

  isChosen(task: Task): boolean {
    return this.#chosen === task
  }

  /** Returns false for a suspect that the caller must release, because another one is isolated. */
  admit(task: Task): boolean {
    if (this.#isolate_ms <= 0 || !isSuspect(task)) return true
    if (this.isIsolating) return false
    this.#chosen = task
    this.#isolated_until = Infinity // Until it starts.
    return true
  }

  /** `release` never rejects. */
  noteRelease(release: Promise<void>): void {
    this.#releases.add(release)
    void release.then(() => this.#releases.delete(release))
  }

  /** Resolves when the chosen suspect may start, or when the signal aborts. */
  async untilAlone(signal: AbortSignal): Promise<void> {
    while (this.#releases.size > 0 && !signal.aborted) await within(Promise.all(this.#releases), Infinity, signal)
    this.#isolated_until = now() + this.#isolate_ms
  }

  noteEnd(task: Task): void {
    if (this.#chosen === task) this.#chosen = undefined
  }
}
