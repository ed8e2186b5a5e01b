// The further parts of a large partial message. Writing the whole message after each tool result would take quadratic
// space, so each later version is an item that holds an edit of the version before it.
import type { UIMessage } from 'ai'

import { isSame } from '../chat/values.js'
import type { Client } from '../client.js'
import type { Transaction } from '../transaction.js'
import type { Part } from './calls.js'
import { jsonOf } from './fitting.js'

// Longer than a failed task is kept by default. The items are deleted earlier if the message is stored whole.
const TTL_MS = 30 * 24 * 3600_000
// A transaction has 256 operations, and the application's effects need some. The other items expire.
const MOST_DELETED = 100
const DELETION_BYTES = 512

/** Parts that the previous version has. */
type Kept = [from: number, count: number]

export interface Edit {
  parts: (Part | Kept)[]
  /** Only if it has changed. */
  metadata?: unknown
}

/** The items of one partial message. */
export interface FurtherParts {
  keys: string[]
  /** Fewer than the keys if an item has expired, because the later edits are then useless. */
  edits: Edit[]
}

const prefixOf = (session_id: string): string => `ai-answers/${session_id}/`

export const keyOf = (session_id: string, event_id: string, index: number): string =>
  `${prefixOf(session_id)}${event_id}/${String(index).padStart(6, '0')}`

/** Parallel calls finish in any order, so a new part can come before those that are stored. */
export function editBetween(old: UIMessage, next: UIMessage): Edit {
  const stored = old.parts.map(jsonOf)
  const parts: Edit['parts'] = []
  for (const [index, part] of next.parts.entries()) {
    const [json, last] = [jsonOf(part), parts.at(-1)]
    if (Array.isArray(last) && stored[last[0] + last[1]] === json) {
      last[1]++
      continue
    }
    const from = stored[index] === json ? index : stored.indexOf(json)
    parts.push(from < 0 ? part : [from, 1])
  }
  return isSame(next.metadata, old.metadata) ? { parts } : { parts, metadata: next.metadata ?? null }
}

export function withEdit<Message extends UIMessage>(message: Message, edit: Edit): Message {
  const kept = ([from, count]: Kept): Part[] => message.parts.slice(from, from + count)
  return { ...message, ...edit, parts: edit.parts.flatMap((each) => (Array.isArray(each) ? kept(each) : each)) }
}

export function putEdit(tx: Transaction, key: string, edit: Edit, user_id: string | undefined): void {
  tx.items.put(key, edit, { ttl_ms: TTL_MS, user_id })
}

/** By the id of the partial message's event. */
export async function readFurtherParts(hf: Client, session_id: string): Promise<Map<string, FurtherParts>> {
  const prefix = prefixOf(session_id)
  const found = new Map<string, FurtherParts>()
  for await (const { key, value } of hf.items.list<Edit>({
    prefix,
    values: true,
    limit: 500,
    consistency: 'linearizable',
  })) {
    const event_id = key.slice(prefix.length, key.lastIndexOf('/'))
    const further = found.get(event_id) ?? { keys: [], edits: [] }
    found.set(event_id, further)
    further.keys.push(key)
    if (key === keyOf(session_id, event_id, further.edits.length)) further.edits.push(value as Edit)
  }
  return found
}

/** For the transaction that stores the whole message. */
export function deleteEdits(tx: Transaction, keys: string[]): void {
  for (const key of keys.slice(0, MOST_DELETED)) tx.items.delete(key, { else: 'skip' })
}

/** An upper bound of what `deleteEdits` adds to a transaction. */
export const sizeOfDeletion = (keys: string[]): number => Math.min(keys.length, MOST_DELETED) * DELETION_BYTES

/** For a chat that was cleared or deleted. Returns the number of items. */
export const deleteFurtherParts = (hf: Client, session_id: string): Promise<number> =>
  hf.items.deletePrefix(prefixOf(session_id))
