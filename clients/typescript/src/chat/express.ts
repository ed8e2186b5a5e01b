// A route for Express and other servers with Node's requests. It imports nothing from Node, because pages
// bundle this entry too.
import type { Client } from '../client.js'
import { isBytes } from '../encoding.js'
import { within } from '../time.js'
import type { Handle } from './handler.js'

/** What the handler uses of a request of Express or `node:http`. */
export interface NodeRequest extends AsyncIterable<unknown> {
  method?: string
  url?: string
  headers: Record<string, string | string[] | undefined>
  readableEnded: boolean
  /** The result of a body parser. */
  body?: unknown
}

/** What the handler uses of a response of Express or `node:http`. */
export interface NodeResponse {
  statusCode: number
  destroyed: boolean
  setHeader(name: string, value: string): unknown
  write(bytes: Uint8Array): boolean
  end(): unknown
  once(event: 'close' | 'drain', listener: () => void): unknown
}

function bodyOf(req: NodeRequest, pieces: AsyncIterator<unknown>): BodyInit | undefined {
  if (req.method !== 'POST') return undefined
  if (req.readableEnded) {
    return typeof req.body === 'string' || isBytes(req.body) ? (req.body as BodyInit) : JSON.stringify(req.body)
  }
  const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
    const { done, value } = await pieces.next()
    return done ? controller.close() : controller.enqueue(value)
  }
  return new ReadableStream({ pull }, { highWaterMark: 0 })
}

async function write(response: Response, res: NodeResponse, closed: AbortSignal): Promise<void> {
  res.statusCode = response.status
  response.headers.forEach((value, name) => res.setHeader(name, value))
  const reader = response.body?.getReader()
  while (reader) {
    const next = await within(reader.read(), Infinity, closed)
    if (typeof next === 'symbol') return reader.cancel()
    if (next.done) break
    if (!res.write(next.value)) await within(new Promise<void>((go) => res.once('drain', go)), Infinity, closed)
  }
  res.end()
}

export type NodeHandler<Req> = (req: Req, res: NodeResponse, next?: (error: unknown) => void) => void

export function forExpress<Req extends NodeRequest>(hf: Client, handle: Handle<Req>): NodeHandler<Req> {
  async function serve(req: Req, res: NodeResponse, signal: AbortSignal): Promise<void> {
    const pieces = req[Symbol.asyncIterator]()
    const headers = { 'content-type': String(req.headers['content-type'] ?? '') }
    const method = req.method === 'TRACE' ? 'PUT' : req.method // A Request cannot have TRACE. Both get 405.
    const init = { method, headers, body: bodyOf(req, pieces), duplex: 'half', signal }
    const response = await handle(new Request(`http://localhost/${req.url}`, init), req)
    await write(response, res, signal)
    // A browser reads a refusal only after it has sent the whole body. If it disconnects instead, nothing is left to do.
    while (!req.readableEnded && !(await pieces.next().catch(() => ({ done: true }))).done);
  }

  return (req, res, next) => {
    const closer = new AbortController()
    res.once('close', () => closer.abort())
    if (res.destroyed) closer.abort()
    serve(req, res, closer.signal).catch((error: unknown) => {
      if (next) return next(error)
      hf.report(error)
      res.statusCode = 500
      res.end()
    })
  }
}
