// A page of holdfast-client/ai whose web server falls silent, and the route's heartbeats, on a fake clock.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { HoldfastChats, chatHandler } from 'holdfast-client/ai'

import { Page, textOf } from '../lib/ai-chat.js'
import { Fake } from '../lib/fake.js'

const HEARTBEAT = ':heartbeat 1000\n\n'
const OPEN = 'data: {"type":"open"}\n\n'
const STATE = { entries: [], last_seq: 0, task_id: 't' }
const headers = { 'content-type': 'text/event-stream' }
const never = () => new Promise(() => {})

/** Numbers among the pieces are pauses. After the last piece, the body stays open. */
function responseOf(...pieces) {
  async function start(controller) {
    for (const piece of pieces) {
      if (typeof piece === 'number') await new Promise((resolve) => setTimeout(resolve, piece))
      else controller.enqueue(Buffer.from(piece))
    }
  }
  return new Response(new ReadableStream({ start }), { headers })
}

/** The functions answer each kind of request, and get its number from 1. They ignore its signal. No retry pauses. */
function start(t, { hasClient, ...answers }) {
  const fake = new Fake(t, { random: 0 })
  const server = { load: () => new Response(JSON.stringify(STATE)), ...answers }
  const requests = { send: [], follow: [], task: [], load: [] }
  async function fetch(url, init) {
    const kind = init.body ? 'send' : url.includes('after_seq') ? 'follow' : url.includes('task=') ? 'task' : 'load'
    return server[kind](requests[kind].push({ ...init, at_ms: fake.clock.now }))
  }
  const transport = { fetch, client: hasClient && fake.hf, onError: (error) => fake.errors.push(error) }
  const timesOf = (kind) => requests[kind].map(({ at_ms }) => at_ms)
  return { fake, page: new Page({ id: 'c', transport }), requests, timesOf }
}

const blocks = Array(6).fill([30_000, ':\n\n']).flat()
for (const [name, follow, times] of [
  ['a proxy that passes on only the headers', () => responseOf(), [0, 35_000, 70_000, 105_000, 140_000]],
  ['a route that never responds', never, [0, 35_000, 70_000, 105_000, 140_000]],
  ['a proxy that buffers', () => responseOf(HEARTBEAT, ...blocks), [0, 3000, 9000, 21_000, 45_000]],
  [
    'a balancer that keeps choosing a dead server',
    (number) => (number === 1 ? responseOf(HEARTBEAT) : never()),
    [0, 3000, 9000, 21_000, 45_000, 80_000, 115_000],
  ],
]) {
  test(`when a page reconnects behind ${name}`, async (t) => {
    const { fake, page, requests, timesOf } = start(t, { follow })
    void page.resumeStream()
    await fake.tick(140_000)
    assert.deepEqual(timesOf('follow'), times)
    assert.equal(requests.follow.filter(({ signal }) => !signal.aborted).length, 1)
    assert.ifError(page.error)
  })
}

test('after a silence, the request for the task has the doubling limit too', async (t) => {
  const follow = (number) => (number === 1 ? responseOf(HEARTBEAT) : responseOf(HEARTBEAT, OPEN))
  const { fake, page, timesOf } = start(t, { follow, task: never })
  void page.resumeStream()
  await fake.tick(21_000)
  assert.deepEqual(timesOf('task'), [3000, 9000, 21_000])
})

test('a throttled tab first reads what has arrived', async (t) => {
  const { fake, page, timesOf } = start(t, { follow: () => responseOf(HEARTBEAT, 60_009, ':\n\n') })
  void page.resumeStream()
  await fake.tick(1)
  fake.clock.jump(59_999)
  await fake.tick(4000)
  assert.deepEqual(timesOf('follow'), [0, 63_009])
})

test("the transport's client asks for heartbeats", async (t) => {
  const { fake, page } = start(t, { hasClient: true })
  void page.resumeStream()
  assert.match((await fake.take(/events/)).line, /heartbeat_ms=1000$/)
})

test('the route asks for heartbeats, announces its own, and sends one each second', async (t) => {
  const fake = new Fake(t)
  const route = chatHandler(fake.hf, { agent_id: 'a', user: () => 'ann' })
  const response = route(new Request('http://127.0.0.1/?chat=c&after_seq=0'))
  await fake.answer(/sessions\/c/, { status: 200, json: { id: 'c', user_id: 'ann' } })
  const pieces = []
  const write = (piece) => void pieces.push([fake.clock.now, Buffer.from(piece).toString()])
  void (await response).body.pipeTo(new WritableStream({ write }))
  await fake.answer(/heartbeat_ms=1000$/, { status: 200, headers, pieces: [], finally: 'stall' })
  await fake.tick(2000)
  assert.deepEqual(pieces.flat(), [0, HEARTBEAT, 0, OPEN, 1000, ':\n\n', 2000, ':\n\n'])
})

for (const [name, send, limitOf] of [
  ['no response for 35 s and 1 s per 5 kB', never, (body) => 35_000 + Math.floor(Buffer.byteLength(body) / 5)],
  ['a body that is silent for 35 s', () => responseOf('{', 34_999, ' '), () => 69_999],
  ['35 s for a body that is not a stream', () => ({ ok: true, json: never }), () => 35_000],
]) {
  test(`a send fails after ${name}, and is not repeated`, async (t) => {
    const { fake, page, requests } = start(t, { send })
    void page.sendMessage({ text: '€'.repeat(5000) })
    await fake.tick()
    const [{ body, signal }] = requests.send
    await fake.tick(limitOf(body) - 1)
    assert.equal(page.status, 'submitted')
    await fake.tick(1)
    assert.deepEqual([page.error.message, signal.aborted], ['the server is not responding', true])
    await fake.tick(100_000)
    assert.equal(requests.send.length, 1)
  })
}

test('a message behind a stopped one on a dead connection is sent, together with that one', async (t) => {
  const { fake, page, requests } = start(t, { send: never })
  void page.sendMessage({ text: 'A' })
  await fake.tick()
  await page.stop()
  await fake.tick()
  void page.sendMessage({ text: 'B' })
  await fake.tick(36_000)
  assert.deepEqual(JSON.parse(requests.send[1].body).messages.map(textOf), ['A', 'B'])
})

for (const [moment, fetch] of Object.entries({
  'during a request': never,
  'between two hits': async () => new Response('{"items":[{},{}],"next_cursor":null}'),
})) {
  test(`a search that is aborted ${moment} throws an AbortError if its signal has no reason`, async () => {
    const stopper = new AbortController()
    const signal = Object.defineProperty(stopper.signal, 'reason', { value: undefined })
    const hits = new HoldfastChats({ fetch }).search('word', { signal })
    const first = hits.next()
    if (fetch !== never) await first
    stopper.abort()
    await assert.rejects(fetch === never ? first : hits.next(), { name: 'AbortError' })
  })
}
