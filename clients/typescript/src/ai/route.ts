// The page's requests to the route that chatHandler() serves.
import type { UIMessageChunk } from 'ai'

import * as is from '../arguments.js'
import { KnownError } from '../errors.js'
import type { SessionFrame } from '../follow.js'
import { FrameParser } from '../frames.js'
import { Backoff, after, now, onAbort, sleep, within } from '../time.js'
import { fromDelta, type ChatDelta } from './delta.js'
import type { ChatState, Entry, TaskState } from './log.js'
import type { Position, Sending } from './plan.js'

const DEADLINE_MS = 30_000
// A stream has something at least every 15 s, and a stop takes at most 30 s.
const SILENCE_MS = 35_000

export type Frame = SessionFrame<unknown, UIMessageChunk>
type HeaderList = Record<string, string> | Headers

export interface RouteOptions {
  /** The URL of the route; `/api/chat` by default. */
  api?: string
  /** A function is called before each request. */
  headers?: HeaderList | (() => HeaderList | PromiseLike<HeaderList>)
  credentials?: RequestCredentials
  fetch?: typeof fetch
}

export const ROUTE_OPTIONS: is.Shape = {
  api: is.text,
  headers: is.rule((value) => typeof value === 'function' || typeof value === 'object', 'headers, or a function'),
  credentials: is.oneOf('omit', 'same-origin', 'include'),
  fetch: is.callback,
}

/** The application's route has refused a request. */
export class ChatRequestFailed extends KnownError {
  protected static override readonly kinds = ['ChatRequestFailed']

  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message)
  }
}

const isFinal = (error: unknown): boolean =>
  error instanceof ChatRequestFailed && ![408, 429, 502, 503, 504].includes(error.status)

export class Route {
  constructor(
    readonly options: RouteOptions,
    readonly chat_id: string,
    readonly headers?: HeaderList,
  ) {}

  /** Downloads only what `seen` lacks. */
  async load(seen: Entry[]): Promise<ChatState> {
    const delta = await this.repeat<ChatDelta>('GET', { from_seq: seen.at(-1)?.seq ?? 0 })
    return fromDelta(delta, seen) ?? this.repeat('GET', { from_seq: 0 })
  }

  task(task: string): Promise<TaskState | null> {
    return this.repeat('GET', { task })
  }

  /** It is not repeated: a second request would stop the answer to the first. */
  async send(sending: Sending, position: Position, seen: Entry[]): Promise<ChatState> {
    const response = await this.#request('POST', position, { body: JSON.stringify(sending) })
    const delta = (await response.json()) as ChatDelta
    // A route of the first release returns no entries.
    return fromDelta(delta, seen, sending.messages) ?? { ...delta, entries: [] }
  }

  async stop(task: string): Promise<void> {
    await this.repeat('DELETE', { task })
  }

  /** Connects again until the signal aborts. Each connection begins with the frame `open`. */
  async *follow(after_seq: number, signal: AbortSignal): AsyncGenerator<Frame, void> {
    for (const backoff = new Backoff(); !signal.aborted; await sleep(backoff.next(), signal)) {
      const connection = new AbortController()
      const stopListening = onAbort(signal, () => connection.abort())
      try {
        const request = this.#request('GET', { after_seq }, { signal: connection.signal })
        const response = await within(request, SILENCE_MS, signal)
        if (typeof response === 'symbol') continue
        if (!response.body || !response.headers.get('content-type')?.startsWith('text/event-stream')) {
          throw new ChatRequestFailed(response.status, 'the response is not a stream')
        }
        yield* framesOf(response.body.getReader(), signal)
      } catch (error) {
        if (isFinal(error)) throw error
      } finally {
        stopListening()
        connection.abort()
      }
    }
  }

  /** For requests that are safe to repeat. */
  async repeat<T>(method: string, parameters: object, body?: object): Promise<T> {
    const end = now() + DEADLINE_MS
    for (const backoff = new Backoff(); ; await sleep(backoff.next())) {
      const connection = new AbortController()
      const stopTimer = after(SILENCE_MS, () => connection.abort(new Error('the server is not responding')))
      try {
        const init = { signal: connection.signal, body: JSON.stringify(body) }
        return await (await this.#request(method, parameters, init)).json()
      } catch (error) {
        if (isFinal(error) || error instanceof SyntaxError || now() >= end) throw error
      } finally {
        stopTimer()
      }
    }
  }

  async #request(method: string, parameters: object, init: RequestInit = {}): Promise<Response> {
    const { api = '/api/chat', credentials, headers: common, fetch = globalThis.fetch } = this.options
    const headers = new Headers(typeof common === 'function' ? await common() : common)
    new Headers(this.headers).forEach((value, name) => headers.set(name, value))
    if (init.body) headers.set('content-type', 'application/json')
    const given = Object.entries({ chat: this.chat_id, ...parameters }).filter(([, value]) => (value ?? '') !== '')
    const query = new URLSearchParams(given)
    const response = await fetch(`${api}${api.includes('?') ? '&' : '?'}${query}`, {
      ...init,
      method,
      headers,
      credentials,
    })
    if (response.ok) return response
    const { message } = Object(await response.json().catch(() => ({}))) as { message?: string } // A proxy sends HTML.
    throw new ChatRequestFailed(response.status, message ?? `${method} ${api} returned ${response.status}`)
  }
}

async function* framesOf(reader: ReadableStreamDefaultReader<Uint8Array>, signal: AbortSignal): AsyncGenerator<Frame> {
  try {
    for (const parser = new FrameParser(); ;) {
      const result = await within(reader.read(), SILENCE_MS, signal)
      if (typeof result === 'symbol' || result.done) return
      for (const { data } of parser.push(result.value)) yield JSON.parse(data) as Frame
    }
  } finally {
    // An application's fetch() may ignore the signal. Cancelling fails only if the stream has already ended with an error.
    reader.cancel().catch(() => undefined)
  }
}
