// The store's operations that scan a prefix: searching, and listing namespaces.
import type { Item, ListNamespacesOperation, MatchCondition, SearchOperation } from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { HoldfastError } from '../errors.js'
import { compareText, compileFilter } from './filter.js'
import { CURRENT } from './requests.js'
import {
  behindSiblingsOf,
  checkLabels,
  itemFilterOf,
  labelsOf,
  memoryOf,
  prefixOf,
  siblingsOf,
} from './store-layout.js'

const PAGE_ROWS = 500

function windowOf(offset: number, limit: number): [start: number, end: number] {
  is.integer()(offset, 'offset')
  if (limit !== Infinity) is.integer()(limit, 'limit')
  return [offset, offset + limit]
}

/** Sorting is stable, so equal times stay in the order of their items, as on the node. */
const newestFirst = (a: Item, b: Item): number => b.updatedAt.getTime() - a.updatedAt.getTime()

export async function search(hf: Client, operation: SearchOperation): Promise<Item[]> {
  const prefix = prefixOf(operation.namespacePrefix)
  const matches = compileFilter(operation.filter ?? {})
  const [start, end] = windowOf(operation.offset ?? 0, operation.limit ?? 10)
  if (end > 0 && end <= PAGE_ROWS) {
    try {
      const filter = itemFilterOf(operation.filter)
      const { items } = await hf.items.search({ prefix, filter, limit: end, ...CURRENT })
      return items.slice(start).map(memoryOf)
    } catch (error) {
      // A scan has none of the limits of the node's search.
      if (!(error instanceof HoldfastError && (error.status === 400 || error.status === 413))) throw error
    }
  }
  const found: Item[] = []
  for await (const row of hf.items.list({ prefix, values: true, limit: PAGE_ROWS, ...CURRENT })) {
    const memory = memoryOf(row)
    if (matches(memory.value)) found.push(memory)
    // Keep only the candidates for the requested page.
    if (found.length > 2 * end) found.sort(newestFirst).splice(end)
  }
  return found.sort(newestFirst).slice(start, end)
}

/** Yields at least one key of each namespace. A page starts behind the namespace with which the last one ended. */
async function* someKeys(hf: Client, prefix: string): AsyncGenerator<string, void> {
  let after: string | undefined
  for (let cursor: string | undefined; ; ) {
    const { items, next_cursor } = await hf.items.list({ prefix, after, limit: PAGE_ROWS, ...CURRENT }).page(cursor)
    for (const { key } of items) yield key
    if (next_cursor === null) return
    const last = items.at(-1) // A page can be empty.
    ;[after, cursor] = last ? [behindSiblingsOf(last.key), undefined] : [after, next_cursor]
  }
}

async function* namespacesBelow(hf: Client, prefix: string): AsyncGenerator<string[], void> {
  const hashed: string[] = []
  let previous = ''
  for await (const key of someKeys(hf, prefix)) {
    if (siblingsOf(key) === previous) continue
    previous = siblingsOf(key)
    const labels = labelsOf(key)
    if (labels !== undefined) yield labels
    else if (hashed.push(key) === PAGE_ROWS) yield* readNamespaces(hf, hashed.splice(0))
  }
  yield* readNamespaces(hf, hashed)
}

async function* readNamespaces(hf: Client, keys: string[]): AsyncGenerator<string[], void> {
  const rows = await hf.items.getMany(keys, CURRENT)
  for (const key of keys) {
    // If the item was deleted after the scan, its namespace may still have others.
    const siblings = { prefix: siblingsOf(key), values: true, limit: 1, ...CURRENT }
    const row = rows.get(key) ?? (await hf.items.list(siblings).toArray(1))[0]
    if (row !== undefined) yield memoryOf(row).namespace
  }
}

function satisfies(namespace: string[], { matchType, path }: MatchCondition): boolean {
  const start = matchType === 'prefix' ? 0 : namespace.length - path.length
  return path.length <= namespace.length && path.every((label, i) => label === '*' || label === namespace[start + i])
}

function compareNamespaces(a: string[], b: string[]): number {
  const i = a.findIndex((label, at) => label !== b[at])
  const [left, right] = [a[i], b[i]]
  return left === undefined || right === undefined ? a.length - b.length : compareText(left, right)
}

export async function listNamespaces(hf: Client, operation: ListNamespacesOperation): Promise<string[][]> {
  const conditions = operation.matchConditions ?? []
  for (const { matchType, path } of conditions) {
    is.oneOf('prefix', 'suffix')(matchType, 'matchType')
    checkLabels(path, matchType)
  }
  const depth = operation.maxDepth ?? Infinity
  if (depth !== Infinity) is.integer()(depth, 'maxDepth')
  const [start, end] = windowOf(operation.offset ?? 0, operation.limit ?? 100)

  const path = conditions.find(({ matchType }) => matchType === 'prefix')?.path ?? []
  const fixed = path.includes('*') ? path.slice(0, path.indexOf('*')) : path
  const found = new Map<string, string[]>()
  for await (const namespace of namespacesBelow(hf, prefixOf(fixed))) {
    if (!conditions.every((condition) => satisfies(namespace, condition))) continue
    const labels = namespace.slice(0, depth)
    found.set(JSON.stringify(labels), labels)
  }
  return [...found.values()].sort(compareNamespaces).slice(start, end)
}
