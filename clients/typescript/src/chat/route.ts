// A page's requests to the application's route.
import * as is from '../arguments.js'
import { KnownError } from '../errors.js'
import { Backoff, after, now, onAbort, sleep } from '../time.js'

const DEADLINE_MS = 30_000
// A stream has something at least every 15 s, and a stop takes at most 30 s.
export const SILENCE_MS = 35_000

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

export class Route {
  constructor(
    readonly options: RouteOptions,
    readonly chat_id: string,
    readonly headers?: HeaderList,
  ) {}

  /** For requests that are safe to repeat. */
  async repeat<T>(method: string, parameters: object, body?: object, signal?: AbortSignal): Promise<T> {
    const end = now() + DEADLINE_MS
    for (const backoff = new Backoff(); ; await sleep(backoff.next(), signal)) {
      if (signal?.aborted) throw signal.reason
      const connection = new AbortController()
      const stopListening = onAbort(signal, () => connection.abort(signal?.reason))
      const stopTimer = after(SILENCE_MS, () => connection.abort(new Error('the server is not responding')))
      try {
        const init = { signal: connection.signal, body: JSON.stringify(body) }
        return await (await this.request(method, parameters, init)).json()
      } catch (error) {
        if (isFinal(error) || error instanceof SyntaxError || now() >= end) throw error
      } finally {
        stopTimer()
        stopListening()
      }
    }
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
