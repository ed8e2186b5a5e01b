// Node's fetch() accepts no CA, and cannot tell whether a request was sent.
import * as http from 'node:http'
import * as https from 'node:https'

import { Addresses } from './addresses.js'
import { concat } from './encoding.js'
import { isUnconnected, noteResponseFrom, type HttpResponse, type PlatformTransport } from './transport.js'

// Shorter than the idle time after which nodes and most balancers close a connection.
const IDLE_MS = 25_000
// Above what a client's queues and polls have in flight, so that the next burst reuses all of their connections.
const MOST_IDLE = 1024
const PIECE_BYTES = 64 * 1024
// These runtimes imitate node:http, and their sockets do not report a connection or an upload's progress.
const IS_IMITATED = 'bun' in process.versions || 'deno' in process.versions
// Firewalls and proxies send control bytes and folded lines in headers, which Node's parser rejects by default.
const HEADER_ERRORS = /^HPE_(INVALID_HEADER_TOKEN|UNEXPECTED_SPACE|CR_EXPECTED|LF_EXPECTED)$/

/** Returns the next piece on each call. It takes far less CPU time for small pieces than the message's own iterator. */
function readerOf(message: http.IncomingMessage): HttpResponse['read'] {
  const pieces: Uint8Array[] = []
  let waiting: ((piece: Uint8Array | ReturnType<HttpResponse['read']>) => void) | undefined
  const end = async (): Promise<undefined> => {
    if (!message.readableEnded) throw new Error('the response was cut off')
  }
  message.on('close', () => waiting?.(end()))
  message.on('data', (piece: Uint8Array) => {
    if (waiting === undefined) {
      pieces.push(piece)
      message.pause()
    }
    waiting?.(piece)
    waiting = undefined
  })
  return () => {
    if (pieces.length > 0) {
      message.read() // Emits all that has arrived meanwhile as one piece.
      return Promise.resolve(concat(pieces.splice(0)))
    }
    if (message.destroyed) return end()
    return new Promise((resolve) => {
      waiting = resolve
      if (message.isPaused()) message.resume()
    })
  }
}

function wrap(message: http.IncomingMessage, onProgress: () => void): HttpResponse {
  let read: HttpResponse['read'] | undefined
  return {
    status: message.statusCode ?? 0,
    header: (name) => message.headers[name] as string | undefined,
    bytes: () =>
      new Promise((resolve, reject) => {
        const all: Uint8Array[] = []
        message.on('data', (piece: Uint8Array) => all.push(piece)).on('data', onProgress)
        message.on('end', () => resolve(concat(all)))
        message.on('close', () => message.readableEnded || reject(new Error('the response was cut off')))
        if (message.destroyed) reject(new Error('the response was cut off'))
      }),
    read: () => (read ??= readerOf(message))(),
  }
}

/** Writes one piece at a time, because only the completion of a write shows progress. */
function upload(request: http.ClientRequest, rest: Uint8Array, onProgress: () => void): void {
  if (rest.length <= PIECE_BYTES) return void request.end(rest)
  request.write(rest.subarray(0, PIECE_BYTES), (error) => {
    if (error) return // The request emits it too.
    onProgress()
    upload(request, rest.subarray(PIECE_BYTES), onProgress)
  })
}

/** Unlike Node's global agents, these have no limit of connections, and ignore proxies and NODE_TLS_REJECT_UNAUTHORIZED. */
function newPool(ca: string | undefined): { plain: http.Agent; secure: https.Agent } {
  const options = { keepAlive: true, timeout: IDLE_MS, maxFreeSockets: MOST_IDLE }
  return { plain: new http.Agent(options), secure: new https.Agent({ ...options, ca, rejectUnauthorized: true }) }
}

function closeIdle(agent: http.Agent, url: string, address: string | undefined): void {
  const { port, protocol } = new URL(url)
  const remotePort = Number(port) || (protocol === 'https:' ? 443 : 80)
  for (const socket of Object.values(agent.freeSockets).flat())
    if (socket?.remotePort === remotePort && socket.remoteAddress === address) socket.destroy()
}

export function nodeTransport(ca: string | undefined): PlatformTransport {
  const [usual, reserved] = [newPool(ca), newPool(ca)]
  const byOrigin = new Map<string, Addresses>()
  let insecureHTTPParser: true | undefined

  const transport: PlatformTransport = (asked, onProgress = () => undefined) => {
    const { url, method, body } = asked
    const isSecure = url.startsWith('https:')
    const agent = (asked.isReserved ? reserved : usual)[isSecure ? 'secure' : 'plain']
    const origin = url.slice(0, url.indexOf('/', 'https://'.length))
    const addresses = byOrigin.get(origin) ?? new Addresses()
    byOrigin.set(origin, addresses)
    const headers = { ...asked.headers, ...(body !== undefined && { 'content-length': Buffer.byteLength(body) }) }
    const lookup = IS_IMITATED ? undefined : addresses.lookup
    const request = (isSecure ? https : http).request(url, { method, headers, agent, lookup, insecureHTTPParser })
    let mayBeSent = IS_IMITATED
    let address: string | undefined

    request.once('socket', (socket) => {
      if (asked.isBackground) socket.unref()
      if (request.reusedSocket) {
        if (addresses.areSeveral) address = socket.remoteAddress
        return void (mayBeSent = true)
      }
      socket.on('connectionAttempt', (tried) => (address = tried))
      socket.on('connectionAttemptFailed', addresses.noteFailure).on('connectionAttemptTimeout', addresses.noteFailure)
      socket.once(isSecure ? 'secureConnect' : 'connect', () => (mayBeSent = true))
      // In a busy process, each of these steps takes a turn of the event loop.
      socket.once('lookup', onProgress).once('connect', onProgress)
      if (isSecure) socket.once('secureConnect', onProgress)
    })
    const response = new Promise<HttpResponse>((resolve, reject) => {
      request.on('response', (message) => {
        noteResponseFrom(url)
        resolve(wrap(message, onProgress))
      })
      request.on('error', (error: NodeJS.ErrnoException) => {
        if (HEADER_ERRORS.test(error.code ?? '')) insecureHTTPParser = true // For the next attempt.
        if (IS_IMITATED && isUnconnected(error, url)) mayBeSent = false
        reject(error)
      })
    })
    if (body === undefined || body.length <= PIECE_BYTES || IS_IMITATED) request.end(body)
    else upload(request, typeof body === 'string' ? Buffer.from(body) : body, onProgress)
    // The other pool keeps its connections, so that locks and leases need no new ones under overload.
    const avoid = (): void => void (addresses.noteFailure(address) && closeIdle(agent, url, address))
    return { response, mayBeSent: () => mayBeSent, abort: () => request.destroy(), avoid }
  }
  transport.hasBackground = !IS_IMITATED
  return transport
}
