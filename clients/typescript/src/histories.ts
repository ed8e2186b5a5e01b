// Reads pages of events. A request costs the client far more than a short page does, and a burst of tasks begins with a
// burst of such reads. So when several are in flight, further ones share a transaction of GETs.
import { bodyOf, type SendOptions } from './call.js'
import type { Cluster, Scope } from './cluster.js'
import { isUnserved } from './errors.js'
import type { Operation } from './operation.js'
import { BATCHING_PAUSE_MS, now, within } from './time.js'
import { transactionOf } from './transaction.js'

const MOST_UNSHARED = 4
// A transaction reads at most 16 MiB, which leaves 256 KiB for each page.
const BATCH_READS = 64

interface Batch {
  reads: Operation[]
  /** Linearizable if any read asks for that. Otherwise the client's default applies. */
  options: Pick<SendOptions, 'consistency'>
  /** Empty if the reads must be sent alone. */
  results: Promise<unknown[]>
}

const readers = new WeakMap<Cluster, Histories>()

export class Histories {
  readonly #cluster: Cluster
  #open: Batch | undefined
  #in_flight = 0
  #unbatched_until = -Infinity

  private constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Like `bodyOf`. */
  static read<Body>(this: void, scope: Scope, operation: Operation, options: SendOptions): Promise<Body> {
    const { cluster } = scope
    const reader = readers.get(cluster) ?? new Histories(cluster)
    readers.set(cluster, reader)
    return reader.#read(scope, operation, options)
  }

  async #read<Body>(scope: Scope, operation: Operation, options: SendOptions): Promise<Body> {
    try {
      if (this.#in_flight++ >= MOST_UNSHARED && this.#mayShare(options)) {
        const shared = this.#join(operation, options)
        const result = Object(await within(shared, Infinity, options.signal)) as Record<string, unknown>
        if (result.status === 200) return result.body as Body
      }
      // This also finds the error of a read that has failed in a transaction, or was aborted.
      return await bodyOf<Body>(scope, operation, options)
    } finally {
      this.#in_flight--
    }
  }

  #mayShare({ deadline_ms, consistency, min_revision, background }: SendOptions): boolean {
    const hasOptions =
      [deadline_ms, min_revision, background].some((option) => option !== undefined) ||
      (consistency ?? 'linearizable') !== 'linearizable'
    return !hasOptions && !this.#cluster.dependsOnCaller && now() >= this.#unbatched_until
  }

  async #join(operation: Operation, { consistency }: SendOptions): Promise<unknown> {
    if (this.#open === undefined || this.#open.reads.length === BATCH_READS) {
      const reads: Operation[] = []
      const options = {}
      this.#open = { reads, options, results: this.#cluster.nextTurn().then(() => this.#send(reads, options)) }
    }
    this.#open.options.consistency ??= consistency
    const index = this.#open.reads.push(operation) - 1
    return (await this.#open.results)[index]
  }

  async #send(reads: Operation[], options: SendOptions): Promise<unknown[]> {
    if (this.#open?.reads === reads) this.#open = undefined
    if (reads.length === 1) return []
    try {
      const scope = { cluster: this.#cluster }
      const { results } = await bodyOf<{ results?: unknown }>(scope, transactionOf(reads), options)
      if (Array.isArray(results) && results.length === reads.length) return results as unknown[]
    } catch (error) {
      if (isUnserved(error)) throw error
    }
    // The pages are too large together, one of them is refused, or a proxy does not allow the request.
    this.#unbatched_until = now() + BATCHING_PAUSE_MS
    return []
  }
}
