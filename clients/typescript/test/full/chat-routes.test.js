// What both chat routes tell a page about failed tasks, and about other tasks in a chat's lane.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'

import { Fail, safeId } from 'holdfast-client'
import { HoldfastRunner, runWith } from 'holdfast-client/ag-ui'
import { HoldfastChats } from 'holdfast-client/ai'

import { App as AguiApp } from '../lib/ag-ui.js'
import { App } from '../lib/ai-app.js'
import { textOf } from '../lib/ai-chat.js'
import { httpError } from '../lib/ai-model.js'
import { Cluster, until } from '../lib/cluster.js'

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

/** Creates a task that blocks the chat, and two that do not. Returns a function that reads their statuses. */
async function remind(hf, agent_id, session_id) {
  const reminder = { agent_id, session_id, type: 'reminder', delay_ms: 3_600_000 }
  const ids = []
  for (const fields of [{}, { lane: 'apart' }, { agent_id: 'other' }]) {
    ids.push((await hf.tasks.create({ ...reminder, ...fields })).id)
  }
  return () => Promise.all(ids.map(async (id) => (await hf.tasks.get(id)).status))
}

test('an AI SDK chat names the task that blocks it, and a stop cancels that task', async (t) => {
  const app = new App(t, hf)
  const page = await app.open(['A'])
  const statuses = await remind(hf, app.id, app.id)
  for (const request of [() => page.sendMessage({ text: 'B' }), () => page.regenerate()]) {
    page.clearError()
    await request()
    assert.equal(page.error.status, 409)
    assert.match(page.error.message, /busy with another task/)
  }

  const { id } = await app.task(1)
  await app.route(new Request(`http://127.0.0.1/?chat=${app.id}&task=${id}`, { method: 'DELETE' }))
  assert.deepEqual(await statuses(), ['queued', 'queued', 'queued'], 'a late stop cancels nothing')
  await new HoldfastChats(app.connection).stop(app.id)
  assert.deepEqual(await statuses(), ['cancelled', 'queued', 'queued'])
  assert.deepEqual((await app.open(['C'])).messages.map(textOf), ['A', 'A!', 'C', 'C!'])
})

test('a stop of an answer also cancels the task that waits behind it', async (t) => {
  const app = new App(t, hf)
  app.generate = ({ signal }) => once(signal, 'abort').then(() => chunks())
  const page = await app.open()
  const sending = page.sendMessage({ text: 'A' })
  await app.task(1, ({ status }) => status === 'running')
  const statuses = await remind(hf, app.id, app.id)
  await page.stop()
  await sending
  assert.equal((await app.task(1)).status, 'cancelled')
  await until(async () => (await statuses())[0] !== 'queued')
  assert.deepEqual(await statuses(), ['cancelled', 'queued', 'queued'])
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
    const statuses = await remind(app.hf, 'assistant', 'chat')
    const page = await app.open()
    await assert.rejects(page.ask('B'), /409.*busy with another task.*BUSY/s)
    await stop(app, 'bob')
    assert.deepEqual(await statuses(), ['queued', 'queued', 'queued'])
    await stop(app, 'ada')
    assert.deepEqual(await statuses(), ['cancelled', 'queued', 'queued'])
    await page.send()
    await app.assertTexts(page, ['A', 'A!', 'B', 'B!'])
  })
}
