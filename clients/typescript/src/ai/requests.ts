// Reads and checks what a page sends to the route.
import type { UIMessage } from 'ai'

import * as is from '../arguments.js'
import { concat, utf8 } from '../encoding.js'
import { Refusal, type Position, type Sending } from './plan.js'
import { MAX_METADATA_BYTES, oneLine } from './titles.js'

const isTyped = (part: unknown): boolean => typeof (part as { type?: unknown } | null)?.type === 'string'
const checkMessage = is.rule((value) => {
  const { id, role, parts } = Object(value) as Partial<UIMessage>
  return (
    typeof id === 'string' && (role === 'user' || role === 'assistant') && Array.isArray(parts) && parts.every(isTyped)
  )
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

/** Stops reading as soon as the body exceeds the limit. */
export async function readJson(request: Request, limit_bytes: number): Promise<unknown> {
  // Another site's page cannot send this type without asking first.
  if (!request.headers.get('content-type')?.toLowerCase().startsWith('application/json')) {
    throw new Refusal(415, 'the body must be application/json')
  }
  const reader = request.body?.getReader()
  const pieces: Uint8Array[] = []
  for (let size_bytes = 0; reader;) {
    const { value } = await reader.read().catch(() => Promise.reject(new Refusal(400, 'the body is incomplete')))
    if (value === undefined) break
    size_bytes += value.length
    // The stream is not cancelled: some servers would close the connection before they send the response.
    if (size_bytes > limit_bytes) throw new Refusal(413, `the request exceeds the limit of ${limit_bytes} bytes`)
    pieces.push(value)
  }
  try {
    return JSON.parse(new TextDecoder().decode(concat(pieces)))
  } catch {
    throw new Refusal(400, 'the body is not JSON')
  }
}

export function sendingIn(body: unknown): Sending {
  checkSending(body, 'request')
  if ((body as Sending).messages.length === 0) throw new Refusal(400, 'the request has no message')
  return body as Sending
}

export function titleIn(body: unknown): string {
  is.object({ title: is.anyText }, ['title'])(body, 'request')
  const title = oneLine((body as { title: string }).title)
  if (title === '' || utf8(title).length > MAX_METADATA_BYTES) {
    throw new Refusal(400, `the title must have 1 to ${MAX_METADATA_BYTES} bytes`)
  }
  return title
}

export function integerIn(query: URLSearchParams, name: string): number | undefined {
  if (!query.has(name)) return undefined
  const value = Number(query.get(name))
  is.integer()(value, name)
  return value
}

/** It is in the query, which a route of the first release ignores. That release's transport sends none. */
export function positionIn(query: URLSearchParams): Position | undefined {
  if (!query.has('from_seq')) return undefined
  return {
    from_seq: integerIn(query, 'from_seq'),
    seen_seq: integerIn(query, 'seen_seq'),
    target_seq: integerIn(query, 'target_seq'),
    seen_id: query.get('seen_id') ?? undefined,
    following: query.get('following') ?? undefined,
  }
}
