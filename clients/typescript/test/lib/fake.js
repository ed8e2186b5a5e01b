// Fake nodes behind a fake fetch(), on a fake clock. A test looks at each request, and answers it.
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'

import FakeTimers from '@sinonjs/fake-timers'
import { Holdfast } from 'holdfast-client'

import { platform } from '../../dist/esm/platform-node.js'

export const problem = (status, type, fields) => ({
  status,
  json: { type: `/problems/${type}`, title: 'T', status, detail: 'd', ...fields },
})

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

/** `answer` is as in conformance.json. */
async function respond(answer, aborted) {
  if (answer === 'refuse') throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED' } })
  if (answer === 'cut') throw new TypeError('fetch failed', { cause: { code: 'ECONNRESET' } })
  if (answer === 'stall') await aborted
  if (answer.wait_ms) await Promise.race([pause(answer.wait_ms), aborted])

  const isJson = 'json' in answer
  async function* pieces() {
    for (const piece of answer.pieces ?? [isJson ? JSON.stringify(answer.json) : (answer.text ?? '')]) {
      const bytes = Buffer.from(piece.wait_ms ? '' : piece)
      if (piece.wait_ms) await Promise.race([pause(piece.wait_ms), aborted])
      else yield* answer.bytewise ? Array.from(bytes, (byte) => Uint8Array.of(byte)) : [bytes]
    }
    if (answer.finally === 'cut') throw new TypeError('terminated')
    if (answer.finally === 'stall') await aborted
  }
  const body = pieces()
  return {
    status: answer.status,
    url: 'http://fake',
    headers: new Map(
      Object.entries({
        'content-type': isJson ? 'application/json' : 'text/plain',
        ...(!answer.bare && { 'holdfast-revision': '0' }),
        ...answer.headers,
      }),
    ),
    body: { getReader: () => ({ read: () => body.next() }) },
    async arrayBuffer() {
      const all = []
      for await (const piece of body) all.push(piece)
      return new Uint8Array(Buffer.concat(all)).buffer
    },
  }
}

export class Fake {
  /** The requests that the test has not taken yet. */
  requests = []
  /** What onError has got. */
  errors = []
  onRequest = (request) => this.requests.push(request)

  /** Node i has the port 7000 + i. Every random number of the client is `random`. */
  constructor(t, { endpoints = 3, random = 0.2, ...options } = {}) {
    const realRandom = Math.random
    Math.random = () => random
    this.clock = FakeTimers.install({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
    t.after(() => {
      this.clock.uninstall()
      Math.random = realRandom
    })
    // The client treats these nodes like those that it reaches without fetch(), and asks them about each other.
    const { transport } = platform
    platform.transport = (given) => Object.assign(transport(given), { hasBackground: true })
    this.hf = new Holdfast({
      endpoints: Array.from({ length: endpoints }, (_, i) => `http://127.0.0.1:${7000 + i}`),
      fetch: (url, init) => this.#fetch(url, init),
      onError: (error) => this.errors.push(error),
      ...options,
    })
    platform.transport = transport
  }

  #fetch(url, { method, headers, body, signal }) {
    const aborted = new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
    const [, port, target] = /:(\d+)(\/.*)/.exec(url)
    const answered = new Promise((resolve) => {
      this.onRequest({
        at_ms: this.clock.now,
        node: port - 7000,
        line: `${method} ${target.replace('/v1/namespaces/default/', '')}`,
        headers,
        text: body,
        body: typeof body === 'string' ? JSON.parse(body) : body,
        signal,
        answer: (answer) => resolve(respond(answer, aborted)),
      })
    })
    return Promise.race([answered, aborted])
  }

  async tick(ms = 0) {
    await this.clock.tickAsync(ms)
    await setImmediate() // A worker sends its requests at the end of the event loop's turn.
  }

  /** The oldest request whose method and path match. */
  async take(pattern) {
    await this.tick()
    const index = this.requests.findIndex(({ line }) => pattern.test(line))
    assert(index >= 0, `no request matches ${pattern}, only: ${this.requests.map(({ line }) => line)}`)
    return this.requests.splice(index, 1)[0]
  }

  /** Takes a request, answers it, and lets the client react. */
  async answer(pattern, answer = { status: 200, json: {} }) {
    const request = await this.take(pattern)
    request.answer(answer)
    await this.tick()
    return request
  }

  async expectNo(pattern = /./) {
    await this.tick()
    const open = this.requests.filter(({ line, signal }) => pattern.test(line) && !signal.aborted)
    assert.deepEqual(
      open.map(({ line }) => line),
      [],
    )
  }
}

/** An object that shows how the promise has ended, once it has. */
export function watch(promise) {
  const state = { isOver: false }
  promise.then(
    (value) => Object.assign(state, { isOver: true, value }),
    (error) => Object.assign(state, { isOver: true, error }),
  )
  return state
}
