// The options of a client, and what differs between Node and other platforms.
import * as is from './arguments.js'
import type { Reply } from './call.js'
import { isBytes } from './encoding.js'
import { InvalidArgument } from './errors.js'
import type { Hook, OutgoingRequest } from './hooks.js'
import type { RunningTask } from './run.js'
import type { StepBody } from './step-body.js'
import type { Fetch, Transport } from './transport.js'
import type { Consistency } from './types.js'

/** Called before each attempt, and when a draft starts. `refresh` is true after a 401: a cached token will not do. */
export type TokenSource = (context: { refresh: boolean }) => string | undefined | Promise<string | undefined>

export interface HoldfastOptions {
  /** URLs of nodes or balancers, as a list or separated by commas. In Node, HOLDFAST_ENDPOINTS by default. */
  endpoints?: string | readonly string[] | undefined
  /** In Node, HOLDFAST_NAMESPACE by default; otherwise `default`. */
  namespace?: string | undefined
  /** In Node, HOLDFAST_TOKEN by default. */
  token?: string | TokenSource | undefined
  /** Only in Node: the certificates to trust instead of the system's, as PEM or as a file's name. HOLDFAST_CA by default. */
  ca?: string | Uint8Array | undefined
  /** Sends the token over `http://` to other machines, too, as a service mesh needs it. */
  allow_plain_http?: boolean
  /** Of reads; `linearizable` by default. */
  consistency?: Consistency
  /** The time for all attempts of a call; 30 000 by default. */
  deadline_ms?: number
  /** Replaces the platform's HTTP client, for example with that of `expo/fetch`. */
  fetch?: Fetch
  /**
   * Gets each failed attempt that is retried, and each error in the background. Without it, only `HandlerStuck`
   * and `StepOrderChanged` are printed.
   */
  onError?: (error: Error) => void
  /** Runs around all attempts of each request, except for streams. */
  aroundRequest?: Hook<OutgoingRequest, Reply>
  /** Runs around each call of a worker's handler. */
  aroundHandler?: Hook<RunningTask>
}

export interface Platform {
  transport(options: HoldfastOptions): Transport
  fillRandom(bytes: Uint8Array<ArrayBuffer>): unknown
  hostname(): string
  /** Resolves in the next turn of the event loop. */
  nextTurn(): Promise<void>
  /** How many requests of each queue may be in flight. */
  mostRequests: number
  /** Tracks which step's function is executing, like Node's `AsyncLocalStorage`. */
  stepContext: {
    run<T>(body: StepBody, work: () => T): T
    getStore(): StepBody | undefined
  }
  /** Absent with Web Crypto, which cannot continue a hash. */
  hashing?: {
    sha256(): Hash
    areEqual(a: Uint8Array, b: Uint8Array): boolean
  }
  /** For a client without the option `endpoints`. The result is called before each request, and may refuse it. */
  guardDefaults?: () => (endpoint: string) => void
  /** Adds what the environment says. */
  withDefaults(options: HoldfastOptions): HoldfastOptions
}

export interface Hash {
  update(data: Uint8Array): Hash
  copy(): Hash
  digest(encoding: 'hex'): string
}

export const checkNamespace = is.rule(
  (value) => typeof value === 'string' && /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(value),
  '1 to 63 lower-case letters, digits or hyphens, with no hyphen at either end',
)

export const checkToken: is.Rule = (value, name) => {
  if (typeof value !== 'function') authorizationOf(value, name)
}

export const checkOptions = is.object({
  endpoints: (value, name) => (typeof value === 'string' ? undefined : is.listOf(is.text, Infinity)(value, name)),
  namespace: checkNamespace,
  token: checkToken,
  ca: is.rule((value) => typeof value === 'string' || isBytes(value), "PEM text, or a file's name"),
  allow_plain_http: is.boolean,
  consistency: is.consistency,
  deadline_ms: is.limit_ms,
  fetch: is.callback,
  onError: is.callback,
  aroundRequest: is.callback,
  aroundHandler: is.callback,
})

/** The value of the header, or undefined for no token. The error never contains the token. */
export function authorizationOf(token: unknown, name: string): string | undefined {
  const bare = typeof token === 'string' ? token.trim().replace(/^Bearer +/i, '') : token
  if (bare === undefined || bare === '') return undefined
  if (typeof bare !== 'string' || !/^[!-~]+$/.test(bare)) {
    throw new InvalidArgument(name, 'must be a string of visible ASCII characters')
  }
  return `Bearer ${bare}`
}

/** Undefined for a path outside a page. */
function parseEndpoint(text: string, scheme: string): URL | undefined {
  const refuse = (reason: string): InvalidArgument => new InvalidArgument('options.endpoints', reason)
  const page = (globalThis as { location?: { href: string } }).location?.href
  if (text.includes('@')) throw refuse('must not contain a user or a password; use the option token')
  if (text.startsWith('/') && page === undefined) return undefined
  const hasScheme = text.includes('://') || text.startsWith('/')
  let url: URL
  try {
    url = new URL(hasScheme ? text : `${scheme}://${text}`, page)
  } catch (cause) {
    throw new InvalidArgument('options.endpoints', `has "${text}", which is not a URL`, { cause })
  }
  if (!/^https?:$/.test(url.protocol) || url.search !== '' || url.hash !== '') {
    throw refuse(`has "${text}", but needs a URL like https://10.0.0.1:7080`)
  }
  if (!hasScheme && !/^[^/]*:\d+(\/|$)/.test(text)) url.port = '7080'
  return url
}

const isLoopback = (url: URL): boolean => /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname)

/** Base URLs without a slash at the end. None if there are only paths, and no page to resolve them against. */
export function endpointsOf({ endpoints = '127.0.0.1:7080', ca, token, allow_plain_http }: HoldfastOptions): string[] {
  const words = [endpoints]
    .flat()
    .flatMap((list) => list.split(/[\s,]+/))
    .filter((word) => word !== '')
  const urls = words.flatMap((word) => parseEndpoint(word, ca === undefined ? 'http' : 'https') ?? [])
  const exposed = urls.find((url) => url.protocol === 'http:' && !isLoopback(url))
  if (words.length === 0) throw new InvalidArgument('options.endpoints', 'must name at least one node')
  if (exposed !== undefined && token && !allow_plain_http) {
    throw new InvalidArgument(
      'options.endpoints',
      `has ${exposed.origin}, which would receive the token unencrypted: use https://, or set allow_plain_http`,
    )
  }
  return [...new Set(urls.map((url) => url.href.replace(/\/+$/, '')))]
}
