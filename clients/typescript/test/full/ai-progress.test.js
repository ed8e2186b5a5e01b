// What holdfast-client/ai stores while an answer runs, so that no later attempt repeats a tool.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { stepCountIs } from 'ai'
import { answerWith } from 'holdfast-client/ai'

import { Assembly } from '../../dist/esm/ai/assembly.js'
import { fitted } from '../../dist/esm/ai/fitting.js'
import { assemble } from '../../dist/esm/ai/messages.js'
import { forModel } from '../../dist/esm/ai/unfinished.js'
import { App, callIn, decide, never } from '../lib/ai-app.js'
import { plain, textOf } from '../lib/ai-chat.js'
import { answer, calls, httpError, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { emptyClient, erase, gate, recordInto } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const RESULT_BYTES = 10_000
const MIB = 1024 * 1024
const REMOVED = 'The tool has run. Its output was removed, because the answer exceeds 4 MiB.'
const outputOf = (id) => id.padEnd(RESULT_BYTES, '.')
const outputsIn = (message) => message.parts.flatMap(({ output }) => output ?? [])

/** Its model calls `count` tools, one in each step, and then says "Done". It waits for each result to be stored. */
class LongApp extends App {
  requests = []
  outputOf = outputOf
  /** The ids of the calls that have run. */
  executed = []
  say = () => text('Done')
  beforeCall = () => {}

  static async start(t, count, options) {
    const [requests, errors] = [[], []]
    const hf = await emptyClient(cluster, { onError: ({ message }) => errors.push(message), ...recordInto(requests) })
    return Object.assign(new LongApp(t, hf, options), { requests, errors, count })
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
      return this.outputOf(toolCallId)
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

test('the next attempt shows the whole input of a call whose output does not fit into the drafts', async (t) => {
  const app = await LongApp.start(t, 3)
  app.outputOf = (id) => (id === 'look/1' ? 'x'.repeat(800 * 1024) : 'small')
  const [page, end] = [await app.loseWorker(), gate()]
  app.say = () => text('Done', () => end)
  app.startWorker()
  await page.shows('Done')
  const states = page.lastMessage.parts.filter(({ toolCallId }) => toolCallId).map(({ state }) => state)
  end.open()
  assert.deepEqual(states, ['output-available', 'input-available', 'output-available'])
  await page.endsWith(app.hf, ['Go', 'Done'])
})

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

test('an answer above 4 MiB keeps its report and its newest outputs, and the worker warns once', async (t) => {
  const app = await LongApp.start(t, 6)
  app.outputOf = (id) => id.padEnd(id === 'look/0' ? 1000 : 0.9 * MIB, '.')
  const page = await app.open(['Go'])
  await page.endsWith(app.hf, ['Go', 'Done'])
  const ends = page.lastMessage.parts.flatMap(({ output, errorText }) => errorText ?? output?.slice(0, 6) ?? [])
  assert.deepEqual(ends, ['look/0', REMOVED, REMOVED, 'look/3', 'look/4', 'look/5'])
  assert.equal(app.executed.length, 6)
  const { id } = await app.task(1)
  assert.deepEqual(app.errors, [`the answer of task ${id} exceeds 4 MiB, so 2 of its tool outputs are not stored`])
})

const callWith = (output, fields) => ({ type: 'tool-look', toolCallId: 'a', state: 'output-available', output, ...fields })

test('a message loses outputs only beyond its limit, and only those above 1 KiB', () => {
  const parts = [1022, 1023, 0].map((length) => callWith('x'.repeat(length)))
  const message = { id: 'm', role: 'assistant', parts }
  parts[2].output = 'x'.repeat(4 * MIB - 2048 - JSON.stringify(message).length)
  assert.equal(fitted(message, 0).message, message)
  const { message: short, removed } = fitted(message, 1)
  assert.deepEqual([short.parts.map(({ errorText }) => errorText), removed], [[undefined, REMOVED, REMOVED], 2])
})

test('an answer just below 4 MiB leaves room for the deletion of its further parts', async (t) => {
  const app = await LongApp.start(t, 4)
  const page = await app.loseWorker()
  const [{ key }] = await app.furtherParts()
  await app.hf.transaction((tx) => {
    for (let i = 1; i < 100; i++) tx.items.put(key.slice(0, -3) + `${i}`.padStart(3, '0'), { parts: [[0, 8]] })
  })
  app.count = 5
  app.outputOf = () => 'x'.repeat(4 * MIB - 4 * RESULT_BYTES - 4096)
  app.startWorker()
  assert.equal((await app.task(1)).status, 'succeeded')
  await page.endsWith(app.hf, ['Go', 'Done'])
})

test("the model gets neither a provider's call whose output was removed, nor references to its response", () => {
  const named = (itemId) => ({ providerMetadata: { openai: { itemId } } })
  const lost = callWith(undefined, { providerExecuted: true, state: 'output-error', errorText: REMOVED })
  const stepWith = (call) => [
    { type: 'step-start' },
    { type: 'reasoning', text: '', ...named('r') },
    call,
    { type: 'text', text: 'Found', ...named('t') },
  ]
  const whole = stepWith(callWith('found', { providerExecuted: true }))
  const { parts } = forModel({ parts: [...stepWith(lost), ...whole] }, { isIncomplete: false, isLast: false })
  assert.deepEqual(parts, [{ type: 'step-start' }, { type: 'text', text: 'Found', ...named(null) }, ...whole])
})

test('a message that is built piece by piece equals the one that the SDK builds at once', async () => {
  let seed = 1
  const random = (below) => (seed = (seed * 48271) % 0x7fffffff) % below
  const chunks = []
  for (let step = 0; step < 12; step++) {
    const [toolCallId, late] = [`call ${random(3)}`, `late ${step}`]
    const others = [
      { type: 'data-status', id: `status ${random(2)}`, data: step },
      { type: 'message-metadata', messageMetadata: { [random(2)]: step } },
      { type: 'tool-input-available', toolCallId: late, toolName: 'slow', input: {} },
      ...(step > 0 ? [{ type: 'tool-output-available', toolCallId: `late ${step - 1}`, output: step }] : []),
    ]
    chunks.push(
      { type: 'start-step' },
      ...(step === 6 ? [{ type: 'data-dropped', data: 0 }, { type: 'reset-step' }] : []),
      { type: 'text-start', id: 't' },
      { type: 'tool-input-start', toolCallId, toolName: 'look' },
      ...others,
      { type: 'text-delta', id: 't', delta: `${step}` },
      { type: 'tool-input-delta', toolCallId, inputTextDelta: '{}' },
      { type: 'text-end', id: 't' },
      { type: 'tool-input-available', toolCallId, toolName: 'look', input: {} },
      { type: 'tool-output-available', toolCallId, output: step },
      { type: 'finish-step', runningToolResults: [{ toolCallId: `late ${Math.max(step - 1, 0)}` }] },
    )
  }
  const [start, arrived] = [{ id: 'm', role: 'assistant', parts: [] }, []]
  const assembly = new Assembly(start, arrived, 0)
  let last
  while (arrived.length < chunks.length) {
    arrived.push(...chunks.slice(arrived.length, arrived.length + 1 + random(8)))
    last = await assembly.message(arrived.length - random(3))
    assert.deepEqual(plain(last), plain((await assemble(start, structuredClone(arrived))).message))
  }
  assert.equal((await assembly.message(chunks.length)).parts[1], last.parts[1], 'an old part was built again')
})

test('with `last`, each attempt reads and gets the same end of a long chat, from a question on', async (t) => {
  const requests = []
  const app = new App(t, await emptyClient(cluster, { onError() {}, ...recordInto(requests) }))
  const old = Array.from({ length: 40 }, (_, i) => ({
    type: 'message',
    data: { id: `${i}`, role: i % 2 ? 'assistant' : 'user', parts: [{ type: 'text', text: `${i}` }] },
  }))
  await app.hf.sessions.append(app.id, old, { create: { user_id: 'ann' } })
  const page = await app.open()
  const given = []
  async function ask(last, question) {
    await app.worker.close()
    const generate = (context) => (given.push(context.messages.map(textOf)), app.generate(context))
    app.worker = app.hf.worker(app.id, answerWith(generate, { last }))
    given.length = requests.length = 0
    await page.sendMessage({ text: question })
  }

  app.say = () => (app.prompts.length === 2 ? text(overloaded()) : text('Done'))
  await ask(3, 'look')
  assert.deepEqual(given, [
    ['38', '39', 'look'],
    ['38', '39', 'look', ''],
  ])
  await ask(4, 'Next')
  assert.deepEqual(given, [['look', 'Done', 'Next']])
  const limits = requests.flatMap(({ url }) => /events\?.*order=desc.*limit=(\d+)/.exec(url)?.[1] ?? [])
  assert.ok(limits.includes('4') && !limits.includes('8'), `the pages have ${limits} events`)
  await ask(1, 'pay')
  await decide(page, true)
  await until(() => given.length === 2)
  assert.deepEqual(given, [['pay'], ['pay', '']])
  await page.shows('Done')
  assert.throws(() => answerWith(never, { last: 0 }), /options.last/)
})
