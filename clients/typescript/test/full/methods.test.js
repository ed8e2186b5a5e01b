// Every method against a real node, over Node's own HTTP client and over fetch().
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'

import { Conflict, Fenced, NotFound, PreconditionFailed } from 'holdfast-client'

import { Cluster, until } from '../lib/cluster.js'

const cluster = await Cluster.start({ size: 1 })
const bytesOf = (size) => new Uint8Array(randomBytes(size))
const events = (...data) => data.map((each) => ({ type: 't', data: each }))
let count = 0

function testBoth(name, body) {
  for (const options of [{}, { fetch }]) {
    test(`${name}${options.fetch ? ', over fetch()' : ''}`, async (t) => {
      const hf = cluster.client({ ...options, namespace: `test${count++}` })
      await hf.request('PUT', `/v1/namespaces/${hf.namespace}`)
      await body(hf, t)
    })
  }
}

testBoth('items hold any JSON and bytes under any key', async (hf) => {
  const values = [null, '', 0, false, 'half \ud83d', { a: [1] }, ...[0, 1, 2, 3, 4 << 20].map(bytesOf)]
  const keys = values.map((_, i) => `/a b//ü?#%2e+\\&/${i}`)
  for (const [i, key] of keys.entries()) {
    const { revision } = await hf.items.put(key, values[i])
    assert.deepEqual(await hf.items.get(key), { key, value: values[i], revision, expires_at: null })
  }
  const found = await hf.items.getMany([...keys, 'none', keys[0]])
  assert.deepEqual(
    Array.from(found.values(), (row) => row.value),
    values,
  )
  assert.equal((await hf.items.list({ values: true, limit: 2 }).toArray()).length, keys.length)
  await assert.rejects(hf.items.put('large', bytesOf((4 << 20) + 1)), { status: 413, may_be_executed: false })
  for (const size of [16 << 20, (16 << 20) + 1]) {
    await assert.rejects(hf.items.put('large', new Uint8Array(size)), { status: 413, type: 'too-large' })
  }
})

testBoth('items are changed under conditions, counted, touched and deleted', async (hf) => {
  const { revision } = await hf.items.put('k', { a: 1 }, { if_none_match: '*', ttl_ms: 60_000.5, user_id: 'auth0|1' })
  await assert.rejects(
    hf.items.put('k', 2, { if_none_match: '*' }),
    (error) => error instanceof PreconditionFailed && error.revision === revision,
  )
  assert.equal((await hf.items.patch('k', { b: 2 }, { if_match: [1, revision] })).user_id, 'auth0|1')
  await hf.items.touch('k', { ttl_ms: 3_600_000 })
  const { value, expires_at } = await hf.items.get('k')
  assert.deepEqual([value, Date.parse(expires_at) > Date.now() + 600_000], [{ a: 1, b: 2 }, true])
  assert.deepEqual([await hf.items.add('n', 2), await hf.items.add('n', -5)], [2, -3])
  assert.deepEqual(
    [await hf.items.delete('k'), await hf.items.delete('k'), await hf.items.get('k')],
    [true, false, undefined],
  )
  await assert.rejects(hf.items.touch('k'), NotFound)
})

testBoth('rule 11: thousands of items are listed, read and deleted', async (hf) => {
  const keys = Array.from({ length: 2560 }, (_, i) => `many/${1e4 + i}`)
  for (let i = 0; i < keys.length; i += 256)
    await hf.transaction((tx) => keys.slice(i, i + 256).forEach((key) => tx.items.put(key, key)))
  await assert.rejects(
    hf.transaction((tx) => keys.slice(0, 257).forEach((key) => tx.items.delete(key))),
    { field: '/ops' },
  )
  assert.deepEqual(
    (await hf.items.list({ prefix: 'many/' }).toArray()).map((row) => row.key),
    keys,
  )
  const list = hf.items.list({ order: 'desc', limit: 500 })
  assert.equal((await list.page((await list.page()).next_cursor)).items[0].key, keys.at(-501))
  assert.deepEqual([...(await hf.items.getMany(keys)).keys()], keys)
  assert.equal(await hf.items.deletePrefix('many/'), keys.length)

  const large = ['a', 'b', 'c', 'd', 'e']
  for (const key of large) await hf.items.put(key, bytesOf(4 << 20))
  assert.deepEqual([...(await hf.items.getMany(large)).keys()], large)
})

testBoth('sessions and their logs', async (hf) => {
  const { id } = await hf.sessions.create({ user_id: 'ada', state: { a: 1 } })
  await hf.sessions.patch(id, { state: { b: 2 }, metadata: { title: 'x' } })
  await hf.sessions.touch(id, { ttl_ms: 60_000 })
  await hf.sessions.append(id, events(1, 2, 3, 4), { expected_seq: 0, state_patch: { a: null } })
  await assert.rejects(
    hf.sessions.append(id, events(5), { expected_seq: 3 }),
    (error) => error instanceof Conflict && error.last_seq === 4,
  )
  await assert.rejects(hf.sessions.append(id, events(5), { session_epoch: 9 }), Fenced)
  assert.equal((await hf.sessions.rewind(id, 3, { expected_seq: 4 })).deleted, 1)
  assert.equal((await hf.sessions.trim(id, 2)).first_seq, 2)
  assert.deepEqual(
    (await hf.sessions.events(id, { limit: 1 }).toArray()).map((event) => event.data),
    [2, 3],
  )
  assert.equal((await hf.sessions.events(id, { order: 'desc' }).page()).last_seq, 3)
  assert.deepEqual((await hf.sessions.get(id)).state, { b: 2 })
  await hf.sessions.put('a:b@c')
  assert.deepEqual(
    (await hf.sessions.list({ user_id: 'ada' }).toArray()).map((row) => row.id),
    [id],
  )
  assert.deepEqual(
    [await hf.sessions.delete(id), await hf.sessions.delete(id), await hf.sessions.get(id)],
    [true, false, undefined],
  )
  await assert.rejects(hf.sessions.events('none').toArray(), NotFound)
})

testBoth('a transaction has every kind of operation', async (hf) => {
  const bytes = bytesOf(100_000)
  const { results } = await hf.transaction((tx) => {
    tx.items.put('bytes', bytes)
    tx.items.get('bytes')
    tx.items.put('bytes', 1, { if_none_match: '*', else: 'skip' })
    tx.items.put('json', { a: 1 })
    tx.items.patch('json', { b: 2 })
    tx.items.touch('json', { ttl_ms: 60_000 })
    tx.items.add('n', 1)
    tx.items.delete('n')
    tx.items.check('n', { if_none_match: '*' })
    tx.sessions.put('s')
    tx.sessions.patch('s', { status: 'paused' })
    tx.sessions.append('s', events(1, 2, 3))
    tx.sessions.rewind('s', 2)
    tx.sessions.trim('s', 2)
    tx.sessions.check('s', { if_match: '*' })
    tx.sessions.get('s')
    tx.sessions.delete('s')
    tx.tasks.create({ id: 't', agent_id: 'a' })
    assert.equal(tx.tasks.cancel('t'), 18)
  })
  assert.equal(
    results.map((result) => result.status).join(),
    '201,200,412,201,200,204,201,204,204,201,200,201,200,200,204,200,204,201,200',
  )
  assert.deepEqual([results[1].body, results[15].body.event_count], [bytes, 1])
  const reading = await hf.transaction((tx) => tx.items.get('json'), { consistency: 'own-writes' })
  assert.deepEqual(reading.results[0].body, { a: 1, b: 2 })
  assert.deepEqual((await hf.transaction(() => {})).results, [])
  await assert.rejects(
    hf.transaction((tx) => [tx.items.delete('json'), tx.items.delete('none')]),
    { op: 1, status: 404 },
  )
  assert(await hf.items.get('json'))
})

testBoth('a retry with now skips a delay', async (hf) => {
  const { run_at } = await hf.tasks.create({ id: 't', agent_id: 'person', delay_ms: 3_600_000 })
  assert.equal((await hf.tasks.retry('t')).run_at, run_at)
  assert((await hf.tasks.retry('t', { now: true })).run_at < run_at)
})

testBoth('rule 28: of people who decide at once, one succeeds, also after a retry', async (hf) => {
  await hf.tasks.create({ id: 't', agent_id: 'person', run_at: new Date() })
  assert.equal((await hf.tasks.wait('t', { wait_ms: 10 })).status, 'queued')
  await hf.tasks.cancel('t')
  await hf.tasks.retry('t')
  const decide = (i) => hf.tasks.decide('t', i, { effects: (tx) => tx.items.add('decisions', 1) })
  const outcomes = await Promise.allSettled([0, 1, 2, 3].map(decide))
  assert.equal(outcomes.filter(({ reason }) => reason instanceof Fenced).length, 3)
  assert.equal(
    (await hf.tasks.wait('t')).result,
    outcomes.findIndex(({ value }) => value?.status === 'succeeded'),
  )
  assert.equal((await hf.items.get('decisions')).value, 1)
})

testBoth('a worker retries with its progress, times out, and fails a task whose result is refused', async (hf, t) => {
  const handlers = {
    async resume(task) {
      if (task.progress !== null) return task.progress
      await task.saveProgress({ step: 1 })
      throw new Error('x'.repeat(1e7))
    },
    large: () => 'x'.repeat(256 << 10),
    slow: (task) => until(() => task.stop_reason),
  }
  const worker = hf.worker('a', (task) => handlers[task.id](task), { concurrency: 3, metadata: { version: '1' } })
  t.after(() => worker.close())
  const common = { agent_id: 'a', backoff_ms: 0, max_attempts: 2 }
  await hf.tasks.create([
    { id: 'resume', ...common },
    { id: 'large', ...common },
    { id: 'slow', timeout_ms: 50, ...common },
  ])
  assert.deepEqual((await hf.tasks.wait('resume')).result, { step: 1 })
  assert.match((await hf.tasks.wait('large')).error.message, /result is larger/)
  assert.equal((await hf.tasks.wait('slow')).error.type, 'timeout')
  assert.equal((await hf.tasks.list({ status: 'failed' }).toArray()).length, 2)
})

testBoth('schedules, the change feed, and other paths', async (hf) => {
  const feed = hf.changes({ prefix: 'tasks/' })
  assert.equal((await feed.next()).value.type, 'open')
  await hf.schedules.put('s', { cron: '@daily', task: { agent_id: 'a' } })
  await hf.schedules.patch('s', { cron: '@every 1s' })
  assert.equal((await hf.schedules.get('s')).cron, '@every 1s')
  for await (const frame of feed) if (frame.changes?.[0].resource.startsWith('tasks/s@')) break
  assert.equal((await hf.schedules.list().toArray()).length, 1)
  assert.deepEqual([await hf.schedules.delete('s'), await hf.schedules.get('s')], [true, undefined])

  assert.equal((await hf.request('PUT', 'agents/a', { body: { max_running: 2 } })).body.max_running, 2)
  assert.equal((await hf.request('GET', '/v1/cluster', { consistency: 'stale' })).body.leader, 'n1')
  assert.match((await hf.request('GET', '/metrics')).body, /^holdfast_build_info/m)
  await assert.rejects(hf.request('HEAD', 'items/none'), { type: 'not-found' })
  const missing = cluster.client({ namespace: 'missing' })
  await assert.rejects(missing.worker('a', () => {}).done, { type: 'namespace-not-found' })
})

testBoth('an endpoint with a wrong path is an error, not missing data', async (hf, t) => {
  await hf.items.put('k', 1)
  for (const path of ['/v1', '/v1/namespaces/default', '/ui']) {
    const endpoint = cluster.endpoints[0] + path
    const wrong = cluster.client({ endpoints: [endpoint], namespace: hf.namespace })
    const namesEndpoint = (error) => error instanceof NotFound && error.message.includes(` from ${endpoint}: `)
    await assert.rejects(wrong.items.get('k'), namesEndpoint)
    const view = wrong.sessions.view('s')
    t.after(view.subscribe(() => {}))
    await until(() => namesEndpoint(view.snapshot().error))
  }
})

testBoth('agents', async ({ agents }) => {
  assert.deepEqual(await Promise.all([agents.get('a'), agents.summary('a')]), [undefined, undefined])
  await assert.rejects(agents.retry('a'), NotFound)
  const { revision } = await agents.put('a', { max_running: 2 })
  assert.equal((await agents.patch('a', { manual: true })).max_running, 2)
  await assert.rejects(agents.patch('a', {}, { if_match: revision }), PreconditionFailed)
  assert.ok((await agents.pause('a', 600_000)).paused_until)
  assert.equal((await agents.resume('a')).paused_until, null)
  assert.deepEqual(await agents.list().toArray(), [await agents.get('a')])
  assert.deepEqual([await agents.delete('a'), await agents.delete('a')], [true, false])
})

testBoth("more of an agent's tasks than one request changes", async (hf, t) => {
  const create = (count, type) => hf.tasks.create(Array(count).fill({ agent_id: 'a', type, max_attempts: 1 }))
  for (let i = 0; i < 7; i++) await create(143)
  await create(2, 'unwanted')
  assert.equal(await hf.agents.cancel('a', { type: 'unwanted' }), 2)
  assert.equal((await hf.agents.summary('a')).waiting.items[0].reason, 'no-worker')

  let runs = 0
  const worker = hf.worker('a', () => assert.fail(`run ${++runs}`), { concurrency: 64 })
  t.after(() => worker.close())
  const allFailed = () => until(async () => (await hf.agents.get('a')).failed === 1001)
  await allFailed()
  assert.equal((await hf.agents.instances('a').toArray()).length, 1)
  assert.equal(await hf.agents.retry('a', { error_type: 'Other' }), 0)
  assert.equal(await hf.agents.retry('a'), 1001)
  await allFailed()
  assert.deepEqual([runs, await hf.agents.purge('a', 'failed')], [2002, 1001])
})

testBoth('a result or effects that can never be stored fail on the first attempt', async (hf, t) => {
  const handlers = [
    () => 'x'.repeat(256 * 1024),
    () => 1n,
    ({ effects }) => effects.items.put('k', 'x'.repeat(4 << 20)),
    ({ effects }) => effects.items.put('k', 'x'.repeat(16 << 20)),
    ({ effects }) => Array.from({ length: 2000 }, () => effects.items.add('k', 1)),
  ]
  const worker = hf.worker('a', (task) => handlers[task.payload](task))
  t.after(() => worker.close())
  for (const payload of handlers.keys()) {
    const { status, attempt } = await hf.tasks.wait((await hf.tasks.create({ agent_id: 'a', payload })).id)
    assert.deepEqual([payload, status, attempt], [payload, 'failed', 1])
  }
})

testBoth('a schedule accepts every id', async ({ schedules }) => {
  for (const id of [100, 101, 128].map((length) => 'x'.repeat(length))) {
    const row = await schedules.put(id, { cron: '@yearly', task: { agent_id: 'a' } })
    assert.equal(row.id === id, id.length === 100)
    assert.deepEqual([(await schedules.get(id)).id, await schedules.delete(row.id)], [row.id, true])
  }
})
