// What the routes for chats have in common: the user, errors, streams, and the requests of a sidebar.
import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { HoldfastError, InvalidArgument } from '../errors.js'
import { LONGEST_HEARTBEAT_MS } from '../silence.js'
import { ABORTED, TIMED_OUT, within } from '../time.js'
import { CHAT_OPTIONS, type ChatContext, type RouteSettings } from './options.js'
import type { OwnedChat } from './owned-chat.js'
import { ChatRefused, integerIn, readJson, titleIn } from './requests.js'
import { searchChats, type MessagesIn } from './search.js'
import { summaryOf } from './titles.js'
import { FULL, isFull } from './unstorable.js'

const MAX_BODY_BYTES = 16 * 1024 * 1024

/** `original` is the request in the form that the application's functions expect. */
export type Handle<Req> = (request: Request, original: Req) => Promise<Response>

/** A request of a user who is signed in. */
export interface RouteCall<Req> {
  request: Request
  query: URLSearchParams
  /** The method, and the parameter `chat_action` if there is one. */
  operation: string
  limit_bytes: number
  contextOf(chat_id: string | null): ChatContext<Req>
}

export const json = (body: unknown, status = 200): Response =>
  new Response(JSON.stringify(body), {
    status,
    headers: { 'content-type': 'application/json', 'cache-control': 'no-store' },
  })

export const done = (): Response => json({})

interface StreamOptions<Frame> {
  /** Announced to the reader, as a node does. */
  heartbeat_ms?: number
  isWanted?: (frame: Frame) => boolean
}

/** Sends what `open` yields as server-sent events. The signal of `open` aborts when the stream ends. */
export function eventStream<Frame>(
  hf: Client,
  open: (closed: AbortSignal) => AsyncGenerator<Frame, void>,
  signal: AbortSignal,
  { heartbeat_ms, isWanted = () => true }: StreamOptions<Frame> = {},
): Response {
  const interval_ms = heartbeat_ms ?? LONGEST_HEARTBEAT_MS
  const closer = new AbortController()
  const frames = open(closer.signal)
  const encoder = new TextEncoder()
  let next: ReturnType<typeof frames.next> | undefined
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => {
      if (heartbeat_ms !== undefined) controller.enqueue(encoder.encode(`:heartbeat ${heartbeat_ms}\n\n`))
    },
    pull: async (controller) => {
      const result = await within((next ??= frames.next()), interval_ms, signal).catch((error: unknown) => {
        hf.report(error) // The page connects again, and then learns the reason.
        return ABORTED
      })
      if (closer.signal.aborted) return
      if (result === TIMED_OUT) return controller.enqueue(encoder.encode(':\n\n'))
      next = undefined
      if (typeof result !== 'symbol' && !result.done) {
        const line = isWanted(result.value) ? `data: ${JSON.stringify(result.value)}` : ':'
        return controller.enqueue(encoder.encode(`${line}\n\n`))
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

/** What a page may learn of an error. Errors that do not come from this library are thrown again. */
export function refusalFor(error: unknown, hf: Client): ChatRefused {
  if (error instanceof ChatRefused) return error
  if (error instanceof InvalidArgument) return new ChatRefused(400, error.message)
  if (!(error instanceof HoldfastError)) throw error
  if (isFull(error)) return new ChatRefused(409, FULL)
  const { status = 0, detail, title } = error
  if ([400, 409, 410, 412, 413].includes(status)) return new ChatRefused(status, detail ?? title ?? '')
  hf.report(error)
  return new ChatRefused(
    503,
    `the chat is unavailable${error.may_be_executed ? '; the request may have been executed' : ''}`,
  )
}

async function list(hf: Client, agent_id: string, user_id: string, query: URLSearchParams): Promise<Response> {
  const limit = integerIn(query, 'limit')
  const sessions = hf.sessions.list({ agent_id, user_id, sort: 'updated', limit, consistency: 'linearizable' })
  const { items, next_cursor } = await sessions.page(query.get('cursor') ?? undefined)
  return json({ items: items.flatMap((session) => summaryOf(session) ?? []), next_cursor })
}

/** Serves the requests of `HoldfastChats` for one chat. */
export async function manage<Req>(
  chat: OwnedChat & { stop(): Promise<unknown>; delete(): Promise<void> },
  call: RouteCall<Req>,
): Promise<Response> {
  if (call.operation === 'POST rename')
    return chat.rename(titleIn(await readJson(call.request, call.limit_bytes))).then(done)
  if (call.operation === 'DELETE stop') return chat.stop().then(done)
  if (call.operation === 'DELETE delete') return chat.delete().then(done)
  return new Response(null, { status: 405, headers: { allow: 'GET, POST, DELETE' } })
}

/** `shape` has the route's further options. `serve` gets all requests but those that list or search. */
export function createRoute<Req>(
  hf: Client,
  options: RouteSettings<Req>,
  shape: is.Shape,
  messagesIn: MessagesIn,
  serve: (call: RouteCall<Req>) => Promise<Response>,
): Handle<Req> {
  is.client(hf, 'hf')
  const common = { agent_id: is.id, user: is.callback, ...CHAT_OPTIONS }
  is.object({ ...common, ...shape, max_body_bytes: is.integer(1) }, ['agent_id', 'user'])(options, 'options')
  const { agent_id, max_body_bytes: limit_bytes = MAX_BODY_BYTES } = options

  return async (request, original) => {
    const user_id = await options.user(original)
    if (!user_id) return json({ message: 'no user is signed in' }, 401)
    is.label(user_id, 'the result of options.user')
    const query = new URL(request.url).searchParams
    const operation = `${request.method} ${query.get('chat_action') ?? ''}`.trim()
    const contextOf = (chat_id: string | null): ChatContext<Req> => {
      if (!chat_id) throw new ChatRefused(400, 'the parameter chat is missing')
      return { request: original, user_id, chat_id }
    }
    try {
      if (operation === 'GET list') return await list(hf, agent_id, user_id, query)
      if (operation === 'POST search') {
        const body = await readJson(request, limit_bytes)
        return json(await searchChats(hf, { agent_id, user_id }, body, messagesIn, request.signal))
      }
      return await serve({ request, query, operation, limit_bytes, contextOf })
    } catch (error) {
      const { status, message, code } = refusalFor(error, hf)
      return json({ message, code }, status)
    }
  }
}

/** The route for servers with the Fetch API's requests. Its error names the function `alternative`. */
export const forFetch =
  (handle: Handle<Request>, alternative: string) =>
  async (request: Request): Promise<Response> => {
    if (typeof request?.headers?.get !== 'function') {
      throw new InvalidArgument('request', `must be a Request of the Fetch API; in Express, use ${alternative}()`)
    }
    return handle(request, request)
  }
