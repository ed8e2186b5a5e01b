// Streams that end early, in this process and from an agent in another, and the hook that recognizes the former.
import assert from 'node:assert/strict'
import { json } from 'node:stream/consumers'
import { describe, test } from 'node:test'

import { anthropic } from '@ai-sdk/anthropic'
import * as ai from 'ai'
import { answerWith, durable } from 'holdfast-client/ai'

import { causeIn, isTruncated, observe } from '../../dist/esm/ai/sdk-hooks.js'
import { outageOf } from '../../dist/esm/causes.js'
import { App, callIn, decide, never } from '../lib/ai-app.js'
import { textOf } from '../lib/ai-chat.js'
import { calls, modelOf, overloaded, text, toolOf } from '../lib/ai-model.js'
import { listen } from '../lib/ai-server.js'
import { Cluster, until } from '../lib/cluster.js'
import { gate } from '../lib/integrations.js'
import { testOf } from '../lib/variants.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })

const ended = (parts, finish) => [...parts.slice(0, -1), ...(finish ? [{ ...parts.at(-1), ...finish }] : [])]
const OTHER = { finishReason: { unified: 'other' } }
const USAGE = { usage: { inputTokens: {}, outputTokens: { total: 1 } } }

const WAYS = {
  directly: (result) => result.toUIMessageStream(),
  merged: (result) => ai.createUIMessageStream({ execute: ({ writer }) => writer.merge(result.toUIMessageStream()) }),
  async *copied(result) {
    for await (const chunk of result.toUIMessageStream()) yield { ...chunk }
  },
  durably: (result) => result.toUIMessageStream(),
  ...(ai.toUIMessageStream && { 'without the method': ({ stream }) => ai.toUIMessageStream({ stream }) }),
}

/** Its worker waits through outages, as by default. */
async function patientApp(t) {
  const app = Object.assign(new App(t, hf), { outage_ms: undefined })
  await app.worker.close()
  app.startWorker()
  return app
}

async function appFor(t, way, optionsOf) {
  const app = await patientApp(t)
  app.answer = async ({ task, messages, signal }, reply, tools) => {
    const settings = { model: modelOf(reply), tools }
    const result = ai.streamText({
      ...(way === 'durably' ? durable(task, settings) : settings),
      messages: await ai.convertToModelMessages(messages),
      stopWhen: ai.stepCountIs(5),
      abortSignal: signal,
      onError() {},
      ...optionsOf?.(signal),
    })
    return WAYS[way](result)
  }
  return app
}

for (const way of Object.keys(WAYS)) {
  const test = testOf(way, Object.keys(WAYS))

  for (const [name, finish] of Object.entries({
    'no finish part': undefined,
    'no reason and no usage': OTHER,
    ...(ai.toUIMessageStream && { 'the reason interrupted': { finishReason: { unified: 'interrupted' } } }),
    "Google's usage": { ...OTHER, ...USAGE, providerMetadata: { google: {} } },
  })) {
    test(`${way}: a response with ${name} is repeated, but its tool is not`, async (t) => {
      const app = await appFor(t, way)
      app.say = () => (app.prompts.length === 2 ? ended(text('Do'), finish) : text('Done'))
      await (await app.open(['look'])).endsWith(hf, ['look', 'Done'])
      assert.equal(app.executions, 1)
    })
  }

  test(`${way}: a usage or a raw reason ends a response`, async (t) => {
    for (const finish of [{ ...OTHER, ...USAGE }, { finishReason: { unified: 'other', raw: 'odd' } }]) {
      const app = await appFor(t, way)
      app.say = () => ended(text('Done'), finish)
      await (await app.open(['Hi'])).endsWith(hf, ['Hi', 'Done'])
      assert.equal(app.prompts.length, 1)
    }
  })

  test(`${way}: responses that always end early fail the task after three calls`, async (t) => {
    const app = await appFor(t, way)
    app.say = () => ended(text('Do'), OTHER)
    const page = await app.open(['Hi'])
    const { status, error } = await app.task(1)
    assert.deepEqual([status, app.prompts.length, (await page.log(hf)).length], ['failed', 3, 1])
    assert.match(error.message, /ended before its response was complete/)
  })
}

const TELEMETRY = {
  "the worker's": undefined,
  "the application's": { integrations: [{ onStart() {} }] },
  no: { isEnabled: false, integrations: [] },
}

for (const [whose, experimental_telemetry] of Object.entries(TELEMETRY)) {
  test(`with ${whose} telemetry, a tool does not run again after a time limit has ended its stream`, async (t) => {
    let limit
    const app = await appFor(t, 'directly', (signal) => {
      limit = new AbortController()
      return { experimental_telemetry, abortSignal: AbortSignal.any([signal, limit.signal]) }
    })
    const page = await app.open()
    app.execute = async () => {
      await until(() => callIn(page.lastMessage))
      limit.abort(new DOMException('the time is up', 'TimeoutError'))
    }
    await page.sendMessage({ text: 'look' })
    await page.endsWith(hf, ['look', 'look!'])
    assert.equal(app.executions, 1)
  })

  test(`with ${whose} telemetry, a tool runs once if the response breaks before it has begun`, async (t) => {
    const app = await appFor(t, 'directly', () => ({ experimental_telemetry }))
    const page = await app.open()
    const breaks = () => until(() => callIn(page.lastMessage)).then(() => Promise.reject(new Error('reset')))
    app.call = (name) => (app.prompts.length === 1 ? ended(calls(name)).concat(breaks) : calls(name))
    await page.sendMessage({ text: 'look' })
    await page.endsWith(hf, ['look', 'look!'])
    assert.deepEqual([app.executions, callIn(page.lastMessage).output], [1, 'receipt'])
  })
}

if (ai.toUIMessageStream) {
  test("without the method, a usage ends a response, whatever happens to another chat's", async (t) => {
    const [whole, cut] = [await appFor(t, 'without the method'), await appFor(t, 'without the method')]
    const finishReason = { unified: 'interrupted' }
    cut.say = () => ended(text('Do'), { finishReason })
    const meanwhile = async () => assert.equal((await cut.open(['Hi']).then(() => cut.task(1))).status, 'failed')
    whole.say = () => ended(text('Done', meanwhile), { finishReason, ...USAGE })
    await (await whole.open(['Hi'])).endsWith(hf, ['Hi', 'Done'])
    assert.equal(whole.prompts.length, 1)
  })

  test('the next attempt knows of a tool that was running beside a step that has failed', async (t) => {
    const failed = gate()
    const look = toolOf(() => ++app.executions && failed, { providerOptions: { anthropic: { async: true } } })
    const app = await appFor(t, 'directly', () => ({ tools: { look, wait: anthropic.tools.wait_20261101() } }))
    t.after(() => failed.open())
    app.say = () => (app.prompts.length === 2 ? [overloaded()] : text('Done'))
    await app.open(['look'])
    await app.task(1)
    const { lastMessage } = await app.open()
    assert.deepEqual([textOf(lastMessage), app.executions, callIn(lastMessage).state], ['Done', 1, 'output-error'])
  })
}

describe('what the client uses of the SDK, although it is not documented', () => {
  const changed = (what, file) => `this version of the AI SDK has changed ${what}: adapt src/ai/${file}`

  /** Runs a loop with a tool as an attempt of a worker, and returns its chunks. */
  function observed(reply, options) {
    return observe(async (responses) => {
      const tools = { look: toolOf(() => 1), pay: toolOf(() => 1, { needsApproval: true }) }
      const result = ai.streamText({ model: modelOf(reply), tools, prompt: 'Hi', onError() {}, ...options })
      const [stream, chunks] = [result.toUIMessageStream(), []]
      for await (const chunk of stream) chunks.push(chunk)
      return { responses, stream, chunkOf: (wanted) => chunks.find(({ type }) => type === wanted) }
    })
  }

  test("the method toUIMessageStream() can be patched, and its messageMetadata sees each of a step's parts", async () => {
    const error = overloaded()
    const { stream, chunkOf } = await observed(() => [error, ...ended(text('Do'), OTHER)])
    const message = changed('the method toUIMessageStream()', 'sdk-hooks.ts')
    assert.deepEqual([causeIn(stream), typeof isTruncated(chunkOf('finish-step'))], [error.error, 'boolean'], message)
  })

  test("the global integrations get a step's end, and a tool's start with the input of its chunk", async (t) => {
    const message = changed('AI_SDK_TELEMETRY_INTEGRATIONS', 'sdk-hooks.ts')
    const { responses } = await observed(() => ended(text('Do'), OTHER))
    assert.ok(responses.isEarlyEnd('other'), message)
    const integration = globalThis.AI_SDK_TELEMETRY_INTEGRATIONS.at(-1)
    const hooks = ['onToolCallStart', 'onToolExecutionStart'].map((name) => t.mock.method(integration, name).mock)
    const { chunkOf } = await observed(() => calls('look'))
    const [{ toolCall } = {}] = hooks.flatMap(({ calls }) => calls[0]?.arguments ?? [])
    assert.equal(toolCall?.input, chunkOf('tool-input-available').input, message)
  })

  test('_internal.generateId names an approval request', async () => {
    const { chunkOf } = await observed(() => calls('pay'), { _internal: { generateId: () => 'chosen' } })
    assert.equal(chunkOf('tool-approval-request').approvalId, 'chosen', changed('_internal.generateId', 'durable.ts'))
  })

  if (ai.toUIMessageStream) {
    test('a tool that calls tools has the member experimental_toolCaller', () => {
      const definition = { type: 'local', bind() {} }
      const { experimental_toolCaller } = ai.experimental_toolCaller(toolOf(), definition)
      assert.equal(experimental_toolCaller, definition, changed('experimental_toolCaller', 'loop.ts'))
    })
  }
})

describe('toUIMessageStream() in the process of a worker', () => {
  async function resultOf(t, parts) {
    await new App(t, hf).open(['Hi']) // This installs the hook.
    return ai.streamText({ model: modelOf(() => parts), prompt: 'Hi', onError() {} })
  }

  test('yields the same chunks to a loop and to a reader', async (t) => {
    const result = await resultOf(t, text('Hi'))
    const [looped, read] = [[], []]
    for await (const { type } of result.toUIMessageStream()) looped.push(type)
    await result.toUIMessageStream().pipeTo(new WritableStream({ write: ({ type }) => void read.push(type) }))
    const types = ['start', 'start-step', 'text-start', 'text-delta', 'text-end', 'finish-step', 'finish']
    assert.deepEqual([looped, read], [types, types])
  })

  test('ends when a loop is left or a reader cancels, although the model continues', async (t) => {
    const result = await resultOf(t, text('Hi', never))
    const [left, cancelled] = [result.toUIMessageStream(), result.toUIMessageStream().getReader()]
    for await (const { type } of left) if (type === 'text-delta') break
    assert.deepEqual([left.locked, (await left.getReader().read()).done], [false, true])
    await cancelled.read()
    await cancelled.cancel()
    assert.equal((await cancelled.read()).done, true)
  })

  test("passes on a stream's error", async (t) => {
    const result = await resultOf(
      t,
      text('Hi', () => Promise.reject(new Error('reset'))),
    )
    const errors = []
    const write = ({ errorText }) => void (errorText && errors.push(errorText))
    const chunks = result.toUIMessageStream({ onError: ({ message }) => message })
    await chunks.pipeTo(new WritableStream({ write })).catch(({ message }) => errors.push(message))
    assert.deepEqual(errors, ['reset'])
  })
})

describe('an agent in another process', { concurrency: true }, () => {
  const BREAK = Symbol('closes the connection')
  const START = [{ type: 'start' }, { type: 'start-step' }]
  const END = [{ type: 'finish-step' }, { type: 'finish' }]
  const CALL = { type: 'tool-input-available', toolCallId: 'c', toolName: 'pay', input: {} }
  const said = (delta) =>
    ['start', 'delta', 'end'].map((type) => ({ type: `text-${type}`, id: 't', ...(type === 'delta' && { delta }) }))
  const DONE = [...START, ...said('Done'), ...END]

  /** The agent sends one of the `responses` for each request, and then `DONE`. A function among them is awaited. */
  async function remoteApp(t, ...responses) {
    const app = await patientApp(t)
    const api = await listen(t, async (req, res) => {
      app.prompts.push((await json(req)).messages)
      res.writeHead(200, { 'content-type': 'text/event-stream' })
      for (const chunk of responses.shift() ?? DONE) {
        if (chunk === BREAK) return res.destroy()
        if (typeof chunk === 'function') await chunk()
        else res.write(`data: ${JSON.stringify(chunk)}\n\n`)
      }
      return res.end()
    })
    const agent = new ai.DefaultChatTransport({ api })
    app.generate = ({ messages, signal }) => agent.sendMessages({ chatId: app.id, messages, abortSignal: signal })
    return app
  }

  const failuresOf = async (app, number = 1) =>
    (await hf.tasks.get((await app.task(number)).id)).attempts.map(({ error }) => error.type)

  for (const [errorText, type] of Object.entries({
    "status_code: 503, model_name: mock, body: {'message': 'Unavailable'}": 'outage',
    'Error code: 429 - slow down': 'outage',
    'Connection error.': 'outage',
    'Request timed out.': 'outage',
    'Error code: 429 - insufficient_quota': 'Fail',
    'status_code: 400, model_name: mock': 'Fail',
    'status_code: 5031': 'Fail',
    'the tool got status_code: 503': 'Fail',
  })) {
    test(`the text "${errorText}" ends the attempt as ${type}`, async (t) => {
      const app = await remoteApp(t, [START[0], { type: 'error', errorText }])
      await (await app.open(['Hi'])).endsWith(hf, ['Hi', 'Done'])
      assert.deepEqual(await failuresOf(app), [type])
    })
  }

  test('an outage inside a step counts as a broken stream, whose delays grow', async (t) => {
    const error = { type: 'error', errorText: 'Connection error.' }
    const app = await remoteApp(t, [START[0], error], [...START, error])
    const marks = []
    const handler = answerWith((context) => app.generate(context))
    await app.worker.close()
    app.worker = hf.worker(app.id, (task) =>
      handler(task).catch((error) => {
        marks.push(outageOf(error).isBroken)
        throw error
      }),
    )
    await (await app.open(['Hi'])).endsWith(hf, ['Hi', 'Done'])
    assert.deepEqual(marks, [false, true])
  })

  for (const [name, chunks] of Object.entries({
    'at once': [],
    'after its start': [START[0]],
    'in a step': [...START, ...said('Do')],
    'after a step with a tool': [...START, CALL, { type: 'tool-output-available', toolCallId: 'c', output: 1 }, END[0]],
  })) {
    test(`a stream that ends ${name} is not the answer`, async (t) => {
      const app = await remoteApp(t, chunks)
      await (await app.open(['Hi'])).endsWith(hf, ['Hi', 'Done'])
    })
  }

  for (const [name, end] of Object.entries({ breaks: [BREAK], ends: [] })) {
    test(`the next attempt knows of a call during which the stream ${name}`, async (t) => {
      const app = await remoteApp(t, [...START, CALL, () => until(() => callIn(page.lastMessage)), ...end])
      const page = await app.open()
      await page.sendMessage({ text: 'Hi' })
      await page.endsWith(hf, ['Hi', 'Done'])
      assert.match(callIn(app.prompts[1][1]).errorText, /may or may not have run/)
      assert.notEqual((await failuresOf(app))[0], 'outage')
    })

    test(`an approval is not sent again if the stream ${name} while its tool runs`, async (t) => {
      const request = { type: 'tool-approval-request', toolCallId: 'c', approvalId: 'a' }
      const working = [
        START[0],
        ...said('Paying. '),
        () => until(() => textOf(page.lastMessage).includes('Paying')),
        ...end,
      ]
      const app = await remoteApp(t, [...START, CALL, request, ...END], working)
      const page = await app.open(['Hi'])
      await decide(page, true)
      await app.task(2)
      assert.deepEqual(
        app.prompts.slice(1).map((messages) => callIn(messages[1]).state),
        ['approval-responded', 'output-error'],
      )
    })
  }
})
