// The further parts of a large partial message. Writing the whole message after each tool result would take quadratic
// space, so each later version is an item that holds an edit of the version before it.
import type { UIMessage } from 'ai'

import type { Client } from '../client.js'
import type { Transaction } from '../transaction.js'
import type { Part } from './calls.js'

// Longer than a failed task is kept by default. The items are deleted earlier if the message is stored whole.
const TTL_MS = 30 * 24 * 3600_000
// A transaction has 256 operations, and the application's effects need some. The other items expire.
const MOST_DELETED = 100

/** Parts that the previous version has. */
type Kept = [from: number, count: number]

export interface Edit {
  parts: (Part | Kept)[]
  /** Only if it has changed. */
  metadata?: unknown
}

/** A message as JSON. The SDK changes parts in place, so an object would not tell what was stored. */
export interface Version {
  parts: string[]
  metadata: string | undefined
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

export const versionOf = ({ parts, metadata }: UIMessage): Version => ({
  parts: parts.map((part) => JSON.stringify(part)),
  metadata: JSON.stringify(metadata),
})

/** Parallel calls finish in any order, so a new part can come before those that are stored. */
export function editBetween(old: Version, next: Version): Edit {
  const places = new Map(old.parts.map((json, index) => [json, index]))
  const parts: Edit['parts'] = []
  for (const [index, json] of next.parts.entries()) {
    const last = parts.at(-1)
    const from = old.parts[index] === json ? index : places.get(json)
    if (Array.isArray(last) && old.parts[last[0] + last[1]] === json) last[1]++
    else parts.push(from === undefined ? (JSON.parse(json) as Part) : [from, 1])
  }
  return next.metadata === old.metadata ? { parts } : { parts, metadata: JSON.parse(next.metadata ?? 'null') }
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

/** For a chat that was cleared or deleted. Returns the number of items. */
export const deleteFurtherParts = (hf: Client, session_id: string): Promise<number> =>
  hf.items.deletePrefix(prefixOf(session_id))
