// The requests with which a run reads and writes the records of its task. Each is repeated until it is answered.
import { pathOf } from './builders.js'
import { call, type SendOptions } from './call.js'
import type { Cluster } from './cluster.js'
import { Conflict } from './errors.js'
import { List } from './list.js'
import { repeatable, write, type Operation } from './operation.js'
import { transactionOf } from './transaction.js'
import type { ErrorFields, StepRecord, Task } from './types.js'

export class StepStore {
  /** A new record has lowered the task's `attempt`. */
  hasProgressed = false
  readonly #records = { step: new Map<string, StepRecord>(), wait: new Map<string, StepRecord>() }
  readonly #path: string
  readonly #options: SendOptions

  constructor(
    private readonly cluster: Cluster,
    private readonly row: Task,
    signal: AbortSignal,
  ) {
    this.#path = `${pathOf('tasks', row.id)}/steps`
    this.#options = { deadline_ms: Infinity, signal, background: true, consistency: 'linearizable' }
  }

  async load(): Promise<void> {
    if (this.row.steps === undefined)
      throw new Error(
        'steps and waits require feature level 4: upgrade all nodes, and remove their --feature-level flag',
      )
    if (this.row.steps === 0) return
    for await (const record of this.#list({})) this.#records[record.kind].set(record.name, record)
  }

  /** A run uses each loaded record at most once, so it is not kept. */
  take(kind: StepRecord['kind'], name: string): StepRecord | undefined {
    const record = this.#records[kind].get(name)
    this.#records[kind].delete(name)
    return record
  }

  encode(name: string, outcome: { value: unknown } | { error: ErrorFields }): Operation {
    return write('POST', this.#path, { epoch: this.row.epoch, name, ...outcome })
  }

  /** Returns the stored record if the step already has one. The first operation comes from `encode`. */
  async commit(name: string, operations: Operation[]): Promise<StepRecord | undefined> {
    let existing: StepRecord | undefined
    try {
      const transaction = repeatable(transactionOf(operations))
      await call({ cluster: this.cluster }, transaction, { ...this.#options, queue: 'calls' })
    } catch (error) {
      if (error instanceof Conflict && error.type === 'step-exists')
        existing = (await this.#list({ kind: 'step', name }).toArray(1))[0]
      if (existing === undefined) throw error
    }
    this.hasProgressed = true
    return existing
  }

  #list(filters: object): List<StepRecord> {
    const options = { ...this.#options, ...filters, values: true, limit: 500 }
    return new List({ cluster: this.cluster }, this.#path, options)
  }
}
