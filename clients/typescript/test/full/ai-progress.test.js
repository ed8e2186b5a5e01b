// What holdfast-client/ai stores while an answer runs, so that no later attempt repeats a tool.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { stepCountIs } from 'ai'

import { App, callIn, never } from '../lib/ai-app.js'
import { plain } from '../lib/ai-chat.js'
import { answer, calls, httpError, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { emptyClient, erase, gate, recordInto } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const RESULT_BYTES = 10_000
const outputOf = (id) => id.padEnd(RESULT_BYTES, '.')
const outputsIn = (message) => message.parts.flatMap(({ output }) => output ?? [])

/** Its model calls `count` tools, one in each step, and then says "Done". It waits for each result to be stored. */
class LongApp extends App {
  requests = []
  /** The ids of the calls that have run. */
  executed = []
  say = () => text('Done')
  beforeCall = () => {}

  static async start(t, count, options) {
    const requests = []
    const hf = await emptyClient(cluster, { onError() {}, ...recordInto(requests) })
    return Object.assign(new LongApp(t, hf, options), { requests, count })
  }

  get writes() {
    return this.requests.filter(({ url, headers }) => url.endsWith('/transactions') && 'idempotency-key' in headers)
  }

  /** Counts with effects, which commit with the results. */
  hasStored = (count) => until(async () => ((await this.hf.items.get('results'))?.value ?? 0) === count)
  furtherParts = () => this.hf.items.list({ prefix: 'ai-answers/' }).toArray()

  generate(context) {
    const execute = (_, { toolCallId }) => {
      this.executed.push(toolCallId)
      context.task.effects.items.add('results', 1)
      return outputOf(toolCallId)
    }
    const reply = async ({ results: { length } }) => {
      if (length > 0) await this.hasStored(length)
      return length < this.count ? (this.beforeCall(length) ?? calls(`look/${length}`)) : this.say()
    }
    return answer(context, reply, { look: toolOf(execute) }, { stopWhen: stepCountIs(1000) })
  }

  /** Asks, and closes the worker when all results are stored. Returns the page. */
  async loseWorker() {
    const [page, say] = [await this.open(), this.say]
    this.say = never
    void page.sendMessage({ text: 'Go' })
    await this.hasStored(this.count)
    await this.worker.close()
    this.say = say
    return page
  }

  /** Checks that each tool has run once, and that the message has all outputs. */
  assertWhole(message) {
    const ids = Array.from({ length: this.count }, (_, i) => `look/${i}`)
    assert.deepEqual([this.executed, outputsIn(message)], [ids, ids.map(outputOf)])
  }
}

test('the bytes that an answer writes grow in proportion to it', async (t) => {
  for (const count of process.env.HOLDFAST_TEST_RESULTS?.split(',').map(Number) ?? [5, 50]) {
    const app = await LongApp.start(t, count)
    await app.open(['Go'])
    const bytes = app.writes.reduce((sum, { bytes }) => sum + bytes, 0)
    t.diagnostic(`${count} results: ${bytes} bytes in ${app.writes.length} transactions`)
    assert.ok(bytes < 2.1 * count * RESULT_BYTES + 64 * 1024, `${bytes} bytes`)
    const events = await app.hf.sessions.events(app.id).toArray()
    assert.deepEqual([events[1].type, events.length], ['message', 2])
    app.assertWhole(events[1].data)
  }
})

test('parallel results that finish in reverse order are each written twice at most', async (t) => {
  const app = await LongApp.start(t, 0)
  const ids = Array.from({ length: 30 }, (_, i) => `look/${i}`)
  const turns = [...ids.map(gate), gate()]
  const isSent = (id) => app.writes.some(({ body }) => body.includes(outputOf(id)))
  async function execute(_, { toolCallId }) {
    const index = ids.indexOf(toolCallId)
    if (index < ids.length - 1) await turns[index + 1].then(() => until(() => isSent(ids[index + 1])))
    turns[index].open()
    return outputOf(toolCallId)
  }
  app.generate = (context) =>
    answer(context, ({ results }) => (results.length > 0 ? app.say() : calls(...ids)), { look: toolOf(execute) })
  app.say = never
  const page = await app.open()
  void page.sendMessage({ text: 'Go' })
  await until(async () => (await app.furtherParts()).length === ids.length - 3)
  await app.worker.close()
  app.say = () => text('Done')
  app.generate = (context) => answer(context, app.say)
  app.startWorker()
  await page.endsWith(app.hf, ['Go', 'Done'])
  assert.deepEqual(outputsIn(page.lastMessage), ids.map(outputOf))
  assert.ok(app.writes.reduce((sum, { bytes }) => sum + bytes, 0) < 2.1 * ids.length * RESULT_BYTES + 64 * 1024)
})

for (const count of [1, 3, 4, 12]) {
  test(`the next worker continues after ${count} results, and leaves only the message`, async (t) => {
    const app = await LongApp.start(t, count)
    const page = await app.loseWorker()
    const types = (await app.hf.sessions.events(app.id).toArray()).map(({ type }) => type)
    assert.deepEqual(
      [types, (await app.furtherParts()).length],
      [['message', 'partial_message'], Math.max(count - 3, 0)],
    )
    app.startWorker()
    await page.endsWith(app.hf, ['Go', 'Done'])
    app.assertWhole(page.lastMessage)
    assert.deepEqual(await app.furtherParts(), [])
  })
}

test('attempts that each add a result do not write the message again', async (t) => {
  const app = await LongApp.start(t, 20, { task: { backoff_ms: 1, max_backoff_ms: 1, max_attempts: 20 } })
  const failed = new Set()
  app.beforeCall = (done) => (done > 8 && !failed.has(done) && failed.add(done) ? text(overloaded()) : undefined)
  const page = await app.open(['Go'])
  await page.endsWith(app.hf, ['Go', 'Done'])
  app.assertWhole(page.lastMessage)
  assert.ok(app.writes.reduce((sum, { bytes }) => sum + bytes, 0) < 2.1 * app.count * RESULT_BYTES + 64 * 1024)
})

test('a final failure in the next attempt keeps the further parts in the message', async (t) => {
  const app = await LongApp.start(t, 8)
  const page = await app.loseWorker()
  app.say = () => Promise.reject(httpError(400))
  app.startWorker()
  assert.equal((await app.task(1)).status, 'failed')
  app.assertWhole((await page.log(app.hf))[1])
  assert.deepEqual(await app.furtherParts(), [])
})

for (const [name, [moveOn, texts]] of Object.entries({
  continuing: [(page) => page.sendMessage(), ['Go', 'Done']],
  'a new message': [(page) => page.sendMessage({ text: 'Next' }), ['Go', '', 'Next', 'Done']],
})) {
  test(`${name} keeps the further parts of an answer that ended without a worker`, async (t) => {
    const app = await LongApp.start(t, 8)
    await app.loseWorker()
    await app.hf.tasks.cancel((await app.task(1, Boolean)).id)
    const page = await app.open()
    app.assertWhole(page.lastMessage)
    app.generate = (context) => answer(context, app.say)
    app.startWorker()
    await moveOn(page)
    await page.endsWith(app.hf, texts)
    app.assertWhole(page.messages[1])
    assert.deepEqual(await app.furtherParts(), [])
  })
}

for (const [name, remove] of Object.entries({
  'clearing the chat': (_, page) => page.transport.clear(),
  'deleting the chat': (app) =>
    app.route(new Request(`http://app/?chat=${app.id}&chat_action=delete`, { method: 'DELETE' })),
  'erasing its user': (app) => erase(app.hf, 'ann'),
})) {
  test(`${name} deletes the further parts`, async (t) => {
    const app = await LongApp.start(t, 5)
    ;(await app.loseWorker()).transport.disconnect()
    await app.hf.tasks.cancel((await app.task(1, Boolean)).id)
    assert.deepEqual(
      (await app.furtherParts()).map(({ expires_at }) => expires_at !== null),
      [true, true],
    )
    await remove(app, await app.open())
    assert.deepEqual(await app.furtherParts(), [])
  })
}

test('the end of an answer deletes 100 further parts, and leaves the next to expire', async (t) => {
  const app = await LongApp.start(t, 4)
  const page = await app.loseWorker()
  const [{ key }] = await app.furtherParts()
  const unchanged = { parts: [[0, 8]] }
  await app.hf.transaction((tx) => {
    for (let i = 1; i <= 100; i++) tx.items.put(key.slice(0, -3) + `${i}`.padStart(3, '0'), unchanged)
  })
  app.startWorker()
  await page.endsWith(app.hf, ['Go', 'Done'])
  app.assertWhole(page.lastMessage)
  assert.equal((await app.furtherParts()).length, 1)
})

test('the parts after one that has expired are ignored', async (t) => {
  const app = await LongApp.start(t, 6)
  const page = await app.loseWorker()
  await app.hf.items.delete((await app.furtherParts())[1].key)
  app.generate = (context) => answer(context, app.say)
  app.startWorker()
  await page.endsWith(app.hf, ['Go', 'Done'])
  assert.deepEqual(outputsIn(page.lastMessage), app.executed.slice(0, 4).map(outputOf))
})

test('a result waits for a parallel call, if the effects may be those of that call', async (t) => {
  const app = await LongApp.start(t, 0)
  const rest = gate()
  app.generate = (context) => {
    const slow = () => (context.task.effects.items.add('results', 1), rest)
    const reply = ({ results }) => (results.length > 0 ? never() : calls('slow', 'fast'))
    return answer(context, reply, { slow: toolOf(slow), fast: toolOf(() => sleep(1, 'fast')) })
  }
  const page = await app.open()
  void page.sendMessage({ text: 'Go' })
  await until(() => page.lastMessage?.parts.some(({ output }) => output === 'fast'))
  assert.equal(app.writes.length, 1, 'only the question')
  rest.open('slow')
  await app.hasStored(1)
  assert.deepEqual(outputsIn((await page.log(app.hf))[1]), ['slow', 'fast'])
  await page.stop()
})

test("the write of a result outlasts the client's deadline", async (t) => {
  let refused_at
  const isRefused = ({ body }) =>
    String(body).includes('partial_message') && Date.now() < (refused_at ??= Date.now()) + 2500
  const slow = (url, init) =>
    isRefused(init) ? Promise.resolve(new Response('{}', { status: 503 })) : fetch(url, init)
  const app = new App(t, cluster.client({ fetch: slow, deadline_ms: 2000, onError() {} }))
  await (await app.open(['look'])).endsWith(app.hf, ['look', 'look!'])
  assert.deepEqual([app.executions, (await app.task(1)).attempt], [1, 1])
})

test("no tool runs after a tool's effects were refused", async (t) => {
  const app = new App(t, cluster.client({ onError() {} }))
  app.execute = ({ task }) => task.effects.items.put('absent', 1, { if_match: 1 })
  const words = Array(1000)
    .fill(['.', () => sleep(20)])
    .flat()
  app.say = () => [...text(...words).slice(0, -1), ...calls('look/2')]
  await app.open(['look'])
  const { status, attempt, error } = await app.task(1)
  assert.deepEqual([status, attempt, error.type, app.executions], ['failed', 1, 'Unstorable', 1])
})

test("a tool that the SDK's timeout has cut off does not run again", async (t) => {
  const app = new App(t, cluster.client({ onError() {} }))
  const limit = new AbortController()
  app.generate = (context) =>
    App.prototype.generate.call(app, context, context.task.attempt === 1 ? { abortSignal: limit.signal } : {})
  app.execute = () => sleep(50).then(() => limit.abort(new DOMException('too slow', 'TimeoutError')))
  const page = await app.open(['look'])
  await page.endsWith(app.hf, ['look', 'look!'])
  assert.equal(app.executions, 1)
  assert.match(plain(callIn(page.lastMessage)).errorText, /may or may not have run/)
})
