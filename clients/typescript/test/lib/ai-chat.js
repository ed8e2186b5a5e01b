// An application of holdfast-client/ai for tests: its web server, a model that the test steers, and pages.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'

import { AbstractChat } from 'ai'
import { safeId } from 'holdfast-client'
import { HoldfastChatTransport } from 'holdfast-client/ai'

import { until } from './cluster.js'

/** Serves a handler of Request and Response. */
export async function serve(handler) {
  const streams = []
  const server = createServer(async (req, res) => {
    const { method, headers } = req
    const body = method === 'POST' ? Readable.toWeb(req) : undefined
    const response = await handler(new Request(`http://app${req.url}`, { method, headers, body, duplex: 'half' }))
    if (req.url.includes('after_seq')) streams.push(res)
    res.writeHead(response.status, Object.fromEntries(response.headers))
    await pipeline(response.body ? Readable.fromWeb(response.body) : [], res).catch((error) => {
      if (error.code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error // A page leaves each stream.
    })
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return Object.assign(server, { streams, api: `http://127.0.0.1:${server.address().port}/api/chat` })
}

export const plain = (value) => JSON.parse(JSON.stringify(value))
export const textOf = (message) => message?.parts.map((part) => (part.type === 'text' ? part.text : '')).join('')

class State {
  status = 'ready'
  messages = []
  pushMessage = (message) => (this.messages = [...this.messages, structuredClone(message)])
  popMessage = () => (this.messages = this.messages.slice(0, -1))
  replaceMessage = (at, message) =>
    (this.messages = this.messages.map((m, i) => (i === at ? structuredClone(message) : m)))
  snapshot = (value) => structuredClone(value)
}

export class Page extends AbstractChat {
  /** What `onFinish` has got. */
  finished = []

  constructor({ transport: options, ...init }) {
    const transport = new HoldfastChatTransport({ onError: assert.ifError, ...options })
    super({ ...init, transport, state: new State(), onFinish: (end) => this.finished.push(plain(end)) })
    transport.attach(this)
  }

  shows(text) {
    return until(() => this.lastMessage?.role === 'assistant' && textOf(this.lastMessage) === text)
  }

  /** Waits until the page has these texts, and checks that its messages are those of the log. */
  async endsWith(hf, texts) {
    const isAsExpected = () => JSON.stringify(this.messages.map(textOf)) === JSON.stringify(texts)
    const isDone = () => this.messages.every(({ parts }) => parts.every(({ state }) => state !== 'streaming'))
    await until(() => this.status === 'error' || (this.status === 'ready' && isAsExpected() && isDone()))
    assert.ifError(this.error)
    assert.deepEqual(plain(this.messages), await this.log(hf))
  }

  async log(hf) {
    const events = await hf.sessions.events(safeId(this.id)).toArray()
    return plain(events.map(({ data }) => ({ ...data, finish_reason: undefined })))
  }
}

/** The chunks of a text. A function among the pieces is awaited in its place. */
export async function* say(...pieces) {
  yield { type: 'start' }
  yield { type: 'start-step' }
  yield { type: 'text-start', id: 'text' }
  for (const piece of pieces) {
    if (typeof piece === 'function') await piece()
    else yield { type: 'text-delta', id: 'text', delta: piece }
  }
  yield { type: 'text-end', id: 'text' }
  yield { type: 'finish-step' }
  yield { type: 'finish', finishReason: 'stop' }
}
