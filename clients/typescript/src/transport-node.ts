// Node's fetch() accepts no CA, and cannot tell whether a request was sent.
import * as http from 'node:http'
import * as https from 'node:https'

import { concat } from './encoding.js'
import type { HttpResponse, Transport } from './transport.js'

// Shorter than the idle time after which nodes and most balancers close a connection.
const IDLE_MS = 25_000

function wrap(message: http.IncomingMessage): HttpResponse {
  let pieces: AsyncIterator<Uint8Array, undefined> | undefined
  return {
    status: message.statusCode ?? 0,
    header: (name) => message.headers[name] as string | undefined,
    bytes: () =>
      new Promise((resolve, reject) => {
        const all: Uint8Array[] = []
        message.on('data', (piece: Uint8Array) => all.push(piece))
        message.on('end', () => resolve(concat(all)))
        message.on('close', () => message.readableEnded || reject(new Error('the response was cut off')))
        if (message.destroyed) reject(new Error('the response was cut off'))
      }),
    read: async () => (await (pieces ??= message[Symbol.asyncIterator]()).next()).value,
  }
}

export function nodeTransport(ca: string | undefined): Transport {
  // Agents of our own have no limit of connections, and ignore proxies and NODE_TLS_REJECT_UNAUTHORIZED.
  const pool = { keepAlive: true, timeout: IDLE_MS }
  const plain = new http.Agent(pool)
  const secure = new https.Agent({ ...pool, ca, rejectUnauthorized: true })

  return ({ url, method, headers, body }) => {
    const isSecure = url.startsWith('https:')
    const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) }
    const options = { method, headers: { ...headers, ...length }, agent: isSecure ? secure : plain }
    const request = (isSecure ? https : http).request(url, options)
    let mayBeSent = false

    request.once('socket', (socket) => {
      if (request.reusedSocket) mayBeSent = true
      else socket.once(isSecure ? 'secureConnect' : 'connect', () => (mayBeSent = true))
    })
    const response = new Promise<HttpResponse>((resolve, reject) => {
      request.on('response', (message) => resolve(wrap(message)))
      request.on('error', reject)
    })
    request.end(body)
    return { response, mayBeSent: () => mayBeSent, abort: () => request.destroy() }
  }
}
