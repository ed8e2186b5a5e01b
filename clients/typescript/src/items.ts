import * as is from './arguments.js'
import { alone as build, itemPath, type ItemOptions } from './builders.js'
import { bodyOf, call } from './call.js'
import type { Scope } from './cluster.js'
import { decodeMember } from './encoding.js'
import { unlessAbsent } from './errors.js'
import { LIST, List, type ListOptions } from './list.js'
import { withQuery, write } from './operation.js'
import type { CallOptions, Conditions, ItemRow, ReadOptions, WriteOptions } from './types.js'

const MOST_KEYS = 500

export interface Item<Value = unknown> {
  key: string
  /** JSON, or a `Uint8Array`. */
  value: Value
  /** For `if_match`. */
  revision: number
  expires_at: string | null
}

export interface ItemFilters extends ListOptions {
  prefix?: string
  after?: string
  before?: string
  /** Adds the `value` to each row. */
  values?: boolean
}

const checkFilters = is.object({ prefix: is.text, after: is.text, before: is.text, values: is.boolean, ...LIST })

/** Keys with values. A value is JSON, or a `Uint8Array`. */
export class Items {
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** Undefined if there is no such item. */
  async get<Value = unknown>(key: string, options: ReadOptions = {}): Promise<Item<Value> | undefined> {
    const reply = await unlessAbsent(call<Value>(this.#scope, build.get(itemPath(key), options), options))
    if (reply === undefined) return undefined
    const revision = Number(/\d+/.exec(reply.header('etag') ?? '')) // Proxies turn "8" into W/"8" or "8-gzip".
    const value = (reply.body === undefined ? new Uint8Array() : reply.body) as Value // No bytes come without a type.
    return { key, value, revision, expires_at: reply.header('holdfast-expires-at') ?? null }
  }

  /** The items that exist, by key. They are of one moment if they fit into one response: 500 items, or 16 MiB. */
  async getMany<Value = unknown>(
    keys: readonly string[],
    options: ReadOptions = {},
  ): Promise<Map<string, ItemRow<Value> & { value: Value }>> {
    is.listOf(is.key, Infinity, 0)(keys, 'keys')
    is.object(is.READ)(options, 'options')
    const found = new Map<string, ItemRow<Value> & { value: Value }>()
    const distinct = [...new Set(keys)]
    for (let i = 0; i < distinct.length; i += MOST_KEYS) {
      for (let wanted = distinct.slice(i, i + MOST_KEYS); wanted.length > 0;) {
        const operation = { ...write('POST', 'items', { keys: wanted }), kind: 'read' as const }
        const { items, remaining } = await bodyOf<{ items: ItemRow[]; remaining: string[] }>(
          this.#scope,
          operation,
          options,
        )
        for (const row of items) found.set(row.key, decodeMember(row, 'value'))
        wanted = remaining
      }
    }
    return found
  }

  async put(key: string, value: unknown, options: ItemOptions & WriteOptions = {}): Promise<ItemRow> {
    return bodyOf(this.#scope, build.putItem(key, value, options), options)
  }

  /** Applies a JSON merge patch to an item that exists. */
  async patch(key: string, patch: unknown, options: ItemOptions & WriteOptions = {}): Promise<ItemRow> {
    return bodyOf(this.#scope, build.patchItem(key, patch, options), options)
  }

  /** False if there was no such item. */
  async delete(key: string, options: Conditions & WriteOptions = {}): Promise<boolean> {
    return (await unlessAbsent(call(this.#scope, build.deleteItem(key, options), options))) !== undefined
  }

  /** Deletes all items whose keys begin with the prefix, a thousand at a time, and returns their number. */
  async deletePrefix(prefix: string, options: CallOptions = {}): Promise<number> {
    is.text(prefix, 'prefix')
    is.rule((value) => value !== '', 'at least one character')(prefix, 'prefix')
    is.object(is.CALL)(options, 'options')
    const operation = write('DELETE', withQuery('items', { prefix }))
    for (let total = 0; ;) {
      const { deleted, more } = await bodyOf<{ deleted: number; more: boolean }>(this.#scope, operation, options)
      total += deleted
      if (!more) return total
    }
  }

  /** Restarts the time until the item expires. */
  async touch(key: string, options: Omit<ItemOptions, 'user_id'> & CallOptions = {}): Promise<void> {
    await call(this.#scope, build.touchItem(key, options), options)
  }

  /** Adds to a counter, which begins at 0, and returns its new value. */
  async add(key: string, amount: number, options: ItemOptions & WriteOptions = {}): Promise<number> {
    return (await bodyOf<{ value: number }>(this.#scope, build.addToItem(key, amount, options), options)).value
  }

  /** In the byte order of the keys. */
  list<Value = unknown>(options: ItemFilters = {}): List<ItemRow<Value>> {
    checkFilters(options, 'options')
    return new List(this.#scope, 'items', options, (row) => decodeMember(row, 'value'))
  }
}
