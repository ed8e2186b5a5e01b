// The application's route for chats: it loads, sends, stops and follows for a page.
import type { UIMessage } from 'ai'

import * as is from '../arguments.js'
import { TASK, sessionFields } from '../builders.js'
import type { Client } from '../client.js'
import { HoldfastError, InvalidArgument } from '../errors.js'
import { ABORTED, TIMED_OUT, within } from '../time.js'
import { Chat, type ChatSessionFields, type ChatSettings, type ChatTaskFields } from './chat.js'
import { toDelta } from './delta.js'
import { CONFLICT_TASK, CONFLICT_TASK_ID, loadMarked, sendMarked } from './first-transport.js'
import { Refusal } from './plan.js'
import { checkMessages, integerIn, positionIn, readJson, sendingIn, titleIn } from './requests.js'
import { summaryOf } from './titles.js'

const HEARTBEAT_MS = 15_000
const MAX_BODY_BYTES = 16 * 1024 * 1024

/** What the functions among the route's options get. */
export interface ChatContext<Req = Request> {
  request: Req
  user_id: string
  chat_id: string
}

type PerChat<Value, Req> = Value | ((context: ChatContext<Req>) => Value | undefined | PromiseLike<Value | undefined>)

export interface ChatRouteOptions<Req> {
  /** Of the workers that answer. */
  agent_id: string
  /** The id of the user who sends the request, or nothing if nobody is signed in. */
  user(request: Req): string | null | undefined | Promise<string | null | undefined>
  /** Fields of a new chat's session. */
  session?: PerChat<ChatSessionFields, Req>
  /** Fields of each answer's task. */
  task?: PerChat<ChatTaskFields, Req>
  /** The messages that an empty chat starts with. They are stored with the user's first message. */
  initialMessages?: PerChat<UIMessage[], Req>
  /** The limit for a request's body; 16 MiB by default. */
  max_body_bytes?: number
}

export interface ChatHandlerOptions extends ChatRouteOptions<Request> {
  agent_id: string
  user(request: Request): string | null | undefined | Promise<string | null | undefined>
}

const only =
  (names: string[], check: is.Rule): is.Rule =>
  (value, name) => {
    is.object(Object.fromEntries(names.map((allowed) => [allowed, is.json])))(value, name)
    check(value, name)
  }
const orFunction =
  (check: is.Rule): is.Rule =>
  (value, name) =>
    typeof value === 'function' ? undefined : check(value, name)

const checkSession = only(['metadata', 'state', 'ttl_ms', 'sliding'], sessionFields)
const { priority, max_attempts, backoff_ms, max_backoff_ms, timeout_ms, retention_ms } = TASK
const CHAT_TASK = { priority, max_attempts, backoff_ms, max_backoff_ms, timeout_ms, retention_ms }
const checkTask = is.object(CHAT_TASK satisfies is.ShapeOf<ChatTaskFields>)
const checkOptions = is.object(
  {
    agent_id: is.id,
    user: is.callback,
    session: orFunction(checkSession),
    task: orFunction(checkTask),
    initialMessages: orFunction(checkMessages),
    max_body_bytes: is.integer(1),
  },
  ['agent_id', 'user'],
)

function settingsOf<Req>(options: ChatRouteOptions<Req>, context: ChatContext<Req>): ChatSettings {
  async function resolve<Value>(name: keyof typeof options & keyof ChatSettings, check: is.Rule): Promise<Value> {
    const option = options[name]
    const value: unknown = typeof option === 'function' ? await option(context) : option
    if (value !== undefined) check(value, `options.${name}()`)
    return value as Value
  }
  return {
    agent_id: options.agent_id,
    session: () => resolve('session', checkSession),
    task: () => resolve('task', checkTask),
    initialMessages: () => resolve('initialMessages', checkMessages),
  }
}

const json = (body: unknown, status = 200): Response =>
  new Response(JSON.stringify(body), {
    status,
    headers: { 'content-type': 'application/json', 'cache-control': 'no-store' },
  })

/** Passes on the session's frames as server-sent events. Events are left out, because a page loads the messages. */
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
        const line = result.value.type === 'event' ? ':' : `data: ${JSON.stringify(result.value)}`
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

async function list(hf: Client, agent_id: string, user_id: string, query: URLSearchParams): Promise<Response> {
  const limit = integerIn(query, 'limit')
  const sessions = hf.sessions.list({ agent_id, user_id, sort: 'updated', limit, consistency: 'linearizable' })
  const { items, next_cursor } = await sessions.page(query.get('cursor') ?? undefined)
  return json({ items: items.flatMap((session) => summaryOf(session) ?? []), next_cursor })
}

function taskIn(query: URLSearchParams): string {
  is.id(query.get('task'), 'task')
  return query.get('task') as string
}

async function get(chat: Chat, request: Request, query: URLSearchParams): Promise<Response> {
  const after_seq = integerIn(query, 'after_seq')
  if (after_seq !== undefined) return follow(chat, after_seq, request.signal)
  if (query.has('task'))
    return json(taskIn(query) === CONFLICT_TASK_ID ? CONFLICT_TASK : await chat.task(taskIn(query)))
  const from_seq = integerIn(query, 'from_seq')
  return json(from_seq === undefined ? await loadMarked(chat) : toDelta(await chat.load(from_seq), from_seq))
}

async function send(chat: Chat, request: Request, query: URLSearchParams, limit_bytes: number): Promise<Response> {
  const position = positionIn(query)
  if (position === undefined) {
    const stored_bytes = (await chat.session())?.event_bytes ?? 0 // The page sends these again.
    return json(await sendMarked(chat, sendingIn(await readJson(request, limit_bytes + stored_bytes))))
  }
  const sending = sendingIn(await readJson(request, limit_bytes))
  return json(toDelta(await chat.send(sending, position), position.seen_seq ?? 0, sending.messages))
}

/** The route. `original` is the request in the form that the application's functions expect. */
export function createHandler<Req>(
  hf: Client,
  options: ChatRouteOptions<Req>,
): (request: Request, original: Req) => Promise<Response> {
  is.client(hf, 'hf')
  checkOptions(options, 'options')
  const { agent_id, max_body_bytes = MAX_BODY_BYTES } = options

  async function serve(request: Request, original: Req, user_id: string): Promise<Response> {
    const query = new URL(request.url).searchParams
    const operation = `${request.method} ${query.get('chat_action') ?? ''}`.trim()
    if (operation === 'GET list') return list(hf, agent_id, user_id, query)
    const chat_id = query.get('chat')
    if (!chat_id) throw new Refusal(400, 'the parameter chat is missing')
    const chat = new Chat(hf, chat_id, user_id, settingsOf(options, { request: original, user_id, chat_id }))
    const done = (): Response => json({})
    switch (operation) {
      case 'GET':
        return get(chat, request, query)
      case 'POST':
        return send(chat, request, query, max_body_bytes)
      case 'POST rename':
        return chat.rename(titleIn(await readJson(request, max_body_bytes))).then(done)
      case 'DELETE':
        return chat.stop(taskIn(query)).then(done)
      case 'DELETE clear':
        return chat.clear(positionIn(query) ?? {}).then(done)
      case 'DELETE delete':
        return chat.delete().then(done)
      default:
        return new Response(null, { status: 405, headers: { allow: 'GET, POST, DELETE' } })
    }
  }

  return async (request, original) => {
    const user_id = await options.user(original)
    if (!user_id) return json({ message: 'no user is signed in' }, 401)
    is.label(user_id, 'the result of options.user')
    return serve(request, original, user_id).catch((error: unknown) => responseTo(error, hf))
  }
}

/** Serves GET, POST and DELETE of one path for `HoldfastChatTransport` and `HoldfastChats`. */
export function chatHandler(hf: Client, options: ChatHandlerOptions): (request: Request) => Promise<Response> {
  const handle = createHandler(hf, options)
  return async (request) => {
    if (typeof request?.headers?.get !== 'function') {
      throw new InvalidArgument('request', 'must be a Request of the Fetch API; in Express, use expressChatHandler()')
    }
    return handle(request, request)
  }
}
