// Child tasks at their limits, through kills, restores, imports and erasure.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { Fail } from 'holdfast-client'

import { Cluster, until } from '../lib/cluster.js'
import { emptyClient, erase } from '../lib/integrations.js'
import { DAY, copiers, finish, finishWithKills, ownRecordsOf, start, suspended } from '../lib/steps.js'

const cluster = await Cluster.start()
const hf = cluster.client()
const range = (length) => Array.from({ length }, (_, i) => i)

function serve(t, hf, agent_id, handler) {
  const worker = hf.worker(agent_id, handler, { concurrency: 64, grace_ms: 0 })
  t.after(() => worker.close())
}

const parentOf = (count, agent_id) => async (task) => {
  const tasks = range(count).map((payload) => ({ agent_id, payload, retention_ms: 0 }))
  const outcomes = await task.children('parts', tasks, DAY)
  return outcomes.filter(({ result }, i) => parseInt(result) === i).length
}

test('3000 children of 10 kB reach their parent in order, through a killed worker and a killed leader', async (t) => {
  let killing
  serve(t, hf, 'long', ({ payload }) => {
    if (payload === 1500) killing ??= cluster.killLeader()
    return String(payload).padEnd(10_000)
  })
  const pages = (notes) => notes.filter((note) => note === 'page').length
  const [task, notes] = await finishWithKills(cluster, 'parent', {}, (note, notes) => {
    return note === 'page' && pages(notes) === 10
  })
  await killing
  // It has started, woken once, and continued after the kill.
  assert.deepEqual([task.result, notes.filter((note) => note === 'run').length], [3000, 3])
})

test('5000 children are accepted, and a retry while they are being cancelled returns every result', async (t) => {
  const id = await start(t, hf, parentOf(5000, 'many'))
  await suspended(hf, id, 'parts')
  await hf.tasks.cancel(id)
  await until(async () => (await hf.tasks.get(id)).children < 5000)
  await hf.tasks.retry(id)
  serve(t, hf, 'many', ({ payload }) => payload)
  assert.equal((await hf.tasks.wait(id)).result, 5000)
})

test('a retry before the cancellation has reached a running child returns its result', async (t) => {
  let [runs, parent_id] = [0]
  serve(t, hf, 'stopped', async (task) => {
    if (++runs > 1) return 0
    await suspended(hf, task.parent, 'parts')
    await hf.tasks.cancel((parent_id = task.parent))
    await until(() => task.signal.aborted)
    await hf.tasks.retry(parent_id)
    await suspended(hf, parent_id, 'parts')
    throw new Error('stopped')
  })
  await start(t, hf, parentOf(1, 'stopped'))
  await until(() => runs === 2)
  assert.equal((await hf.tasks.wait(parent_id)).result, 1)
})

test('a page has at most 1 MiB, and results beyond 32 MiB fail the task', async (t) => {
  serve(t, hf, 'large', ({ payload }) => `${payload} ${'€'.repeat(83_000)}`)
  const { id, result } = await finish(t, hf, parentOf(9, 'large'))
  assert.deepEqual([result, (await ownRecordsOf(hf, id)).map(({ value }) => value.length)], [9, [4, 4, 1]])
  const { error } = await finish(t, hf, parentOf(136, 'large'))
  assert.match(`${error.type} ${error.message}`, /^StepMisuse .*32 MiB.*reference/)
})

for (const [name, copy] of Object.entries(copiers)) {
  test(`finished and unfinished children survive ${name}`, async (t) => {
    const source = await emptyClient(cluster)
    const id = await start(t, source, parentOf(3, 'manual'))
    await suspended(source, id, 'parts')
    const [last] = await source.tasks.list({ parent: id }).toArray()
    await source.tasks.decide(last.id, 2) // Its retention is over at once.

    const target = await Cluster.start({ size: 1 })
    await copy(cluster, join(cluster.directory, name), target, source.namespace)
    const moved = target.client({ namespace: source.namespace })
    assert.equal((await moved.tasks.get(id)).children, 2)
    serve(t, moved, id, parentOf(3, 'manual'))
    serve(t, moved, 'manual', ({ payload }) => (payload === 2 ? 'again' : payload))
    assert.equal((await moved.tasks.wait(id)).result, 3)
  })
}

test('an erasure leaves neither children nor the copies of their results', async (t) => {
  const hf = await emptyClient(cluster)
  serve(t, hf, 'private', ({ payload }) => payload)
  assert.equal((await finish(t, hf, parentOf(300, 'private'), { user_id: 'ada' })).result, 300)
  await erase(hf, 'ada')
  assert.deepEqual(await hf.tasks.list().toArray(), [])
})

test("the guide's recipe repairs a family, and repeats only the failed parts", async (t) => {
  const guide = readFileSync(new URL('../../../../docs/steps.md', import.meta.url), 'utf8')
  const [, code] = /### Rerun failed child tasks.*?```js\n(.*?)```/s.exec(guide)
  const { report } = await import(`data:text/javascript,${encodeURIComponent(`export ${code}`)}`)
  const executed = []
  let isDown = true
  serve(t, hf, 'parts', ({ payload }) => {
    executed.push(payload)
    if (isDown && payload === 'b') throw new Fail('outage', { retry: false })
    return payload.toUpperCase()
  })
  const id = await start(t, hf, report, { payload: ['a', 'b', 'c'] })
  await suspended(hf, id, 'repair/1')
  isDown = false
  await hf.tasks.signal(id, 'repair/1', true)
  assert.deepEqual([(await hf.tasks.wait(id)).result, executed.sort().join('')], [{ a: 'A', b: 'B', c: 'C' }, 'abbc'])
})
