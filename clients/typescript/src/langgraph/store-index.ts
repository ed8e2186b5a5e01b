// Semantic search: the vectors in the store's items. The Python client has the same rules.
import type { Item, PutOperation, SearchItem, SearchOperation } from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { InvalidArgument, PreconditionFailed, unlessAbsent } from '../errors.js'
import { MOST_DIMENSIONS, encodeVector, type Vector } from '../vectors.js'
import { compileFilter } from './filter.js'
import { CURRENT } from './requests.js'
import { itemFilterOf, memoryOf, prefixOf } from './store-layout.js'

const MOST_ROWS = 500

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
    compileFilter(pattern) // For the same errors as without a query.
    is.integer(0, MOST_ROWS)(offset, 'offset')
    is.integer(0, MOST_ROWS)(limit, 'limit')
    is.integer(0, MOST_ROWS)(offset + limit, 'offset + limit')
    if (limit === 0) return []
    const vector = this.#checked(await this.config.embeddings.embedQuery(query))
    const filter = itemFilterOf(pattern)
    const search = { prefix, field: this.#field, vector, filter, limit: offset + limit, ...CURRENT }
    const { items, skipped } = await this.hf.items.search(search)
    if (skipped > 0 && !this.#hasWarned) {
      this.#hasWarned = true
      console.warn(`holdfast-client: a search has omitted ${skipped} memories that lack ${this.#field}; call reindex()`)
    }
    return items.slice(offset).map((row) => ({ ...memoryOf(row), score: row.score }))
  }

  async #embedAlone(memory: Stored): Promise<void> {
    try {
      await this.embed([memory])
    } catch (error) {
      // The error belongs to the provider, and its message may be read-only.
      const name = `${JSON.stringify(memory.key)} in ${JSON.stringify(memory.namespace)}`
      console.warn(`holdfast-client: reindex() could not embed the memory ${name}`)
      throw error
    }
  }

  /** Returns the keys of the items that it has changed. */
  async reindex(namespace: string[]): Promise<string[]> {
    const list = this.hf.items.list<Stored>({ prefix: prefixOf(namespace), values: true, limit: 100, ...CURRENT })
    const changed: string[] = []
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await list.page(cursor)
      page.items.forEach(memoryOf)
      const rows = page.items.filter(({ value }) => this.#lacksVectors(value as Stored))
      // A model can reject one text, or their number. Any other error comes again below.
      const [together] = await Promise.allSettled([this.embed(rows.map(({ value }) => value as Stored))])
      for (const { key, value, revision } of rows) {
        if (together.status === 'rejected') await this.#embedAlone(value as Stored)
        const patching = this.hf.items.patch(key, { [this.#field]: value?.[this.#field] }, { if_match: revision })
        const unlessChanged = (error: unknown) =>
          error instanceof PreconditionFailed ? undefined : Promise.reject(error as Error)
        if (await unlessAbsent(patching).catch(unlessChanged)) changed.push(key)
      }
      cursor = page.next_cursor
    }
    return changed
  }
}
