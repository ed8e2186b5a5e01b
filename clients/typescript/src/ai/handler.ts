// The application's route for chats: it loads, sends, stops and follows for a page.
import type { UIMessage } from 'ai'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { HoldfastError, InvalidArgument } from '../errors.js'
import { safeId } from '../ids.js'
import { ABORTED, TIMED_OUT, within } from '../time.js'
import { Chat, Refusal, type Sending } from './chat.js'

const HEARTBEAT_MS = 15_000

export interface ChatHandlerOptions {
  /** Of the workers that answer. */
  agent_id: string
  /** The id of the user who sends the request, or nothing if nobody is signed in. */
  user(request: Request): string | null | undefined | Promise<string | null | undefined>
}

const json = (body: unknown, status = 200): Response =>
  new Response(JSON.stringify(body), {
    status,
    headers: { 'content-type': 'application/json', 'cache-control': 'no-store' },
  })

const isTyped = (part: unknown): boolean => typeof (part as { type?: unknown } | null)?.type === 'string'
const checkMessage = is.rule((value) => {
  const { id, role, parts } = Object(value) as Partial<UIMessage>
  return (
    typeof id === 'string' && (role === 'user' || role === 'assistant') && Array.isArray(parts) && parts.every(isTyped)
  )
}, 'a message with an id, parts, and the role "user" or "assistant"')
const checkSending = is.object(
  {
    messages: is.listOf(checkMessage, Infinity),
    trigger: is.oneOf('submit-message', 'regenerate-message'),
    body: is.json,
  },
  ['messages', 'trigger'],
)

async function sendingOf(request: Request): Promise<Sending> {
  // Another site's page cannot send this type without asking first.
  if (!request.headers.get('content-type')?.startsWith('application/json')) {
    throw new Refusal(415, 'the body must be application/json')
  }
  const sending: unknown = await request.json().catch(() => Promise.reject(new Refusal(400, 'the body is not JSON')))
  checkSending(sending, 'request')
  const { messages } = sending as Sending
  if (new Set(messages.map(({ id }) => id)).size < messages.length) throw new Refusal(400, 'duplicate message id')
  return sending as Sending
}

/** Passes on the session's frames as server-sent events. */
async function follow(chat: Chat, after_seq: number, signal: AbortSignal): Promise<Response> {
  if ((await chat.session()) === undefined) throw new Refusal(404, 'there is no such chat')
  const closer = new AbortController()
  const frames = chat.hf.sessions.follow(chat.id, { after_seq, tasks: 'unfinished', signal: closer.signal })
  const encoder = new TextEncoder()
  let next: ReturnType<typeof frames.next> | undefined
  const body = new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      const result = await within((next ??= frames.next()), HEARTBEAT_MS, signal).catch((error: unknown) => {
        chat.hf.report(error) // The page connects again, and then learns the reason.
        return ABORTED
      })
      if (closer.signal.aborted) return
      if (result === TIMED_OUT) return controller.enqueue(encoder.encode(':\n\n'))
      next = undefined
      if (typeof result !== 'symbol' && !result.done) {
        return controller.enqueue(encoder.encode(`data: ${JSON.stringify(result.value)}\n\n`))
      }
      await close()
      controller.close()
    },
    cancel: () => close(),
  })
  async function close(): Promise<void> {
    closer.abort()
    await frames.return()
  }
  const headers = { 'content-type': 'text/event-stream', 'cache-control': 'no-store, no-transform' }
  return new Response(body, { headers: { ...headers, 'x-accel-buffering': 'no' } })
}

function responseTo(error: unknown, hf: Client): Response {
  if (error instanceof Refusal) return json({ message: error.message }, error.status)
  if (error instanceof InvalidArgument) return json({ message: error.message }, 400)
  if (error instanceof HoldfastError && [400, 409, 410, 412, 413].includes(error.status ?? 0)) {
    return json({ message: error.detail ?? error.title }, error.status)
  }
  if (!(error instanceof HoldfastError)) throw error
  hf.report(error)
  return json(
    { message: `the chat is unavailable${error.may_be_executed ? '; the request may have been executed' : ''}` },
    503,
  )
}

/** Serves GET, POST and DELETE of one path for `HoldfastChatTransport`. */
export function chatHandler(hf: Client, options: ChatHandlerOptions): (request: Request) => Promise<Response> {
  is.client(hf, 'hf')
  is.object({ agent_id: is.id, user: is.callback }, ['agent_id', 'user'])(options, 'options')

  async function serve(request: Request, user_id: string): Promise<Response> {
    const query = new URL(request.url).searchParams
    const chat_id = query.get('chat')
    const task_id = query.get('task')
    const after_seq = Number(query.get('after_seq'))
    if (!chat_id) throw new Refusal(400, 'the parameter chat is missing')
    is.integer()(after_seq, 'after_seq')
    if (task_id !== null || request.method === 'DELETE') is.id(task_id, 'task')
    const chat = new Chat(hf, safeId(chat_id), user_id)
    switch (request.method) {
      case 'GET':
        if (query.has('after_seq')) return follow(chat, after_seq, request.signal)
        return json(task_id === null ? await chat.load() : await chat.task(task_id))
      case 'POST':
        return json(await chat.send(options.agent_id, await sendingOf(request)))
      case 'DELETE':
        await chat.stop(task_id as string)
        return json({})
      default:
        return new Response(null, { status: 405, headers: { allow: 'GET, POST, DELETE' } })
    }
  }

  return async (request) => {
    const user_id = await options.user(request)
    if (!user_id) return json({ message: 'no user is signed in' }, 401)
    is.label(user_id, 'the result of options.user')
    return serve(request, user_id).catch((error: unknown) => responseTo(error, hf))
  }
}
