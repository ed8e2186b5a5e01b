// The AI SDK's ChatTransport. Chunks cannot be taken back, so it also sets the chat's messages to those of the log.
import type { ChatStatus, ChatTransport, UIMessage, UIMessageChunk } from 'ai'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { InvalidArgument } from '../errors.js'
import { safeId } from '../ids.js'
import { ABORTED, onAbort, sleep, within } from '../time.js'
import type { ChatState } from './log.js'
import { isSame, withToolResults } from './messages.js'
import { Route, type RouteOptions } from './route.js'
import { chunksOf, type Ending, type Turn } from './turn.js'

// A chat tells nobody when it has processed its last chunk.
const IDLE_CHECK_MS = 10

export interface ChatTransportOptions extends RouteOptions {
  /** Follows answers on the nodes instead of through the route. Its token needs the right `read-own`. */
  client?: Client
  /** Gets the errors that no request of the chat is left for, such as that of a stop. */
  onError?: (error: unknown) => void
}

/** What the transport uses of the AI SDK's `Chat`. */
export interface AttachedChat<Message extends UIMessage = UIMessage> {
  readonly id: string
  readonly status: ChatStatus
  messages: Message[]
  resumeStream(options?: { headers?: Record<string, string> | Headers }): Promise<void>
}

type Sending<Message extends UIMessage> = Parameters<ChatTransport<Message>['sendMessages']>[0]
type Resuming = Parameters<ChatTransport<UIMessage>['reconnectToStream']>[0]

/** One request of the chat. The next one ends it. */
interface Request {
  route: Route
  ender: AbortController
  stopListening: () => void
}

const checkOptions = is.object({
  api: is.text,
  headers: is.rule((value) => typeof value === 'function' || typeof value === 'object', 'headers, or a function'),
  credentials: is.oneOf('omit', 'same-origin', 'include'),
  fetch: is.callback,
  client: is.client,
  onError: is.callback,
})

/** After this error a chat is ready, and sends nothing by itself. */
const aborted = (): Error => Object.assign(new Error('the stream was aborted'), { name: 'AbortError' })

const baseOf = (last: UIMessage | undefined): UIMessage | undefined =>
  last?.role === 'assistant' ? structuredClone(last) : undefined

/** The transport of one chat. */
export class HoldfastChatTransport<Message extends UIMessage = UIMessage> implements ChatTransport<Message> {
  readonly resumeStreamIsReplay = true
  readonly #options: ChatTransportOptions
  #attached: AttachedChat<Message> | undefined
  #request: Request | undefined
  /** Settles when the last message has reached the log, or was refused. */
  #sending: Promise<unknown> = Promise.resolve()
  /** The turn whose stream has to begin again. */
  #obsolete: Turn | undefined

  constructor(options: ChatTransportOptions = {}) {
    checkOptions(options, 'options')
    this.#options = { ...options }
  }

  /** Lets the transport set the chat's messages and resume it. Returns the chat. */
  attach<Chat extends AttachedChat<Message>>(chat: Chat): Chat {
    is.callback((chat as Chat | undefined)?.resumeStream, 'chat.resumeStream')
    this.#request?.ender.abort()
    this.#request = undefined
    return (this.#attached = chat)
  }

  async sendMessages(sending: Sending<Message>): Promise<ReadableStream<UIMessageChunk>> {
    const { trigger, body, messages } = sending
    const fields = { trigger, body, messages: [...messages] }
    const base = baseOf(messages.at(-1))
    const [request, state] = await this.#begin(sending, (route) => {
      const sent = this.#sending.then(() => route.send(fields))
      this.#sending = Promise.allSettled([sent])
      return sent
    })
    const turn = { task_id: state.task_id as string, after_seq: state.last_seq, base }
    return this.#stream(request, turn, trigger === 'submit-message')
  }

  /** Also loads the chat's messages. */
  async reconnectToStream(resuming: Resuming): Promise<ReadableStream<UIMessageChunk> | null> {
    const obsolete = this.#obsolete
    const [request, state] = await this.#begin(resuming, (route) => this.#sending.then(() => route.load()))
    const { entries, last_seq: after_seq, task_id } = state
    this.#show(state)
    // The answer may be complete by now, but the chat has not yet seen its tool calls.
    if (obsolete && (task_id ?? obsolete.task_id) === obsolete.task_id) return this.#stream(request, obsolete, false)
    if (task_id !== null)
      return this.#stream(request, { task_id, after_seq, base: baseOf(entries.at(-1)?.message) }, false)
    request.stopListening()
    return null
  }

  get #chat(): AttachedChat<Message> {
    return this.#attached as AttachedChat<Message>
  }

  async #begin(
    { chatId, headers, abortSignal }: Resuming,
    ask: (route: Route) => Promise<ChatState>,
  ): Promise<[Request, ChatState]> {
    if (this.#attached?.id !== chatId) throw new InvalidArgument('chat', 'is not attached: call transport.attach(chat)')
    this.#request?.ender.abort()
    this.#obsolete = undefined
    const route = new Route(this.#options, chatId, headers)
    const asking = ask(route)
    // A chat also aborts a resumed stream that it replaces, and then makes the next request at once. That is no stop.
    const stopListening = onAbort(abortSignal, () => {
      queueMicrotask(() => {
        if (this.#request === request) this.#inBackground(this.#stop(request, asking))
      })
    })
    const request = (this.#request = { route, ender: new AbortController(), stopListening })
    const state = await within(asking, Infinity, request.ender.signal).catch((error: unknown) => {
      stopListening()
      throw error
    })
    if (typeof state === 'symbol') throw aborted()
    return [request, state]
  }

  async #stop(request: Request, asking: Promise<ChatState>): Promise<void> {
    request.ender.abort()
    const { task_id } = await asking
    if (task_id !== null) await request.route.stop(task_id)
    if (this.#request === request) await this.#settle(request, { type: 'cancelled', state: await request.route.load() })
  }

  #stream(request: Request, turn: Turn, hasBase: boolean): ReadableStream<UIMessageChunk> {
    const { route, ender } = request
    const { after_seq } = turn
    const { signal } = ender
    const frames =
      this.#options.client?.sessions.follow<unknown, UIMessageChunk>(safeId(route.chat_id), { after_seq, signal }) ??
      route.follow(after_seq, signal)
    const chunks = chunksOf(turn, hasBase, frames, route)
    const close = (): void => {
      ender.abort()
      this.#inBackground(chunks.return(undefined))
    }
    return new ReadableStream({
      pull: async (controller) => {
        const result = await within(chunks.next(), Infinity, signal)
        if (typeof result !== 'symbol' && !result.done) return controller.enqueue(result.value)
        const ending = result === ABORTED ? undefined : (result as IteratorReturnResult<Ending | undefined>).value
        if (ending === undefined) {
          close()
          throw aborted()
        }
        if (ending.type !== 'obsolete') request.stopListening()
        this.#inBackground(this.#settle(request, ending, turn))
        if (ending.type !== 'answered') throw ending.type === 'failed' ? new Error(ending.message) : aborted()
        controller.close()
      },
      cancel: close,
    })
  }

  /** When the chat has processed its stream, and unless it has made another request. */
  async #settle(request: Request, ending: Ending, turn?: Turn): Promise<void> {
    do await sleep(IDLE_CHECK_MS)
    while (this.#request === request && ['submitted', 'streaming'].includes(this.#chat.status))
    if (this.#request !== request) return
    if (ending.type === 'obsolete') {
      if (request.ender.signal.aborted) return // It was stopped.
      this.#obsolete = turn
    } else {
      this.#show(ending.state)
      if (ending.state.task_id === null) return
    }
    await this.#chat.resumeStream({ headers: request.route.headers })
  }

  /** Keeps the outputs and approvals that the page has added to tool calls, but not sent yet. */
  #show({ entries }: ChatState): void {
    const shown = new Map(this.#chat.messages.map((message) => [message.id, message]))
    this.#chat.messages = entries.map(({ message }) => {
      const old = shown.get(message.id)
      const current = withToolResults(message, old)
      return (isSame(current, old) ? old : current) as Message // The same object need not be rendered again.
    })
  }

  #inBackground(work: Promise<unknown>): void {
    work.catch((error: unknown) =>
      this.#options.onError ? this.#options.onError(error) : this.#options.client?.report(error),
    )
  }
}
