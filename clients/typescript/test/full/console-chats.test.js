// The console's conversation view, with the events and drafts that the integrations write.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cpSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'

import { run } from '@openai/agents-core'
import { HoldfastSession } from 'holdfast-client/openai-agents'

import { assertClean, launchBrowser, openPage, visit } from '../../../../tests/console/lib/browser.js'
import { PNG } from '../../../../tests/console/lib/tour.js'
import * as agui from '../lib/ag-ui.js'
import { App, decide } from '../lib/ai-app.js'
import { say } from '../lib/ai-chat.js'
import { calls, text } from '../lib/ai-model.js'
import { Cluster, takePort, until } from '../lib/cluster.js'
import { fakeAgent } from '../lib/fake-agent.js'
import { emptyClient, gate } from '../lib/integrations.js'
import { PACKAGE, TOP } from '../lib/project.js'

const IMAGE = `data:image/png;base64,${PNG}`

const [browser, cluster] = await Promise.all([launchBrowser(), Cluster.start({ size: 1 })])
const page = await openPage(browser, cluster.nodes[0].url)
after(() => browser.close())
afterEach(() => assertClean(page))

/** Runs a program until the test ends. */
function start(t, hf, program, ...words) {
  const settings = { HOLDFAST_ENDPOINTS: cluster.endpoints[0], HOLDFAST_NAMESPACE: hf?.namespace }
  const PYTHONPATH = ['src', 'tests'].map((name) => join(TOP, 'clients/python', name)).join(':')
  const env = { ...process.env, ...settings, MODEL_URL: '', PYTHONPATH }
  const child = spawn('setpriv', ['--pdeathsig=KILL', program, ...words], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  t.after(() => child.kill('SIGKILL'))
}

/** Opens at the end of the test at the latest, so that a failure leaves no answer waiting. */
function gateOf(t) {
  const end = gate()
  t.after(() => end.open())
  return end
}

async function open(hf, id) {
  await until(() => hf.sessions.get(id))
  await visit(page, `sessions?ns=${hf.namespace}&id=${id}`)
}

/** The visible text of each message and draft, with "|" between its lines. */
const bubbles = async () =>
  (await page.locator('.message').allInnerTexts()).map((it) =>
    it
      .replace(/\s*JSON$/, '')
      .trim()
      .split(/\s*\n\s*/)
      .join('|'),
  )

/** Waits for these bubbles. If they do not appear, the failure shows the difference. */
async function showsBubbles(...expected) {
  await until(async () => isDeepStrictEqual(await bubbles(), expected)).catch(async (error) => {
    assert.deepEqual(await bubbles(), expected)
    throw error
  })
}

const imageWidths = () =>
  page
    .locator('.message img')
    .evaluateAll((all) => Promise.all(all.map((it) => it.decode().then(() => it.naturalWidth))))

test('a message with only an error, an image that is not loaded, and a draft of {text}', async () => {
  const hf = await emptyClient(cluster)
  const url = `${cluster.nodes[0].url}/a.png`
  const messages = [
    { text: '', error: 'Overloaded' },
    { role: 'user', content: [{ type: 'image_url', image_url: { url } }] },
  ]
  await hf.sessions.append(
    'chat',
    messages.map((data) => ({ type: 'answer', data })),
    { create: {} },
  )
  await open(hf, 'chat')
  await hf.request('POST', 'sessions/chat/drafts/next', { body: { from: 0, parts: [{ text: 'Hel' }, { text: 'lo' }] } })
  await showsBubbles('answer|Error|Overloaded', `user|Image|${url}`, 'Draft being written|Hello')
  assert.deepEqual(await imageWidths(), [])
})

test('the AI SDK: an image, reasoning, a tool that fails, and an approval', async (t) => {
  const hf = await emptyClient(cluster, { onError() {} })
  const [end, app] = [gateOf(t), new App(t, hf)]
  app.say = () => [
    { type: 'reasoning-start', id: 'r' },
    { type: 'reasoning-delta', id: 'r', delta: 'It is red.' },
    { type: 'reasoning-end', id: 'r' },
    ...text('A red ', 'square.', () => end),
  ]
  app.execute = () => Promise.reject(new Error('no such order'))
  const chat = await app.open()
  const files = [{ type: 'file', mediaType: 'image/png', url: IMAGE }]
  const asking = chat.sendMessage({ text: 'What is this?', files })
  await open(hf, app.id)
  const question = 'user|Image|image/png|What is this?'
  const answer = 'Reasoning|It is red.|A red square.'
  await showsBubbles(question, `Draft being written|${answer}`)
  assert.deepEqual(await imageWidths(), [64])
  end.open()
  await asking

  app.say = () => text('Done.')
  for (const text of ['look', 'pay']) await chat.sendMessage({ text })
  const earlier = [
    question,
    `assistant|${answer}`,
    'user|look',
    'assistant|Tool|look|Failed|Error|Error: no such order|Done.',
    'user|pay',
  ]
  await showsBubbles(...earlier, 'assistant|Tool|pay|Awaiting approval')
  app.execute = () => 'receipt'
  await decide(chat, true)
  await showsBubbles(...earlier, 'assistant|Tool|pay|Approved|Completed|Done.')
})

test('the AI SDK: an answer that continues in further drafts is one draft, and then one message', async (t) => {
  const hf = await emptyClient(cluster)
  const [end, app] = [gateOf(t), new App(t, hf)]
  const pieces = Array.from({ length: 150 }, (_, i) => `${i} é😀 `.padEnd(4000, 'word ') + i)
  const whole = pieces.join('')
  app.generate = () => say(...pieces, () => end)
  const asking = (await app.open()).sendMessage({ text: 'go' })
  await open(hf, app.id)
  await until(async () => (await page.locator('.draft pre').allTextContents()).join('|') === whole)
  assert.equal(await page.locator('.draft').count(), 1)

  end.open()
  await asking
  await page.getByRole('button', { name: 'Show all' }).click()
  await until(async () => (await page.locator('.message pre').allTextContents()).join('|') === `go|${whole}`)
})

test('the AI SDK: an unfinished answer is shown with its further parts', async (t) => {
  const hf = await emptyClient(cluster, { onError() {} })
  const [end, app] = [gateOf(t), new App(t, hf)]
  const stored = async () => (await hf.items.list().toArray()).length + (await hf.sessions.get(app.id)).event_count - 1
  // Results that arrive together would be stored together.
  app.execute = () => until(async () => (await stored()) === app.executions - 1).then(() => 'x'.repeat(40_000))
  const { answer } = app
  app.answer = (context, _, tools) =>
    answer(
      context,
      ({ results }) => (results.length < 5 ? calls(`look/${results.length}`) : text(() => end, 'Done.')),
      tools,
    )
  const asking = (await app.open()).sendMessage({ text: 'go' })
  await until(async () => (await hf.items.list({ prefix: 'ai-answers/' }).toArray()).length === 4)
  await open(hf, app.id)
  const tools = '|Tool|look|Completed'.repeat(5)
  await showsBubbles('user|go', `assistant Unfinished${tools}`, `Draft being written${tools}`)
  end.open()
  await asking
  await showsBubbles('user|go', `assistant${tools}|Done.`)
})

test('AG-UI: an image, reasoning, state, and a call that a stop interrupts', async (t) => {
  const app = await agui.App.start(t, cluster)
  const thought = (type, fields) => ({ type: `REASONING_${type}`, messageId: 'thought', ...fields })
  app.script = () => [
    thought('START'),
    thought('MESSAGE_START', { role: 'reasoning' }),
    thought('MESSAGE_CONTENT', { delta: 'It is red.' }),
    thought('MESSAGE_END'),
    thought('END'),
    { type: 'STATE_SNAPSHOT', snapshot: { text: 'not a message' } },
    agui.call('slow'),
    agui.say('So far', agui.never),
  ]
  const image = { type: 'image', source: { type: 'data', value: PNG, mimeType: 'image/png' } }
  const asking = app.page().ask([{ type: 'text', text: 'What is this?' }, image])
  await open(app.hf, 'chat')
  const question = 'user|What is this?|Image|image/png'
  await showsBubbles(question, 'Draft being written|Reasoning|It is red.|Tool|slow|Called|So far')
  assert.deepEqual(await imageWidths(), [64])

  await app.request('DELETE', '?chat=chat')
  await asking
  const interrupted = 'tool|Error|The call was interrupted. It may have been executed.'
  await showsBubbles(
    question,
    'reasoning|Reasoning|It is red.',
    'assistant|Tool|slow|Called',
    interrupted,
    'assistant|So far',
  )
})

test('AG-UI: a changed message keeps its place, and a removed one is no longer a message', async (t) => {
  const app = await agui.App.start(t, cluster)
  const chat = app.page()
  await chat.ask('A')
  app.script = ({ messages: [first, , last] }) => [
    { type: 'MESSAGES_SNAPSHOT', messages: [{ ...first, content: 'a' }, last] },
  ]
  await chat.ask('B')
  await open(app.hf, 'chat')
  await showsBubbles('user|a', 'user|B')
  assert.match(await page.locator('.events').innerText(), /removed by #\d+[^]*updates #1\b/)
})

test('Pydantic AI and LangGraph behind their AG-UI adapters', async (t) => {
  const url = `http://127.0.0.1:${await takePort()}`
  const flags = ['--app-dir', join(PACKAGE, 'test/lib'), '--port', new URL(url).port, '--log-level', 'warning']
  start(t, null, join(TOP, 'build-python/bin/uvicorn'), 'ag_ui_agents:app', ...flags)
  const control = (path) => fetch(`${url}/${path}`, { method: 'POST' })
  for (const framework of ['pydantic', 'langgraph']) {
    await until(() => control('reset?pause=answer').catch(() => false))
    const app = Object.assign(await agui.App.start(t, cluster), { url: `${url}/${framework}` })
    const asking = app.page().ask('look')
    await open(app.hf, 'chat')
    const earlier = ['user|look', 'assistant|Tool|look|Called', 'tool|found']
    await showsBubbles(...earlier, 'Draft being written|Tool|look|Completed|Half')
    await control('continue')
    await asking
    await showsBubbles(...earlier, 'assistant|Half done')
  }
})

const PYTHON_WORKERS = `
from chat_lib import FRAMEWORKS, Assistant
from holdfast_client import Holdfast

hf = Holdfast()
handlers = {name: Assistant(hf).handler(name) for name in FRAMEWORKS}

async def answer(task):
    return await handlers[(await hf.as_async().items.get("framework")).value](task)

hf.worker("assistant", answer).run()
`

test("the Python client's chat workers: reasoning, approvals and a stop", async (t) => {
  const hf = await emptyClient(cluster, { onError() {} })
  start(t, hf, join(TOP, 'build-python/bin/python'), '-c', PYTHON_WORKERS)
  for (const framework of ['pydantic_ai', 'langgraph']) {
    await hf.items.put('framework', framework)
    const app = new App(t, hf, { agent_id: 'assistant' })
    const chat = await app.open(['think look', 'pay refund'])
    await open(hf, app.id)
    const thought = 'Reasoning|Let me see.'
    const earlier = [
      'user|think look',
      `assistant|${thought}|Tool|look|Completed|${thought}|Half and think look`,
      'user|pay refund',
    ]
    await showsBubbles(...earlier, 'assistant|Tool|pay|Awaiting approval|Tool|refund|Awaiting approval')

    await hf.items.put('hold/model', true)
    for (const { type, approval } of chat.lastMessage.parts.filter((it) => it.approval))
      await chat.addToolApprovalResponse({ id: approval.id, approved: type === 'tool-pay' })
    await page.locator('.draft pre').waitFor()
    const calls = await page.locator('.draft .call').allInnerTexts()
    assert.deepEqual(calls.sort(), ['Tool\npay\nCompleted', 'Tool\nrefund\nDenied'])

    await hf.tasks.cancel((await app.task(3, () => true)).id)
    await showsBubbles(...earlier, 'assistant Unfinished|Tool|pay|Approved|Completed|Tool|refund|Denied|Half')
    await hf.items.delete('hold/model')
  }
})

test('a session of the OpenAI Agents SDK', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat')
  await run(fakeAgent(), 'look here', { session })
  const found = { type: 'image', image: { data: Buffer.from(PNG, 'base64'), mediaType: 'image/png' } }
  await run(fakeAgent({ found }), 'look at an image', { session })
  await run(fakeAgent(), [{ role: 'user', content: [{ type: 'input_image', image: IMAGE }] }], { session })
  await open(hf, 'chat')
  const call = 'assistant|Tool|look|Called'
  await showsBubbles(
    ...['user|look here', call, 'tool|Tool|look|Result|found', 'assistant|I have read 3.'],
    ...['user|look at an image', call, 'tool|Tool|look|Result|Image|image/png', 'assistant|I have read 7.'],
    ...['user|Image|image/png', 'assistant|I have read 9.'],
  )
  assert.deepEqual(await imageWidths(), [64, 64])
})

/** A copy of the example that imports this client. */
function copyOfExample() {
  const [original, copy] = [join(TOP, 'examples/chat'), join(cluster.directory, 'chat')]
  cpSync(original, copy, { recursive: true, filter: (path) => path !== join(original, 'node_modules') })
  mkdirSync(join(copy, 'node_modules'))
  symlinkSync(PACKAGE, join(copy, 'node_modules/holdfast-client'))
  symlinkSync(join(original, 'node_modules'), join(cluster.directory, 'node_modules'))
  return copy
}

test('the chat example: a draft, and an answer that was stopped', async (t) => {
  const hf = await emptyClient(cluster)
  await hf.sessions.append('chat', [{ type: 'question', data: { text: 'Tell me a long story' } }], { create: {} })
  await open(hf, 'chat')
  const { id } = await hf.tasks.create({ agent_id: 'assistant', type: 'answer', session_id: 'chat', user_id: 'ann' })
  start(t, hf, process.execPath, join(copyOfExample(), 'worker.js'))
  await page.locator('.draft pre').waitFor()
  await hf.tasks.cancel(id)
  await hf.tasks.wait(id)
  const { data } = (await hf.sessions.events('chat').toArray()).at(-1)
  await showsBubbles(
    'question|Tell me a long story',
    `answer${data.stopped ? ' Stopped' : ''}|${data.text
      .trim()
      .split(/\s*\n\s*/)
      .join('|')}`,
  )
})
