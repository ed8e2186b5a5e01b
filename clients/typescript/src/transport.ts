// One HTTP request, over fetch() or Node's own modules.
import { concat } from './encoding.js'

export interface HttpRequest {
  url: string
  method: string
  headers: Record<string, string>
  body?: string | Uint8Array
  /** It keeps a lock or a lease. If the transport can, it uses connections that other requests cannot take. */
  isReserved?: boolean
  /** It does not keep the process alive. Only for a transport with `hasBackground`. */
  isBackground?: boolean
}

export interface HttpResponse {
  status: number
  /** A replaced `fetch` has made it up, as in an application's tests. */
  isMock?: boolean
  header(name: string): string | undefined
  /** The whole body. Rejects if it is cut off. */
  bytes(): Promise<Uint8Array>
  /** The next piece of the body, or undefined at its end. Nothing much is read ahead. */
  read(): Promise<Uint8Array | undefined>
}

export interface Exchange {
  response: Promise<HttpResponse>
  /** False only if the request has certainly not left this machine. */
  mayBeSent(): boolean
  /** Closes the connection, unless the response was read to its end. */
  abort(): void
  /** The node has failed. If its name has other addresses, later requests prefer those. */
  avoid?(): void
}

/** Calls `onProgress` whenever it sees a part of either body move. */
export type Transport = (request: HttpRequest, onProgress?: () => void) => Exchange

export interface PlatformTransport extends Transport {
  /** It can spare a connection for a request that nobody awaits. A browser cannot, because it has six for each host. */
  hasBackground?: boolean
}

/** The part of fetch() that the client uses, so that Expo's and undici's fit, too. */
export type Fetch = (
  url: string,
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- each implementation has its own types for bodies
  init: { method: string; headers: Record<string, string>; body?: any; signal: any; redirect: 'manual' },
) => Promise<{
  status: number
  url?: string
  headers: { get(name: string): string | null }
  arrayBuffer(): Promise<ArrayBuffer>
  body?: { getReader(): { read(): Promise<{ done: boolean; value?: Uint8Array | undefined }> } } | null
}>

/** The code of a system error, also below fetch()'s TypeError. Browsers give none. */
export function codeOf(error: unknown): string | undefined {
  const { code, cause } = Object(error) as { code?: unknown; cause?: unknown }
  return typeof code === 'string' ? code : cause === undefined ? undefined : codeOf(cause)
}

export function isUntrusted(error: unknown): boolean {
  return /CERT|UNABLE_TO_VERIFY|INVALID_CA|INVALID_PURPOSE|HOSTNAME_MISMATCH/.test(codeOf(error) ?? '')
}

// Bun silently resends a request when a pooled connection breaks, and reports only how the second try failed.
// The whole process shares its pool.
const pooledOrigins = 'Bun' in globalThis ? new Set<string>() : undefined

export function noteResponseFrom(url: string): void {
  pooledOrigins?.add(new URL(url).origin)
}

/** The error proves that the request had no connection. */
export function isUnconnected(error: unknown, url: string): boolean {
  if (pooledOrigins?.has(new URL(url).origin)) return false
  return isUntrusted(error) || ['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN'].includes(codeOf(error) ?? '')
}

function wrap(response: Awaited<ReturnType<Fetch>>, onProgress: () => void): HttpResponse {
  // The bodies of React Native's own fetch() and of node-fetch have no reader.
  const reader = response.body?.getReader?.()
  async function read(): Promise<Uint8Array | undefined> {
    if (reader === undefined) throw new Error('this fetch() cannot read streams; in Expo, pass that of expo/fetch')
    return (await reader.read()).value
  }
  async function bytes(): Promise<Uint8Array> {
    if (reader === undefined) return new Uint8Array(await response.arrayBuffer())
    const pieces: Uint8Array[] = []
    for (let piece = await read(); piece !== undefined; piece = await read()) {
      pieces.push(piece)
      onProgress()
    }
    return concat(pieces)
  }
  const header = (name: string): string | undefined => response.headers.get(name) ?? undefined
  return { status: response.status, isMock: !response.url, header, bytes, read }
}

export function fetchTransport(fetch: Fetch): Transport {
  return ({ url, method, headers, body }, onProgress = () => undefined) => {
    const controller = new AbortController()
    let mayBeSent = true
    // Expo on Android replaces a missing body with one zero byte. An empty string would get a Content-Type.
    if (['POST', 'PUT', 'PATCH'].includes(method)) body ??= new Uint8Array()

    async function send(): Promise<HttpResponse> {
      try {
        const response = await fetch(url, { method, headers, body, signal: controller.signal, redirect: 'manual' })
        noteResponseFrom(url)
        return wrap(response, onProgress)
      } catch (error) {
        mayBeSent = !isUnconnected(error, url)
        throw error
      }
    }
    return { response: send(), mayBeSent: () => mayBeSent, abort: () => controller.abort() }
  }
}
