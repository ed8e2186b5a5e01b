// Rule 39, and a task that kills its worker, on a real node. ../outages.test.js has the details, on fake nodes.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import { flagOutage } from 'holdfast-client'

import { Cluster, until } from '../lib/cluster.js'
import { finish, start } from '../lib/steps.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })
const down = (headers) => flagOutage(Object.assign(new Error('Unavailable'), { status: 503, headers }))
const countOf = async (agent_id, status) => (await hf.tasks.list({ agent_id, status }).toArray()).length

describe('workers', { concurrency: true }, () => {
  test('rule 39: a hundred waiting tasks honor Retry-After, and do not return together', async (t) => {
    const [agent_id, starts] = [hf.newId(), new Map()]
    await hf.tasks.create(Array.from({ length: 100 }, () => ({ agent_id })))
    const handler = ({ id, started_at }) => {
      starts.set(id, [...(starts.get(id) ?? []), Date.parse(started_at)])
      if (starts.get(id).length <= 3) throw down({ 'retry-after': '2' })
    }
    const worker = hf.worker(agent_id, handler, { concurrency: 32 })
    t.after(() => worker.close())
    await until(async () => (await countOf(agent_id, 'succeeded')) === 100)
    const gaps = [...starts.values()].flatMap((times) => times.slice(1).map((time, i) => time - times[i]))
    assert.equal(gaps.length, 300)
    assert(Math.min(...gaps) >= 2000 && Math.max(...gaps) - Math.min(...gaps) >= 1000, `${gaps}`)
  })

  test('rule 39: a task waits in its last attempt, after two lost workers', async (t) => {
    const id = hf.newId()
    await hf.tasks.create({ id, agent_id: id, backoff_ms: 0 })
    for (let registrations = 0; registrations < 3; registrations++) {
      const path = `agents/${id}/instances/lost` // Registering again replaces the earlier process.
      const { epoch } = (await hf.request('PUT', path, { body: {} })).body
      const poll = () => hf.request('POST', `${path}/poll`, { body: { epoch, holding: {}, take: 1 } })
      if (registrations < 2) await until(async () => (await poll()).body.tasks.length > 0)
    }
    let tries = 0
    const task = await finish(t, hf, () => (++tries > 3 ? 'back' : Promise.reject(down())), { id })
    assert.deepEqual([task.result, task.attempt], ['back', 3])
  })

  test('rule 39: after long runs, each attempt has a wait of its own, and the task fails after the last', async (t) => {
    const handler = () => sleep(10).then(() => Promise.reject(down()))
    const { status, attempts } = await finish(t, hf, handler, {}, { outage_ms: 10 })
    assert.deepEqual([status, attempts.map(({ error }) => error.type)], ['failed', ['outage', 'outage', 'Error']])
  })

  test('rule 39: each step of a task can wait, and none runs again', async (t) => {
    const tries = { a: 0, b: 0, c: 0 }
    const handler = async (task) => {
      for (const name of Object.keys(tries)) await task.step(name, () => ++tries[name] > 2 || Promise.reject(down()))
    }
    const task = await finish(t, hf, handler, { max_attempts: 2 })
    assert.deepEqual([task.status, tries], ['succeeded', { a: 3, b: 3, c: 3 }])
  })

  test('rule 39: a cancellation ends the wait', async (t) => {
    const id = await start(t, hf, () => Promise.reject(down({ 'retry-after': '60' })))
    await until(async () => (await hf.tasks.get(id)).error?.type === 'outage')
    assert.equal((await hf.tasks.cancel(id)).status, 'cancelled')
  })

  test('a task that kills its worker fails none of its 15 neighbors', async (t) => {
    const agent_id = hf.newId()
    const payloads = Array.from({ length: 16 }, (_, i) => (i === 7 ? 'poison' : 'work'))
    await hf.tasks.create(payloads.map((payload) => ({ agent_id, payload, backoff_ms: 0 })))
    const program = fileURLToPath(new URL('../lib/crashing-worker.js', import.meta.url))
    const startProcess = () => {
      const words = ['--pdeathsig', 'KILL', process.execPath, program, cluster.endpoints[0], agent_id]
      const child = spawn('setpriv', words, { stdio: 'inherit' })
      t.after(() => child.kill())
      return child
    }
    for (let crashes = 0; crashes < 4; crashes++) {
      await once(startProcess(), 'exit')
      await until(async () => (await countOf(agent_id, 'running')) === 0)
    }
    startProcess()
    await until(async () => (await countOf(agent_id, 'succeeded')) + (await countOf(agent_id, 'failed')) === 16)
    const failed = await hf.tasks.list({ agent_id, status: 'failed', values: true }).toArray()
    assert.deepEqual(
      failed.map(({ payload, error }) => [payload, error.type]),
      [['poison', 'worker-lost']],
    )
  })
})
