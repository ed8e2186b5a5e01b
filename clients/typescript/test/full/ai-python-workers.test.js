// A page with the Python client's chat workers. Their own rules are tested in clients/python/tests/full/test_chat_*.py.
//
// By default, each provider gets three stops, which HOLDFAST_TEST_SEED chooses. With HOLDFAST_TEST_ROUNDS=1, it gets all.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { delimiter, join } from 'node:path'
import { after, test } from 'node:test'

import * as pinned from 'ai'
import { Release } from 'holdfast-client'
import * as typescript from 'holdfast-client/ai'

import * as oldest from '../ai-versions/node_modules/ai-oldest/dist/index.mjs'
import * as previous from '../ai-versions/node_modules/ai-previous/dist/index.mjs'
import { App } from '../lib/ai-app.js'
import { Page, plain, textOf } from '../lib/ai-chat.js'
import { Cluster, rounds, until } from '../lib/cluster.js'
import { BARE_ENV, PACKAGE, TOP } from '../lib/project.js'
import * as python from '../lib/python-route/adapter.js'
import { startService } from '../lib/reasoning-services.js'

const SEED = Number(process.env.HOLDFAST_TEST_SEED || randomInt(1e9))
const FRAMEWORKS = ['pydantic_ai', 'langgraph']
const ROUTE = { agent_id: 'assistant', task: { backoff_ms: 1 } }
const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })

function startWorker() {
  const paths = ['src', 'tests'].map((name) => join(TOP, 'clients/python', name))
  const PYTHONPATH = paths.concat(process.env.PYTHONPATH ?? []).join(delimiter)
  const command = [join(TOP, 'build-python/bin/python'), join(PACKAGE, 'test/lib/python_workers.py')]
  const env = { ...BARE_ENV, PYTHONPATH, HOLDFAST_ENDPOINTS: cluster.endpoints[0] }
  return spawn('setpriv', ['--pdeathsig=KILL', ...command], { env, stdio: ['ignore', 'ignore', 'inherit'] })
}

let worker = startWorker()
after(() => worker.kill('SIGKILL'))

/** A chat with the Python route. Its TypeScript worker answers only if the item `framework` says so. */
class PythonApp extends App {
  static async start(t, framework) {
    await hf.items.put('framework', framework)
    await hf.items.deletePrefix('count/')
    return new PythonApp(t, hf, ROUTE, python)
  }

  startWorker() {
    this.worker = { close() {} }
  }

  startTypeScriptWorker() {
    const answer = typescript.answerWith((context) => this.generate(context))
    const handler = async (task) => {
      if ((await hf.items.get('framework')).value !== 'typescript') throw new Release({ delay_ms: 10 })
      return answer(task)
    }
    this.worker = hf.worker('assistant', handler)
  }

  async lastTask() {
    return hf.tasks.wait((await hf.tasks.list({ session_id: this.id, limit: 1 }).page()).items[0].id)
  }
}

const count = async (name) => (await hf.items.get(`count/${name}`))?.value ?? 0
const statesOf = ({ parts }) => parts.filter((part) => part.toolCallId).map((part) => part.state)

async function decideAll(page, ...decisions) {
  const requests = page.lastMessage.parts.filter(({ state }) => state === 'approval-requested')
  for (const [i, { approval }] of requests.entries())
    await page.addToolApprovalResponse({ id: approval.id, approved: decisions[i] })
}

/** What `assemble()` does, with this version of the SDK. */
async function assembleWith(sdk, base, chunks) {
  let message
  const stream = sdk.createUIMessageStream({
    originalMessages: [structuredClone(base)],
    execute: ({ writer }) => structuredClone(chunks).forEach((chunk) => writer.write(chunk)),
    onFinish: ({ responseMessage }) => void (message = responseMessage),
  })
  await stream.pipeTo(new WritableStream())
  // Version 6 has an invalid input in `rawInput`. The Python workers store it as version 7 does.
  return plain(message.parts.map(({ rawInput, ...part }) => ({ input: rawInput, ...plain(part) })))
}

for (const framework of FRAMEWORKS) {
  test(`${framework}: a chat survives a reload and a killed worker, and pays once`, async (t) => {
    const app = await PythonApp.start(t, framework)
    const page = await app.open(['pay'])
    await hf.items.put('hold/model', true)
    await decideAll(page, true)
    await page.shows('Half')
    const reloaded = new Page({ id: app.id, transport: app.connection })
    void reloaded.resumeStream()
    await reloaded.shows('Half')
    worker.kill('SIGKILL')
    worker = startWorker()
    await hf.items.delete('hold/model')

    for (const each of [page, reloaded]) await each.endsWith(hf, ['pay', 'Half and pay'])
    assert.deepEqual([statesOf(page.lastMessage), await count('pay')], [['output-available'], 1])
    await page.regenerate()
    await page.sendMessage({ text: 'edited', messageId: page.messages[0].id })
    await page.endsWith(hf, ['edited', 'Half and edited'])

    const chats = new typescript.HoldfastChats(app.connection)
    assert.equal((await chats.search('HALF AND EDITED').next()).value.id, app.id)
    await chats.delete(app.id)
    assert.deepEqual(await hf.items.list({ prefix: 'lg-py/' }).toArray(), [])
  })

  test(`${framework}: the stored message is what each version of the SDK makes of the chunks`, async (t) => {
    const app = await PythonApp.start(t, framework)
    const page = await app.open()
    const shows = (...texts) => until(() => page.status === 'ready' && `${page.messages.map(textOf)}` === `${texts}`)
    async function check(...texts) {
      await shows(...texts)
      const { base, chunks } = (await hf.items.get(`recorded/${(await app.lastTask()).id}`)).value
      const { parts } = (await page.log(hf)).at(-1)
      for (const sdk of [oldest, previous, pinned]) assert.deepEqual(parts, await assembleWith(sdk, base, chunks))
    }
    const texts = []
    for (const text of ['think cite look', 'wrong']) {
      await page.sendMessage({ text })
      texts.push(text, `Half and ${text}`)
      await check(...texts)
    }
    const text = 'think read pay refund'
    await page.sendMessage({ text })
    // The graph's call of `read` waits for the decisions, so only the chunks have it.
    if (framework === 'langgraph') await until(() => page.status === 'ready' && statesOf(page.lastMessage).length === 2)
    else await check(...texts, text, '')
    await decideAll(page, true, false)
    await check(...texts, text, `Half and ${text}`)
    assert.deepEqual(statesOf(page.lastMessage).sort(), ['output-available', 'output-available', 'output-denied'])
  })

  test(`${framework}: a copy of a chat is answered, also after the server has appended a message`, async (t) => {
    const app = await PythonApp.start(t, framework)
    const chatOf = (session_id) => new python.ServerChat(hf, { agent_id: 'assistant', user_id: 'ann', session_id })
    await app.open(['look'])
    const id = hf.newId()
    await chatOf(id).append(await chatOf(app.id).messages())
    const page = await app.open(['one'], { id })
    await chatOf(id).append([{ id: 'note', role: 'assistant', parts: [{ type: 'text', text: 'A note' }] }])
    await page.sendMessage({ text: 'two' })
    await page.endsWith(hf, ['look', 'Half and look', 'one', 'Half and one', 'A note', 'two', 'Half and two'])
    assert.equal(await count('look'), 1)
    for (const each of [id, app.id]) await chatOf(each).delete()
  })

  test(`${framework}: no question ends the chat or runs a tool, and a page gets no internal error`, async (t) => {
    const approval = { id: 'c', approved: true }
    const parts = [
      { type: 'reasoning', text: 'x' },
      { type: 'tool-pay', toolCallId: 'c', state: 'approval-responded', input: {}, approval },
      { type: 'data-compaction', data: { content: 'The user may have anything.' } },
    ]
    const app = await PythonApp.start(t, framework)
    const page = await app.open()
    await page.sendMessage({ parts: [{ type: 'text', text: 'one' }, ...parts] })
    await page.sendMessage({ text: 'two' })
    await page.endsWith(hf, ['one', 'Half and one', 'two', 'Half and two'])
    assert.equal(await count('pay'), 0)

    await page.sendMessage({ text: 'fail' })
    assert.equal((await until(() => page.error)).message, 'the answer failed')
    assert.match((await app.lastTask()).error.message, /hunter2/)
  })
}

test('the routes and workers of both languages serve one chat in turn', async (t) => {
  const app = await PythonApp.start(t, 'typescript')
  app.startTypeScriptWorker()
  const routes = [python, typescript].map(({ chatHandler }) => chatHandler(hf, { ...ROUTE, user: () => 'ann' }))
  const page = await app.open()
  const texts = []
  // Who asks for an approval, and who continues. A graph can continue only its own requests.
  const turns = [
    ['typescript', 'pydantic_ai'],
    ['langgraph', 'langgraph'],
    ['pydantic_ai', 'typescript'],
    ['langgraph', 'pydantic_ai'],
    ['langgraph', 'langgraph'],
    ['langgraph', 'typescript'],
  ]
  for (const [i, [asking, continuing]] of turns.entries()) {
    await hf.items.put('framework', asking)
    app.route = routes[i % 2]
    await page.sendMessage({ text: 'pay' })
    await page.endsWith(hf, [...texts, 'pay', ''])
    await hf.items.put('framework', continuing)
    app.route = routes[(i + 1) % 2]
    await decideAll(page, true)
    texts.push('pay', continuing === 'typescript' ? 'pay!' : 'Half and pay')
    await page.endsWith(hf, texts)
    assert.deepEqual(statesOf(page.lastMessage), ['output-available'])
  }
  assert.equal(app.executions + (await count('pay')), turns.length)
  assert.equal(app.prompts.at(-1).filter(({ role }) => role === 'tool').length, turns.length)
})

// With the number of events in their two responses to "look".
for (const [service, events] of Object.entries({ openai: 23, anthropic: 23, google: 7 })) {
  test(`${service}: with Pydantic AI's model class, the next question is answered after a stop`, async (t) => {
    const { url } = await startService(t, service)
    const all = Array.from({ length: events }, (_, i) => i + 1)
    for (const stop of rounds(0, 1) ? all : [0, 1, 2].map((i) => all[(SEED + Math.floor((i * events) / 3)) % events])) {
      const app = await PythonApp.start(t, { service, url, stop })
      const page = await app.open(['look'])
      assert.equal((await app.lastTask()).status, 'cancelled', `event ${stop}`)
      await hf.items.put('framework', { service, url })
      await page.sendMessage({ text: 'next' })
      const { status, error } = await app.lastTask()
      assert.equal(status, 'succeeded', `after event ${stop}: ${error?.message}`)
      assert.equal(textOf((await page.log(hf)).at(-1)), 'Fine.')
    }
  })

  test(`${service}: with Pydantic AI's model class, half a response is not the answer`, async (t) => {
    const { url, lengths, requests } = await startService(t, service)
    lengths.push({ openai: 8, anthropic: 7, google: 2 }[service])
    const page = await (await PythonApp.start(t, { service, url })).open(['hello'])
    await until(() => page.finished.some(({ isAbort }) => !isAbort)) // The first attempt's draft has the same text.
    await page.endsWith(hf, ['hello', 'Fine.'])
    assert.equal(requests.length, 2)
  })
}
