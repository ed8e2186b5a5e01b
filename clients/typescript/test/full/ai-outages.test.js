// The workers of docs/ai.md and docs/ai-durable.md, with the SDK's own packages for OpenAI and Anthropic, while their
// provider fails.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { createAnthropic } from '@ai-sdk/anthropic'
import { createOpenAI } from '@ai-sdk/openai'
import * as ai from 'ai'
import * as integration from 'holdfast-client/ai'

import { chunksOf } from '../../dist/esm/ai/turn.js'
import { Page, serve, textOf } from '../lib/ai-chat.js'
import { calls, modelOf, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { emptyClient } from '../lib/integrations.js'
import { evaluate } from '../lib/page.js'
import { PACKAGE, codeOf } from '../lib/project.js'
import { faults, startProvider } from '../lib/provider.js'

const cluster = await Cluster.start({ size: 1 })
const FILES = ['docs/ai.md', 'docs/ai-durable.md'].flatMap((page) => codeOf(join(PACKAGE, page)))
const fileOf = (name) => FILES.find((code) => code.startsWith(`// ${name}\n`))
const MODELS = {
  OpenAI: (baseURL) => createOpenAI({ baseURL, apiKey: 'none' }).chat('mock'),
  Anthropic: (baseURL) => createAnthropic({ baseURL, apiKey: 'none' })('claude-sonnet-4-5'),
}
const ATTEMPTS = 3
const DOWN = faults.status(529, 'Overloaded')

/** Starts the page's worker in a new namespace. `limit_ms` replaces its limit, and `outage_ms` the default. */
async function startApp(t, file, fault, options = {}) {
  const { connect = MODELS.OpenAI, limit_ms = 300_000, outage_ms, tool_ms } = options
  const hf = await emptyClient(cluster, { onError() {} })
  const provider = await startProvider(t, fault)
  const names = { ...ai, ...integration }
  const limited = fileOf('limited.js').replace('300_000', limit_ms)
  const model = evaluate(limited, 'model', hf, { ...names, unlimited: connect(provider.url) })
  const tools = { pay: toolOf(() => ++app.payments && sleep(tool_ms, 'paid')) }
  const streamText = (options) => ai.streamText({ onError() {}, ...options })
  const code = fileOf(file).replace('{ concurrency: 16 }', JSON.stringify({ concurrency: 16, outage_ms }))
  const worker = evaluate(code, 'worker', hf, { ...names, streamText, model, tools })
  t.after(() => worker.close())
  const route = integration.chatHandler(hf, { agent_id: 'assistant', user: () => 'ann', task: { backoff_ms: 1 } })
  const { api } = await serve(route)

  const app = {
    hf,
    provider,
    payments: 0,
    /** A tab. Its `notices` are the arguments of `onOutage`. */
    open(id = hf.newId()) {
      const notices = []
      return Object.assign(new Page({ id, transport: { api, onOutage: (is) => notices.push(is) } }), { notices })
    },
    /** Returns the tab and the finished task. */
    async ask(text) {
      const page = app.open()
      await page.sendMessage({ text })
      const [{ id }] = await hf.tasks.list({ session_id: page.id }).toArray()
      return { page, task: await hf.tasks.wait(id) }
    },
  }
  return app
}

const OUTAGES = {
  'status 529': [DOWN],
  'a cut stream': [faults.cut],
  'a reset connection': [faults.reset],
  'an error in the stream': [faults.inStream({ type: 'server_error', message: 'Sorry' })],
  "Anthropic's status 529": [DOWN, { connect: MODELS.Anthropic }],
  "Anthropic's overload in the stream": [
    faults.inStream({ type: 'overloaded_error', message: 'Overloaded' }),
    { connect: MODELS.Anthropic },
  ],
  'a provider that hangs': [faults.hang, { limit_ms: 1500 }],
}

// Most of the time passes in the delays of waiting tasks.
describe('outages', { concurrency: 12 }, () => {
  for (const file of ['worker.js', 'agent.js']) {
    for (const [name, [fault, options]] of Object.entries(OUTAGES)) {
      test(`${file}: an answer outlasts ${name}, which uses one attempt`, async (t) => {
        const app = await startApp(t, file, ({ number }) => number <= ATTEMPTS && fault, options)
        const { page, task } = await app.ask('hello')
        assert.deepEqual([task.status, task.attempts.map(({ error }) => error.type)], ['succeeded', ['outage']])
        await page.endsWith(app.hf, ['hello', 're: hello'])
      })
    }

    test(`${file}: an outage after a paid tool does not repeat it`, async (t) => {
      const app = await startApp(t, file, ({ hasResult, number }) => hasResult && number <= 1 + ATTEMPTS && DOWN)
      const { page } = await app.ask('pay')
      await page.endsWith(app.hf, ['pay', 're: pay'])
      assert.equal(app.payments, 1)
    })

    test(`${file}: an answer fails after outage_ms, with the provider's message`, async (t) => {
      const app = await startApp(t, file, () => DOWN, { outage_ms: 4000 })
      const { page, task } = await app.ask('hello')
      assert.deepEqual([task.status, task.error.message], ['failed', 'Overloaded'])
      assert(Date.parse(task.attempts.at(-1).started_at) - Date.parse(task.attempts[0].ended_at) >= 4000)
      await until(() => page.error?.message === 'the answer failed' && page.notices.at(-1) !== true)
    })

    test(`${file}: errors that waiting cannot remove fail, while another user's answer waits`, async (t) => {
      const byQuestion = {
        long: faults.status(400, 'maximum context length exceeded'),
        large: faults.status(429, 'Request too large for mock'),
        quota: faults.status(429, 'You exceeded your current quota'),
        odd: faults.status(500),
      }
      const app = await startApp(t, file, ({ question }) => byQuestion[question])
      const odd = app.ask('odd')
      for (const { task } of await Promise.all(['long', 'large', 'quota'].map(app.ask))) {
        assert.equal(task.status, 'failed')
        assert(task.attempts.every(({ error }) => error.type === 'AI_APICallError'))
      }
      await until(() => app.provider.requestsFor('odd').length >= ATTEMPTS)
      assert.equal((await app.ask('healthy')).task.attempt, 1)
      delete byQuestion.odd
      assert.equal((await odd).task.status, 'succeeded')
    })

    test(`${file}: with an outage_ms of 0, a cut connection fails the answer, and is named`, async (t) => {
      const app = await startApp(t, file, () => faults.cut, { outage_ms: 0 })
      const { task } = await app.ask('hello')
      assert.match(task.error.message, /\(UND_ERR_SOCKET: the other side closed the connection\)$/)
      assert.equal(app.provider.requests.length, ATTEMPTS)
    })
  }

  test('a stream that is cut inside a tool call does not run the tool, so the answer waits', async (t) => {
    const app = await startApp(t, 'worker.js', ({ number }) => number <= ATTEMPTS && faults.cut)
    const { task } = await app.ask('pay')
    assert.deepEqual([task.status, app.payments], ['succeeded', 1])
  })

  test('a call that has not begun when its stream breaks is made by the next attempt', async (t) => {
    const broken = [calls('pay')[0], () => sleep(50).then(() => Promise.reject(new TypeError('terminated')))]
    const prompts = []
    const reply = ({ results }) =>
      prompts.push(results.length) === 1 ? broken : results.length ? text('paid') : calls('pay')
    const app = await startApp(t, 'worker.js', undefined, { connect: () => modelOf(reply) })
    const { task } = await app.ask('pay')
    assert.deepEqual([task.status, app.payments, prompts], ['succeeded', 1, [0, 0, 1]])
  })

  test('a tool during which the stream breaks runs once', async (t) => {
    let tries = 0
    async function cutDuringTool() {
      const count = ++tries
      await until(() => app.payments === count)
      throw new TypeError('terminated', { cause: { code: 'UND_ERR_SOCKET' } })
    }
    const connect = () =>
      modelOf(({ results }) => (results.length > 0 ? text('paid') : [...calls('pay'), cutDuringTool]))
    const app = await startApp(t, 'worker.js', undefined, { connect, tool_ms: 3000 })
    const { task } = await app.ask('pay')
    assert.deepEqual([task.status, app.payments], ['succeeded', 1])
  })

  test("the limit of a model call does not include the call's tools", async (t) => {
    const app = await startApp(t, 'worker.js', () => undefined, { limit_ms: 3000, tool_ms: 4000 })
    const { task } = await app.ask('pay')
    assert.deepEqual([task.status, app.payments], ['succeeded', 1])
  })

  test('a page is told of the wait, also after a reload, and can stop it', async (t) => {
    const app = await startApp(t, 'worker.js', () => DOWN)
    const [patient, stopping] = [app.open(), app.open()]
    const sent = [patient.sendMessage({ text: 'patient' }), stopping.sendMessage({ text: 'stopping' })]
    await until(() => app.provider.requestsFor('patient').length >= ATTEMPTS)
    const reloaded = app.open(patient.id)
    sent.push(reloaded.resumeStream())
    await until(() => [patient, stopping, reloaded].every(({ notices }) => notices.length > 0))

    await until(() => ['submitted', 'streaming'].includes(stopping.status))
    await stopping.stop()
    await until(async () => (await app.hf.tasks.list({ status: 'cancelled' }).toArray()).length === 1)
    app.provider.fault = () => undefined
    await until(() => textOf(reloaded.lastMessage) === 're: patient')
    for (const page of [patient, reloaded]) await page.endsWith(app.hf, ['patient', 're: patient'])
    await Promise.all(sent)
    for (const { notices } of [patient, stopping, reloaded]) assert.deepEqual(notices, [true, false])
  })
})

const draft = (id, ...parts) => ({ type: 'draft', id, from: 0, parts })
const start = { type: 'start', messageId: 't' }
const callOf = (toolCallId) => ({ type: 'tool-input-available', toolCallId, toolName: 'pay', input: {} })
const waits = { type: 'task', task: { id: 't', status: 'queued', error: { type: 'outage' } } }

/** Returns the chunks that a page gets before it begins again, and the last frame that it has read by then. */
async function untilObsolete(frames, beforeFrame = () => {}) {
  let last
  async function* send() {
    for (last of frames) {
      beforeFrame()
      yield last
    }
    await new Promise(() => {})
  }
  const [chunks, received] = [chunksOf({ task_id: 't', after_seq: 0 }, false, send(), undefined, [], () => {}), []]
  let next
  while (!(next = await chunks.next()).done) received.push(next.value)
  assert.deepEqual(next.value, { type: 'obsolete' })
  return [received, last]
}

test('a page keeps the answer so far through short tries of a waiting task, and follows one that goes on', async () => {
  const chunks = [start, callOf('c')]
  const tries = ['first', 'second', 'third'].flatMap((id) => [draft(id, ...chunks), draft(id), waits])
  assert.deepEqual(await untilObsolete([...tries, draft('lasting', start)]), [chunks, draft('lasting', start)])
})

test('a page keeps the answer so far while a try replays its calls', async (t) => {
  let clock_ms = performance.now()
  t.mock.method(performance, 'now', () => clock_ms)
  const chunks = [start, ...['a', 'b', 'c', 'new 1', 'new 2', 'new 3'].map(callOf)]
  const shown = chunks.slice(0, 4)
  const slow = chunks.map((chunk, from) => ({ ...draft('slow', chunk), from }))
  const frames = [draft('first', ...shown), draft('first'), waits, ...slow]
  assert.deepEqual(await untilObsolete(frames, () => (clock_ms += 600)), [shown, slow.at(-2)])
})
