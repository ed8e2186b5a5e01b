// Steps and waits through kills, restores and imports, at their limits, and beside the previous release.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Fail, HandlerStuck, NotFound } from 'holdfast-client'

import { Cluster } from '../lib/cluster.js'
import { emptyClient, erase, gate } from '../lib/integrations.js'
import { runPage } from '../lib/page.js'
import { importRelease } from '../lib/releases.js'
import { DAY, copiers, finish, finishWithKills, recordsOf, start, suspended } from '../lib/steps.js'

const BUILD = dirname(process.env.HOLDFASTD ?? '.')
const cluster = await Cluster.start()
const hf = cluster.client()
const range = (length) => Array.from({ length }, (_, i) => i)

test('300 steps append 300 ordered events, despite killed workers and leaders and dropped responses', async () => {
  const { id: session_id } = await hf.sessions.create({})
  let killing
  const [task] = await finishWithKills(cluster, 'events', { session_id, max_attempts: 10 }, async (_, { length }) => {
    if (length % 100 === 50) {
      await killing
      killing = cluster.killLeader() // While the steps continue.
    }
    return length === 100 || length === 200
  })
  await killing
  const numbers = (await hf.sessions.events(session_id).toArray()).map(({ data }) => data)
  assert.deepEqual([task.status, task.steps, numbers], ['succeeded', 300, range(300)])
})

test('a fallback follows three failures, and survives a kill', async () => {
  const [{ result }, notes] = await finishWithKills(cluster, 'fallback', {}, (_, notes) => notes.length === 4)
  assert.deepEqual([result, notes], ['RangeError: declined', ['pay', 'pay', 'pay', 'escalate', 'escalate']])
})

test("a step's count survives a killed worker", async () => {
  const [{ error }, notes] = await finishWithKills(cluster, 'counted', {}, (_, notes) => notes.length === 3)
  assert.deepEqual([error.message, notes.length], ['busy', 6])
})

test('when signals race with the suspension and the deadline, the handler sees the one that was accepted', async (t) => {
  const worker = hf.worker('race', (task) => task.waitFor('go', { timeout_ms: 50 }), { concurrency: 64 })
  t.after(() => worker.close())
  async function race(i) {
    const { id } = await hf.tasks.create({ agent_id: 'race' })
    await sleep(5 * i)
    const accepted = []
    const send = (value) =>
      hf.tasks.signal(id, 'go', value).then(
        () => accepted.push({ value }),
        ({ type }) => assert.match(type, /signal-exists|wait-expired|task-finished/),
      )
    await Promise.all([null, i].map(send))
    const { status, result } = await hf.tasks.wait(id)
    assert.deepEqual([status, accepted], ['succeeded', result ? [result] : []])
  }
  await Promise.all(range(200).map(race))
})

test('a loop that swallows RunEnded is reported, and holds neither its task nor its slot', async (t) => {
  const errors = []
  const client = cluster.client({ onError: (error) => errors.push(error) })
  let isOver = false
  t.after(() => (isOver = true))
  const id = await start(t, client, async (task) => {
    let outcome
    while (!outcome && !isOver) outcome = await task.waitFor('go', DAY).catch(() => undefined)
    return outcome
  })
  await suspended(hf, id, 'go')
  await hf.tasks.signal(id, 'go', 1)
  assert.deepEqual((await hf.tasks.wait(id)).result, { value: 1 })
  assert.equal(errors.filter((error) => error instanceof HandlerStuck).length, 1)
})

test("a step that ignores a cancellation does not cost the task's effects", async (t) => {
  const { id, status } = await finish(t, hf, (task) => {
    void task.step('stuck', () => hf.tasks.cancel(task.id).then(gate))
    task.effects.items.put(task.id, 'kept')
  })
  assert.deepEqual([status, (await hf.items.get(id)).value], ['cancelled', 'kept'])
})

for (const [kind, more] of [
  ['step', (task) => task.step('more', () => 1)],
  ['wait', (task) => task.sleep('more', 1)],
]) {
  test(`4000 records are reloaded, and one more ${kind} fails the task`, async (t) => {
    let executions = 0
    const task = await finish(t, hf, async (task) => {
      const branch = async (first) => {
        for (let i = first; i < 3999; i += 50) await task.step(`step/${i}`, () => ++executions)
      }
      await Promise.all(range(50).map(branch))
      await task.sleep('pause', 1)
      await more(task)
    })
    assert.deepEqual([task.status, task.attempt, task.steps, executions], ['failed', 1, 4000, 3999])
    assert.match(task.error.message, new RegExp(`${kind} "more".*steps-full.*new task`))
  })
}

test('1000 parts of a join wake their parent once, through a collector', async (t) => {
  const squares = hf.worker('squares', ({ payload }) => payload ** 2, { concurrency: 64 })
  const collector = hf.worker('collector', async ({ id, payload, effects }) => {
    let sum = 0
    for await (const { result } of hf.tasks.list({ blocks: id, values: true })) sum += result
    effects.tasks.signal(payload, 'children', sum, { else: 'skip' })
  })
  t.after(() => Promise.all([squares.close(), collector.close()]))
  let runs = 0
  const parent = async (task) => {
    runs++
    await task.step('start', ({ key, effects }) => {
      const shared = { lane: null, user_id: task.user_id }
      const children = range(1000).map((payload) => ({ ...shared, agent_id: 'squares', payload, blocks: key }))
      const tasks = [{ ...shared, id: key, agent_id: 'collector', payload: task.id }, ...children]
      while (tasks.length > 0) effects.tasks.create(tasks.splice(0, 256))
    })
    return task.waitFor('children', DAY)
  }
  const { result } = await finish(t, hf, parent, { user_id: 'ada' })
  assert.deepEqual([result, runs], [{ value: 332_833_500 }, 2])
})

async function approval({ step, waitFor }) {
  const offer = await step('offer', () => `private ${Math.random()}`)
  return [offer, await waitFor('go', DAY)]
}

test('an erasure leaves no record', async (t) => {
  const hf = await emptyClient(cluster)
  const id = await start(t, hf, approval, { user_id: 'ada' })
  await suspended(hf, id, 'go')
  await erase(hf, 'ada')
  await assert.rejects(recordsOf(hf, id), NotFound)
  await hf.tasks.create({ id, agent_id: 'other' })
  assert.deepEqual(await recordsOf(hf, id), [])
})

/** The environment of a node whose clock is an hour behind. */
function earlierClock() {
  const file = join(cluster.directory, hf.newId())
  writeFileSync(file, BigInt64Array.of(-3600n, 0n))
  const LD_PRELOAD = process.env.HOLDFAST_CLOCK_SHIFT ?? join(BUILD, 'tests/lib/faults/clock_shift.so')
  return { LD_PRELOAD, HOLDFAST_TEST_CLOCK: file }
}

for (const [name, copy] of Object.entries(copiers)) {
  test(`a wait survives ${name} onto an earlier clock`, async (t) => {
    const source = await emptyClient(cluster)
    const { namespace } = source
    const id = await start(t, source, approval)
    await suspended(source, id, 'go')
    const records = await source.tasks.steps(id, { values: true }).toArray()

    const target = await Cluster.start({ size: 1, env: earlierClock() })
    assert.ok((await target.client().sessions.create({})).created_at < records[0].created_at)
    await copy(cluster, join(cluster.directory, name), target, namespace)
    const hf = target.client({ namespace })
    const worker = hf.worker(id, approval)
    t.after(() => worker.close())
    assert.deepEqual(await hf.tasks.steps(id, { values: true }).toArray(), records)
    assert.equal((await hf.tasks.get(id)).suspended_on, 'go')
    await hf.tasks.signal(id, 'go', true)
    assert.deepEqual((await hf.tasks.wait(id)).result, [records[0].value, { value: true }])
  })
}

test('a task alternates between the released client and this one, and repeats no stored step', async () => {
  const { Holdfast } = await importRelease(cluster.directory)
  const clients = [new Holdfast({ endpoints: cluster.endpoints }), hf]
  const executed = []
  async function handler(task) {
    const step = (name, work) => task.step(name, () => executed.push(name) && work())
    const refuse = () => Promise.reject(new Fail('declined', { retry: false }))
    const values = []
    for (const round of range(4)) {
      const branch = async (name, delay_ms) => {
        await step(`${round}/${name}/slow`, () => sleep(delay_ms))
        return step(`${round}/${name}`, () => name)
      }
      values.push(await step(`${round}/pay`, refuse).catch((error) => error.step && error.message))
      values.push(...(await Promise.all([branch('tea', 30), branch('rice', 0)])))
      await task.waitFor(`go/${round}`, DAY)
    }
    return values
  }
  const { id, agent_id } = await hf.tasks.create({ agent_id: 'alternating' })
  for (const round of range(5)) {
    const worker = clients[round % 2].worker(agent_id, handler)
    await (round < 4 ? suspended(hf, id, `go/${round}`) : hf.tasks.wait(id))
    await worker.close()
    if (round < 4) await hf.tasks.signal(id, `go/${round}`)
  }
  assert.deepEqual((await hf.tasks.get(id)).result, Array(4).fill(['declined', 'tea', 'rice']).flat())
  assert.deepEqual([executed.length, new Set(executed).size], [20, 20])
})

test('the code of docs/steps.md runs', async () => {
  assert.deepEqual(await runPage('steps', cluster), ['paid 40'])
})
