// Answers of holdfast-client/ai that fail, are stopped or run again.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import * as ai from 'ai'
import { Release } from 'holdfast-client'

import { App, callIn, decide, never } from '../lib/ai-app.js'
import { plain, say, textOf, withoutDrafts } from '../lib/ai-chat.js'
import { calls, httpError, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { gate } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })
const MIB = 1024 * 1024

/** Asks for this tool in a new tab, and approves it if necessary. Returns the tab and the finished task. */
async function use(app, tool) {
  const page = await app.open([tool])
  if (tool === 'pay') await decide(page, true)
  return [page, await app.task(tool === 'pay' ? 2 : 1)]
}

async function assertAnswersAgain(app) {
  app.say = () => text('Again')
  const page = await app.open(['more'])
  assert.deepEqual([page.error, textOf(page.lastMessage)], [undefined, 'Again'])
  return page
}

const failures = {
  'an error in the stream': () => text('Wro', overloaded()),
  'a broken stream': () => [() => Promise.reject(new Error('connection reset'))],
  'status 503': () => Promise.reject(httpError(503)),
  'a release': () => Promise.reject(new Release()),
}

for (const tool of ['look', 'pay']) {
  for (const [name, failure] of Object.entries(failures)) {
    test(`${tool} runs once, although ${name} follows twice`, async (t) => {
      const app = new App(t, hf)
      app.say = () => (app.prompts.length < 4 ? failure() : text('Done'))
      const [page] = await use(app, tool)
      await page.endsWith(hf, [tool, 'Done'])
      assert.deepEqual([app.executions, callIn(page.lastMessage).output], [1, 'receipt'])
      assert.deepEqual(plain(app.prompts[3]), plain(app.prompts[1]))
    })
  }

  test(`the output of ${tool} outlasts a failed answer, and a retry of the task continues after it`, async (t) => {
    const app = new App(t, hf)
    app.say = () => text('Wro', overloaded())
    const [, task] = await use(app, tool)
    const page = await app.open()
    assert.deepEqual([page.error.message, callIn(page.lastMessage).output], ['the answer failed', 'receipt'])
    assert.deepEqual(plain(page.messages), await page.log(hf))
    app.say = () => text('Done')
    await hf.tasks.retry(task.id)
    await (await app.open()).endsWith(hf, [tool, 'Done'])
    assert.equal(app.executions, 1)
  })

  test(`the effects of ${tool} commit once, and its events stay in the log`, async (t) => {
    const app = new App(t, hf)
    app.generate = (context) => {
      context.task.effects.items.add(`${app.id}/answers`, 1)
      return App.prototype.generate.call(app, context)
    }
    app.execute = ({ task }) => task.effects.sessions.append(app.id, [{ type: 'audit', data: null }])
    app.say = (_, { task }) => (task.attempt === 1 ? text(overloaded()) : text('Done'))
    await use(app, tool)
    assert.deepEqual((await app.open()).messages.map(textOf), [tool, 'Done'])
    assert.equal((await hf.sessions.events(app.id).toArray()).filter(({ type }) => type === 'audit').length, 1)
    assert.equal((await hf.items.get(`${app.id}/answers`)).value, tool === 'pay' ? 2 : 1)
  })

  test(`a retry continues an answer that was stopped after ${tool}, whose effects commit once`, async (t) => {
    const app = new App(t, hf)
    app.execute = ({ task }) => task.effects.items.add(`${app.id}/paid`, 1)
    app.say = () => text('Do', never)
    const page = await app.open()
    const sent = page.sendMessage({ text: tool })
    if (tool === 'pay') await sent.then(() => decide(page, true))
    await page.shows('Do')
    await page.stop()
    const { id, status, error } = await app.task(tool === 'pay' ? 2 : 1)
    assert.equal(status, 'cancelled')
    assert.notEqual(error?.type, 'effects-kept')
    app.say = () => text('Done')
    await hf.tasks.retry(id)
    await (await app.open()).endsWith(hf, [tool, 'Done'])
    assert.deepEqual([app.executions, (await hf.items.get(`${app.id}/paid`)).value], [1, 1])
  })

  test(`a stop while ${tool} runs closes the call`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open()
    app.execute = () =>
      until(() => callIn(page.lastMessage))
        .then(page.stop)
        .then(never)
    await page.sendMessage({ text: tool })
    if (tool === 'pay') await decide(page, true)
    await until(() => callIn(page.lastMessage).state === 'output-error')
    await page.endsWith(hf, [tool, ''])
    await assertAnswersAgain(app)
    assert.equal(app.executions, 1)
  })
}

test('a tool that starts after an error in its step runs once', async (t) => {
  const app = new App(t, hf)
  app.call = (name) => [overloaded(), ...calls(name)]
  app.execute = () => sleep(100, 'receipt')
  const [page] = await use(app, 'look')
  await page.endsWith(hf, ['look', 'look!'])
  assert.equal(app.executions, 1)
})

test('the output of an approved call survives its worker, and a second tab sees it', async (t) => {
  const app = new App(t, hf)
  app.say = never
  const [first, second] = [await app.open(['pay']), await app.open()]
  await decide(first, true)
  await until(async () => JSON.stringify(await first.log(hf)).includes('receipt'))
  await app.worker.close()
  const rest = gate()
  app.say = () => text('Do', () => rest, 'ne')
  app.startWorker()
  void second.resumeStream()
  await second.shows('Do')
  assert.equal(callIn(second.lastMessage).output, 'receipt')
  rest.open()
  for (const page of [first, second]) await page.endsWith(hf, ['pay', 'Done'])
  assert.equal(app.executions, 1)
})

test('a final error of the model is not retried, and only the task has its text', async (t) => {
  const direct = new App(t, hf)
  const merged = new App(t, hf)
  merged.generate = async (context) => {
    const chunks = await App.prototype.generate.call(merged, context, { onError: context.onError })
    return ai.createUIMessageStream({ execute: ({ writer }) => writer.merge(chunks) })
  }
  for (const app of [direct, merged]) {
    app.say = () => Promise.reject(httpError(400))
    const page = await app.open(['Hi'])
    const { error } = await app.task(1)
    assert.deepEqual([app.prompts.length, error.type, error.message], [1, 'AI_APICallError', 'status 400'])
    assert.equal(page.error.message, 'the answer failed')
  }
})

test('the next attempt waits for Retry-After, up to a minute', async (t) => {
  const app = new App(t, hf)
  app.say = () => Promise.reject(httpError(429, { 'retry-after': '61' }))
  const page = await app.open()
  void page.sendMessage({ text: 'Hi' })
  const { run_at, attempts } = await hf.tasks.get((await app.task(1, ({ error }) => error)).id)
  await page.stop()
  await app.task(1)
  assert.equal(Date.parse(run_at) - Date.parse(attempts[0].ended_at), 60_000)
})

for (const [approved, state] of [
  [true, 'output-error'],
  [false, 'output-denied'],
]) {
  test(`a decided call becomes ${state} if its task is cancelled before it starts`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open(['pay'])
    await app.worker.close()
    await decide(page, approved)
    await hf.tasks.cancel((await app.task(2, Boolean)).id)
    await until(() => callIn(page.lastMessage).state === state)
    app.startWorker()
    await page.sendMessage()
    await page.endsWith(hf, ['pay', 'pay!'])
    assert.equal(app.executions, 0)
  })
}

test('a message that cancels a queued answer closes its call in the log', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['pay'])
  await app.worker.close()
  await decide(page, true)
  await app.task(2, Boolean)
  void page.sendMessage({ text: 'No' })
  await app.task(2)
  app.startWorker()
  await page.endsWith(hf, ['pay', '', 'No', 'No!'])
  assert.deepEqual([callIn(page.messages[1]).state, app.executions], ['output-error', 0])
})

test('a chat that was stored with an approved call without a result works again', async (t) => {
  const app = new App(t, hf)
  const call = {
    type: 'tool-pay',
    toolCallId: 'c',
    input: {},
    state: 'approval-responded',
    approval: { id: 'a', approved: true },
  }
  const question = { role: 'user', parts: [{ type: 'text', text: 'Hi' }] }
  const events = [question, { role: 'assistant', parts: [call] }, question].map((data, i) => ({
    type: 'message',
    data: { id: `${i}`, ...data },
  }))
  await hf.sessions.append(app.id, events, { create: { user_id: 'ann' } })
  const page = await assertAnswersAgain(app)
  assert.deepEqual([callIn(page.messages[1]).state, app.executions], ['output-error', 0])
})

test("a tool's output is stored as JSON.stringify() writes it", async (t) => {
  const app = new App(t, hf)
  const output = {
    a: NaN,
    b: -Infinity,
    c: new Set([1]),
    d: new Date(0),
    e: undefined,
    f: Uint8Array.of(1),
    g: '\0\ude00x\ud83d',
    h() {},
  }
  app.execute = () => output
  const [page] = await use(app, 'look')
  await page.endsWith(hf, ['look', 'look!'])
  assert.deepEqual([app.executions, callIn(page.lastMessage).output], [1, plain(output)])
})

const nested = (levels) => (levels === 0 ? 0 : [nested(levels - 1)])

for (const [name, output, cause] of [
  ['a bigint', 1n, /not JSON/],
  ['56 levels', nested(56), /nesting/],
]) {
  test(`an output with ${name} fails the answer at once`, async (t) => {
    const app = new App(t, hf)
    app.execute = () => output
    const [, task] = await use(app, 'pay')
    assert.deepEqual([task.status, task.attempt, app.executions], ['failed', 1, 1])
    assert.match(task.error.message, cause)
    assert.match(callIn((await assertAnswersAgain(app)).messages[1]).errorText, cause)
  })
}

test('an output of 4 MiB reaches the model, and the chat has a note in its place', async (t) => {
  const app = new App(t, cluster.client({ onError() {} }))
  app.execute = () => 'x'.repeat(4 * MIB)
  const [page] = await use(app, 'pay')
  await page.endsWith(hf, ['pay', 'pay!'])
  assert.match(callIn(page.lastMessage).errorText, /output was removed/)
  assert.equal(app.prompts.at(-1).at(-1).content[0].output.value.length, 4 * MIB)
})

test('outputs just within the limits are stored', async (t) => {
  for (const output of [nested(55), 'x'.repeat(4 * MIB - 2500)]) {
    const app = new App(t, hf)
    app.execute = () => output
    await (await use(app, 'pay'))[0].endsWith(hf, ['pay', 'pay!'])
  }
})

test('an answer whose parts exceed 4 MiB together fails at once, and keeps its tool call', async (t) => {
  const app = new App(t, hf)
  app.say = () => text('é'.repeat(MIB), 'é'.repeat(MIB))
  const [page, task] = await use(app, 'look')
  assert.match(page.error.message, /4 MiB/)
  assert.deepEqual([task.attempt, callIn((await page.log(hf))[1]).output], [1, 'receipt'])
})

for (const [name, moveOn] of Object.entries({
  'a new message': (page) => page.sendMessage({ text: 'Next' }),
  'an edit': (page) => page.sendMessage({ text: 'Other', messageId: page.messages[0].id }),
  regenerating: (page) => page.regenerate(),
  continuing: (page) => page.sendMessage(),
  clearing: (page) => page.transport.clear(),
})) {
  test(`after ${name}, a failed answer shows no error, and its retry changes nothing`, async (t) => {
    const app = new App(t, hf)
    app.say = () => Promise.reject(httpError(400))
    const [, task] = await use(app, 'look')
    app.say = () => text('Fine')
    const page = await app.open()
    await moveOn(page)
    assert.ifError((await app.open()).error)
    const before = [await page.log(hf), app.prompts.length]
    await hf.tasks.retry(task.id)
    await hf.tasks.wait(task.id)
    assert.deepEqual([await page.log(hf), app.prompts.length], before)
  })
}

test("an application's task that has replaced another answers the last question", async (t) => {
  const app = new App(t, hf)
  await app.worker.close()
  for (const text of ['A', 'B']) {
    const data = { id: text, role: 'user', parts: [{ type: 'text', text }] }
    await hf.sessions.append(app.id, [{ type: 'message', data }], { create: { user_id: 'ann' } })
    await hf.tasks.create({ agent_id: app.id, session_id: app.id, type: 'answer', when_busy: 'replace' })
  }
  app.startWorker()
  await (await app.open()).endsWith(hf, ['A', 'B', 'B!'])
})

test('a tool does not run again because the session refuses the answer', async (t) => {
  const app = new App(t, hf)
  app.execute = () => hf.sessions.patch(app.id, { status: 'closed' })
  const [, task] = await use(app, 'look')
  assert.deepEqual([task.status, app.executions], ['failed', 1])
})

test('an answer that exceeds the 64 MiB of its chat fails at once', async (t) => {
  const app = new App(t, hf)
  const data = 'x'.repeat(3 * MIB)
  app.execute = async () => {
    for (let i = 0; i < 21; i++) await hf.sessions.append(app.id, [{ type: 'filler', data }])
    return data.slice(0, MIB)
  }
  const [page, task] = await use(app, 'look')
  assert.deepEqual([page.error.message, task.attempt], ['could not store the answer: the chat is full', 1])
})

test('a full chat fails an answer without tools at once, and refuses the next message', async (t) => {
  // The refusal is imitated, because reading a full chat takes seconds. ag-ui.test.js gets it from a node.
  const refusing = async (url, init) =>
    app.prompts.length > 0 && String(init.body).includes('"events"')
      ? new Response('{"type":"/problems/session-full"}', { status: 409 })
      : fetch(url, init)
  const app = new App(t, cluster.client({ fetch: refusing, onError() {} }))
  const [page, task] = await use(app, 'A')
  assert.deepEqual([page.error.message, task.attempt], ['could not store the answer: the chat is full', 1])
  await page.sendMessage({ text: 'B' })
  assert.deepEqual([page.error.status, page.error.message], [409, 'the chat is full'])
})

// ai-versions.test.js runs this file with version 7.
if ('registerTelemetry' in ai) {
  const losingDrafts = (app, isLosing) => ({
    transport: { ...app.connection, fetch: (url, init) => withoutDrafts(url, init, isLosing, app.connection.fetch) },
  })

  for (const decision of ['approved', 'denied']) {
    test(`onFinish has a call that was ${decision} automatically`, async (t) => {
      const app = new App(t, hf)
      app.generate = (context) => App.prototype.generate.call(app, context, { toolApproval: { look: decision } })
      const page = await app.open(['look'], losingDrafts(app))
      assert.equal(callIn(page.finished[0].message).approval.approved, decision === 'approved')
      assert.deepEqual(page.finished[0].message, (await page.log(hf))[1])
    })
  }

  test('the page gives the output of its own tool, which was approved automatically', async (t) => {
    const app = new App(t, hf)
    const options = { tools: { look: toolOf() }, toolApproval: { look: 'approved' } }
    app.generate = (context) => App.prototype.generate.call(app, context, options)
    const page = await app.open(['look'], { sendAutomaticallyWhen: ai.lastAssistantMessageIsCompleteWithToolCalls })
    await page.addToolOutput({ tool: 'look', toolCallId: callIn(page.lastMessage).toolCallId, output: 'Oslo' })
    await page.endsWith(hf, ['look', 'look!'])
    assert.equal(callIn(page.lastMessage).output, 'Oslo')
  })

  for (const lastShown of ['One. Wrong', 'One. Ri']) {
    test(`onFinish has the text after a reset step, if the draft ends at "${lastShown}"`, async (t) => {
      const app = new App(t, hf)
      let isLosing = false
      const page = await app.open(
        [],
        losingDrafts(app, () => isLosing),
      )
      app.generate = async function* () {
        yield* say('One. ')
        yield { type: 'start-step' }
        for (const id of ['Wrong', 'Ri']) {
          if (id === 'Ri') yield { type: 'reset-step' }
          yield* [
            { type: 'text-start', id },
            { type: 'text-delta', id, delta: id },
          ]
          if (lastShown.endsWith(id)) isLosing = await page.shows(lastShown)
        }
        yield* [
          { type: 'text-delta', id: 'Ri', delta: 'ght' },
          { type: 'text-end', id: 'Ri' },
        ]
      }
      await page.sendMessage({ text: 'Hi' })
      assert.deepEqual(
        page.finished.map(({ message }) => textOf(message)),
        ['One. Right'],
      )
    })
  }
}
