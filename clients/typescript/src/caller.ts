import type { TokenSource } from './settings.js'

/**
 * The code that started some background work. A token function may depend on it, as with `AsyncLocalStorage`. So the
 * work's requests must run in the caller's async context, and can be shared only by callers with the same token.
 */
export class Caller {
  /** Equal for callers that had the same token at their start. Unique while that token is not known. */
  group: unknown = this
  #resume!: (job: () => void) => void

  constructor(askForToken: TokenSource) {
    this.#awaitJob()
    // Each request calls the function again, and reports its failure.
    this.#findGroup(askForToken).catch(() => undefined)
  }

  /** Calls `work` in the async context of the constructor. The previous work must have started. */
  run(work: () => Promise<void>): Promise<void> {
    return new Promise((resolve) => this.#resume(() => resolve(work())))
  }

  async #findGroup(askForToken: TokenSource): Promise<void> {
    this.group = await askForToken({ refresh: false })
  }

  /** A callback of `then()` keeps the context in which it was added, also in runtimes without `AsyncResource`. */
  #awaitJob(): void {
    void new Promise<() => void>((resolve) => (this.#resume = resolve)).then((job) => {
      this.#awaitJob()
      job()
    })
  }
}
