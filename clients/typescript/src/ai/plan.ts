// Decides what a page's request changes in a chat. A page cannot write the assistant's messages, and cannot remove or
// continue a message that it has not seen.
import { safeValidateUIMessages, type UIMessage } from 'ai'

import { ChatRefused } from '../chat/requests.js'
import { MAX_APPENDED, MAX_MESSAGE_BYTES, isSame, sizeOf, whyUnstorable } from '../chat/values.js'
import { callsOf, findCall, isDecided, withDecisionsClosed, withToolResults } from './calls.js'
import { isLeftBy, type Entry } from './log.js'

export class StalePage extends ChatRefused {
  constructor() {
    super(409, 'the chat has changed since this page loaded it')
  }
}

export interface Sending {
  messages: UIMessage[]
  trigger: string
  body?: unknown
}

/** What a page has seen. */
export interface Position {
  /** The number of its last stored message. Undefined for a page that does not track numbers. */
  seen_seq?: number
  /** For a page that does not track numbers: the id of its last message, if that is known. */
  seen_id?: string
  /** The number of the first stored message that the request concerns. */
  from_seq?: number
  /** The number of the request's last message, if the page has it from the log. */
  target_seq?: number
  /** The task whose answer the page has been receiving. */
  following?: string
}

export interface Situation {
  entries: Entry[]
  /** The last message is the answer that the page has been receiving. */
  endsWithFollowed: boolean
  /** An answer is being written, and the page does not receive it. */
  isBusyElsewhere: boolean
}

/** Why the message cannot be stored, or undefined if it can. */
export async function refusalOf(message: UIMessage): Promise<ChatRefused | undefined> {
  const reason = whyUnstorable(message)
  if (reason) return new ChatRefused(413, `the message ${reason}`)
  const { success } = await safeValidateUIMessages({ messages: [message] })
  return success ? undefined : new ChatRefused(400, 'a message has no parts, or one that the AI SDK does not accept')
}

export function hasSeenAll({ entries, endsWithFollowed, isBusyElsewhere }: Situation, seen_seq: number): boolean {
  return !isBusyElsewhere && (endsWithFollowed || (entries.at(-1)?.seq ?? 0) === seen_seq)
}

/** Like `hasSeenAll`, but the page need not have seen the answers of these tasks, which its request stops. */
export function mayClear(situation: Situation, seen_seq: number, task_ids: string[]): boolean {
  const unseen = situation.entries.filter(({ seq }) => seq > seen_seq)
  const isStopped = ({ message, event_id }: Entry): boolean =>
    task_ids.some((id) => message.id === id || isLeftBy(id, event_id))
  return hasSeenAll(situation, seen_seq) || (!situation.isBusyElsewhere && unseen.length > 0 && unseen.every(isStopped))
}

/** Whether the request may replace or continue the entry at `index`, and remove those after it. */
function mayChange(situation: Situation, index: number, last: UIMessage, position: Position): boolean {
  const { entries, isBusyElsewhere } = situation
  const { message } = entries[index] as Entry
  const later = entries.slice(index + 1).map((entry) => entry.message)
  if (last.role === 'user' && later.length === 0 && !isBusyElsewhere && isSame(last, message)) return true
  if (position.seen_seq !== undefined) return hasSeenAll(situation, position.seen_seq)
  if (later.length > 0) return later.at(-1)?.id === position.seen_id || later.every(({ role }) => role !== 'user')
  if (last.role === 'user') return true
  // Without numbers, only the content shows whether another tab has decided a call or continued the message.
  const merged = withToolResults(message, last)
  const hasSameState = (id: string): boolean => findCall(merged, id)?.state === findCall(last, id)?.state
  return (
    !isBusyElsewhere &&
    merged.parts.length <= last.parts.length &&
    callsOf(merged).every(({ toolCallId }) => hasSameState(toolCallId))
  )
}

/**
 * The page's new messages. Before the last one there may be others, whose requests failed. Those that were refused
 * are left out, or they would block the chat.
 */
async function newMessages(stored: UIMessage[], messages: UIMessage[]): Promise<UIMessage[]> {
  const ids = new Set(stored.map(({ id }) => id))
  const unsent = messages.slice(messages.findLastIndex(({ id, role }) => ids.has(id) || role !== 'user') + 1)
  const accepted = unsent.splice(-1)
  let room_bytes = MAX_MESSAGE_BYTES - sizeOf(accepted)
  for (const message of unsent.reverse()) {
    if ((await refusalOf(message)) || sizeOf(message) > room_bytes) continue
    room_bytes -= sizeOf(message)
    accepted.push(message)
  }
  return accepted.reverse()
}

/**
 * The first `kept` stored messages, and then `tail`. The former get the page's tool results, as far as one transaction
 * can rewrite them.
 */
async function withEarlierResults(
  stored: UIMessage[],
  kept: number,
  tail: UIMessage[],
  sent: UIMessage[],
): Promise<UIMessage[]> {
  const sentById = new Map(sent.map((message) => [message.id, message]))
  const messages = [...stored.slice(0, kept), ...tail]
  for (let i = kept - 1; i >= Math.max(messages.length - MAX_APPENDED, 0); i--) {
    const old = stored[i] as UIMessage
    const merged = withToolResults(old, sentById.get(old.id), { isFollowed: i < stored.length - 1 })
    if (merged === old || (await refusalOf(merged))) continue
    if (sizeOf([merged, ...messages.slice(i + 1)]) <= MAX_MESSAGE_BYTES) messages[i] = withDecisionsClosed(merged)
  }
  return messages
}

/** The messages that replace the situation's entries. An unchanged message is the same object. */
export async function plan(situation: Situation, sending: Sending, position: Position): Promise<UIMessage[]> {
  const { messages, trigger } = sending
  const stored = situation.entries.map(({ message }) => message)
  const last = messages.at(-1) as UIMessage
  const index = stored.findIndex(({ id }) => id === last.id)
  const target = stored[index]
  const isRegenerating = trigger === 'regenerate-message'

  if (target === undefined && last.role === 'user' && position.target_seq === undefined) {
    return withEarlierResults(stored, stored.length, await newMessages(stored, messages), messages)
  }
  if (target?.role !== last.role) throw new ChatRefused(409, 'the chat has changed: its last message is different')
  if (!mayChange(situation, index, last, position)) throw new StalePage()
  if (last.role === 'user') {
    // A page omits the parts of a message that it has not changed.
    const question = last.parts.length === 0 || isSame(last, target) ? target : last
    return withEarlierResults(stored, index, [question], messages)
  }
  if (index < stored.length - 1 && !isRegenerating) throw new StalePage()
  const continued = withToolResults(target, last)
  const refusal = continued !== target && (await refusalOf(continued))
  if (refusal) throw refusal
  if (continued === target && !isRegenerating && messages.slice(0, -1).flatMap(callsOf).some(isDecided)) {
    throw new ChatRefused(409, 'the approval request has expired, because later messages follow it')
  }
  return withEarlierResults(stored, index, [continued], messages)
}
