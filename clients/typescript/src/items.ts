import * as is from './arguments.js'
import { alone as build, itemPath, type ItemOptions } from './builders.js'
import { bodyOf, call } from './call.js'
import type { Scope } from './cluster.js'
import { decodeMember } from './encoding.js'
import { InvalidArgument, unlessAbsent } from './errors.js'
import { LIST, List, type ListOptions } from './list.js'
import { withQuery, write, type Operation } from './operation.js'
import type { CallOptions, Conditions, ItemRow, ReadOptions, WriteOptions } from './types.js'
import { numbersOf, type Vector } from './vectors.js'

const MOST_KEYS = 500
const SEARCH_MS = 5000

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

export interface ItemSearch extends ReadOptions {
  prefix: string
  /** The top-level member of each value that holds its vector. Omit it and `vector` to find the newest items. */
  field?: string
  vector?: Vector
  filter?: object
  /** From 1 to 500; 10 by default. */
  limit?: number
  /** False omits the values. */
  values?: boolean
  /** Counts items with invalid vectors as `skipped`, instead of failing. */
  skip_invalid?: boolean
}

/** `score` is the cosine similarity, from -1 to 1. Without a vector, it is `updated_at` in milliseconds. */
export type FoundItem<Value = unknown> = ItemRow<Value> & { score: number }

export interface FoundItems<Value = unknown> {
  /** The nearest comes first. */
  items: FoundItem<Value>[]
  /** All items below the prefix. */
  scanned: number
  /** Items that pass the filter, but have no usable vector. */
  skipped: number
}

const checkSearch = is.object(
  {
    prefix: is.text,
    field: is.text,
    vector: numbersOf,
    filter: is.jsonObject,
    limit: is.integer(1, 500),
    values: is.boolean,
    skip_invalid: is.boolean,
    ...is.READ,
  },
  ['prefix'],
)

const checkFilters = is.object({ prefix: is.text, after: is.text, before: is.text, values: is.boolean, ...LIST })

const readItems = (keys: string[]): Operation => ({ ...write('POST', 'items', { keys }), kind: 'read' })

/** Keys with values. A value is JSON, or a `Uint8Array`. */
export class Items {
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** Undefined if there is no such item. */
  async get<Value = unknown>(key: string, options: ReadOptions = {}): Promise<Item<Value> | undefined> {
    const operation = build.get(itemPath(key), options)
    let isMissing = false
    let row: ItemRow | undefined
    const accept = (body: unknown): boolean => {
      const { items, missing } = Object(body) as { items?: (ItemRow | undefined)[]; missing?: unknown }
      row = Array.isArray(items) ? items.find((each) => each?.key === key) : undefined
      isMissing = Array.isArray(missing) && missing.includes(key)
      return row !== undefined || isMissing
    }
    const fallback = { makeOperation: () => readItems([key]), accept }
    const reply = await unlessAbsent(call<Value>(this.#scope, operation, { ...options, fallback }))
    if (reply === undefined || isMissing) return undefined
    if (row !== undefined) {
      const { value, revision, expires_at } = decodeMember<Item<Value>>(row, 'value')
      return { key, value, revision, expires_at }
    }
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
        const { items, remaining } = await bodyOf<{ items: ItemRow[]; remaining: string[] }>(
          this.#scope,
          readItems(wanted),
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

  /** The items below a prefix whose vectors are nearest to `vector`. */
  async search<Value = unknown>(search: ItemSearch): Promise<FoundItems<Value>> {
    checkSearch(search, 'search')
    const { prefix, field, vector, filter, limit, values, skip_invalid, ...options } = search
    if ((field === undefined) !== (vector === undefined)) {
      throw new InvalidArgument(field === undefined ? 'search.field' : 'search.vector', 'is missing')
    }
    // Dropping an undefined member would make it match everything.
    const pattern: unknown = filter && JSON.parse(JSON.stringify(filter, (_, member: unknown) => member ?? null))
    const body = { prefix, field, vector: vector && Array.from(vector), filter: pattern, limit, values, skip_invalid }
    return bodyOf(this.#scope, { ...write('POST', 'search/items', body), kind: 'read', wait_ms: SEARCH_MS }, options)
  }

  /** In the byte order of the keys. */
  list<Value = unknown>(options: ItemFilters = {}): List<ItemRow<Value>> {
    checkFilters(options, 'options')
    return new List(this.#scope, 'items', options, (row) => decodeMember(row, 'value'))
  }
}
