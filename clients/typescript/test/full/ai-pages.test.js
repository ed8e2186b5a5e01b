// What pages can do to a chat of holdfast-client/ai, with the current transport and with the released one.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import * as current from 'holdfast-client/ai'

import { App, callIn, decide, never, photo } from '../lib/ai-app.js'
import { Page, textOf } from '../lib/ai-chat.js'
import { calls, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'
import { emptyClient, gate, recordInto } from '../lib/integrations.js'
import { importRelease } from '../lib/releases.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })
const MIB = 1024 * 1024

const released = await importRelease(cluster.directory)
const messageOf = (id, role) => ({ id, role, parts: [{ type: 'text', text: id }] })

/** Waits until the page has these texts, and checks that the log has them too. */
async function assertTexts(page, texts) {
  await until(() => ['ready', 'error'].includes(page.status) && `${page.messages.map(textOf)}` === `${texts}`)
  assert.deepEqual((await page.log(hf)).map(textOf), texts)
}

for (const [name, change] of Object.entries({
  removed: () => [],
  'removed one of the': (messages) => messages.toSpliced(2, 1),
  reworded: (messages) => messages.with(0, { ...messages[0], parts: messageOf('a').parts }),
})) {
  test(`a page that has ${name} stored messages sends nothing, and shows the log again`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open(['A', 'B'])
    await page.resumeStream()
    page.messages = change(page.messages)
    await page.sendMessage({ text: 'C' })
    assert.match(page.error.message, /setMessages.*transport\.clear\(\)/)
    assert.deepEqual([page.messages.map(textOf), app.prompts.length], [['A', 'A!', 'B', 'B!', 'C'], 2])
    await page.sendMessage({ text: 'D' })
    await page.endsWith(hf, ['A', 'A!', 'B', 'B!', 'D', 'D!'])
    page.messages = page.messages.slice(1)
    await page.regenerate()
    assert.deepEqual([page.error.argument, page.messages.length, app.prompts.length], ['messages', 6, 3])
  })
}

test('a page may remove its last message, and all messages while it clears the chat', async (t) => {
  const page = await new App(t, hf).open(['A'])
  await page.resumeStream()
  page.messages = page.messages.slice(0, -1)
  await page.sendMessage({ text: 'B' })
  await page.endsWith(hf, ['A', 'A!', 'B', 'B!'])
  page.messages = []
  await Promise.all([page.transport.clear(), page.sendMessage({ text: 'C' })])
  await page.endsWith(hf, ['C', 'C!'])
})

test('a message may follow an edit whose response has not arrived', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['A', 'B'])
  await page.resumeStream()
  const [posted, released, fetch] = [gate(), gate(), app.fetch.bind(app)]
  app.fetch = (url, init) => (posted.open(), released.then(() => fetch(url, init)))
  const editing = page.sendMessage({ text: 'a', messageId: page.messages[0].id })
  await posted
  const sending = page.sendMessage({ text: 'C' })
  await editing
  released.open()
  await sending
  await until(() => page.error ?? textOf(page.lastMessage) === 'C!')
  assert.deepEqual([page.error, textOf((await page.log(hf))[0])], [undefined, 'a'])
})

for (const [version, { HoldfastChatTransport: Transport }] of Object.entries({ current, released })) {
  for (const [name, change] of Object.entries({
    regenerate: (page) => page.regenerate(),
    edit: (page) => page.sendMessage({ text: 'b', messageId: page.messages[2].id }),
  })) {
    test(`${version} transport: an outdated tab cannot ${name} until it has caught up`, async (t) => {
      const app = new App(t, hf)
      const page = await app.open(['A', 'B'], { Transport })
      await app.open(['C'], { Transport })
      await change(page)
      assert.match(page.error.message, /changed/)
      await assertTexts(page, ['A', 'A!', 'B', 'B!', 'C', 'C!'])
      await change(page)
      assert.ifError(page.error)
      await assertTexts(page, name === 'edit' ? ['A', 'A!', 'b', 'b!'] : ['A', 'A!', 'B', 'B!', 'C', 'C!'])
    })
  }

  for (const moment of ['during', 'after']) {
    test(`${version} transport: a denial ${moment} a payment that another tab approved changes nothing`, async (t) => {
      const app = new App(t, hf)
      const payment = gate()
      app.execute = () => payment
      const [first, second] = [await app.open(['pay'], { Transport }), await app.open([], { Transport })]
      await decide(first, true)
      await until(() => app.executions)
      if (moment === 'after') await Promise.all([payment.open('receipt'), app.task(2)])
      await decide(second, false)
      await until(() => second.finished.some(({ isError }) => isError))
      payment.open('receipt')
      for (const page of [first, second]) await assertTexts(page, ['pay', 'pay!'])
      assert.deepEqual([app.executions, app.prompts.length, callIn(second.lastMessage).output], [1, 2, 'receipt'])
    })
  }

  test(`${version} transport: an approval that later messages follow is refused`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open(['pay', 'B'], { Transport })
    // In the oldest SDK, addToolApprovalResponse() looks only at the last message.
    const call = callIn(page.messages[1])
    Object.assign(call, { state: 'approval-responded', approval: { ...call.approval, approved: true } })
    await page.sendMessage()
    assert.match(page.error.message, /expired/)
    await page.sendMessage({ text: 'C' })
    await assertTexts(page, ['pay', '', 'B', 'B!', 'C', 'C!'])
    assert.equal(app.executions, 0)
  })

  test(`${version} transport: a second attempt is shown after the tool call of the first`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open([], { Transport })
    app.say = (_, { task }) =>
      task.attempt === 1
        ? text('Wrong', () => page.shows('Wrong'), overloaded())
        : text('Ri', () => page.shows('Ri'), 'ght')
    await page.sendMessage({ text: 'look' })
    await page.endsWith(hf, ['look', 'Right'])
    assert.deepEqual([app.executions, page.finished.at(-1).message], [1, (await page.log(hf))[1]])
  })

  test(`${version} transport: refused messages do not block the next`, async (t) => {
    const page = await new App(t, hf).open([], { Transport })
    await page.sendMessage({ files: [photo(3 * MIB)] })
    assert.equal(page.error.status, 413)
    await page.sendMessage({ parts: [] })
    assert.equal(page.error.status, 400)
    await page.sendMessage({ text: 'A' })
    await assertTexts(page, ['A', 'A!'])
  })

  test(`${version} transport: a refused tool output does not block the next message`, async (t) => {
    const app = new App(t, hf)
    app.generate = (context) => App.prototype.generate.call(app, context, { tools: { look: toolOf() } })
    app.call = (name) => calls(name)
    const page = await app.open(['look'], { Transport })
    await page.addToolOutput({ tool: 'look', toolCallId: 'look', output: 'x'.repeat(4 * MIB) })
    await page.sendMessage()
    assert.equal(page.error.status, 413)
    await page.sendMessage({ text: 'A' })
    await assertTexts(page, ['look', '', 'A', 'A!'])
  })

  test(`${version} transport: initial messages are shown, stored and given to the model`, async (t) => {
    const app = new App(t, hf, { initialMessages: ({ user_id }) => [messageOf(`Hello ${user_id}`, 'assistant')] })
    const page = await app.open([], { Transport })
    assert.deepEqual([page.messages.map(textOf), await hf.sessions.get(app.id)], [['Hello ann'], undefined])
    for (const text of ['A', 'B']) await page.sendMessage({ text })
    await assertTexts(page, ['Hello ann', 'A', 'A!', 'B', 'B!'])
    assert.equal(app.prompts[0][0].content[0].text, 'Hello ann')
  })
}

test('the current transport works with the released route', async (t) => {
  const app = new App(t, hf, {}, released)
  const page = await app.open(['A', 'B'])
  await page.resumeStream()
  await page.regenerate()
  assert.ifError(page.error)
  await page.sendMessage({ text: 'pay', messageId: page.messages[2].id })
  await decide(page, true)
  await page.endsWith(hf, ['A', 'A!', 'pay', 'pay!'])
})

for (const [name, asked] of [
  ['is stored with the next question', []],
  ['expires with the question of another tab', ['B']],
]) {
  test(`an unsent denial ${name}`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open(['pay'], { sendAutomaticallyWhen: undefined })
    await page.addToolApprovalResponse({ id: callIn(page.lastMessage).approval.id, approved: false, reason: 'Too much' })
    await app.open(asked)
    await page.sendMessage({ text: 'C' })
    await page.endsWith(hf, ['pay', '', ...asked.flatMap((text) => [text, `${text}!`]), 'C', 'C!'])
    assert.equal(JSON.stringify(app.prompts.at(-1)).includes('Too much'), asked.length === 0)
  })
}

for (const [name, isStale] of [
  ['the final form of the stopped answer', false],
  ['the answer of another task', true],
]) {
  test(`a page that has loaded the chat before ${name} is ${isStale ? '' : 'not '}outdated`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open(['pay'])
    await app.worker.close()
    await decide(page, false)
    const { id } = await app.task(2, Boolean)
    await hf.tasks.cancel(id)
    await until(() => page.status === 'ready' && callIn(page.lastMessage).state === 'output-denied')
    const data = isStale ? messageOf('reminder', 'assistant') : page.lastMessage
    await hf.sessions.append(app.id, [{ id: `${isStale ? 'other' : id}:${hf.newId()}`, type: 'message', data }])
    app.startWorker()
    await page.sendMessage({ text: 'A', messageId: page.messages[0].id })
    assert.equal(page.error?.status, isStale ? 409 : undefined)
    await until(() => textOf(page.lastMessage) === (isStale ? 'reminder' : 'A!'))
  })
}

test('a second approval of the same call is no error', async (t) => {
  const app = new App(t, hf)
  const pages = [await app.open(['pay']), await app.open()]
  await Promise.all(pages.map((page) => decide(page, true)))
  for (const page of pages) await page.endsWith(hf, ['pay', 'pay!'])
  assert.deepEqual([app.executions, app.prompts.length], [1, 2])
})

test('a page whose messages came from the server can edit them without resuming', async (t) => {
  const app = new App(t, hf)
  const { messages } = await app.open(['A', 'B'])
  const page = new Page({ id: app.id, transport: app.connection, messages })
  await page.sendMessage({ ...messageOf('a', 'user'), messageId: messages[0].id })
  await page.endsWith(hf, ['a', 'a!'])
})

test('a message that the application refused is dropped, and one that did not arrive is sent with the next', async (t) => {
  const app = new App(t, hf)
  const page = await app.open()
  for (const [text, status] of [
    ['Rude', 422],
    ['Lost', 502],
  ]) {
    app.fetch = () => new Response(null, { status })
    await page.sendMessage({ text })
  }
  delete app.fetch
  await page.sendMessage({ text: 'A' })
  await page.endsWith(hf, ['Lost', 'A', 'A!'])
})

/** Sends a message that does not reach the route, or whose response is lost. */
async function failToSend(app, page, text, { arrives = false } = {}) {
  app.fetch = async (url, init) => {
    if (arrives) await app.route(new Request(url, init))
    throw new TypeError('offline')
  }
  await page.sendMessage({ text })
  delete app.fetch
  assert.equal(page.error.message, 'offline')
}

for (const [name, proceed, texts] of [
  ['the next message sends it', (page) => page.sendMessage({ text: 'B' }), ['A', 'A!', 'Lost', 'B', 'B!']],
  ['regenerate() sends it', (page) => page.regenerate(), ['A', 'A!', 'Lost', 'Lost!']],
  ['clear() removes it', (page) => page.transport.clear(), []],
]) {
  test(`resuming keeps an unsent message and reports it once, and ${name}`, async (t) => {
    const app = new App(t, hf)
    const page = await app.open(['A'])
    await failToSend(app, page, 'Lost')
    for (const error of ['the last message was not sent', undefined]) {
      page.clearError()
      await page.resumeStream()
      assert.deepEqual([page.error?.message, page.messages.map(textOf)], [error, ['A', 'A!', 'Lost']])
    }
    assert.equal((await page.log(hf)).length, 2)
    await proceed(page)
    await page.endsWith(hf, texts)
  })
}

test('resuming does not report a message that has arrived despite an error', async (t) => {
  const app = new App(t, hf)
  const page = await app.open()
  await failToSend(app, page, 'A', { arrives: true })
  await app.task(1)
  page.clearError()
  await page.resumeStream()
  await page.endsWith(hf, ['A', 'A!'])
})

test('a refused clear() keeps an unsent message', async (t) => {
  const app = new App(t, hf)
  const page = await app.open()
  await failToSend(app, page, 'Lost')
  await app.open(['A'])
  await assert.rejects(page.transport.clear(), { status: 409 })
  assert.deepEqual(page.messages.map(textOf), ['A', 'A!', 'Lost'])
})

for (const moment of ['during', 'after']) {
  test(`an unsent message goes out with the next, ${moment} an answer that continues after an approval`, async (t) => {
    const app = new App(t, hf)
    const rest = gate()
    app.say = (question) => (question === 'pay' ? text('Pa', () => rest, 'id') : text('B!'))
    const [other, page] = [await app.open(['pay']), await app.open()]
    await failToSend(app, page, 'Lost')
    await decide(other, true)
    await other.shows('Pa')
    void page.resumeStream()
    await page.shows('Pa')
    assert.deepEqual(page.messages.map(textOf), ['pay', 'Lost', 'Pa'])
    if (moment === 'after') {
      rest.open()
      await until(() => `${page.messages.map(textOf)}` === 'pay,Paid,Lost')
    }
    await page.sendMessage({ text: 'B' })
    await assertTexts(page, ['pay', moment === 'after' ? 'Paid' : 'Pa', 'Lost', 'B', 'B!'])
    assert.equal(app.executions, 1)
  })
}

test('a photo travels once, and the route does not read it again', async (t) => {
  const app = new App(t, hf)
  let read_bytes = 0
  async function counting(url, init) {
    const response = await fetch(url, init)
    read_bytes += Number(response.headers.get('content-length'))
    return response
  }
  app.route = current.chatHandler(cluster.client({ fetch: counting }), { agent_id: app.id, user: () => 'ann' })
  const page = await app.open()
  const file = photo(MIB)
  await page.sendMessage({ text: 'A', files: [file] })
  await page.regenerate()
  await page.resumeStream()
  assert.ok(read_bytes > 0)
  read_bytes = 0
  await page.sendMessage({ text: 'pay' })
  await decide(page, true)
  await page.endsWith(hf, ['A', 'A!', 'pay', 'pay!'])
  assert.ok(app.traffic < file.url.length + 50_000 && read_bytes < 100_000, `${app.traffic}, ${read_bytes}`)
})

test('loading the end of a chat reads its log once, unless the message lies before other events', async () => {
  const requests = []
  const hf = await emptyClient(cluster, recordInto(requests))
  const message = (id) => ({ type: 'message', data: { id, role: 'user', parts: [] } })
  const events = [message('a'), message('b'), { type: 'note', data: 1 }, message('c')]
  await hf.sessions.append('chat', events, { create: { agent_id: 'agent', user_id: 'ann' } })
  const handler = current.chatHandler(hf, { agent_id: 'agent', user: () => 'ann' })
  const load = async (from_seq) => {
    requests.length = 0
    const { entries } = await (await handler(new Request(`http://app/?chat=chat&from_seq=${from_seq}`))).json()
    const reads = requests.filter(({ url, body }) => /\/events/.test(url + body))
    return [entries.map((entry) => entry.message.id).join(''), reads.length]
  }
  assert.deepEqual(await load(0), ['abc', 1])
  assert.deepEqual(await load(2), ['bc', 1])
  assert.deepEqual(await load(3), ['bc', 2])
  assert.deepEqual(await load(4), ['c', 1])
})

test('a page follows a log that the application has trimmed or rewound', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['A', 'B', 'C'])
  await hf.sessions.trim(app.id, 3)
  await page.resumeStream()
  await page.endsWith(hf, ['B', 'B!', 'C', 'C!'])
  await hf.sessions.rewind(app.id, 4)
  await page.sendMessage({ text: 'D' })
  await page.endsWith(hf, ['B', 'B!', 'D', 'D!'])
})

test('the route limits the body', async (t) => {
  const { route, id } = new App(t, hf)
  const post = async (body) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body, duplex: 'half' }
    return (await route(new Request(`http://127.0.0.1/?chat=${id}&from_seq=0`, init))).status
  }
  const body = JSON.stringify({ trigger: 'submit-message', messages: [messageOf('A', 'user')] })
  assert.equal(await post(new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(MIB)) })), 413)
  assert.equal(await post(body.padEnd(16 * MIB + 1)), 413)
  assert.equal(await post(body.padEnd(16 * MIB)), 200)
})

test('a page that sends no from_seq is told to reload, and changes nothing', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['A'])
  const body = JSON.stringify({ trigger: 'submit-message', messages: [...page.messages, messageOf('B', 'user')] })
  for (const [query, init] of [
    ['', { method: 'GET' }],
    ['', { method: 'POST', headers: { 'content-type': 'application/json' }, body }],
    ['&chat_action=clear', { method: 'DELETE' }],
  ]) {
    const response = await app.route(new Request(`http://127.0.0.1/?chat=${app.id}${query}`, init))
    assert.equal(response.status, 400, init.method)
    assert.match(await response.text(), /this page is out of date: reload it/)
  }
  assert.deepEqual((await page.log(hf)).map(textOf), ['A', 'A!'])
})

test('a chat can start with more messages than one append takes', async (t) => {
  const texts = Array.from({ length: 600 }, (_, i) => `${i}`)
  const initialMessages = texts.map((id, i) => messageOf(id, i % 2 ? 'assistant' : 'user'))
  const page = await new App(t, hf, { initialMessages }).open(['A'])
  await page.endsWith(hf, [...texts, 'A', 'A!'])
})

test('clear() stops the answer and removes the messages and the title, unless the tab is outdated', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['A'])
  await app.open(['B'])
  await assert.rejects(page.transport.clear(), { status: 409 })
  await page.endsWith(hf, ['A', 'A!', 'B', 'B!'])
  app.say = (question) => (question === 'C' ? text('Half', never) : text('Fresh'))
  void page.sendMessage({ text: 'C' })
  await page.shows('Half')
  await page.transport.clear()
  assert.deepEqual(page.messages, [])
  await page.sendMessage({ text: 'D' })
  await page.endsWith(hf, ['D', 'Fresh'])
  assert.deepEqual([app.prompts.at(-1).length, (await hf.sessions.get(app.id)).metadata.title], [1, 'D'])
})

test('a user lists, renames and deletes only their own chats', async (t) => {
  const app = new App(t, hf, { user: ({ headers }) => headers.get('user') ?? 'ann' })
  const [ann, bob] = ['ann', 'bob'].map((user) => new current.HoldfastChats({ ...app.connection, headers: { user } }))
  const ids = ['plain', '@a b+c&é|', 'long '.repeat(40)]
  for (const [i, text] of [' One\n\ttwo ', '😀'.repeat(81), '<b>'].entries()) await app.open([text], { id: ids[i] })
  const first = await ann.list({ limit: 2 })
  const rows = [...first.items, ...(await ann.list({ cursor: first.next_cursor })).items].reverse()
  assert.deepEqual(
    rows.map(({ id }) => id),
    ids,
  )
  assert.deepEqual(
    rows.map(({ title }) => title),
    ['One two', '😀'.repeat(80), '<b>'],
  )

  assert.deepEqual((await bob.list()).items, [])
  await assert.rejects(bob.rename('plain', 'Mine'), { status: 403 })
  await assert.rejects(bob.delete('plain'), { status: 403 })
  await assert.rejects(ann.rename('missing', 'Title'), { status: 404 })
  for (const title of [' ', 'x'.repeat(513)]) await assert.rejects(ann.rename('plain', title), { status: 400 })
  await ann.rename('plain', 'x'.repeat(512))

  app.say = () => text('Half', never)
  const page = await app.open([], { id: ids[1] })
  const sending = page.sendMessage({ text: 'More' })
  await page.shows('Half')
  for (const id of [ids[1], ids[2], ids[2]]) await ann.delete(id)
  await sending
  assert.deepEqual(
    (await ann.list()).items.map(({ title }) => title),
    ['x'.repeat(512)],
  )
  await page.sendMessage({ text: 'Hello?' })
  assert.equal(page.error.status, 410)
})

test('the options set fields of the session and the task', async (t) => {
  const session = async ({ user_id }) => ({ ttl_ms: 3_600_000, metadata: { title: `Of ${user_id}` } })
  const app = new App(t, hf, { session, task: { priority: 7, max_attempts: 5 } })
  await app.open(['A'])
  const [{ ttl_ms, metadata }, { priority, max_attempts }] = [await hf.sessions.get(app.id), await app.task(1)]
  assert.deepEqual([ttl_ms, metadata, priority, max_attempts], [3_600_000, { title: 'Of ann' }, 7, 5])
  assert.throws(() => new App(t, hf, { session: { user_id: 'bob' } }), { argument: 'options.session.user_id' })
  assert.throws(() => new App(t, hf, { task: { priority: 10 } }), { argument: 'options.task.priority' })
})
