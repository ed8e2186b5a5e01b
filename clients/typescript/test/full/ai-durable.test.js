// durable() of holdfast-client/ai, in plain handlers and in chats.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import {
  Output,
  convertToModelMessages,
  createUIMessageStream,
  customProvider,
  generateText,
  jsonSchema,
  stepCountIs,
  streamText,
} from 'ai'
import { durable, stepOf } from 'holdfast-client/ai'
import ts from '@typescript/typescript6'

import { Log } from '../../dist/esm/ai/log.js'
import { App, callIn, decide, never } from '../lib/ai-app.js'
import { Page, plain } from '../lib/ai-chat.js'
import { calls, httpError, modelOf, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { gate } from '../lib/integrations.js'
import { importRelease } from '../lib/releases.js'
import { DAY, finish, finishWithKills, recordsOf, start, suspended } from '../lib/steps.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client()
const LOOP = { stopWhen: stepCountIs(10), onError() {} }

const stream = (task, reply, tools) =>
  streamText({ ...durable(task, { model: modelOf(reply), tools }), ...LOOP, prompt: 'Go' })

class DurableApp extends App {
  async answer({ task, messages, signal }, reply, tools) {
    await this.before?.(task)
    return streamText({
      ...durable({ ...task }, { model: modelOf(reply), tools }),
      ...LOOP,
      messages: await convertToModelMessages(messages, { ignoreIncompleteToolCalls: true }),
      abortSignal: signal,
    }).toUIMessageStream()
  }
}

test('a kill at model call 20 of 25 costs 26 calls and 24 tool executions', async () => {
  const [task, notes] = await finishWithKills(cluster, 'agent', {}, (_, notes) => notes.length === 39)
  const count = (name) => notes.filter((note) => note === name).length
  assert.deepEqual([task.result, count('model'), count('tool')], ['Done', 26, 24])
})

const [call, end] = calls('look')
const failures = {
  'an error part': () => [call, overloaded(), end],
  'a broken stream': () => [call, () => Promise.reject(new Error('connection reset'))],
  'an unfinished stream': () => [call],
  'a finish without a reason': () => [call, { ...end, finishReason: { unified: 'other' } }],
  'status 503': () => Promise.reject(httpError(503)),
}
for (const [name, failure] of Object.entries(failures)) {
  test(`${name} executes no tool, and fails the task after three calls`, async (t) => {
    let [failed, executions] = [0, 0]
    const reply = ({ results }) => (results.length === 0 ? [call, end] : ++failed && failure())
    const handler = (task) => stream(task, reply, { look: toolOf(() => ++executions) }).text
    const task = await finish(t, hf, handler, {}, { outage_ms: 0 })
    assert.deepEqual([task.status, failed, executions], ['failed', 3, 1])
    assert.deepEqual(await recordsOf(hf, task.id), ['model/1 done', 'tool/1/look done'])
  })
}

for (const [name, [settingsOf, type]] of Object.entries({
  'a tool that is no step': [(task, model, tools) => ({ ...durable(task, { model }), tools }), 'AI_APICallError'],
  'a tool of another loop': [
    (task, model, tools) => {
      const second = durable(task, { model, name: 'second' })
      return { ...durable(task, { model, tools }), prepareStep: ({ stepNumber }) => (stepNumber ? second : {}) }
    },
    'outage',
  ],
})) {
  test(`status 503 after ${name} ends the attempt as ${type}`, async (t) => {
    const app = Object.assign(new App(t, cluster.client({ onError() {} })), { outage_ms: undefined })
    await app.worker.close()
    app.startWorker()
    app.answer = ({ task, signal }, reply, tools) =>
      streamText({
        ...settingsOf(task, modelOf(reply), tools),
        ...LOOP,
        prompt: 'look',
        abortSignal: signal,
      }).toUIMessageStream()
    app.say = () => (type === 'outage' && app.prompts.length > 2 ? text('Done') : Promise.reject(httpError(503)))
    await app.open(['look'])
    const { attempts } = await hf.tasks.get((await app.task(1)).id)
    const expected = type === 'outage' ? [1, [type]] : [3, [type, type, type]]
    assert.deepEqual([app.executions, attempts.map(({ error }) => error.type)], expected)
  })
}

test('status 400 is final, and Retry-After delays the next attempt', async (t) => {
  const failing = (error) => (task) => stream(task, () => Promise.reject(error)).text
  const { error, attempt } = await finish(t, hf, failing(httpError(400)))
  assert.deepEqual([error, attempt], [{ type: 'AI_APICallError', message: 'status 400' }, 1])
  const id = await start(t, hf, failing(httpError(429, { 'retry-after': '50' })))
  const task = await until(() => hf.tasks.get(id).then((task) => task.error && task))
  assert.ok(Date.parse(task.run_at) - Date.parse(task.created_at) >= 50_000)
})

test("a replay has the same outputs and errors, and only a successful tool's effects commit", async (t) => {
  const output = { at: new Date(5), bytes: Uint8Array.of(1), tagged: { $holdfast: 'date', value: 'text' } }
  const [runs, preliminary] = [[], []]
  const reply = ({ results }) => (results.length ? text('Do', 'ne') : calls('look', 'look', 'fail/é', 'count'))
  const { id, result } = await finish(t, hf, async (task) => {
    const add = (options, amount) => stepOf(options).effects.items.add(task.id, amount)
    const answer = stream(task, reply, {
      look: toolOf((_, options) => {
        add(options, 1)
        return output
      }),
      fail: toolOf((_, options) => {
        add(options, 10)
        throw new RangeError('no')
      }),
      count: toolOf(async function* () {
        yield* [1, 2]
      }),
    })
    const seen = {}
    for await (const part of answer.fullStream) {
      if (part.preliminary) preliminary.push(part.output)
      else if (/^tool-(result|error)/.test(part.type)) seen[part.toolName] = part.output ?? String(part.error)
    }
    runs.push(seen)
    await task.sleep('pause', 1)
    return answer.text
  })
  assert.deepEqual(runs, Array(2).fill({ look: output, fail: 'RangeError: no', count: 2 }))
  assert.deepEqual([result, preliminary[0], (await hf.items.get(id)).value], ['Done', 1, 2])
  const [{ value }] = await hf.tasks.steps(id, { kind: 'step', name: 'model/2', values: true }).toArray()
  const notes = { $question: '6cc8519b91584e8bd4', $errors: ['fail/é'] }
  assert.deepEqual(value, [...text('Done').slice(0, -1), { ...text().at(-1), ...notes }])
  assert.throws(() => stepOf({ toolCallId: 'look' }), { argument: 'options' })
})

test('generateText works with named loops and model ids, and stores no request', async (t) => {
  let count = 0
  const doGenerate = async () => ({
    ...text().at(-1),
    content: [{ type: 'text', text: `answer ${++count}` }],
    warnings: [],
    request: { body: 'private' },
    response: { timestamp: new Date(5), headers: { cookie: 'private' } },
  })
  globalThis.AI_SDK_DEFAULT_PROVIDER = customProvider({ languageModels: { small: { ...modelOf(), doGenerate } } })
  t.after(() => delete globalThis.AI_SDK_DEFAULT_PROVIDER)
  const { id, result } = await finish(t, hf, async (task) => {
    const ask = (name) => generateText({ ...durable(task, { model: 'small', name }), prompt: 'private' })
    const answers = [await ask(), await ask('review')]
    await task.sleep('pause', 1)
    return answers.map(({ text, response }) => `${text} at ${response.timestamp.getTime()}`)
  })
  assert.deepEqual(result, ['answer 1 at 5', 'answer 2 at 5'])
  assert.deepEqual(await recordsOf(hf, id), ['model/1 done', 'review/model/1 done', 'pause timed_out'])
  assert.doesNotMatch(JSON.stringify(await hf.tasks.steps(id, { values: true }).toArray()), /private/)
})

test('a wait inside a tool fails the task, although the SDK swallows the exception', async (t) => {
  const handler = (task) => stream(task, () => [call, end], { look: toolOf(() => task.waitFor('go', DAY)) }).text
  assert.match((await finish(t, hf, handler)).error.message, /wait "go" was used inside step "tool\/1\/look"/)
})

/** Waits for the event of the chat's partial message. */
const partialOf = (app) =>
  until(async () => (await hf.sessions.events(app.id).toArray()).find(({ type }) => type === 'partial_message'))

for (const tool of ['look', 'pay']) {
  async function use(app) {
    const page = await app.open([tool])
    if (tool === 'pay') await decide(page, true)
    return [page, await app.task(tool === 'pay' ? 2 : 1)]
  }
  const callCount = (page) => page.lastMessage.parts.filter((part) => part.toolCallId).length

  test(`${tool} executes once although the model fails, and only the first attempt stores its result`, async (t) => {
    const app = new DurableApp(t, hf)
    const ids = new Set()
    app.say = async () => {
      ids.add((await partialOf(app)).id)
      return app.prompts.length < 4 ? text('Wro', overloaded()) : text('Done')
    }
    const [page, { id }] = await use(app)
    await page.endsWith(hf, [tool, 'Done'])
    assert.deepEqual([app.executions, callCount(page), ids.size], [1, 1, 1])
    assert.deepEqual(plain(app.prompts[3]), plain(app.prompts[1]))
    assert.match((await recordsOf(hf, id)).join(), tool === 'pay' ? /^tool\/0\// : /^model\/1 done,tool\/1\//)
  })

  test(`a failed answer keeps the output of ${tool}, and its retry does not repeat it`, async (t) => {
    const app = new DurableApp(t, hf)
    app.say = () => Promise.reject(httpError(400))
    const [, { id }] = await use(app)
    const failed = await app.open()
    assert.deepEqual([failed.error.message, callIn(failed.lastMessage).output], ['the answer failed', 'receipt'])
    app.say = () => text('Done')
    await hf.tasks.retry(id)
    const page = await app.open()
    await page.endsWith(hf, [tool, 'Done'])
    assert.deepEqual([app.executions, callCount(page)], [1, 1])
  })
}

/** An app whose model is down after `count` results, and asks for a pause of a minute. Returns it and its page. */
async function waitAfterTools(t, count = 1, execute = () => 'receipt') {
  const app = Object.assign(new DurableApp(t, cluster.client({ onError() {} })), { outage_ms: undefined, execute })
  await app.worker.close()
  app.startWorker()
  const down = () => Promise.reject(httpError(503, { 'retry-after': '60' }))
  const { answer } = app
  app.answer = (context, reply, tools) => {
    const calling = (given) =>
      given.question === 'look' && given.results.length < count ? calls(`look/${given.results.length}`) : reply(given)
    return answer.call(app, context, calling, tools)
  }
  app.say = (question) => (question === 'look' ? down() : text('Yes'))
  const page = await app.open()
  void page.sendMessage({ text: 'look' })
  await app.task(1, ({ status, error }) => status === 'queued' && error?.type === 'outage')
  return [app, page]
}

test('a new message during an outage keeps the call that has run, also for the model', async (t) => {
  const [app] = await waitAfterTools(t)
  const page = new Page({ id: app.id, transport: app.connection })
  await page.sendMessage({ text: 'Hello?' })
  await page.endsWith(hf, ['look', '', 'Hello?', 'Yes'])
  const [, , result] = app.prompts.at(-1)
  assert.deepEqual([app.executions, result.content[0].output.value], [1, 'receipt'])
})

test('a waiting answer above 4 MiB stores all calls, and its replay gives the model the real outputs', async (t) => {
  const [app, page] = await waitAfterTools(t, 3, () => 'x'.repeat(1_400_000))
  const log = await Log.read(hf, app.id)
  await log.addFurtherParts(hf)
  const states = log.entries()[1].message.parts.flatMap(({ state }) => state ?? [])
  assert.deepEqual(states, ['output-error', 'output-available', 'output-available'])

  page.transport.disconnect()
  const { id } = await app.task(1, Boolean)
  await hf.tasks.cancel(id)
  app.say = () => text('Done')
  await hf.tasks.retry(id)
  await (await app.open()).endsWith(hf, ['look', 'Done'])
  const sizes = app.prompts.at(-1).flatMap(({ content }) => content.flatMap(({ output }) => output?.value.length ?? []))
  assert.deepEqual([app.executions, sizes], [3, Array(3).fill(1_400_000)])
  assert.deepEqual(await hf.items.list({ prefix: `ai-answers/${app.id}/` }).toArray(), [])
})

test('an attempt that is stopped before it has replayed a result keeps the stored one', async (t) => {
  const app = new DurableApp(t, cluster.client({ onError() {} }))
  const replaying = gate()
  app.before = () => app.executions > 0 && (replaying.open(), never())
  app.say = () => text(overloaded())
  const page = await app.open()
  const sending = page.sendMessage({ text: 'look' })
  await replaying
  await Promise.all([hf.tasks.cancel((await app.task(1, Boolean)).id), sending])
  await app.task(1)
  const [, { type, data }, ...others] = await hf.sessions.events(app.id).toArray()
  assert.deepEqual([type, callIn(data).output, others], ['message', 'receipt', []])
})

test('a partial message that is refused fails nothing, and is reported', async (t) => {
  const [errors, refused] = [[], gate()]
  const refusing = async (url, init) =>
    String(init.body).includes('partial_message')
      ? new Response('{"type":"/problems/session-full"}', { status: 409 })
      : fetch(url, init)
  const onError = ({ message }) => (errors.push(message), refused.open())
  const app = new DurableApp(t, cluster.client({ fetch: refusing, onError }))
  app.say = () => refused.then(() => text('Done'))
  await (await app.open(['look'])).endsWith(hf, ['look', 'Done'])
  const { id, attempts } = await hf.tasks.get((await app.task(1)).id)
  assert.deepEqual([errors, attempts ?? []], [[`could not store the partial message of task ${id}`], []])
})

test('a replay continues the partial message of an attempt without durable, which stays', async (t) => {
  const app = new DurableApp(t, cluster.client({ onError() {} }))
  let attempts = 0
  app.answer = (context, _, tools) => {
    const attempt = ++attempts
    const reply = ({ results: { length } }) =>
      length < Math.min(attempt, 2) ? calls(`look/${length}`) : text(attempt < 3 ? overloaded() : 'Done')
    return (attempt === 1 ? App : DurableApp).prototype.answer.call(app, context, reply, tools)
  }
  const page = await app.open(['look'])
  await page.endsWith(hf, ['look', 'Done'])
  assert.deepEqual([app.executions, page.lastMessage.parts.filter(({ output }) => output).length], [2, 2])
})

test('a worker of the previous release continues the partial message of a waiting answer', async (t) => {
  const [app, page] = await waitAfterTools(t, 6, () => 'x'.repeat(10_000))
  page.transport.disconnect()
  await app.worker.close()
  const released = await importRelease(cluster.directory)
  const handler = released.answerWith(async ({ task, messages }) =>
    streamText({
      ...released.durable(task, { model: modelOf(({ results }) => text(`${results.length} results`)) }),
      messages: await convertToModelMessages(messages),
    }).toUIMessageStream(),
  )
  app.worker = new released.Holdfast({ endpoints: cluster.endpoints }).worker(app.id, handler)
  const { id } = await app.task(1, Boolean)
  await hf.tasks.cancel(id)
  await hf.tasks.retry(id)
  await (await app.open()).endsWith(hf, ['look', '6 results'])
})

test('text streams live, and a stop keeps it', async (t) => {
  const app = new DurableApp(t, hf)
  app.say = () => text('Half', never)
  const page = await app.open()
  const sending = page.sendMessage({ text: 'look' })
  await page.shows('Half')
  await Promise.all([page.stop(), sending])
  assert.equal((await app.task(1)).status, 'cancelled')
  await page.endsWith(hf, ['look', 'Half'])
})

test("a stopped tool's exception is not stored", async (t) => {
  const executing = gate()
  const id = await start(t, hf, (task) => {
    const look = toolOf(async () => {
      executing.open()
      await once(task.signal, 'abort')
      throw task.signal.reason
    })
    return stream(task, () => [call, end], { look }).text
  })
  await executing
  await hf.tasks.cancel(id)
  assert.deepEqual([(await hf.tasks.wait(id)).status, await recordsOf(hf, id)], ['cancelled', ['model/1 done']])
})

test('an answer can wait, even in its last attempt', async (t) => {
  const app = new DurableApp(t, hf, { task: { max_attempts: 1 } })
  app.before = (task) => task.waitFor('go', DAY)
  const opening = app.open(['look'])
  await hf.tasks.signal((await app.task(1, (task) => task.suspended_on)).id, 'go')
  await (await opening).endsWith(hf, ['look', 'look!'])
})

for (const payload of [{ message_id: 'first' }, {}]) {
  test(`an answer with the payload ${JSON.stringify(payload)} does nothing after another question`, async (t) => {
    const app = new DurableApp(t, hf)
    app.before = async (task) => {
      await task.step('plan', () => 1)
      await task.sleep('tick', 2)
      await task.waitFor('go', DAY)
    }
    const question = (id) => ({ type: 'message', data: { id, role: 'user', parts: [{ type: 'text', text: id }] } })
    await hf.sessions.append(app.id, [question('first')], { create: {} })
    const { id } = await hf.tasks.create({ agent_id: app.id, session_id: app.id, payload })
    await suspended(hf, id, 'go')
    await hf.sessions.append(app.id, [question('second')])
    await hf.tasks.signal(id, 'go')
    assert.match((await hf.tasks.wait(id)).result.skipped, /chat has changed/)
    assert.deepEqual(app.prompts, [])
  })
}

// --- What the SDK does between two steps ---

const failsOnce = (reply) => {
  let hasFailed = false
  return (context) => (context.results.length > 0 && !hasFailed && (hasFailed = true) ? [overloaded()] : reply(context))
}
const callThenText = (...ids) => failsOnce(({ results }) => (results.length ? text('Done') : calls(...ids)))

/** The same replies for `generateText`. */
function generating(reply) {
  const model = modelOf(reply)
  async function doGenerate(options) {
    const parts = []
    for await (const part of (await model.doStream(options)).stream) parts.push(part)
    if (parts[0].error) throw parts[0].error
    const texts = parts.filter(({ delta }) => delta).map(({ delta }) => ({ type: 'text', text: delta }))
    return { ...parts.at(-1), content: [...texts, ...parts.filter(({ toolName }) => toolName)], warnings: [] }
  }
  return { ...model, doGenerate }
}

const SDK_CALLS = { generateText, streamText }
const ask = (sdkCall, task, reply, tools, options = { prompt: 'Go' }) =>
  sdkCall({ ...durable(task, { model: generating(reply), tools, name: options.name }), ...LOOP, ...options })

for (const [name, sdkCall] of Object.entries(SDK_CALLS)) {
  test(`a call that has run asks for no approval afterwards (${name})`, async (t) => {
    let spent = 0
    const reply = callThenText('pay')
    const { id, result } = await finish(t, hf, async (task) => {
      const needsApproval = () => task.step('budget', () => 100).then((budget) => spent + 80 > budget)
      const pay = toolOf(() => (spent += 80), { needsApproval: spent === 0 ? needsApproval : true })
      return (await ask(sdkCall, task, reply, { pay })).text
    })
    assert.deepEqual([result, spent], ['Done', 80])
    assert.match((await recordsOf(hf, id)).join(), /budget done,approval\/1\/pay done,tool\/1\/pay done/)
  })

  test(`an approval request keeps its id, also after its rule is removed (${name})`, async (t) => {
    const ids = []
    await finish(t, hf, async (task) => {
      const pay = toolOf(assert.fail, { needsApproval: ids.length === 0 })
      const content = await (await ask(sdkCall, task, () => calls('pay', 'pay/2'), { pay })).content
      ids.push(content.flatMap(({ approvalId }) => approvalId ?? []))
      await task.sleep('pause', 1)
    })
    assert.deepEqual([new Set(ids[0]).size, ids[1]], [2, ids[0]])
  })

  const refusing = jsonSchema({ type: 'object' }, { validate: () => ({ success: false, error: new Error('changed') }) })
  for (const [change, toolsAfter] of Object.entries({
    'a changed schema': (mail) => ({ mail: { ...mail, inputSchema: refusing } }),
    'a removed tool': () => ({ other: toolOf(assert.fail) }),
  })) {
    test(`a stored call replays despite ${change} (${name})`, async (t) => {
      let [mails, seen] = [0]
      const reply = failsOnce(({ results }) => (results.length ? (seen = results) && text('Done') : calls('mail')))
      const mail = toolOf(() => ++mails)
      const handler = async (task) => (await ask(sdkCall, task, reply, mails ? toolsAfter(mail) : { mail })).text
      assert.deepEqual([(await finish(t, hf, handler)).result, mails, seen[0].output.value], ['Done', 1, 1])
    })
  }

  test(`a model that returns broken JSON is called max_attempts times, and again after a retry (${name})`, async (t) => {
    let count = 0
    const reply = () => text(++count <= 6 ? '{"title": ' : '{"title": "Tea"}')
    const output = Output.object({ schema: jsonSchema({ type: 'object' }) })
    const handler = async (task) => (await ask(sdkCall, task, reply, {}, { prompt: 'Go', output })).output
    const { id, error } = await finish(t, hf, handler)
    assert.deepEqual([error.type, count], ['AI_NoObjectGeneratedError', 3])
    await hf.tasks.retry(id)
    assert.deepEqual([(await hf.tasks.wait(id)).status, count], ['failed', 6])
    await hf.tasks.retry(id)
    assert.deepEqual((await hf.tasks.wait(id)).result, { title: 'Tea' })
    assert.equal((await recordsOf(hf, id)).at(-1), 'model/1#7 done')
  })
}

test('a task whose prompt has changed continues after a retry with compare_prompt: false', async (t) => {
  let [payments, compare_prompt] = [0]
  const model = modelOf(callThenText('pay'))
  const { id, error } = await finish(t, hf, (task) => {
    const settings = durable(task, { model, tools: { pay: toolOf(() => ++payments) }, compare_prompt })
    return streamText({ ...settings, ...LOOP, prompt: payments ? 'Please pay.' : 'Pay.' }).text
  })
  assert.match(error.message, /step "model\/1" was stored for another prompt/)
  compare_prompt = false
  await hf.tasks.retry(id)
  assert.deepEqual([(await hf.tasks.wait(id)).result, payments], ['Done', 1])
})

test("a chat's answer replays although the worker adds other data to the question", async (t) => {
  const app = new DurableApp(t, hf)
  const answer = app.answer.bind(app)
  app.answer = (context, ...others) => {
    context.messages[0].parts.unshift({ type: 'text', text: `Found: ${hf.newId()}` })
    return answer(context, ...others)
  }
  app.say = () => (app.prompts.length < 3 ? [overloaded()] : text('Done'))
  await (await app.open(['look'])).endsWith(hf, ['look', 'Done'])
  assert.equal(app.executions, 1)
})

test('a stream that the application aborts fails the attempt, although the handler goes on', async (t) => {
  const { attempts } = await finish(t, hf, async (task) => {
    const stopper = new AbortController()
    const model = modelOf(() => text('Half', () => stopper.abort(), never))
    await streamText({ ...durable(task, { model }), prompt: 'Go', abortSignal: stopper.signal }).consumeStream()
    return task.step('send', assert.fail)
  })
  assert.deepEqual(
    attempts.map(({ error }) => error.type),
    Array(3).fill('AbortError'),
  )
})

test('a stored call that the SDK skips fails the task, and names its record', async (t) => {
  const reply = callThenText('mail')
  const { error, attempts } = await finish(t, hf, async (task) => {
    const settings = durable(task, { model: modelOf(reply), tools: { mail: toolOf(() => 1), other: toolOf(() => 2) } })
    // Version 6 would still execute an inactive tool, but no version executes one that it is not given.
    const tools = task.steps ? { other: settings.tools.other } : settings.tools
    return streamText({ ...settings, tools, ...LOOP, prompt: 'Go' }).text
  })
  assert.match(error.message, /step "tool\/1\/mail" has run, but the AI SDK now refuses/)
  assert.equal(attempts.length, 2)
})

test('toModelOutput sees a Buffer or a class instance, and gives the same result in each run', async (t) => {
  const seen = []
  const reply = ({ results }) => {
    if (results.length === 0) return calls('bytes', 'map')
    return seen.push(results.map(({ output }) => output.value).sort()) === 1 ? [overloaded()] : text('Done')
  }
  const converting = (output, convert) =>
    toolOf(() => output, { toModelOutput: ({ output }) => ({ type: 'text', value: convert(output) }) })
  const tools = {
    bytes: converting({ image: Buffer.from('PNG') }, ({ image }) => image.toString('base64')),
    map: converting(new Map([['k', 'value']]), (map) => map.get('k')),
  }
  await finish(t, hf, (task) => stream(task, reply, tools).text)
  assert.deepEqual(seen, Array(2).fill(['UE5H', 'value']))
})

/** Its tool `look` writes a source and two data parts. */
class SourceApp extends App {
  call = (name) => calls(name)

  answer({ task, messages, signal }, reply) {
    return createUIMessageStream({
      execute: async ({ writer }) => {
        const look = toolOf(async (_, { toolCallId }) => {
          this.executions++
          writer.write({ type: 'source-url', sourceId: toolCallId, url: 'https://example.org/' })
          await this.afterSource?.(toolCallId)
          writer.write({ type: 'data-note', data: toolCallId })
          writer.write({ type: 'data-hint', data: 1, transient: true })
          return 'found'
        })
        const given = { model: modelOf(reply), tools: { look } }
        const settings = this.isPlain ? { ...given, maxRetries: 0 } : durable(task, given)
        const prompt = await convertToModelMessages(messages, { ignoreIncompleteToolCalls: true })
        writer.merge(streamText({ ...settings, ...LOOP, messages: prompt, abortSignal: signal }).toUIMessageStream())
      },
    })
  }

  async written() {
    await this.task(1)
    const [{ data }] = await hf.sessions.events(this.id, { order: 'desc' }).toArray(1)
    return data.parts.flatMap((part) => (part.sourceId ? `source ${part.sourceId}` : (part.data ?? []))).sort()
  }
}

for (const isPlain of [false, true]) {
  test(`what a tool has written survives a failed model call ${isPlain ? 'without' : 'with'} durable()`, async (t) => {
    const app = Object.assign(new SourceApp(t, hf), { isPlain })
    app.say = () => (app.prompts.length < 3 ? [overloaded()] : text('Done'))
    await app.open(['look'])
    assert.deepEqual([await app.written(), app.executions], [['look', 'source look'], 1])
  })
}

test("a source in a parallel tool's record is not repeated when its own tool runs again", async (t) => {
  const app = new SourceApp(t, hf)
  const written = gate()
  const answer = app.answer.bind(app)
  app.answer = (context) => {
    const { id, epoch, steps, signal } = context.task
    app.afterSource = async (call) => {
      if (call === 'look') return written
      written.open()
      if (steps > 0) return
      await until(async () => (await recordsOf(hf, id)).includes('tool/1/look done'))
      await Promise.all([once(signal, 'abort'), hf.request('POST', `tasks/${id}/release`, { body: { epoch } })])
    }
    return answer(context, ({ results }) => (results.length ? text('Done') : calls('look', 'look/2')))
  }
  await app.open(['look'])
  assert.deepEqual([await app.written(), app.executions], [['look', 'look/2', 'source look', 'source look/2'], 3])
})

test('closing a worker during a chat repeats no call, and loses no source', async (t) => {
  const app = new SourceApp(t, hf)
  await app.worker.close()
  app.startWorker(20_000)
  app.afterSource = async () => {
    void app.worker.close()
    await sleep(2050)
    app.startWorker()
  }
  await app.open(['look'])
  assert.deepEqual([await app.written(), app.executions, app.prompts.length], [['look', 'source look'], 1, 2])
})

test('a chat says that a tool has run if its result cannot be stored', async (t) => {
  const app = new App(t, hf)
  app.answer = ({ task }, reply) => {
    const settings = durable(task, { model: modelOf(reply), tools: { look: toolOf(() => ({ id: 5n })) } })
    return streamText({ ...settings, ...LOOP, prompt: 'look' }).toUIMessageStream({ onError: ({ message }) => message })
  }
  await app.open(['look'])
  assert.equal(
    callIn((await app.open()).lastMessage).errorText,
    'The tool has run, but its result could not be stored.',
  )
})

test('a call that its schema rejected does not execute in a replay, although the schema now accepts it', async (t) => {
  const [taken, booked] = [new Set([1]), []]
  const validate = (value) =>
    taken.has(value.room) ? { success: false, error: new Error('taken') } : { success: true, value }
  const inputSchema = jsonSchema({ type: 'object' }, { validate })
  const reply = ({ results }) => {
    const room = results.length + 1
    const [call, end] = calls(`book/${room}`)
    return room > 2 ? text('Done') : [{ ...call, input: JSON.stringify({ room }) }, end]
  }
  const { result } = await finish(t, hf, async (task) => {
    const answer = await stream(task, reply, { book: toolOf(({ room }) => booked.push(room), { inputSchema }) }).text
    taken.clear()
    await task.sleep('pause', 1)
    return answer
  })
  assert.deepEqual([result, booked], ['Done', [2]])
})

// A new option of the SDK fails this test. Find out whether a replay runs its code again, and say so in
// docs/ai-durable.md.
const OPTIONS = {
  recorded: 'model tools',
  notStored: 'experimental_steering',
  repeats: `experimental_download experimental_onLanguageModelCallEnd experimental_onLanguageModelCallStart
    experimental_onStart experimental_onStepStart experimental_onToolCallFinish experimental_onToolCallStart
    experimental_refineToolInput experimental_repairToolCall experimental_telemetry experimental_transform onAbort
    onChunk onEnd onError onFinish onLanguageModelCallEnd onLanguageModelCallStart onStart onStepEnd onStepError
    onStepFinish onStepStart onToolExecutionEnd onToolExecutionStart onWarning output prepareStep repairToolCall
    stopWhen telemetry toolApproval`,
  data: `_internal abortSignal activeTools allowSystemInMessages experimental_include experimental_sandbox
    experimental_toolApprovalSecret experimental_toolCallers frequencyPenalty headers include includeRawChunks
    instructions maxOutputTokens maxRetries messages presencePenalty prompt providerOptions reasoning runtimeContext
    seed stopSequences streamRetries system temperature timeout toolCallConcurrency toolChoice toolOrder toolsContext
    topK topP`,
}

test('each option of generateText and streamText is classified', () => {
  const file = fileURLToPath(new URL('../../node_modules/ai/dist/index.d.ts', import.meta.url))
  const program = ts.createProgram([file], { module: ts.ModuleKind.NodeNext, types: [] })
  const checker = program.getTypeChecker()
  const options = checker
    .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
    .filter(({ name }) => name === 'generateText' || name === 'streamText')
    .map((symbol) => checker.getTypeOfSymbol(symbol).getCallSignatures()[0].parameters[0])
    .flatMap((parameter) => checker.getPropertiesOfType(checker.getTypeOfSymbol(parameter)))
  const classified = Object.values(OPTIONS).join(' ').split(/\s+/)
  assert.deepEqual([...new Set(options.map(({ name }) => name))].sort(), classified.sort())
})
