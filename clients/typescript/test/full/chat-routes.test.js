// How the chat routes read a chat, what they do about failed tasks and other tasks in its lane, onSend, and ServerChat.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'

import { lastAssistantMessageIsCompleteWithToolCalls as hasOutputs } from 'ai'
import { Fail, safeId } from 'holdfast-client'
import { HoldfastRunner, runWith } from 'holdfast-client/ag-ui'
import { ChatRefused, HoldfastChats, ServerChat, chatHandler } from 'holdfast-client/ai'

import { App as AguiApp } from '../lib/ag-ui.js'
import { App, callIn, decide, never } from '../lib/ai-app.js'
import { Page, textOf } from '../lib/ai-chat.js'
import { calls, httpError, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { recordInto } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })
const INTERNAL = 'postgres://app:hunter2@db/shop'
const MASK = 'the answer failed'
console.error = () => {} // The stock AG-UI client prints each refusal.

function raise(error) {
  throw error
}

async function* chunks(...all) {
  yield* all
}

const message = (id, role, text = id) => ({ id, role, parts: [{ type: 'text', text }] })
const eventsOf = (messages) => messages.map((data) => ({ type: 'message', data }))
const dialog = (length) => Array.from({ length }, (_, i) => message(`m${i}`, i % 2 ? 'assistant' : 'user'))
const OWNERS = { create: { agent_id: 'idle', user_id: 'ann' } }

/** A chat without a worker. `ask` returns the response's JSON, and the number of different requests to nodes. */
function countedChat(onRequest = () => {}) {
  const id = hf.newId()
  const requests = []
  const record = recordInto(requests).fetch
  const fetch = async (url, init) => (await onRequest(url), record(url, init))
  const route = chatHandler(cluster.client({ fetch }), { agent_id: 'idle', user: () => 'ann' })
  async function ask(query, ...messages) {
    const body = JSON.stringify({ trigger: 'submit-message', messages })
    const init = messages.length > 0 ? { method: 'POST', headers: { 'content-type': 'application/json' }, body } : {}
    const response = await route(new Request(`http://127.0.0.1/?chat=${id}&${query}`, init))
    const text = await response.text()
    assert.equal(response.status, 200, text)
    const n_requests = new Set(requests.splice(0).map(({ url, body }) => url + body)).size
    return { ...JSON.parse(text), n_requests }
  }
  return { id, ask }
}

test('the route loads a chat or a task with one request, and sends a message with two', async () => {
  const { id, ask } = countedChat()
  await hf.sessions.append(id, eventsOf(dialog(10)), OWNERS)
  const loaded = await ask('from_seq=0')
  const sent = await ask('from_seq=10&seen_seq=10', message('q', 'user'))
  const task = await ask(`task=${sent.task_id}`)
  const end = await ask('from_seq=11')
  assert.deepEqual([loaded.entries.length, task.status, end.task_id], [10, 'queued', sent.task_id])
  assert.deepEqual(
    [loaded, sent, task, end].map(({ n_requests }) => n_requests),
    [1, 2, 1, 1],
  )
})

test('a chat with 501 events is read again if it changes between its pages', async () => {
  let change = () => hf.sessions.rewind(id, 498).then(() => hf.sessions.append(id, eventsOf([message('new', 'user')])))
  const { id, ask } = countedChat(async (url) => {
    if (url.includes('cursor=')) change = await change?.().then(() => undefined)
  })
  const events = eventsOf(dialog(501))
  for (const part of [events.slice(0, 256), events.slice(256)]) await hf.sessions.append(id, part, OWNERS)
  const { entries } = await ask('from_seq=0')
  assert.deepEqual([entries.length, ...entries.slice(-2).map(({ message }) => message.id)], [499, 'm497', 'new'])
})

test('an answer is found behind 500 newer tasks', async () => {
  const { id, ask } = countedChat()
  const { task_id } = await ask('from_seq=0', message('q', 'user'))
  const others = Array(250).fill({ agent_id: 'other', session_id: id })
  await hf.transaction((tx) => [tx.tasks.create(others), tx.tasks.create(others)])
  assert.deepEqual([(await ask('from_seq=0')).task_id, (await ask(`task=${task_id}`)).status], [task_id, 'queued'])
})

// A second page and an earlier message take further requests.
for (const [place, before, after, from_seq] of [
  ['the first page', 0, 0, 0],
  ['the second page', 500, 0, 0],
  ['an earlier event', 0, 1, 2],
]) {
  test(`an approval keeps integers beyond 2^53 in ${place}`, async () => {
    const { id, ask } = countedChat()
    const input = '{"account":1234567890123456789,"debt":-9007199254740993,"rate":0.1234567890123456}'
    const call = { type: 'tool-pay', toolCallId: 'c', state: 'approval-requested', input: 0, approval: { id: 'a' } }
    const answer = { id: 'answer', role: 'assistant', parts: [call] }
    const notes = (length) => Array(length).fill({ type: 'note', data: 1 })
    if (before > 0) await Promise.all([1, 2].map(() => hf.sessions.append(id, notes(before / 2), OWNERS)))
    const body = JSON.stringify({ events: [...eventsOf([answer]), ...notes(after)], ...OWNERS })
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const url = `${cluster.endpoints[0]}/v1/namespaces/${hf.namespace}/sessions/${id}/events`
    assert.ok((await fetch(url, { ...init, body: body.replace('"input":0', `"input":${input}`) })).ok)

    const parts = [{ ...call, state: 'approval-responded', approval: { id: 'a', approved: true } }]
    await ask(`from_seq=${from_seq}&seen_seq=${before + 1}`, { ...answer, parts })
    const stored = await (await fetch(`${url}?order=desc&limit=1`)).text()
    assert.ok(stored.includes(`"state":"approval-responded","input":${input}`), stored)
  })
}

test('a resent question with a large number is recognized', async () => {
  const { ask } = countedChat()
  const question = { ...message('q', 'user'), metadata: 2 ** 60 }
  const first = await ask('from_seq=0&seen_seq=0', question)
  assert.equal((await ask('from_seq=0&seen_seq=0', question)).task_id, first.task_id)
})

const FAILURES = {
  'an exception': [() => raise(new TypeError(INTERNAL)), 'TypeError', MASK],
  "a provider's final error": [
    () => raise(Object.assign(httpError(400), { message: INTERNAL })),
    'AI_APICallError',
    MASK,
  ],
  "the cause of the SDK's masked chunk": [
    ({ onError }) => {
      onError({ error: new TypeError(INTERNAL) })
      return chunks({ type: 'error', errorText: 'An error occurred.' })
    },
    'TypeError',
    MASK,
  ],
  'a chunk that is not JSON': [
    () => chunks({ type: 'data-x', data: { toJSON: () => raise(new Error(INTERNAL)) } }),
    'Unstorable',
    MASK,
  ],
  'a Fail': [() => raise(new Fail('You have no credit.')), 'Fail', 'You have no credit.'],
  "the application's error chunk": [() => chunks({ type: 'error', errorText: 'Try later.' }), 'Fail', 'Try later.'],
}

for (const [name, [generate, type, shown]] of Object.entries(FAILURES)) {
  test(`after ${name}, an AI SDK page shows "${shown}"`, async (t) => {
    const app = new App(t, hf, { task: { max_attempts: 1 } })
    app.generate = generate
    const pages = [await app.open(['Hello']), await app.open()]
    assert.deepEqual(
      pages.map(({ error }) => error.message),
      [shown, shown],
    )
    const { id, error } = await app.task(1)
    assert.ok(error.message.includes(shown === MASK ? INTERNAL : shown), error.message)
    const get = async (query) => (await app.route(new Request(`http://127.0.0.1/?chat=${app.id}&${query}`))).json()
    assert.deepEqual((await get(`task=${id}`)).error, { type, message: shown === MASK ? null : shown })
    assert.equal((await get('from_seq=0')).failure, shown)
  })
}

test('an AG-UI page gets the message of a Fail, and only the type of another error', async (t) => {
  const app = await AguiApp.start(t, cluster, { hasWorker: false })
  const errors = { internal: new TypeError(INTERNAL), friendly: new Fail('You have no credit.') }
  const worker = app.hf.worker(
    'assistant',
    runWith(({ task }) => raise(errors[task.session_id])),
  )
  t.after(() => worker.close())
  const ends = await Promise.all(Object.keys(errors).map((threadId) => app.page({ threadId }).ask('Hello')))
  assert.deepEqual(
    ends.map(({ type, code, message }) => [type, code, message]),
    [
      ['RUN_ERROR', 'TypeError', MASK],
      ['RUN_ERROR', 'Fail', 'You have no credit.'],
    ],
  )
})

const TOMORROW = { delay_ms: 86_400_000 }
const ONLY_FIRST_CANCELLED = ['cancelled', 'queued', 'queued', 'queued']
const ALL_QUEUED = Array(4).fill('queued')

/** Creates a task that blocks the chat, and three that do not. Returns a function that reads their statuses. */
async function remind(hf, agent_id, session_id) {
  const reminder = { agent_id, session_id, type: 'reminder' }
  const ids = []
  for (const fields of [{}, TOMORROW, { lane: 'apart', ...TOMORROW }, { agent_id: 'other' }]) {
    ids.push((await hf.tasks.create({ ...reminder, ...fields })).id)
  }
  return () => Promise.all(ids.map(async (id) => (await hf.tasks.get(id)).status))
}

test('an AI SDK chat names the task that blocks it, and a stop cancels that task', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['A'])
  await app.worker.close()
  const statuses = await remind(hf, app.id, app.id)
  for (const request of [() => page.sendMessage({ text: 'B' }), () => page.regenerate()]) {
    page.clearError()
    await request()
    assert.equal(page.error.status, 409)
    assert.match(page.error.message, /busy with another task/)
  }

  const { id } = await app.task(1)
  await app.route(new Request(`http://127.0.0.1/?chat=${app.id}&task=${id}`, { method: 'DELETE' }))
  assert.deepEqual(await statuses(), ALL_QUEUED, 'a late stop cancels nothing')
  await new HoldfastChats(app.connection).stop(app.id)
  assert.deepEqual(await statuses(), ONLY_FIRST_CANCELLED)
  app.startWorker()
  assert.deepEqual((await app.open(['C'])).messages.map(textOf), ['A', 'A!', 'C', 'C!'])
  assert.deepEqual(await statuses(), ONLY_FIRST_CANCELLED)
})

test('a stop of an answer also cancels the task that waits behind it', async (t) => {
  const app = new App(t, hf)
  app.generate = ({ signal }) => once(signal, 'abort').then(() => chunks())
  const page = await app.open()
  const sending = page.sendMessage({ text: 'A' })
  await app.task(1, ({ status }) => status === 'running')
  const statuses = await remind(hf, app.id, app.id)
  const other = new Page({ id: app.id, transport: app.connection })
  await other.sendMessage({ text: 'B' })
  assert.deepEqual([other.error.status, (await app.task(1, Boolean)).cancelling], [409, false])
  await page.stop()
  await sending
  assert.equal((await app.task(1)).status, 'cancelled')
  await until(async () => (await statuses())[0] !== 'queued')
  assert.deepEqual(await statuses(), ONLY_FIRST_CANCELLED)
})

test('a task that is not due neither blocks nor answers a chat, and only a deletion cancels it', async (t) => {
  const app = new App(t, hf)
  const later = { agent_id: app.id, session_id: app.id, user_id: 'ann', ...TOMORROW }
  const ids = []
  for (const type of ['reminder', 'answer']) ids.push((await hf.tasks.create({ ...later, type })).id)
  const statuses = () => Promise.all(ids.map(async (id) => (await hf.tasks.get(id)).status))
  const page = await app.open(['A', 'B'])
  await page.regenerate()
  await page.endsWith(hf, ['A', 'A!', 'B', 'B!'])
  const chats = new HoldfastChats(app.connection)
  await chats.stop(app.id)
  await page.transport.clear()
  assert.deepEqual([page.messages, await statuses()], [[], ['queued', 'queued']])
  await chats.delete(app.id)
  assert.deepEqual(await statuses(), ['cancelled', 'cancelled'])
})

/** Starts a reminder that stores a tool's result and never ends. Returns its id, and a page without that result. */
async function startReminder(app) {
  const page = await app.open(['A'])
  await hf.sessions.append(app.id, eventsOf([message('r', 'user', 'look')]))
  await page.resumeStream()
  app.say = () => text('Half', never)
  const { id } = await hf.tasks.create({ agent_id: app.id, session_id: app.id, user_id: 'ann', type: 'reminder' })
  await until(async () => (await hf.sessions.get(app.id)).event_count === 4)
  return { id, page }
}

for (const [action, remove] of Object.entries({
  clearing: (_, page) => page.transport.clear(),
  deleting: (app) => new HoldfastChats(app.connection).delete(app.id),
})) {
  test(`${action} a chat first stops the reminder that is answering in it`, async (t) => {
    const app = new App(t, hf)
    const { id, page } = await startReminder(app)
    await remove(app, page)
    assert.equal((await hf.tasks.get(id)).status, 'cancelled')
    assert.equal((await hf.sessions.get(app.id))?.event_count ?? 0, 0)
  })
}

test('clearing spares a message that arrives while it stops a reminder', async (t) => {
  let beforeCancel
  const fetchAfter = async (url, init) => (url.includes('/cancel') && (await beforeCancel()), fetch(url, init))
  const app = new App(t, hf)
  const { page } = await startReminder(app)
  app.route = chatHandler(cluster.client({ fetch: fetchAfter }), { agent_id: app.id, user: () => 'ann' })
  beforeCancel = () => hf.sessions.append(app.id, eventsOf([message('note', 'assistant')]))
  await assert.rejects(page.transport.clear(), { status: 409 })
  assert.ok(page.messages.some(({ id }) => id === 'note'))
})

test("an approval keeps the application's events, and a regeneration removes them", async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['pay'])
  const { last_seq } = await hf.sessions.append(app.id, [{ id: 'asked', type: 'audit', data: 1 }])
  const outline = async () =>
    (await hf.sessions.events(app.id).toArray()).map(({ seq, id, data }) => data.role ?? [seq, id])
  await decide(page, true)
  await page.shows('pay!')
  await app.task(2)
  assert.deepEqual(await outline(), ['user', 'assistant', [last_seq, 'asked'], 'assistant'])
  const reloaded = await app.open()
  assert.deepEqual([reloaded.messages.map(textOf), callIn(reloaded.lastMessage).output], [['pay', 'pay!'], 'receipt'])
  await reloaded.regenerate()
  assert.deepEqual(await outline(), ['user', 'assistant'])
})

test("a page's tool is called three times in a row, and each output is stored", async (t) => {
  const app = new App(t, hf)
  let [n_calls, n_runs] = [0, 0]
  const reply = ({ results }) => (++n_calls < 9 && results.length < 3 ? calls(`ask/${n_calls}`) : text('Done'))
  app.generate = (context) => app.answer(context, reply, { ask: toolOf() })
  const onToolCall = ({ toolCall }) => void page.addToolOutput({ ...toolCall, tool: 'ask', output: ++n_runs })
  const page = await app.open([], { onToolCall, sendAutomaticallyWhen: hasOutputs })
  await page.sendMessage({ text: 'A' })
  await until(() => textOf(page.lastMessage) === 'Done' && page.status === 'ready')
  assert.deepEqual([n_calls, n_runs], [4, 3])
  app.generate = App.prototype.generate
  await page.sendMessage({ text: 'B' }) // The check for `setMessages` must not refuse this.
  assert.ifError(page.error)
  const outputs = (await page.log(hf))[1].parts.flatMap(({ output }) => output ?? [])
  assert.deepEqual(outputs, [1, 2, 3])
})

for (const action of ['clear', 'delete']) {
  test(`${action} removes the chat's Python LangGraph thread, and no other`, async (t) => {
    const app = new App(t, hf, { user: ({ headers }) => headers.get('user') })
    const keysOf = (thread) => [`lg-py/t/${thread}/c/@/1`, `lg-py/t/${thread}/last-run`, `lg-py/threads/${thread}`]
    const own = keysOf(`ai-chat.${app.id}`)
    const others = [app.id, `ai-chat.${app.id}x`].flatMap(keysOf)
    for (const id of [app.id, `${app.id}x`]) await hf.sessions.put(id, { user_id: 'ann' })
    for (const key of [...own, ...others]) await hf.items.put(key, {})
    async function keysAfter(user, status, seen_seq = 0) {
      const url = `http://127.0.0.1/?chat=${app.id}&chat_action=${action}&from_seq=0&seen_seq=${seen_seq}`
      assert.equal((await app.route(new Request(url, { method: 'DELETE', headers: { user } }))).status, status)
      const found = await Promise.all([...own, ...others].map((key) => hf.items.get(key)))
      return found.flatMap((item) => item?.key ?? [])
    }

    assert.deepEqual(await keysAfter('bob', 403), [...own, ...others])
    if (action === 'clear') assert.deepEqual(await keysAfter('ann', 409, 7), [...own, ...others])
    assert.deepEqual(await keysAfter('ann', 200), others)
  })

  test(`${action} leaves a thread whose session is missing, because its owner is unknown`, async (t) => {
    const id = action.padEnd(121, '-') // The thread's key is then a hash, which needs no session.
    const { key } = await hf.items.put(`lg-py/threads/${safeId(`ai-chat.${id}`)}`, {})
    const url = `http://127.0.0.1/?chat=${id}&chat_action=${action}&from_seq=0`
    assert.equal((await new App(t, hf).route(new Request(url, { method: 'DELETE' }))).status, 200)
    assert(await hf.items.get(key))
  })
}

const STOPS = {
  route: (app, user) => app.request('DELETE', '?chat=chat&chat_action=stop', { user }),
  runner: (app, ownerId) => new HoldfastRunner(app.hf).stop({ threadId: 'chat', ownerId }),
}

for (const [name, stop] of Object.entries(STOPS)) {
  test(`an AG-UI thread names the task that blocks it, and the ${name}'s stop cancels that task`, async (t) => {
    const app = await AguiApp.start(t, cluster)
    await app.page().ask('A')
    await app.hf.agents.pause('assistant', 3_600_000)
    const statuses = await remind(app.hf, 'assistant', 'chat')
    const page = await app.open()
    await assert.rejects(page.ask('B'), /409.*busy with another task.*BUSY/s)
    await stop(app, 'bob')
    assert.deepEqual(await statuses(), ALL_QUEUED)
    await stop(app, 'ada')
    assert.deepEqual(await statuses(), ONLY_FIRST_CANCELLED)
    await app.hf.agents.resume('assistant')
    await page.send()
    await app.assertTexts(page, ['A', 'A!', 'B', 'B!'])
    assert.deepEqual(await statuses(), ONLY_FIRST_CANCELLED)
    await app.request('DELETE', '?chat=chat&chat_action=delete')
    assert.deepEqual(await statuses(), ['cancelled', 'cancelled', 'queued', 'queued'])
  })
}

/** The page's tool `ask` has no `execute`. */
function withPageTool(app) {
  const reply = ({ question, results, prompt }) => {
    app.prompts.push(prompt)
    return ['ask', 'pay'].includes(question) && results.length === 0 ? calls(`${question}/${hf.newId()}`) : text('Done')
  }
  const tools = { ask: toolOf(), pay: toolOf(() => 'receipt', { needsApproval: true }) }
  return Object.assign(app, { generate: (context) => app.answer(context, reply, tools) })
}

const giveOutput = (page, output) =>
  page.addToolOutput({ tool: 'ask', toolCallId: callIn(page.lastMessage).toolCallId, output })

test('onSend sees each request that starts an answer, and the worker gets its result and the body', async (t) => {
  const sends = []
  function onSend({ request, user_id, chat_id, changed, body, effects }) {
    assert.deepEqual([request.method, user_id, chat_id], ['POST', 'ann', app.id])
    sends.push([changed.map((each) => callIn(each)?.state ?? textOf(each)), body])
    effects.items.add(`@session/${chat_id}/sends`, 1)
    return { number: sends.length }
  }
  const app = withPageTool(new App(t, hf, { onSend, initialMessages: [message('hi', 'assistant')] }))
  const { generate } = app
  const given = []
  app.generate = (context) => (given.push([context.context, context.body]), generate(context))
  const page = await app.open([], { transport: { ...app.connection, body: async () => ({ model: 'small' }) } })
  await page.sendMessage({ text: 'A' }, { body: { model: 'large', context: { number: 0 } } })
  await page.regenerate()
  await page.sendMessage({ text: 'pay', messageId: page.messages[1].id })
  await decide(page, true)
  await page.endsWith(hf, ['hi', 'pay', 'Done'])
  await page.sendMessage({ text: 'ask' })
  await giveOutput(page, 1)
  await page.sendMessage({ text: 'B' })
  await new HoldfastChats(app.connection).rename(app.id, 'Title')

  const bodies = [{ model: 'large', context: { number: 0 } }, ...Array(5).fill({ model: 'small' })]
  const changes = [['A'], [], ['pay'], ['approval-responded'], ['ask'], ['output-available', 'B']]
  assert.deepEqual(
    [sends, given],
    [bodies.map((body, i) => [changes[i], body]), bodies.map((body, i) => [{ number: i + 1 }, body])],
  )
  assert.equal((await hf.items.get(`@session/${app.id}/sends`)).value, 6)
})

test('text that onSend refuses reaches no model, and does not block the next message', async (t) => {
  function onSend({ changed }) {
    if (JSON.stringify(changed).includes('forbidden')) throw new ChatRefused(422, 'Not allowed.')
    for (const each of changed) each.parts = [] // These are copies.
  }
  const app = withPageTool(new App(t, hf, { onSend }))
  const deny = (page) =>
    page.addToolApprovalResponse({ id: callIn(page.lastMessage).approval.id, approved: false, reason: 'forbidden' })
  for (const [first, act] of [
    ['A', (page) => page.sendMessage({ text: 'forbidden' })],
    ['pay', (page) => deny(page).then(() => page.sendMessage())],
    ['ask', (page) => giveOutput(page, 'forbidden').then(() => page.sendMessage({ text: 'B' }))],
  ]) {
    const page = await app.open([first], { id: hf.newId(), sendAutomaticallyWhen: undefined })
    await act(page)
    assert.deepEqual([page.error.status, page.error.message], [422, 'Not allowed.'])
    await page.sendMessage({ text: 'C' })
    await page.endsWith(hf, [first, first === 'A' ? 'Done' : '', 'C', 'Done'])
  }
  assert.doesNotMatch(JSON.stringify(app.prompts), /forbidden/)
})

test("a limit in onSend holds against simultaneous messages, and a refusal or a resend changes nothing", async () => {
  const key = `used/${hf.newId()}`
  async function onSend({ effects }) {
    const used = await hf.items.get(key)
    if (used?.value >= 3) throw new ChatRefused(429, 'No more today.')
    effects.items.add(key, 1, used ? { if_match: used.revision } : { if_none_match: '*' })
  }
  const route = chatHandler(hf, { agent_id: hf.newId(), user: () => 'ann', onSend })
  const ids = Array.from({ length: 8 }, () => hf.newId())
  const responses = await Promise.all(ids.map((id) => post(route, id, 'q')))
  assert.deepEqual(responses.map(({ status }) => status).toSorted(), [200, 200, 200, 429, 429, 429, 429, 429])
  const sessions = (await Promise.all(ids.map((id) => hf.sessions.get(id)))).filter(Boolean)
  assert.equal(sessions.length, 3)

  const [{ id }] = sessions
  assert.deepEqual([(await post(route, id, 'q')).status, (await post(route, id, 'next')).status], [200, 429])
  const tasks = await hf.tasks.list({ session_id: id }).toArray()
  assert.deepEqual([tasks.map(({ status }) => status), (await hf.items.get(key)).value], [['queued'], 3])
})

function post(route, chat, text) {
  const body = JSON.stringify({ trigger: 'submit-message', messages: [message(text, 'user')] })
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  return route(new Request(`http://127.0.0.1/?chat=${chat}&from_seq=0&seen_seq=0`, init))
}

test('in TypeScript, a wrong result or status of onSend is an error, and stores nothing', async () => {
  const id = hf.newId()
  const send = (onSend) => post(chatHandler(hf, { agent_id: 'idle', user: () => 'ann', onSend }), id, 'q')
  const refuse = (status) => send(() => raise(new ChatRefused(status, 'No.')))
  for (const result of [false, null, [], 'no', new Response()]) {
    await assert.rejects(send(() => result), TypeError)
  }
  for (const status of [399, 409, 500, 400.5]) await assert.rejects(refuse(status), RangeError)
  for (const status of [400, 499]) assert.equal((await refuse(status)).status, status)
  assert.equal(await hf.sessions.get(id), undefined)
})

const serverChatOf = (app, session_id = app.id, user_id = 'ann') =>
  new ServerChat(hf, { agent_id: app.id, user_id, session_id })

test('ServerChat reads, copies and deletes a chat, and a repeated append changes nothing', async (t) => {
  const app = new App(t, hf)
  const [id, copy_id] = [`team/${app.id}`, `copy/${app.id}`]
  const [original, copy] = [id, copy_id].map((each) => serverChatOf(app, safeId(each)))
  assert.deepEqual(await original.messages(), [])
  const page = await app.open(['look'], { id })
  const messages = await original.messages()
  assert.deepEqual(messages, await page.log(hf))

  await copy.append(messages)
  assert.deepEqual(await hf.tasks.list({ session_id: safeId(copy_id) }).toArray(), [])
  await app.open(['B'], { id: copy_id })
  await copy.append(messages)
  await original.delete()
  assert.deepEqual((await copy.messages()).map(textOf), ['look', 'look!', 'B', 'B!'])
  const { items } = await new HoldfastChats(app.connection).list()
  assert.deepEqual(
    items.map(({ id, title }) => [id, title]),
    [[copy_id, 'look']],
  )
})

test('ServerChat refuses a wrong message and a busy chat, and an open page sends after an append', async (t) => {
  const app = new App(t, hf)
  const chat = serverChatOf(app)
  const note = message('note', 'assistant')
  await assert.rejects(chat.append([note, { ...message('x', 'user'), parts: [{ type: 'text' }] }]), { status: 400 })
  await chat.append([])
  assert.equal((await hf.sessions.get(app.id)).event_count, 0)

  const page = await app.open()
  app.say = () => text('Half', never)
  const sending = page.sendMessage({ text: 'A' })
  await page.shows('Half')
  assert.deepEqual((await chat.messages()).map(textOf), ['A'])
  await assert.rejects(chat.append([note]), (error) => error instanceof ChatRefused && error.status === 409)
  await chat.stop()
  await sending
  await page.endsWith(hf, ['A', 'Half'])

  await hf.tasks.create({ agent_id: app.id, session_id: app.id, ...TOMORROW })
  await chat.append([note, { id: 'empty', role: 'assistant', parts: [] }])
  app.say = () => text('Done')
  await page.sendMessage({ text: 'B' })
  await page.endsWith(hf, ['A', 'Half', 'note', '', 'B', 'Done'])
})

test('a page that still follows an answer cannot remove what the server has appended after it', async (t) => {
  const app = new App(t, hf)
  const { task_id } = await (await post(app.route, app.id, 'A')).json()
  await app.task(1)
  await serverChatOf(app).append([message('note', 'assistant')])
  const url = `http://127.0.0.1/?chat=${app.id}&chat_action=clear&from_seq=1&seen_seq=1&following=${task_id}`
  assert.equal((await app.route(new Request(url, { method: 'DELETE' }))).status, 409)
})
