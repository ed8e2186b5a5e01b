// Many waiting tasks on three nodes, from creation to removal. HOLDFAST_TEST_ROUNDS=50 creates 100 000.
import assert from 'node:assert/strict'
import { subscribe } from 'node:diagnostics_channel'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

import { checkNoWrites, suspendTasks } from '../../bench/steps/counts.js'
import { readFlushedUsage } from '../../bench/usage.js'
import { Cluster, rounds, until } from '../lib/cluster.js'

const TASKS = rounds(1000, 2000)
const WARM_UP_TASKS = 500
const BATCH = 250
const AGENT = 'approvals'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc')

const idempotencyKeys = new Set()
subscribe('http.client.request.start', ({ request }) => {
  if (request.hasHeader('idempotency-key')) idempotencyKeys.add(request.getHeader('idempotency-key'))
})

function heapBytes() {
  collectGarbage()
  return process.memoryUsage().heapUsed
}

test(`${TASKS} waiting tasks`, async (t) => {
  const cluster = await Cluster.start()
  const hf = cluster.client()
  const ids = Array.from({ length: TASKS }, (_, i) => String(i))
  const counts = { offers: 0, runs: 0, collected: 0 }
  const registry = new FinalizationRegistry(() => counts.collected++)

  async function handle(task) {
    counts.runs++
    registry.register(task)
    const offer = await task.step('offer', () => {
      counts.offers++
      return `offer ${task.id}`
    })
    const approval = await task.waitFor('approval', { timeout_ms: 86_400_000 })
    return [offer, approval.value]
  }

  async function countUnfinished() {
    const { queued, running } = await hf.agents.get(AGENT)
    return queued + running
  }

  const worker = hf.worker(AGENT, handle, { concurrency: 256 })
  t.after(() => worker.close())

  await suspendTasks(hf, AGENT, ids.slice(0, WARM_UP_TASKS))
  const warm_bytes = heapBytes()
  await suspendTasks(hf, AGENT, ids.slice(WARM_UP_TASKS))
  const { offers, runs } = counts

  await t.test('hold no memory of their worker', async (t) => {
    await until(() => {
      collectGarbage()
      return counts.collected === runs
    })
    const added_bytes = heapBytes() - warm_bytes
    t.diagnostic(`the heap of ${warm_bytes} bytes grew by ${added_bytes}`)
    assert.ok(added_bytes < 4 * 2 ** 20) // For connections and compiled code, whatever the number of tasks.
  })

  await t.test('cause no writes', () => checkNoWrites(cluster.endpoints))

  await t.test('keep waiting after a failover', async () => {
    const leader = await cluster.leader()
    await cluster.stopNode(leader)
    let suspended = 0
    for await (const task of hf.tasks.list({ agent_id: AGENT, limit: 500 })) {
      if (task.suspended_on === 'approval') suspended++
    }
    await cluster.startNode(leader)

    assert.equal(suspended, TASKS)
    await checkNoWrites(cluster.endpoints)
    assert.equal(counts.runs, runs)
  })

  await t.test('finish after their signals, without repeating a step', async () => {
    for (let i = 0; i < TASKS; i += BATCH) {
      await hf.transaction((tx) => {
        for (const id of ids.slice(i, i + BATCH)) tx.tasks.signal(id, 'approval', `approval ${id}`)
      })
    }
    for (let done = BATCH; done <= TASKS; done += BATCH)
      await until(async () => (await countUnfinished()) <= TASKS - done)

    let finished = 0
    for await (const { id, result } of hf.tasks.list({ agent_id: AGENT, values: true, limit: 500 })) {
      assert.deepEqual(result, [`offer ${id}`, `approval ${id}`])
      finished++
    }
    assert.equal(finished, TASKS)
    assert.equal(counts.offers, offers)
  })

  await t.test('leave no records after maintenance', async (t) => {
    // Excludes what expires much later: a record for each revision, and two for each stored response.
    async function countRecords() {
      const { records } = await readFlushedUsage(cluster.endpoints)
      const revision = Number((await hf.request('GET', 'stats')).header('holdfast-revision'))
      return records - revision - 2 * idempotencyKeys.size
    }
    const before = await countRecords()
    assert.ok(before > 3 * TASKS)

    assert.equal(await hf.agents.purge(AGENT, 'succeeded'), TASKS)

    let after
    await until(async () => (after = await countRecords()) < 50) // Those of the cluster, the agent and its worker.
    t.diagnostic(`${after} of ${before} records remain`)
  })
})
