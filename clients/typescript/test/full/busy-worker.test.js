// Workers with many tasks, on real nodes. tests/released/test_helpers also runs this file with nodes of the previous release.
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { test } from 'node:test'

import { Cluster, PATIENCE_MS, until } from '../lib/cluster.js'

const cluster = await Cluster.start()
const hf = cluster.client({ deadline_ms: PATIENCE_MS })
const ttl_ms = 300_000

async function create(agent_id, count) {
  const tasks = Array.from({ length: count }, (_, i) => ({
    id: `${agent_id}${i}`,
    agent_id,
    payload: i,
    max_attempts: 1,
  }))
  for (let i = 0; i < count; i += 250) await hf.tasks.create(tasks.slice(i, i + 250))
}

/** Runs the agent's tasks, checks that each ran once, and returns their rows in the order of their payloads. */
async function runAll(agent_id, handler, options) {
  const started = []
  const worker = hf.worker(agent_id, (task) => (started.push(task.id), handler(task)), { ttl_ms, ...options })
  try {
    await until(async () => {
      const { queued, running } = (await hf.request('GET', `agents/${agent_id}`)).body
      return queued + running === 0
    })
  } finally {
    await worker.close()
  }
  await worker.done
  const rows = await hf.tasks.list({ agent_id, values: true, limit: 500 }).toArray(10_000)
  assert.deepEqual(started.sort(), rows.map(({ id }) => id).sort())
  return rows.sort((a, b) => a.payload - b.payload)
}

/** Returns a function whose promise resolves when it has been called `count` times. */
function barrier(count) {
  let open
  const opened = new Promise((resolve) => (open = resolve))
  return () => (--count === 0 && open(), opened)
}

const unsuccessful = (rows) => rows.filter(({ status }) => status !== 'succeeded').map(({ payload }) => payload)
const valueOf = async (key) => (await hf.items.get(key)).value

test('3000 handlers run at once, and their calls share connections', async (t) => {
  const count = 3000
  let [open, most] = [0, 0]
  function onSocket({ socket }) {
    most = Math.max(most, ++open)
    socket.once('close', () => open--)
  }
  subscribe('net.client.socket', onSocket)
  t.after(() => unsubscribe('net.client.socket', onSocket))
  await hf.items.put('one', 1)
  await create('wide', count)
  const together = barrier(count)
  async function handler({ client, effects }) {
    await together()
    effects.items.add('wide', (await client.items.get('one')).value)
  }
  assert.deepEqual(unsuccessful(await runAll('wide', handler, { concurrency: count })), [])
  assert.equal(await valueOf('wide'), count)
  assert(most > 0 && most < count / 2, `${most} connections`)
  assert.deepEqual((await hf.request('GET', 'agents/wide/instances')).body.items, [])
})

test('a refused effect or a fenced task affects no other task of its group', async () => {
  await create('group', 20)
  const together = barrier(20)
  async function handler({ id, epoch, payload, effects }) {
    effects.items.add('group', 1)
    if (payload === 3) effects.items.check('missing', { if_match: '*' })
    if (payload === 11) await hf.request('POST', `tasks/${id}/fail`, { body: { epoch } })
    await together()
  }
  const rows = await runAll('group', handler, { concurrency: 20 })
  assert.deepEqual([unsuccessful(rows), await valueOf('group')], [[3, 11], 18])
  assert.equal(rows[3].error.type, 'PreconditionFailed')
})

test('of the tasks that expect one revision or sequence number, only one succeeds', async () => {
  const { revision } = await hf.items.put('contested', 0)
  await hf.sessions.put('contested')
  const handlers = {
    revision: ({ effects }) => effects.items.put('contested', 1, { if_match: revision }),
    sequence: ({ effects }) => effects.sessions.append('contested', [{ type: 'note', data: 1 }], { expected_seq: 0 }),
  }
  for (const [agent_id, handler] of Object.entries(handlers)) {
    await create(agent_id, 5)
    assert.equal(unsuccessful(await runAll(agent_id, handler, { concurrency: 5 })).length, 4)
  }
})

test('a result has the same outcome in a poll as in a request of its own', async () => {
  const nested = (depth) => (depth === 0 ? 1 : [nested(depth - 1)])
  const results = [undefined, null, 'é"\n\0', '\ud800', 1e300, 2 ** 63, ...[30, 32, 60, 61, 62, 63, 64].map(nested)]
  const expected = []
  await create('alone', results.length)
  for (const [i, result] of results.entries()) {
    const completing = hf.request('POST', `tasks/alone${i}/complete`, { body: { epoch: 0, result } })
    const [{ status }] = await Promise.allSettled([completing])
    expected.push([status === 'fulfilled', (await hf.tasks.get(`alone${i}`)).result])
  }
  for (const concurrency of [1, 64]) {
    await create(`polled${concurrency}-`, results.length)
    const rows = await runAll(`polled${concurrency}-`, ({ payload }) => results[payload], { concurrency })
    const outcomes = rows.map(({ status, result }) => [status === 'succeeded', result])
    assert.deepEqual(outcomes, expected)
  }
})

test('closing returns prefetched tasks without counting an attempt', async () => {
  await create('ahead', 600)
  const together = barrier(2)
  let hasStarted = false
  const worker = hf.worker('ahead', () => ((hasStarted = true), together()), { prefetch: 599, ttl_ms })
  await until(() => hasStarted) // The nodes count a task as running before the worker has received it.
  await until(async () => (await hf.request('GET', 'agents/ahead')).body.running === 600)
  await Promise.all([worker.close(), together()])
  assert.equal((await hf.request('GET', 'agents/ahead')).body.queued, 599)
})

test('while the leader is killed, each task runs once and its effects are applied once', async () => {
  const count = 4000
  await create('failover', count)
  const leader = await cluster.leader()
  let stopped
  function handler({ payload, effects }) {
    if (payload === count / 4) stopped = cluster.stopNode(leader)
    if (payload % 2 === 0) effects.items.add('failover', 1)
    return payload
  }
  const rows = await runAll('failover', handler, { concurrency: 300, prefetch: 300 })
  await stopped
  assert(rows.every(({ payload, result }) => result === payload))
  assert.equal(await valueOf('failover'), count / 2)
})
