// LangGraph's long-term memory.
import { BaseStore, type Operation, type OperationResults, type PutOperation } from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { InvalidArgument, unlessAbsent } from '../errors.js'
import { Limiter } from './limiter.js'
import { namespacesWithUsers } from './owners.js'
import { CURRENT, writeAll, type Write } from './requests.js'
import { StoreIndex, checkIndex, checkPaths, type HoldfastIndexConfig, type Stored } from './store-index.js'
import { keyOf, memoryOf, prefixOf } from './store-layout.js'
import { listNamespaces, search } from './store-scans.js'

const MOST_SCANS = 16

export interface HoldfastStoreOptions {
  /**
   * Returns the `user_id` for the memories of a namespace. Erasing a user deletes only memories that have it.
   * A program that has users must set this option. Null declares that no memory belongs to a user.
   */
  user?: ((namespace: string[]) => string | null | undefined) | null
  /** Turns on semantic search. */
  index?: HoldfastIndexConfig
}

/** Keeps LangGraph's memories as items below `lg-store/`: `graph.compile({ store: new HoldfastStore(hf) })`. */
export class HoldfastStore extends BaseStore {
  readonly #hf: Client
  readonly #user: HoldfastStoreOptions['user']
  readonly #index: StoreIndex | undefined
  #hasWarned = false

  constructor(hf: Client, options: HoldfastStoreOptions = {}) {
    is.client(hf, 'hf')
    is.object({ user: is.orNull(is.callback), index: checkIndex })(options, 'options')
    super()
    this.#hf = hf
    this.#user = options.user
    this.#index = options.index && new StoreIndex(hf, { ...options.index })
  }

  /**
   * Gives the memories in and below the namespace the user and the vectors of this model that they lack.
   * Returns the number of memories that it has changed.
   */
  async reindex(namespace: string[]): Promise<number> {
    if (!this.#index && !this.#user) throw new InvalidArgument('options.index', 'or user is required for reindex()')
    const assigned = this.#user ? await this.#assignUsers(namespace) : []
    return new Set([...assigned, ...((await this.#index?.reindex(namespace)) ?? [])]).size
  }

  /** Executes all reads, and then the last put of each key. */
  async batch<Operations extends Operation[]>(operations: Operations): Promise<OperationResults<Operations>> {
    is.listOf(is.rule(is.isObject, 'an operation of a store'), Infinity, 0)(operations, 'operations')
    const gets = new Map<number, string>()
    const scans = new Map<number, () => Promise<unknown>>()
    const writes = new Map<string, Write>()
    for (const [i, operation] of operations.entries()) {
      if ('value' in operation) {
        const write = this.#writeOf(operation)
        writes.set(write.key, write)
      } else if ('namespace' in operation) {
        gets.set(i, keyOf(operation.namespace, operation.key))
      } else if ('namespacePrefix' in operation) {
        const [{ query }, index] = [operation, this.#index]
        if (query && !index) this.#warnOfQuery()
        scans.set(i, () => (query && index ? index.search(query, operation) : search(this.#hf, operation)))
      } else {
        scans.set(i, () => listNamespaces(this.#hf, operation))
      }
    }

    const results: unknown[] = operations.map(() => null)
    const rows = await this.#hf.items.getMany([...gets.values()], CURRENT)
    for (const [i, key] of gets) {
      const row = rows.get(key)
      // LangGraph batches the calls of parallel nodes, which must not share an object.
      if (row !== undefined) results[i] = memoryOf(copyOf(row))
    }
    await runScans(scans, results)
    await this.#index?.embed([...writes.values()].flatMap(({ value }) => (value as Stored | undefined) ?? []))
    await writeAll(this.#hf, undefined, [...writes.values()], [])
    return results as OperationResults<Operations>
  }

  #writeOf({ namespace, key, value, index }: PutOperation): Write {
    const itemKey = keyOf(namespace, key)
    if (value === null) return { key: itemKey, deletes: true, conditions: { else: 'skip' } }
    is.json(value, 'value')
    if (index && this.#index) checkPaths(index, 'index')
    const user_id = this.#userOf(namespace)
    return { key: itemKey, value: copyOf({ namespace, key, value, index: index ?? undefined }), user_id }
  }

  #userOf(namespace: string[]): string | undefined {
    if (this.#user === undefined && namespacesWithUsers.has(this.#hf.namespace)) {
      const remedy = 'pass a function that returns the user of a namespace, or null if no memory belongs to a user'
      throw new InvalidArgument('options.user', `is missing, so erasing a user would miss this memory: ${remedy}`)
    }
    const user_id = this.#user?.([...namespace]) ?? undefined
    if (user_id !== undefined) is.label(user_id, 'options.user(namespace)')
    return user_id
  }

  /** Returns the keys of the items that it has changed. */
  async #assignUsers(namespace: string[]): Promise<string[]> {
    const { items } = this.#hf
    const changed: string[] = []
    for await (const row of items.list({ prefix: prefixOf(namespace), values: true, limit: 500, ...CURRENT })) {
      const user_id = row.user_id === null ? this.#userOf(memoryOf(row).namespace) : undefined
      if (user_id !== undefined && (await unlessAbsent(items.patch(row.key, {}, { user_id })))) changed.push(row.key)
    }
    return changed
  }

  #warnOfQuery(): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    console.warn('holdfast-client: without "index", HoldfastStore has no semantic search: it ignores "query"')
  }
}

/** After a failure, no further scan begins. */
async function runScans(scans: Map<number, () => Promise<unknown>>, results: unknown[]): Promise<void> {
  const limiter = new Limiter(MOST_SCANS)
  let hasFailed = false
  const run = async (i: number, scan: () => Promise<unknown>): Promise<void> => {
    try {
      if (!hasFailed) results[i] = await scan()
    } catch (error) {
      hasFailed = true
      throw error
    }
  }
  await Promise.all([...scans].map(([i, scan]) => limiter.run('', () => run(i, scan))))
}

const copyOf = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value)) as Value
