// A page's requests to the application's route.
import * as is from '../arguments.js'
import { KnownError } from '../errors.js'
import { SILENCE_MS, SilenceLimit } from '../silence.js'
import { ABORTED, Backoff, TIMED_OUT, now, onAbort, sleep, withinMoving } from '../time.js'

const DEADLINE_MS = 30_000
// After a late timer, what has arrived meanwhile is read within this time.
const TURN_MS = 10

const nextTurn = (): Promise<void> => sleep(TURN_MS)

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

export const isFinal = (error: unknown): boolean =>
  error instanceof ChatRequestFailed && ![408, 429, 502, 503, 504].includes(error.status)

/** After this error a chat is ready, and sends nothing by itself. */
export const aborted = (): Error => Object.assign(new Error('the stream was aborted'), { name: 'AbortError' })

/** A polyfill's signal has no reason. */
export const reasonOf = (signal: AbortSignal | undefined): unknown => signal?.reason ?? aborted()

export class Route {
  protected readonly silence = new SilenceLimit()

  constructor(
    readonly options: RouteOptions,
    readonly chat_id: string,
    readonly headers?: HeaderList,
  ) {}

  /** For requests that are safe to repeat. */
  async repeat<T>(method: string, parameters: object, body?: object, signal?: AbortSignal): Promise<T> {
    const end = now() + DEADLINE_MS
    for (const backoff = new Backoff(); ; await sleep(backoff.next(), signal)) {
      if (signal?.aborted) throw reasonOf(signal)
      const connection = new AbortController()
      const stopListening = onAbort(signal, () => connection.abort(signal?.reason))
      try {
        const request = this.request(method, parameters, { signal: connection.signal, body: JSON.stringify(body) })
        const limit_ms = method === 'GET' ? this.silence.forResponse() : SILENCE_MS // A stop takes up to 30 s.
        const response = await this.inTime(request, limit_ms, signal)
        return await this.inTime(response.json() as Promise<T>, SILENCE_MS, signal)
      } catch (error) {
        connection.abort(error)
        if (isFinal(error) || error instanceof SyntaxError || now() >= end) throw error
      } finally {
        stopListening()
      }
    }
  }

  /** Ends the wait itself, because an application's fetch() may ignore the signal. */
  protected async inTime<T>(promise: Promise<T>, limit_ms: number, signal?: AbortSignal): Promise<T> {
    const due_at = now() + limit_ms
    const outcome = await withinMoving(promise, () => due_at, limit_ms, nextTurn, signal)
    if (outcome === ABORTED) throw reasonOf(signal)
    if (outcome !== TIMED_OUT) return outcome
    this.silence.noteTimeout()
    throw new Error('the server is not responding') // No AbortError, which a chat takes for a stop.
  }

  protected async request(method: string, parameters: object, init: RequestInit = {}): Promise<Response> {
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
