// The order of outcomes, retries per step, closing, and child tasks, on one real node.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Fail, StepFailed } from 'holdfast-client'

import { Cluster, PATIENCE_MS, until } from './lib/cluster.js'
import { gate } from './lib/integrations.js'
import { DAY, finish, ownRecordsOf, recordsOf, start, suspended } from './lib/steps.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client()
const one = () => 1
const range = (length) => Array.from({ length }, (_, i) => i)
const busy = () => Promise.reject(new Error('busy'))
const refuse = () => Promise.reject(new Fail('declined', { retry: false }))
const orFailed = (error) => (error instanceof StepFailed ? error.message : Promise.reject(error))

// --- Order ---

test('outcomes arrive in the order of their records, although a response overtakes another', async (t) => {
  const [committed, overtaken] = [gate(), gate()]
  async function delayFirst(url, init) {
    const response = await fetch(url, init)
    const body = String(init.body)
    if (body.includes('"name":"first"')) {
      committed.open()
      await overtaken
    }
    if (body.includes('"name":"second"')) void sleep(50).then(overtaken.open)
    return response
  }
  const runs = []
  await finish(t, cluster.client({ fetch: delayFirst }), async (task) => {
    const seen = []
    const branch = (name, work) => task.step(name, work).then(() => seen.push(name))
    await Promise.all([branch('second', () => committed.then(one)), branch('first', one)])
    runs.push(seen)
    await task.sleep('pause', 1)
  })
  assert.deepEqual(runs, Array(2).fill(['first', 'second']))
})

test('a handler with 200 steps removed and the rest reversed waits once, and reports that once', async (t) => {
  const reports = []
  const client = cluster.client({ onError: (error) => error.name === 'StepOrderChanged' && reports.push(error) })
  let executions = 0
  const id = await start(t, client, async (task) => {
    const step = (i) => task.step(`step/${i}`, () => ++executions && i)
    if (task.steps === 0) await Promise.all(range(400).map(step))
    await task.sleep('deployment', 1)
    let sum = 0
    for (const i of range(200).reverse()) sum += await step(2 * i)
    return sum
  })
  const { result } = await hf.tasks.wait(id, { wait_ms: PATIENCE_MS }) // Less than a second for each step.
  assert.deepEqual([result, executions, reports.length], [39_800, 400, 1])
})

// --- Failures ---

test("a step's own attempts and backoff apply, even if its task has one attempt", async (t) => {
  let executions = 0
  const work = () => (++executions < 3 ? Promise.reject(new Fail('busy', { delay_ms: 1 })) : busy())
  const options = { max_attempts: 4, backoff_ms: 100_000, max_backoff_ms: 300_000 }
  const id = await start(t, hf, (task) => task.step('pay', work, options).catch(orFailed), { max_attempts: 1 })
  const { waiting } = await until(() => hf.tasks.get(id).then((task) => executions === 3 && task.waiting && task))
  const [, , third] = await ownRecordsOf(hf, id)
  const delay_ms = Date.parse(waiting.until) - Date.parse(third.created_at)
  assert.ok(delay_ms >= 300_000 && delay_ms < 400_000, `${delay_ms}`)
  assert.deepEqual(third.value, { step: 'pay', error: { type: 'Error', message: 'busy' }, final: false })
  await hf.tasks.retry(id, { now: true })
  assert.deepEqual([(await hf.tasks.wait(id)).result, executions, await recordsOf(hf, id)], ['busy', 4, []])
})

test('a failing step keeps its limit beside a branch that progresses', async (t) => {
  let executions = 0
  const task = await finish(t, hf, (task) => {
    const pages = async () => {
      for (let i = 0; ; i++) await task.step(`page/${i}`, one)
    }
    return Promise.all([task.step('send', () => ++executions && busy()), pages()])
  })
  assert.deepEqual([task.status, task.error.message], ['failed', 'busy'])
  assert.equal(executions, 3)
})

test('a reset gives an uncaught step new attempts, also if the failing run has used no step', async (t) => {
  let [runs, executions] = [0, 0]
  const { id } = await finish(t, hf, (task) =>
    ++runs === 2 ? refuse() : task.step('send', () => ++executions && busy(), { max_attempts: 2 }),
  )
  for (const expected of [3, 5]) {
    await hf.tasks.retry(id)
    assert.deepEqual([(await hf.tasks.wait(id)).status, executions], ['failed', expected])
  }
})

test('a final failure does not execute again because a parallel step has failed', async (t) => {
  let [charges, lookups] = [0, 0]
  const { result } = await finish(t, hf, (task) => {
    const looked = gate()
    const lookup = task.step('lookup', () => (++lookups < 3 ? busy() : 'found')).finally(looked.open)
    return Promise.all([task.step('charge', () => ++charges && looked.then(refuse)).catch(orFailed), lookup])
  })
  assert.deepEqual([result, charges], [['declined', 'found'], 1])
})

test("the handler's own error still fails a task that has one attempt", async (t) => {
  const handler = async (task) => {
    const thrown = gate()
    await task.step('first', one)
    void task.step('slow', () => thrown.then(busy), { max_attempts: 5 })
    void sleep(1).then(thrown.open)
    throw new Error('bug')
  }
  assert.equal((await finish(t, hf, handler, { max_attempts: 1 })).error.message, 'bug')
})

// --- Closing ---

test('a closing worker stops between steps, and stores the failure that it has seen', async (t) => {
  const executed = []
  const handler = (pause) => async (task) => {
    await task.step('a', () => executed.push('a'))
    await task.step('b', () => executed.push('b') && pause().then(refuse)).catch(orFailed)
    await task.step('c', () => executed.push('c'))
  }
  const id = hf.newId()
  // Only a machine that stalls for the rest of the grace period could abandon the step.
  const closeAndPause = () => Promise.race([old.close(), sleep(1050)])
  const old = hf.worker(id, handler(closeAndPause), { grace_ms: 10_000 })
  await hf.tasks.create({ id, agent_id: id, max_attempts: 1 })
  await old.done
  assert.deepEqual(await recordsOf(hf, id), ['a done', 'b failed'])
  await start(t, hf, handler(), { id })
  const task = await hf.tasks.wait(id)
  assert.deepEqual([task.status, task.attempts, executed], ['succeeded', [], ['a', 'b', 'c']])
})

// --- Children ---

function serve(t, handler) {
  const agent_id = hf.newId()
  const worker = hf.worker(agent_id, handler, { concurrency: 8, grace_ms: 0 })
  t.after(() => worker.close())
  return agent_id
}

test('children return their outcomes in order, and a later retry changes no replay', async (t) => {
  let isFixed = false
  const agent_id = serve(t, ({ id, payload }) => {
    if (payload === 'cancel') return hf.tasks.cancel(id).then(busy)
    return payload === 'fail' && !isFixed ? refuse() : payload
  })
  const tasks = ['fail', 1, 'cancel', null].map((payload) => ({ agent_id, payload, session_id: 's', retention_ms: 0 }))
  const handler = async (task) => {
    const outcomes = await task.children('parts', task.steps ? 'ignored' : tasks, DAY)
    await task.waitFor('go', DAY)
    return [await task.children('none', [], DAY), ...outcomes]
  }
  const id = await start(t, hf, handler, { session_id: 's', user_id: 'ada' })
  await suspended(hf, id, 'go')
  const children = await hf.tasks.list({ parent: id, order: 'asc' }).toArray()
  assert.deepEqual(
    children.map(({ lane, user_id }) => [lane, user_id]),
    Array(4).fill([null, 'ada']),
  )
  isFixed = true
  await hf.tasks.retry(children[0].id)
  await hf.tasks.wait(children[0].id)
  await hf.tasks.signal(id, 'go')
  const outcome = (i, status, fields) => ({ id: children[i].id, status, result: null, error: null, ...fields })
  assert.deepEqual((await hf.tasks.wait(id)).result, [
    [],
    outcome(0, 'failed', { error: { type: 'Fail', message: 'declined' } }),
    outcome(1, 'succeeded', { result: 1 }),
    outcome(2, 'cancelled'),
    outcome(3, 'succeeded'),
  ])
  assert.deepEqual(await recordsOf(hf, id), ['parts done', 'parts done', 'go done', 'none done'])
})

for (const ending of ['deadline', 'signal']) {
  test(`after the ${ending}, 255 unfinished children are timed out and cancelled`, async (t) => {
    const tasks = Array(255).fill({ agent_id: 'nobody' })
    const handler = async (task) =>
      (await task.children('parts', tasks, ending === 'signal' ? DAY : { timeout_ms: 1 })).map(({ status }) => status)
    const id = await start(t, hf, handler)
    if (ending === 'signal') await hf.tasks.signal(id, 'parts')
    const { result, children } = await hf.tasks.wait(id)
    assert.deepEqual([result, children, (await ownRecordsOf(hf, id)).length], [Array(255).fill('timed_out'), 0, 2])
    assert.ok((await hf.tasks.list({ parent: id }).toArray()).every(({ error }) => error === null))
  })
}

test('cancelling reaches grandchildren, and a retry returns every real result', async (t) => {
  const leaves = hf.newId()
  const sum = (outcomes) => outcomes.reduce((total, { result }) => total + result, 0)
  const twoOf = (agent_id) => async (task) =>
    sum(await task.children('parts', Array(2).fill({ agent_id, payload: 1 }), DAY))
  const id = await start(t, hf, twoOf(serve(t, twoOf(leaves))))
  const count = async (status) => (await hf.tasks.list({ agent_id: leaves, status }).toArray()).length
  await until(async () => (await count('queued')) === 4)
  await hf.tasks.cancel(id)
  await until(async () => (await count('cancelled')) === 4)
  await start(t, hf, ({ payload }) => payload, { id: leaves })
  await hf.tasks.retry(id)
  assert.equal((await hf.tasks.wait(id)).result, 4)
})

test('a replaced worker creates no child', async (t) => {
  let runs = 0
  const { id, status } = await finish(t, hf, async (task) => {
    if (++runs > 1) return
    await hf.request('POST', `tasks/${task.id}/release`, { body: { epoch: task.epoch } })
    await task.children('parts', [{ agent_id: 'nobody' }], DAY)
  })
  assert.deepEqual([status, await hf.tasks.list({ parent: id }).toArray()], ['succeeded', []])
})

const children =
  (tasks, name = 'a') =>
  (task) =>
    task.children(name, tasks, DAY)
const misuses = [
  [/options.max_attempts must be a whole number from 1 to 1000/, ({ step }) => step('a', one, { max_attempts: 1001 })],
  [/must not begin with \$holdfast\//, ({ step }) => step('$holdfast/reset/1', one)],
  [/tasks\[0\].lane must be omitted: .*max_running/, children([{ agent_id: 'a', lane: 'l' }])],
  [/tasks\[1\].user_id must be omitted/, children([{ agent_id: 'a' }, { agent_id: 'a', user_id: 'u' }])],
  [/0 to 5000 elements/, children(Array(5001).fill({ agent_id: 'a' }))],
  [/413.*reference/, children(Array(21).fill({ agent_id: 'a', payload: 'x'.repeat(200_000) }))],
  [/timeout_ms is missing/, (task) => task.children('a', [], {})],
  [/already used for a step/, (task) => task.step('a', one).then(() => children([])(task))],
  [/step that created no children/, (task) => (task.steps ? children([])(task) : task.step('a', one).then(busy))],
  [/wait "a" overlaps step "b"/, (task) => Promise.all([task.step('b', one), children([])(task)])],
]
for (const [message, handler] of misuses) {
  test(`misuse fails the task: ${message.source}`, async (t) => {
    const { id, error } = await finish(t, hf, handler)
    assert.deepEqual([error.type, await hf.tasks.list({ parent: id }).toArray()], ['StepMisuse', []])
    assert.match(error.message, message)
  })
}
