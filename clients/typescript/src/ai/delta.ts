// A chat's state on its way from the route to a page, without the messages that the page has.
import type { UIMessage } from 'ai'

import { withDecisionsClosed } from './calls.js'
import { hasParts, type ChatState, type Entry } from './log.js'

/** An entry whose message the page has from an earlier response (`seen`), or has just `sent`. */
type Reference = Omit<Entry, 'message'> & { message: { id: string }; source: 'seen' | 'sent' }

export interface ChatDelta extends Omit<ChatState, 'entries'> {
  entries: (Entry | Reference)[]
  /** If earlier messages precede the entries: the number of the log's first event. */
  first_seq?: number
}

export function toDelta(state: ChatState, seen_seq: number, sent: UIMessage[] = []): ChatDelta {
  const entries = state.entries.map((entry): Entry | Reference => {
    const message = { id: entry.message.id }
    if (sent.includes(entry.message)) return { ...entry, message, source: 'sent' }
    return entry.seq > 0 && entry.seq <= seen_seq ? { ...entry, message, source: 'seen' } : entry
  })
  return { ...state, entries }
}

/** Closes the decided calls that no task will execute. Their answer ended while no worker had it. */
export function withEndedCallsClosed(entries: Entry[], task_id: string | null): Entry[] {
  return entries.map((entry, i) =>
    entry.message.role !== 'assistant' || !hasParts(entry.message) || (task_id !== null && i === entries.length - 1)
      ? entry
      : { ...entry, message: withDecisionsClosed(entry.message) },
  )
}

/** Undefined if the delta does not fit the page's entries, as after a restore. */
export function fromDelta(delta: ChatDelta, seen: Entry[], sent: UIMessage[] = []): ChatState | undefined {
  const { first_seq, ...state } = delta
  const start =
    first_seq === undefined ? 0 : seen.findLastIndex((old) => old.message.id === delta.entries[0]?.message.id)
  if (start < 0) return undefined
  const entries = seen.slice(0, start).filter(({ seq }) => seq >= (first_seq ?? 0))
  const bySeq = new Map(seen.slice(start).map((entry) => [entry.seq, entry]))
  const messageOf = (entry: Entry | Reference): UIMessage | undefined => {
    if (!('source' in entry)) return entry.message
    if (entry.source === 'sent') return sent.find(({ id }) => id === entry.message.id)
    const old = bySeq.get(entry.seq)
    return old?.created_at === entry.created_at ? old.message : undefined
  }
  for (const entry of delta.entries) {
    const message = messageOf(entry)
    if (message === undefined) return undefined
    entries.push({ ...entry, message })
  }
  return { ...state, entries: withEndedCallsClosed(entries, state.task_id) }
}
