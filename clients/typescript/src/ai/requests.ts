// Reads and checks what a page sends to the route.
import type { UIMessage } from 'ai'

import * as is from '../arguments.js'
import { ChatRefused, integerIn } from '../chat/requests.js'
import { hasParts } from './log.js'
import { type Position, type Sending } from './plan.js'

const checkMessage = is.rule((value) => {
  const { id, role, parts } = Object(value) as Partial<UIMessage>
  return typeof id === 'string' && (role === 'user' || role === 'assistant') && hasParts({ parts })
}, 'a message with an id, parts, and the role "user" or "assistant"')

export const checkMessages: is.Rule = (value, name) => {
  is.listOf(checkMessage, Infinity, 0)(value, name)
  const ids = (value as UIMessage[]).map(({ id }) => id)
  is.rule(() => new Set(ids).size === ids.length, 'messages with different ids')(value, name)
}

const checkSending = is.object(
  { messages: checkMessages, trigger: is.oneOf('submit-message', 'regenerate-message'), body: is.json },
  ['messages', 'trigger'],
)

export function sendingIn(body: unknown): Sending {
  checkSending(body, 'request')
  if ((body as Sending).messages.length === 0) throw new ChatRefused(400, 'the request has no message')
  return body as Sending
}

/** Throws for a page whose transport is too old to send `from_seq`. */
export function fromSeqIn(query: URLSearchParams): number {
  const from_seq = integerIn(query, 'from_seq')
  if (from_seq === undefined) throw new ChatRefused(400, 'this page is out of date: reload it')
  return from_seq
}

export function positionIn(query: URLSearchParams): Position {
  return {
    from_seq: fromSeqIn(query),
    seen_seq: integerIn(query, 'seen_seq'),
    target_seq: integerIn(query, 'target_seq'),
    seen_id: query.get('seen_id') ?? undefined,
    following: query.get('following') ?? undefined,
  }
}
