// Semantic search: the vectors in the store's items. The Python client has the same rules.
import type { Item, PutOperation, SearchItem, SearchOperation } from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import { chainOf, failedStatusOf } from '../causes.js'
import type { Client } from '../client.js'
import { HoldfastError, InvalidArgument, PreconditionFailed, unlessAbsent } from '../errors.js'
import { MOST_DIMENSIONS, encodeVector, type Vector } from '../vectors.js'
import { compileFilter, type Predicate } from './filter.js'
import { Limiter } from './limiter.js'
import { CURRENT, type Row } from './requests.js'
import { itemFilterOf, memoryOf, prefixOf } from './store-layout.js'

const MOST_ROWS = 500
/** A search embeds at most this many memories that lack vectors. */
const MOST_SKIPPED = 1000
/** The statuses with which a model rejects a text. */
const REJECTIONS: unknown[] = [400, 413, 422]

export interface HoldfastIndexConfig {
  dims: number
  embeddings: { embedDocuments(texts: string[]): Promise<Vector[]>; embedQuery(text: string): Promise<Vector> }
  /** The paths of the texts to embed. The default, `['$']`, is the whole value. */
  fields?: string[]
  /** A search uses only the vectors that were stored with this name. Change it with the model, `dims` or `fields`. */
  model: string
}

/** The value of a memory's item. */
export type Stored = Pick<Item, 'value'> & Pick<PutOperation, 'index'> & Record<string, unknown>

export const checkPaths = is.listOf(is.text, Infinity, 0)
const embeds = (value: unknown): boolean => ['embedDocuments', 'embedQuery'].every((name) => name in Object(value))
export const checkIndex = is.object(
  {
    dims: is.integer(1, MOST_DIMENSIONS),
    embeddings: is.rule(embeds, 'an object with embedDocuments() and embedQuery()'),
    fields: checkPaths,
    model: is.label,
  },
  ['dims', 'embeddings', 'model'],
)

const tokensOf = (path: string): string[] => (path === '$' ? [] : (path.match(/\[[^\]]*\]|\{[^}]*\}|[^.[{]+/g) ?? []))

/** As in InMemoryStore. The getTextAtPath() that LangGraph.js exports finds nothing at `$` or `chapters[*].text`. */
function valuesAt(value: unknown, [token, ...rest]: string[]): unknown[] {
  if (token === undefined) return [value]
  if (typeof value !== 'object' || value === null) return []
  if (token.startsWith('{'))
    return token
      .slice(1, -1)
      .split(',')
      .flatMap((path) => valuesAt(value, tokensOf(path.trim())))
  if (token === '*' || token === '[*]') return Object.values(value).flatMap((each) => valuesAt(each, rest))
  if (token.startsWith('[')) return Array.isArray(value) ? valuesAt(value.at(Number(token.slice(1, -1))), rest) : []
  return Object.hasOwn(value, token) ? valuesAt((value as Record<string, unknown>)[token], rest) : []
}

export class StoreIndex {
  readonly #field: string
  /** Concurrent searches of one prefix would each pay for the same vectors. */
  readonly #limiter = new Limiter(1)
  #hasWarned = false

  constructor(
    readonly hf: Client,
    readonly config: HoldfastIndexConfig,
  ) {
    this.#field = `vector:${config.model}`
  }

  #textsOf({ value, index }: Stored): string[] {
    const paths = index === false ? [] : (index ?? (this.config.fields?.length ? this.config.fields : ['$']))
    const found = paths.flatMap((path) => valuesAt(value, tokensOf(path)))
    const texts = found.map((each) => (typeof each === 'string' || each == null ? each : JSON.stringify(each, null, 2)))
    return [...new Set(texts)].filter((text): text is string => Boolean(text?.trim()))
  }

  #lacksVectors(memory: Stored): boolean {
    const vectors = memory[this.#field] as string[] | null | undefined
    return vectors == null || (vectors.length === 0 && this.#textsOf(memory).length > 0)
  }

  #checked(vector: Vector | undefined): Vector {
    if (vector?.length === this.config.dims) return vector
    throw new InvalidArgument(
      'index.dims',
      `is ${this.config.dims}, but an embedding has ${vector?.length ?? 0} dimensions`,
    )
  }

  /** Adds the vectors to each memory, with one call of the model. */
  async embed(memories: Stored[]): Promise<void> {
    const texts = memories.map((memory) => this.#textsOf(memory))
    const distinct = [...new Set(texts.flat())]
    const vectors = distinct.length > 0 ? await this.config.embeddings.embedDocuments([...distinct]) : []
    const encoded = new Map(distinct.map((text, i) => [text, encodeVector(this.#checked(vectors[i]))]))
    for (const [i, memory] of memories.entries()) memory[this.#field] = texts[i]?.map((text) => encoded.get(text))
  }

  async search(query: string, operation: SearchOperation): Promise<SearchItem[]> {
    const [prefix, offset, limit] = [prefixOf(operation.namespacePrefix), operation.offset ?? 0, operation.limit ?? 10]
    const pattern = operation.filter ?? {}
    const matches = compileFilter(pattern)
    is.integer(0, MOST_ROWS)(offset, 'offset')
    is.integer(0, MOST_ROWS)(limit, 'limit')
    is.integer(0, MOST_ROWS)(offset + limit, 'offset + limit')
    if (limit === 0) return []
    const vector = this.#checked(await this.config.embeddings.embedQuery(query))
    const filter = itemFilterOf(pattern)
    const search = { prefix, field: this.#field, vector, filter, limit: offset + limit, ...CURRENT }
    let found = await this.hf.items.search(search)
    if (found.skipped > 0) {
      await this.#embedSkipped(prefix, matches, found.skipped)
      found = await this.hf.items.search(search)
    }
    const { items, skipped } = found
    if (skipped > 0 && !this.#hasWarned) {
      this.#hasWarned = true
      console.warn(`holdfast-client: a search has omitted ${skipped} memories that lack ${this.#field}; call reindex()`)
    }
    return items.slice(offset).map((row) => ({ ...memoryOf(row), score: row.score }))
  }

  /** Returns the keys of the items that it has changed. */
  reindex(namespace: string[]): Promise<string[]> {
    return this.#embedStored(
      prefixOf(namespace),
      (memory) => this.#lacksVectors(memory),
      (error, { key, namespace }) => {
        // The error belongs to the provider, and its message may be read-only.
        const name = `${JSON.stringify(key)} in ${JSON.stringify(namespace)}`
        console.warn(`holdfast-client: reindex() could not embed the memory ${name}`)
        throw error
      },
    )
  }

  /** Embeds the memories that a search has skipped, except those whose text the model rejects. */
  async #embedSkipped(prefix: string, matches: Predicate, count: number): Promise<void> {
    const problem = `a search would omit ${count} memories that lack ${this.#field}`
    if (count > MOST_SKIPPED) throw new Error(`${problem}: call reindex()`)
    const isSkipped = (memory: Stored): boolean => memory[this.#field] == null && matches(memory.value)
    const unlessRejected = (error: unknown): void => {
      if (!REJECTIONS.includes(chainOf(error).map(failedStatusOf).find(Boolean))) throw error
    }
    try {
      await this.#limiter.run(prefix, () => this.#embedStored(prefix, isSkipped, unlessRejected))
    } catch (cause) {
      if (!(cause instanceof HoldfastError && cause.method === 'PATCH')) throw cause
      throw new Error(`${problem}, and this store cannot write them: call reindex() with one that can`, { cause })
    }
  }

  /** `onFailure` gets the model's error for a single memory. If it returns, that memory stays as it is. */
  async #embedStored(
    prefix: string,
    isWanted: (memory: Stored) => boolean,
    onFailure: (error: unknown, memory: Stored) => void,
  ): Promise<string[]> {
    const list = this.hf.items.list<Stored>({ prefix, values: true, limit: 100, ...CURRENT })
    const changed: string[] = []
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await list.page(cursor)
      page.items.forEach(memoryOf)
      const rows = (page.items as Row<Stored>[]).filter(({ value }) => isWanted(value))
      // A model can reject one text, or their number. Any other error comes again below.
      const [together] = await Promise.allSettled([this.embed(rows.map(({ value }) => value))])
      for (const { key, value, revision } of rows) {
        if (together.status === 'rejected') await this.embed([value]).catch((error: unknown) => onFailure(error, value))
        if (this.#lacksVectors(value)) continue
        const patching = this.hf.items.patch(key, { [this.#field]: value[this.#field] }, { if_match: revision })
        const unlessChanged = (error: unknown) =>
          error instanceof PreconditionFailed ? undefined : Promise.reject(error as Error)
        if (await unlessAbsent(patching).catch(unlessChanged)) changed.push(key)
      }
      cursor = page.next_cursor
    }
    return changed
  }
}
