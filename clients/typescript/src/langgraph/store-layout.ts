// The keys and values of the store's items, which the Python client shares. docs/langgraph-store.md describes them.
import type { Item } from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import { InvalidArgument } from '../errors.js'
import type { ItemRow } from '../types.js'
import { segmentOf } from './layout.js'

const ROOT = 'lg-store/'
const LONGEST_KEY = 384

export const checkLabels = is.listOf(is.anyText, Infinity, 0)

function checkLength(key: string): string {
  if (key.length <= LONGEST_KEY) return key
  const problem = `needs an item key of ${key.length} bytes, but the limit is ${LONGEST_KEY}`
  throw new InvalidArgument('namespace', `${problem}; use fewer or shorter labels`)
}

/** The prefix of the memories in and below a namespace. */
export function prefixOf(namespace: readonly string[]): string {
  checkLabels(namespace, 'namespace')
  return checkLength(ROOT + namespace.map((label) => `${segmentOf(label)}/`).join(''))
}

export function keyOf(namespace: readonly string[], key: string): string {
  is.anyText(key, 'key')
  return checkLength(`${prefixOf(namespace)}!${segmentOf(key)}`)
}

/** The prefix of the memories that have exactly the same namespace as this item. */
export const siblingsOf = (key: string): string => `${key.slice(0, key.lastIndexOf('/'))}/!`

/** A bound between the keys of this item's namespace and those of the next. */
export function behindSiblingsOf(key: string): string {
  const siblings = siblingsOf(key)
  // The character after "!" precedes every label. A foreign item has no siblings.
  return key.startsWith(siblings) ? `${siblings.slice(0, -1)}"` : key
}

/** The filter for the items whose memories match the pattern. */
export const itemFilterOf = (pattern: object | null | undefined): object | undefined =>
  pattern && Object.keys(pattern).length > 0 ? { value: pattern } : undefined

/** The namespace in an item's key. Undefined if a label is hashed, or has an unpaired surrogate. */
export function labelsOf(key: string): string[] | undefined {
  const segments = key.split('/').slice(1, -1)
  if (segments.some((segment) => /^(~|@@|@.*:ED:[AB])/.test(segment))) return undefined
  return segments.map((each) => (each.startsWith('@') ? decodeURIComponent(each.slice(1).replaceAll(':', '%')) : each))
}

export function memoryOf(row: ItemRow<unknown>): Item {
  const { namespace, key, value } = Object(row.value) as Partial<Item>
  if (!Array.isArray(namespace) || typeof key !== 'string' || value === undefined) {
    throw new Error(`the item "${row.key}" was not written by HoldfastStore; move it out of ${ROOT}`)
  }
  return { namespace, key, value, createdAt: new Date(row.created_at), updatedAt: new Date(row.updated_at) }
}
