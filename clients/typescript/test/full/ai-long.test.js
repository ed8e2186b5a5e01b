// Answers that do not fit into one draft, and the connections that follow an answer.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Fail } from 'holdfast-client'
import * as current from 'holdfast-client/ai'

import { App } from '../lib/ai-app.js'
import { Page, say, textOf } from '../lib/ai-chat.js'
import { Cluster, rounds, until } from '../lib/cluster.js'
import { gate, recordInto } from '../lib/integrations.js'
import { importRelease } from '../lib/releases.js'

const cluster = await Cluster.start()
const hf = cluster.client({ onError() {} })
const released = await importRelease(cluster.directory)
const KIB = 1024
const ONCE = { skip: process.env.AI_SDK && 'it does not depend on the version of the SDK' }

const sizeOf = (part) => Buffer.byteLength(JSON.stringify(part)) + 1
const transient = (data) => ({ type: 'data-code', data, transient: true })
/** A piece of 4 KiB. It has its number at both ends, because further drafts omit what repeats the last chunk's ends. */
const pieceOf = (i) => `é😀 ${i} `.padEnd(4 * KIB - 7, '.') + `${i}`.padStart(4)
const piecesOf = (size_kib) => Array.from({ length: size_kib / 4 }, (_, i) => pieceOf(i))
/** Keeps the worker from merging all pieces. */
const pause = () => sleep(5)

/** The answer has these chunks and a text, and ends only when the returned gate opens. */
function holdAfter(app, chunks) {
  const end = gate()
  app.generate = async function* () {
    yield* chunks
    yield* say('written', () => end)
  }
  return end
}

/** The parts of each draft in the chat, once one of them has the word "written". */
async function draftsOf(app) {
  const drafts = new Map()
  await until(() => hf.sessions.get(app.id))
  for await (const { type, id, from, parts } of hf.sessions.follow(app.id)) {
    if (type !== 'draft') continue
    drafts.set(id, [...(drafts.get(id) ?? []).slice(0, from), ...parts])
    if (JSON.stringify(parts).includes('written')) break
  }
  return [...drafts.values()]
}

test('a page gets each version of a growing document, also in a late tab, and a released one gets the message', async (t) => {
  const code = [...'let a = "é😀"\n'.repeat(2000)].slice(0, 20_000)
  const versions = Array.from({ length: 2000 }, (_, i) => code.slice(0, 10 * (i + 1)).join(''))
  const app = new App(t, hf)
  const end = holdAfter(app, versions.map(transient))
  const old = await app.open([], { Transport: released.HoldfastChatTransport })
  const pages = [old]
  for (const follow of [(page) => page.sendMessage({ text: 'go' }), (page) => page.resumeStream()]) {
    const received = []
    const page = new Page({ id: app.id, transport: app.connection, onData: ({ data }) => received.push(data) })
    void follow(page)
    await page.shows('written')
    assert.deepEqual(received, versions)
    pages.push(page)
  }
  void old.resumeStream()
  await until(() => old.messages.length === 2)
  end.open()
  for (const page of pages) await page.endsWith(hf, ['go', 'written'])
})

test('growing rows and a tool output of 300 kB arrive before the end', async (t) => {
  const rows = (n) => Array.from({ length: n }, (_, i) => ({ id: i, name: `row "${i}"` }))
  const call = (toolCallId) => ({ type: 'tool-input-available', toolCallId, toolName: 'read', input: {} })
  const output = (toolCallId, output, preliminary) => ({
    type: 'tool-output-available',
    toolCallId,
    output,
    preliminary,
  })
  const versions = rows(400).flatMap((_, i) => [
    output('a', rows(i), true),
    { type: 'data-rows', id: 'r', data: rows(i + 1) },
  ])
  const app = new App(t, hf)
  const end = holdAfter(app, [
    call('a'),
    ...versions,
    output('a', rows(400)),
    call('b'),
    output('b', 'word '.repeat(60_000)),
  ])
  const page = await app.open()
  void page.sendMessage({ text: 'go' })
  await page.shows('written')
  const [first, data, second] = page.lastMessage.parts
  assert.deepEqual([first.output, data.data, second.output.length], [rows(400), rows(400), 300_000])
  end.open()
  await page.endsWith(hf, ['go', 'written'])
})

test('calls and text go on streaming after outputs have filled three drafts, also in a late tab', async (t) => {
  // A further draft escapes each quote once more, so the second output would fit if only its own size counted.
  const outputs = ['a'.repeat(200 * KIB), '"'.repeat(150 * KIB), 'b'.repeat(500 * KIB), 'c'.repeat(20 * KIB), 'small']
  const chunks = outputs.flatMap((output, i) => [
    { type: 'tool-input-available', toolCallId: `${i}`, toolName: 'read', input: {} },
    { type: 'tool-output-available', toolCallId: `${i}`, output },
  ])
  const app = new App(t, hf)
  const end = holdAfter(app, chunks)
  const [page, late] = [await app.open(), await app.open()]
  const sizesIn = ({ lastMessage }) => lastMessage.parts.slice(0, outputs.length).map(({ output }) => output?.length)
  void page.sendMessage({ text: 'go' })
  await page.shows('written')
  void late.resumeStream()
  await late.shows('written')
  for (const each of [page, late]) assert.deepEqual(sizesIn(each), [200 * KIB, undefined, 500 * KIB, undefined, 5])
  end.open()
  for (const each of [page, late]) {
    await until(() => each.status === 'ready')
    await each.endsWith(hf, ['go', 'written'])
  }
})

test('an answer that ends with transient data is stored only after a node has that data', async (t) => {
  const requests = []
  const app = new App(t, cluster.client(recordInto(requests)))
  app.generate = async function* () {
    yield* say('written')
    yield transient('the last version')
  }
  await app.open(['go'])
  const firstWith = (text) => requests.findIndex(({ body }) => `${body}`.includes(text))
  assert.ok(firstWith('the last version') >= 0 && firstWith('the last version') < firstWith('finish_reason'))
})

test('random edits of Unicode text arrive unchanged', async (t) => {
  let [seed, text] = [1, []]
  const random = (below) => (seed = (seed * 48271) % 0x7fffffff) % below
  const letters = ['a', '"', '\\', '\n', 'é', '😀', '😁', '🈀', '\ud83d', '\ude00', '\u2028']
  const versions = Array.from({ length: 300 }, () => {
    const inserted = Array.from(
      { length: random(20) === 0 ? random(5000) : random(5) },
      () => letters[random(letters.length)],
    )
    text = text.toSpliced(random(text.length + 1), random(100), ...inserted).slice(0, 8000)
    return text.join('')
  })
  const app = new App(t, hf)
  const end = holdAfter(app, [transient('x'.repeat(255 * KIB)), ...versions.map(transient)])
  const received = []
  const page = await app.open([], { onData: ({ data }) => received.push(data) })
  void page.sendMessage({ text: 'go' })
  await page.shows('written')
  assert.deepEqual(received.slice(1), versions)
  end.open()
  await page.endsWith(hf, ['go', 'written'])
})

for (const excess of [0, 1]) {
  test(`chunks of 256 KiB plus ${excess} bytes take ${excess + 1} drafts`, async (t) => {
    const app = new App(t, hf)
    const [end, last] = [gate(), transient('written')]
    app.generate = async function* ({ task }) {
      const used = [{ type: 'start', messageId: task.id }, transient(''), last].map(sizeOf).reduce((a, b) => a + b)
      yield* [transient('x'.repeat(256 * KIB - used + excess)), last]
      await end
    }
    const sending = app.open(['go'])
    const drafts = await draftsOf(app)
    end.open()
    await sending
    if (excess === 0) assert.deepEqual([drafts.length, drafts[0].length, drafts[0][2]], [1, 3, last])
    else assert.deepEqual(drafts.at(-1).slice(1), [[0, 0, 0, JSON.stringify(last)]])
  })
}

test('beyond four drafts, the worker reports it once, and the rest appears at the end', async (t) => {
  const errors = []
  const app = new App(t, cluster.client({ onError: (error) => errors.push(error.message) }))
  const pieces = piecesOf(1100)
  app.generate = () => say(...pieces.flatMap((piece) => [piece, pause]))
  await (await app.open(['go'])).endsWith(hf, ['go', pieces.join('')])
  assert.equal(errors.filter((message) => message.includes('does not fit into its drafts')).length, 1)
})

test('an answer of 900 KiB streams in order while each node is killed, and in a tab that opens late', async (t) => {
  const pieces = piecesOf(900)
  const whole = pieces.join('')
  const app = new App(t, hf)
  const end = gate()
  const restart = (node) => () => cluster.stopNode(node).then(() => cluster.startNode(node))
  const kills = new Map([40, 100, 170].map((i, n) => [i, restart(cluster.nodes[n])]))
  app.generate = () => say(...pieces.flatMap((piece, i) => [piece, kills.get(i) ?? pause]), () => end)
  const onMessages = (messages) => assert.ok(whole.startsWith(textOf(messages[1]) ?? ''))
  const [page, late] = [await app.open([], { onMessages }), await app.open([], { onMessages })]
  void page.sendMessage({ text: 'go' })
  await page.shows(whole)
  void late.resumeStream()
  await late.shows(whole)
  end.open()
  for (const each of [page, late]) await each.endsWith(hf, ['go', whole])
})

test('while long answers overfill the drafts, short answers stream, and every answer is stored', ONCE, async (t) => {
  const count = rounds(100, 200) // At 900 KiB each, 92 exceed the 80 MiB that a node keeps.
  const pieces = piecesOf(900)
  const end = gate()
  let written = 0
  const answer = current.answerWith(() =>
    say(...pieces.flatMap((piece) => [piece, () => sleep(50)]), () => ++written && end),
  )
  const worker = hf.worker('long', answer, { concurrency: count, grace_ms: 0 })
  t.after(() => worker.close())
  const ids = Array.from({ length: count }, () => hf.newId())
  for (const id of ids) {
    const data = { id: 'q', role: 'user', parts: [{ type: 'text', text: 'go' }] }
    await hf.sessions.append(id, [{ type: 'message', data }], { create: { user_id: 'ann' } })
    await hf.tasks.create({ id, agent_id: 'long', session_id: id, type: 'answer' })
  }

  const app = new App(t, hf)
  const page = await app.open()
  let short = 0
  for (let isLast = false; !isLast; short++) {
    isLast = written === ids.length
    // Each piece waits until the page shows the one before, so the answer ends only if it streams.
    app.generate = () =>
      say(
        `${short}`,
        () => page.shows(`${short}`),
        '!',
        () => page.shows(`${short}!`),
      )
    await page.sendMessage({ text: 'short' })
    assert.deepEqual([page.error, textOf(page.lastMessage)], [undefined, `${short}!`])
  }
  t.diagnostic(`${short} short answers have streamed`)
  end.open()
  for (const id of ids) {
    assert.equal((await hf.tasks.wait(id)).status, 'succeeded')
    assert.ok(textOf((await hf.sessions.events(id).toArray())[1].data) === pieces.join(''), `the answer in ${id}`)
    await hf.sessions.delete(id)
  }
})

/** As a serverless gateway, it passes on only complete responses. */
function bufferResponses(app, beforeStream = () => {}) {
  app.streams = 0
  app.fetch = async (url, init) => {
    if (url.includes('after_seq')) await beforeStream(app.streams++)
    const response = await app.route(new Request(url, init))
    return new Response(await response.arrayBuffer(), response)
  }
}

for (const [version, { HoldfastChatTransport: Transport }] of Object.entries({ current, released })) {
  test(`${version} transport: an answer and an error arrive through a gateway that buffers`, async (t) => {
    const app = new App(t, hf)
    bufferResponses(app)
    app.generate = () => say('the ', () => until(() => app.streams).then(() => sleep(100)), 'end')
    const page = await app.open(['go'], { Transport })
    await page.endsWith(hf, ['go', 'the end'])
    app.generate = () => Promise.reject(new Fail('broken'))
    await page.sendMessage({ text: 'again' })
    await until(() => page.error)
    assert.equal(page.error.message, 'broken')
  })

  test(`${version} transport: an answer that has ended before the connection arrives beside a newer task`, async (t) => {
    const app = new App(t, hf)
    bufferResponses(app, () =>
      app.task(1).then(() => hf.tasks.create({ agent_id: 'idle', session_id: app.id, type: 'title' })),
    )
    await (await app.open(['go'], { Transport })).endsWith(hf, ['go', 'go!'])
  })
}

test('disconnect() closes the connection, and the answer can be resumed or was stopped', async (t) => {
  const app = new App(t, hf)
  const signals = []
  const fetch = app.fetch.bind(app)
  app.fetch = (url, init) => (url.includes('after_seq') && signals.push(init.signal), fetch(url, init))
  const end = holdAfter(app, [])
  const page = await app.open()
  const { transport } = page
  void page.sendMessage({ text: 'stop' })
  await page.shows('written')
  void page.stop()
  transport.disconnect()
  assert.equal((await app.task(1)).status, 'cancelled')

  await page.endsWith(hf, ['stop', 'written'])
  const sending = page.sendMessage({ text: 'go' })
  await until(() => page.messages.length === 4 && page.shows('written'))
  transport.disconnect()
  await sending
  assert.deepEqual([page.finished.at(-1).isAbort, page.error], [true, undefined])
  await until(() => signals.every(({ aborted }) => aborted))
  // In development, React runs an effect, its cleanup, and the effect again.
  void page.resumeStream()
  transport.disconnect()
  void page.resumeStream()
  await until(() => signals.some(({ aborted }) => !aborted))
  end.open()
  await page.endsWith(hf, ['stop', 'written', 'go', 'written'])
})
