// An application of holdfast-client/ai for tests: its web server, a model that the test steers, and pages.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'

import { AbstractChat } from 'ai'
import { safeId } from 'holdfast-client'
import { HoldfastChatTransport } from 'holdfast-client/ai'

import { KEEP_IDLE, until } from './cluster.js'

/** Serves a handler of Request and Response. */
export async function serve(handler) {
  const streams = []
  const server = createServer(KEEP_IDLE, async (req, res) => {
    const { method, headers } = req
    const body = ['GET', 'DELETE'].includes(method) ? undefined : Readable.toWeb(req)
    const response = await handler(new Request(`http://app${req.url}`, { method, headers, body, duplex: 'half' }))
    if (req.url.includes('after_seq')) streams.push(res)
    if (res.destroyed) return response.body?.cancel() // The page has left already.
    res.writeHead(response.status, Object.fromEntries(response.headers))
    await pipeline(response.body ? Readable.fromWeb(response.body) : [], res).catch((error) => {
      if (error.code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error // A page leaves each stream.
    })
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return Object.assign(server, { streams, api: `http://127.0.0.1:${server.address().port}/api/chat` })
}

/** A fetch() whose streams lose the frames of drafts while the condition holds. */
export async function withoutDrafts(url, init, isLosing = () => true, fetch = globalThis.fetch) {
  const response = await fetch(url, init)
  if (!url.includes('after_seq')) return response
  let rest = ''
  const filter = new TransformStream({
    transform(text, controller) {
      const frames = (rest + text).split(/(?<=\n\n)/)
      rest = frames.at(-1).endsWith('\n\n') ? '' : frames.pop()
      controller.enqueue(frames.filter((frame) => !frame.includes('"type":"draft"') || !isLosing()).join(''))
    },
  })
  const texts = response.body.pipeThrough(new TextDecoderStream()).pipeThrough(filter)
  return new Response(texts.pipeThrough(new TextEncoderStream()), response)
}

export const plain = (value) => JSON.parse(JSON.stringify(value))
export const textOf = (message) => message?.parts.map((part) => (part.type === 'text' ? part.text : '')).join('')

class State {
  status = 'ready'
  #messages
  pushMessage = (message) => (this.messages = [...this.messages, structuredClone(message)])
  popMessage = () => (this.messages = this.messages.slice(0, -1))
  replaceMessage = (at, message) =>
    (this.messages = this.messages.map((m, i) => (i === at ? structuredClone(message) : m)))
  snapshot = (value) => structuredClone(value)

  constructor(messages, onMessages) {
    this.#messages = messages
    this.onMessages = onMessages
  }

  get messages() {
    return this.#messages
  }

  set messages(messages) {
    this.#messages = messages
    this.onMessages?.(messages)
  }
}

export class Page extends AbstractChat {
  /** What `onFinish` has got. */
  finished = []

  constructor({ transport: options, Transport = HoldfastChatTransport, messages = [], onMessages, ...init }) {
    const transport = new Transport({ onError: assert.ifError, ...options })
    const state = new State(messages, onMessages)
    super({ ...init, transport, state, onFinish: (end) => this.finished.push(plain(end)) })
    transport.attach(this)
  }

  shows(text) {
    return until(() => this.lastMessage?.role === 'assistant' && textOf(this.lastMessage) === text)
  }

  /** Waits until the page has these texts, and checks that its messages are those of the log. */
  async endsWith(hf, texts) {
    const isAsExpected = () => JSON.stringify(this.messages.map(textOf)) === JSON.stringify(texts)
    // Version 6 has no chunk for a decision, so a resumed message gets it only from the log, after its stream.
    const lacksDecision = ({ state, approval }) =>
      approval && state !== 'approval-requested' && !('approved' in approval)
    const isDone = () =>
      this.messages.flatMap(({ parts }) => parts).every((part) => part.state !== 'streaming' && !lacksDecision(part))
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
