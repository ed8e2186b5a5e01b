// durable() of holdfast-client/ai, in plain handlers and in chats.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'

import { convertToModelMessages, customProvider, generateText, stepCountIs, streamText } from 'ai'
import { durable, stepOf } from 'holdfast-client/ai'

import { App, callIn, decide, never } from '../lib/ai-app.js'
import { plain } from '../lib/ai-chat.js'
import { calls, httpError, modelOf, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { gate } from '../lib/integrations.js'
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
    const task = await finish(t, hf, (task) => stream(task, reply, { look: toolOf(() => ++executions) }).text)
    assert.deepEqual([task.status, failed, executions], ['failed', 3, 1])
    assert.deepEqual(await recordsOf(hf, task.id), ['model/1 done', 'tool/1/look done'])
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
  assert.deepEqual(value, text('Done'))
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

for (const tool of ['look', 'pay']) {
  async function use(app) {
    const page = await app.open([tool])
    if (tool === 'pay') await decide(page, true)
    return [page, await app.task(tool === 'pay' ? 2 : 1)]
  }
  const callCount = (page) => page.lastMessage.parts.filter((part) => part.toolCallId).length

  test(`${tool} executes once although the model fails, without partial messages`, async (t) => {
    const app = new DurableApp(t, hf)
    const types = new Set()
    app.say = async () => {
      for await (const { type } of hf.sessions.events(app.id)) types.add(type)
      return app.prompts.length < 4 ? text('Wro', overloaded()) : text('Done')
    }
    const [page, { id }] = await use(app)
    await page.endsWith(hf, [tool, 'Done'])
    assert.deepEqual([app.executions, callCount(page), [...types]], [1, 1, ['message']])
    assert.deepEqual(plain(app.prompts[3]), plain(app.prompts[1]))
    assert.match((await recordsOf(hf, id)).join(), tool === 'pay' ? /^tool\/0\// : /^model\/1 done,tool\/1\//)
  })

  test(`a failed answer keeps the output of ${tool}, and its retry does not repeat it`, async (t) => {
    const app = new DurableApp(t, hf)
    app.say = () => Promise.reject(httpError(400))
    const [, { id }] = await use(app)
    const failed = await app.open()
    assert.deepEqual([failed.error.message, callIn(failed.lastMessage).output], ['status 400', 'receipt'])
    app.say = () => text('Done')
    await hf.tasks.retry(id)
    const page = await app.open()
    await page.endsWith(hf, [tool, 'Done'])
    assert.deepEqual([app.executions, callCount(page)], [1, 1])
  })
}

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
