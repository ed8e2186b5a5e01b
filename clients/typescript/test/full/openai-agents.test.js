// The session for the OpenAI Agents SDK, with its runner, and compared with its MemorySession.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { test } from 'node:test'

import { MemorySession, RunState, run } from '@openai/agents-core'
import { HoldfastSession } from 'holdfast-client/openai-agents'

import { Cluster, rounds, until } from '../lib/cluster.js'
import { fakeAgent, said } from '../lib/fake-agent.js'
import { ODD_NAMES, emptyClient, erase, recordInto, runTask } from '../lib/integrations.js'
import { runPage } from '../lib/page.js'

const cluster = await Cluster.start()

const asJson = (value) => JSON.parse(JSON.stringify(value))
const numbered = (count) => Array.from({ length: count }, (_, i) => said(String(i)))

test('the code of the page runs', async () => {
  const before = "import { fakeAgent } from './test/lib/fake-agent.js'; const agent = fakeAgent()"
  assert.deepEqual(await runPage('openai-agents', cluster, { before }), ['I have read 3.', 'I have read 5.'])
})

test('the runner leaves the same history as with a MemorySession', async () => {
  const hf = await emptyClient(cluster)
  async function converse(sessionOf) {
    await run(fakeAgent(), 'hello', { session: sessionOf() })
    await run(fakeAgent(), 'look here', { session: sessionOf() })
    await (
      await run(fakeAgent(), 'look while streaming', { session: sessionOf(), stream: true })
    ).completed
    const image = { type: 'image', image: { data: Uint8Array.of(1, 2, 3), mediaType: 'image/png' } }
    await run(fakeAgent({ found: image }), 'look at an image', { session: sessionOf() })

    const careful = fakeAgent({ needsApproval: true })
    const paused = await run(careful, 'look if you may', { session: sessionOf() })
    const state = await RunState.fromString(careful, paused.state.toString())
    state.approve(state.getInterruptions()[0])
    assert.equal((await run(careful, state, { session: sessionOf() })).finalOutput, 'I have read 17.')
    return sessionOf().getItems()
  }
  const memory = new MemorySession()
  const items = await converse(() => new HoldfastSession(hf, 'chat'))
  assert.deepEqual(items, asJson(await converse(() => memory)))
  const events = await hf.sessions.events('chat').toArray()
  assert.deepEqual(
    events.map(({ type, data }) => [type, data]),
    items.map((item) => ['agent_item', item]),
  )
})

test("another user's session is neither read nor changed", async () => {
  const hf = await emptyClient(cluster, { onError() {} })
  const sessionOf = (user_id, id = 'chat') => new HoldfastSession(hf, id, { user_id })
  const early = sessionOf('bob')
  assert.deepEqual(await early.getItems(), [])
  await sessionOf('ada').addItems([said('secret')])

  const uses = [
    (session) => session.getItems(),
    (session) => session.popItem(),
    (session) => session.clearSession(),
    (session) => session.replaceHistoryWithCompaction([]),
  ]
  for (const use of uses) {
    await assert.rejects(use(early), { name: 'Conflict', status: 409, type: 'owner-differs' })
    const { error } = await runTask(hf, { session_id: 'chat', max_attempts: 1 }, (task) =>
      use(HoldfastSession.of(task, { user_id: 'bob' })),
    )
    assert.match(error.message, /belongs to another user/)
  }
  for (const user_id of ['ada', undefined]) assert.deepEqual(await sessionOf(user_id).getItems(), [said('secret')])

  await sessionOf(undefined, 'shared').addItems([said('hello')])
  assert.deepEqual(await sessionOf('bob', 'shared').getItems(), [said('hello')])
})

test('a task that is tried again adds its input once', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'auth0|123')
  const { status, attempt } = await runTask(hf, { session_id: session.session_id, user_id: 'ada' }, async (task) => {
    const onRequest = () => assert.notEqual(task.attempt, 1, 'the model fails')
    await (
      await run(fakeAgent({ onRequest }), 'look', { session: HoldfastSession.of(task), stream: true })
    ).completed
    assert.equal((await HoldfastSession.of(task).getItems()).length, 4)
    assert.deepEqual(await session.getItems(), [])
    assert.notEqual(task.attempt, 2, 'the handler fails after the run')
  })
  assert.deepEqual([status, attempt], ['succeeded', 3])
  const types = (await session.getItems()).map(({ type }) => type)
  assert.deepEqual(types, ['message', 'function_call', 'function_call_result', 'message'])
  assert.equal((await hf.sessions.get(session.session_id)).user_id, 'ada')
})

test('a task that has popped an item does not remove what others add meanwhile', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat')
  await session.addItems(numbered(2))
  const { status } = await runTask(hf, { session_id: 'chat', max_attempts: 1 }, async (task) => {
    await HoldfastSession.of(task).popItem()
    await session.addItems([said('2')])
    await HoldfastSession.of(task).popItem()
  })
  assert.equal(status, 'failed')
  assert.deepEqual(await session.getItems(), numbered(3))
})

test('a task keeps its other effects when it takes items back', async () => {
  const hf = await emptyClient(cluster)
  const { status } = await runTask(hf, { session_id: 'chat', max_attempts: 1 }, async (task) => {
    const session = HoldfastSession.of(task)
    await session.addItems(numbered(2))
    task.effects.items.put('kept', true)
    assert.deepEqual(await Promise.all([session.popItem(), session.popItem()]), numbered(2).reverse())
  })
  assert.equal(status, 'succeeded')
  assert.equal((await hf.items.get('kept')).value, true)
  assert.equal(await hf.sessions.get('chat'), undefined)
})

test('random operations give the results of a MemorySession while the leader is killed', async (t) => {
  let seed = Number(process.env.HOLDFAST_TEST_SEED ?? randomInt(1, 2 ** 31 - 1))
  t.diagnostic(`HOLDFAST_TEST_SEED=${seed}`)
  const below = (limit) => (seed = (seed * 48271) % (2 ** 31 - 1)) % limit
  let count = 0
  const items = () => Array.from({ length: below(20) === 0 ? 300 : below(4) }, () => said(`${count++} \u2028😀`))
  const choices = [
    ...Array(6).fill(() => ['addItems', items()]),
    ...Array(5).fill(() => ['popItem']),
    ...Array(3).fill(() => ['getItems', below(9) - 1]),
    () => ['getItems'],
    () => (below(2) === 0 ? ['clearSession'] : ['replaceHistoryWithCompaction', items()]),
  ]
  async function compare(session, memory, operations) {
    memory.replaceHistoryWithCompaction = (items) => memory.clearSession().then(() => memory.addItems(items))
    for (const [method, ...values] of operations) {
      assert.deepEqual(await session[method](...values), await memory[method](...values), method)
    }
    return memory
  }

  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat')
  let memory = new MemorySession()
  await cluster.whileKillingLeaders(1500, async (kills) => {
    for (let round = 0; round < rounds(20, 200) || kills() < rounds(2, 10); round++) {
      const operations = () => Array.from({ length: 12 }, () => choices[below(choices.length)]())
      await compare(session, memory, operations())
      const [initialItems, planned] = [await memory.getItems(), operations()]
      const { status, error } = await runTask(hf, { session_id: 'chat', max_attempts: 1 }, async (task) => {
        memory = await compare(HoldfastSession.of(task), new MemorySession({ initialItems }), planned)
      })
      assert.deepEqual([status, error], ['succeeded', null])
      assert.deepEqual(await session.getItems(), await memory.getItems())
    }
  })
})

test('a transaction replaces the last items once, and refuses another suffix or a reused id', async () => {
  const hf = await emptyClient(cluster)
  const [a, b, c, d, e] = numbered(5)
  const reversed = (item) => Object.fromEntries(Object.entries(item).reverse())
  async function change(session) {
    const apply = (operationId, transaction) => session.applyHistoryTransaction({ operationId, transaction })
    const replace = (id, expectedSuffix, replacement) =>
      apply(id, { type: 'replace_suffix', expectedSuffix, replacement })
    const append = (id, ...items) => apply(id, { type: 'append_items', items })
    await Promise.all([append('one', c, d), append('one', c, d)])
    await assert.rejects(append('one', c), { argument: 'args.operationId' })
    for (const suffix of [[c], [e, a, b, c, d]])
      await assert.rejects(replace('two', suffix, [e]), { argument: 'args.transaction.expectedSuffix' })
    assert.deepEqual(await session.getItems(), [a, b, c, d])
    await replace('two', [reversed(d)], [])
    await Promise.all([0, 1].map(() => replace('a/b', [b, c], [e])))
    await Promise.all([append('one', c, d), replace('two', [d], [])])
    await assert.rejects(append(' ', a), { argument: 'args.operationId' })
    await assert.rejects(apply('three', { type: 'other' }), { argument: 'args.transaction.type' })
  }
  const [direct, deferred] = ['direct', 'deferred'].map((id) => new HoldfastSession(hf, id))
  for (const session of [direct, deferred]) await session.addItems([a, b])
  await change(direct)
  const fields = { session_id: 'deferred', max_attempts: 1 }
  assert.equal((await runTask(hf, fields, (task) => change(HoldfastSession.of(task)))).error, null)
  for (const session of [direct, deferred]) assert.deepEqual(await session.getItems(), [a, e])
})

test('callers that pop at the same time get different items', async () => {
  const hf = await emptyClient(cluster)
  await new HoldfastSession(hf, 'chat').addItems(numbered(10))
  const popped = await Promise.all(Array.from({ length: 11 }, () => new HoldfastSession(hf, 'chat').popItem()))
  assert.deepEqual(new Set(popped), new Set([...numbered(10), undefined]))
})

test('many items are added by one request, and the last ones are read by one', async () => {
  const requests = []
  const session = new HoldfastSession(await emptyClient(cluster, recordInto(requests)), 'chat')
  await session.addItems(numbered(257))
  await session.addItems(numbered(10_000))
  assert.deepEqual(await session.getItems(3), numbered(10_000).slice(-3))
  // Attempts that are repeated on a busy machine are alike.
  assert.equal(new Set(requests.map(({ url, body }) => new URL(url).pathname + new URL(url).search + body)).size, 3)
  assert.deepEqual(await session.getItems(501), numbered(10_000).slice(-501))
  assert.deepEqual(await session.getItems(), [...numbered(257), ...numbered(10_000)])
})

test('items of several MiB are stored, and nothing of a call above 4 MiB', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat')
  const found = 'x'.repeat(3.5 * 2 ** 20)
  await run(fakeAgent({ found }), 'look', { session })
  const { status } = await runTask(hf, { session_id: 'chat' }, async (task) => {
    await run(fakeAgent({ found }), 'look', { session: HoldfastSession.of(task) })
  })
  assert.equal(status, 'succeeded')
  await assert.rejects(session.addItems([said(found), said(found)]), { status: 413 })
  const outputs = (await session.getItems()).map(({ output }) => output?.text === found)
  assert.deepEqual(outputs, [false, false, true, false, false, false, true, false])
})

test('events of other types are not items', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat')
  for (const item of numbered(2)) {
    await session.addItems([item])
    await hf.sessions.append('chat', Array(20).fill({ type: 'note', data: null }))
  }
  assert.deepEqual(await session.getItems(2), numbered(2))
  assert.deepEqual(await session.popItem(), said('1'))
  assert.deepEqual(await session.getItems(), numbered(1))
})

test('any string is an id', async () => {
  const hf = await emptyClient(cluster)
  for (const id of ODD_NAMES) await new HoldfastSession(hf, id).addItems([said(id)])
  for (const id of ODD_NAMES) {
    const session = new HoldfastSession(hf, id)
    assert.deepEqual([await session.getSessionId(), await session.getItems()], [id, [said(id)]])
  }
})

test('the first items create the session, which expires or is erased', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat', { user_id: 'ada' })
  await session.clearSession()
  await session.addItems([])
  assert.deepEqual([await session.popItem(), await hf.sessions.get('chat')], [undefined, undefined])
  await session.addItems(numbered(1))
  await erase(hf, 'ada')
  assert.deepEqual(await session.getItems(), [])

  const brief = new HoldfastSession(hf, 'brief', { ttl_ms: 100 })
  await brief.addItems(numbered(1))
  await until(async () => (await brief.getItems()).length === 0)
})

test('bad arguments and a missing namespace are errors', async () => {
  const hf = await emptyClient(cluster)
  const session = new HoldfastSession(hf, 'chat')
  assert.throws(() => new HoldfastSession('chat'), { argument: 'hf' })
  assert.throws(() => new HoldfastSession(hf), { argument: 'id' })
  assert.throws(() => new HoldfastSession(hf, 'chat', { userId: 'ada' }), { argument: 'options.userId' })
  assert.throws(() => HoldfastSession.of({ id: 'task' }), { argument: 'task' })
  await assert.rejects(session.getItems(1.5), { argument: 'limit' })
  await assert.rejects(session.addItems([{ image: Uint8Array.of(1) }]), { argument: 'items[0].image' })
  const { error } = await runTask(hf, { max_attempts: 1 }, (task) => HoldfastSession.of(task))
  assert.match(error.message, /^task.session_id is null/)
  const lost = new HoldfastSession(cluster.client({ namespace: 'missing' }), 'chat')
  await assert.rejects(lost.getItems(), { type: 'namespace-not-found' })
})
