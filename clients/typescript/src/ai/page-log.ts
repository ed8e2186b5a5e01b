// What a page knows of the log, and therefore what it has to send.
import type { UIMessage } from 'ai'

import { copyOf, isSame, sizeOf, whyUnstorable } from '../chat/values.js'
import { callsOf, findCall, isFinished, withToolResults } from './calls.js'
import { type ChatState, type Entry } from './log.js'
import type { Position } from './plan.js'

const textsOf = ({ parts }: UIMessage): string[] => parts.flatMap((part) => (part.type === 'text' ? part.text : []))

/** An assistant's message, reduced to the outputs and approvals that the stored one lacks. */
function resultsIn(message: UIMessage, stored: UIMessage | undefined): UIMessage {
  const changed = stored ? withToolResults(stored, message).parts.filter((part, i) => part !== stored.parts[i]) : []
  // The page may have streamed a later version than it has loaded. If calls share an id, only the last one counts.
  const later = callsOf(message).slice(callsOf(stored).length)
  const byId = new Map(later.map((call) => [call.toolCallId, call]))
  const results = [...byId.values()].filter((call) => isFinished(call) || call.state === 'approval-responded')
  return { id: message.id, role: message.role, parts: [...changed, ...results] }
}

/** Whether another tab has already given the results that this message was sent with. */
export function isRedundant(sent: UIMessage, { entries }: ChatState): boolean {
  const stored = entries.findLast(({ message }) => message.id === sent.id)?.message
  const calls = callsOf(sent)
  return (
    calls.length > 0 &&
    calls.every(({ toolCallId, approval }) => {
      const call = findCall(stored, toolCallId)
      return call && (approval ? approval.approved === call.approval?.approved : isFinished(call))
    })
  )
}

export class PageLog {
  /** The stored messages that the page has shown. */
  entries: Entry[] = []
  /** The task whose answer the page has received since then. */
  following: string | undefined
  #isLoaded = false
  /** How many of the entries remain after the edits and other removals that the page has asked for since then. */
  #remaining = Infinity
  /** The ids of new messages whose request got no response. */
  readonly #unconfirmed = new Set<string>()
  readonly #refused = new Set<string>()
  readonly #initial_id: string | undefined

  /** The application may have loaded the `initial` messages from the log itself. */
  constructor(initial: UIMessage[] = []) {
    this.#initial_id = initial.at(-1)?.id
  }

  get position(): Position {
    const seq = this.entries.at(-1)?.seq ?? 0
    return { from_seq: seq, seen_seq: seq, following: this.following }
  }

  /** Whether `show()` has kept a message that is not in the log. */
  get hasUnsent(): boolean {
    return this.#unconfirmed.size > 0
  }

  /** The messages of this state, with the messages, outputs and approvals of `shown` that have not reached the log. */
  show({ entries }: ChatState, shown: UIMessage[], willStream: boolean): UIMessage[] {
    this.forget(entries.map(({ message }) => message))
    const unsent = shown.filter(({ id }) => this.#unconfirmed.has(id) && !this.#refused.has(id))
    const byId = new Map(shown.map((message) => [message.id, message]))
    const messages = entries.map(({ message }, i) => {
      const [old, isFollowed] = [byId.get(message.id), i < entries.length - 1]
      const current = this.#refused.has(message.id) ? message : withToolResults(message, old, { isFollowed })
      // The same object need not be rendered again. Others are copied, because a chat may change them in place.
      return old && isSame(current, old) ? old : copyOf(current)
    })
    this.entries = entries
    this.following = undefined
    this.#isLoaded = true
    this.#remaining = Infinity
    this.#unconfirmed.clear()
    for (const { id } of unsent) this.#unconfirmed.add(id)
    this.#refused.clear()
    // A chat's stream can continue only its last message.
    const continued = willStream && messages.at(-1)?.role === 'assistant' ? messages.splice(-1) : []
    return [...messages, ...unsent, ...continued]
  }

  /** The page asks the route to remove all messages. */
  noteClearing(): void {
    this.#remaining = 0
  }

  /**
   * Whether the application has removed or reworded a stored message that the model would get before the last of `all`.
   * An answer's parts are not compared, because the page can be ahead of the log.
   */
  isChangedIn(all: UIMessage[]): boolean {
    const shown = new Map(all.map((message) => [message.id, message]))
    // Pages remove the last stored message after an error.
    return this.entries.slice(0, this.#countBefore(all.at(-1), this.entries.length - 1)).some(({ message }) => {
      const copy = shown.get(message.id)
      return copy === undefined || (message.role === 'user' && !isSame(textsOf(copy), textsOf(message)))
    })
  }

  /** How many remaining entries precede this message, or at most `otherwise` if it is not stored. */
  #countBefore(last: UIMessage | undefined, otherwise: number): number {
    const index = this.entries.findIndex(({ message }) => message.id === last?.id)
    return Math.min(index < 0 ? otherwise : index, this.#remaining)
  }

  /** From now on, these messages are shown only if the log has them. */
  forget(messages: UIMessage[]): void {
    for (const { id } of messages) this.#unconfirmed.delete(id)
  }

  /** What the route needs of the chat's messages: the last one, and what the log lacks of the others. */
  requestFor(all: UIMessage[], isNew: boolean): { messages: UIMessage[]; position: Position } {
    const last = all.at(-1)
    if (last === undefined) return { messages: [], position: this.position }
    this.#remaining = this.#countBefore(last, Infinity)
    const stored = new Map(this.entries.map((entry) => [entry.message.id, entry]))
    const firstUnsent = all.findLastIndex(({ id, role }) => stored.has(id) || role !== 'user') + 1
    const others = all.slice(0, -1)
    const results = others
      .filter(({ role }) => role === 'assistant')
      .map((message) => resultsIn(message, stored.get(message.id)?.message))
      .filter(({ parts }) => parts.length > 0)
    const unsent = others
      .filter(({ id }, i) => i >= firstUnsent || this.#unconfirmed.has(id))
      .filter((message) => !whyUnstorable(message))
    // The route takes new messages only from the end of the request.
    const earlier = [...results, ...unsent].filter(({ id }) => !this.#refused.has(id))
    this.#refused.delete(last.id)
    if (isNew) this.#unconfirmed.add(last.id)
    if (!this.#isLoaded && !this.#unconfirmed.has(last.id)) {
      return { messages: copyOf([...earlier, last]), position: { from_seq: 0, seen_id: this.#initial_id } }
    }

    const target = stored.get(last.id)
    // An initial message has no time because it is not stored yet, so the route needs all of it.
    const isReduced = last.role === 'assistant' || (target?.created_at && isSame(last, target.message))
    const messages = copyOf([...earlier, isReduced ? resultsIn(last, target?.message) : last])
    const first = stored.get(messages.find(({ id }) => stored.has(id))?.id ?? '')
    return { messages, position: { ...this.position, ...(first && { from_seq: first.seq }), target_seq: target?.seq } }
  }

  /** Leaves the last of these messages out of later requests, and the earlier ones that may have caused the refusal. */
  noteRefusal(messages: UIMessage[], status: number): void {
    const last_bytes = sizeOf(messages.slice(-1))
    for (const message of messages) {
      const isCause = status === 413 ? sizeOf(message) > last_bytes : status === 409 || status === 422
      if (isCause || message === messages.at(-1)) this.#refused.add(message.id)
    }
  }
}
