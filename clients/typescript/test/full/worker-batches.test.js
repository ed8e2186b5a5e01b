// Workers with many tasks, on fake nodes: shared requests, prefetching, several instances, and queued calls.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Aborted, Unavailable } from 'holdfast-client'

import { LEAVE, OF_A_TASK, POLL, REGISTER, finishTogether, row, rows, start } from '../lib/fake-worker.js'
import { Fake, problem, watch } from '../lib/fake.js'

const REGISTERED = { status: 201, json: { epoch: 5 } }
const idsOf = (tasks) => tasks.map(({ id }) => id)

/** A worker whose handlers have returned immediately for `count` tasks. */
async function finishImmediately(t, count, resultOf = (task) => task.id) {
  const handler = t.mock.fn(resultOf)
  const started = await start(t, { concurrency: count, handler })
  await started.poll(rows(count))
  return { ...started, handler }
}

/** The ids of the tasks that each open request completes. */
async function groupsOf(fake) {
  await fake.tick()
  const ends = fake.requests.filter(({ line }) => OF_A_TASK.test(line))
  return ends.map(({ line, text }) => (line + text).match(/(?<=tasks\/)\w+(?=\/complete)/g))
}

test('rule 33: the next poll completes tasks, refills their slots, and does not wait', async (t) => {
  const { fake, poll } = await finishImmediately(t, 2)
  const complete = ['t0', 't1'].map((id) => ({ id, epoch: 7, result: id }))
  const expected = { epoch: 5, take: 2, wait_ms: 0, holding: {}, complete }
  assert.deepEqual((await fake.answer(POLL, 'cut')).body, expected)
  assert.deepEqual(await poll(), expected)
  assert.deepEqual(await poll(), { epoch: 5, take: 2, wait_ms: 2000, holding: {} })
  await fake.expectNo(OF_A_TASK)
})

test('rule 33: a large result is not sent in a poll', async (t) => {
  const longest = 'x'.repeat(4096 - '{"epoch":7,"result":""}'.length)
  const { fake, poll } = await finishImmediately(t, 2, ({ id }) => (id === 't0' ? longest : `${longest}x`))
  const { complete, holding } = await poll()
  assert.deepEqual([idsOf(complete), holding, await groupsOf(fake)], [['t0'], { t1: 7 }, [['t1']]])
})

test('rule 33: a task that finishes during a short poll uses the next one, unless it was stopped', async (t) => {
  const later = () => new Promise((resolve) => setTimeout(resolve, 1))
  const { fake, poll } = await finishImmediately(t, 3, ({ id }) => id === 't0' || later())
  await fake.tick(1)
  await poll([], { t2: 'cancelled' })
  assert.deepEqual([idsOf((await poll()).complete), await groupsOf(fake)], [['t1'], [['t2']]])
})

test('rule 33: a task that a poll refuses and delivers again learns why, and runs only once', async (t) => {
  const { fake, poll, handler } = await finishImmediately(t, 2)
  await poll([row('t1')], { t1: 'gone' })
  assert.deepEqual((await poll()).holding, { t1: 7 })
  await fake.answer(/t1\/complete/, problem(507, 'quota-exceeded'))
  assert.match((await fake.answer(/t1\/fail/)).body.error.message, /quota-exceeded/)
  await fake.expectNo(OF_A_TASK)
  assert.equal(handler.mock.callCount(), 2)
})

test('rule 33: a refused task that was replaced does not overfill the next poll', async (t) => {
  const { poll } = await finishImmediately(t, 256, ({ id }) => id.startsWith('t') || new Promise(() => {}))
  const tasks = [row('t0'), ...rows(255, 'new')]
  await poll(tasks, { t0: 'gone', t1: 'gone' })
  assert.deepEqual(Object.keys((await poll()).holding), idsOf(tasks))
})

test('rule 33: a task that a lost poll has completed and deleted is not failed', async (t) => {
  const { fake, poll } = await finishImmediately(t, 1)
  await fake.answer(POLL, 'cut')
  await poll([], { t0: 'gone' })
  await fake.answer(/t0\/complete/, problem(404, 'not-found'))
  await fake.expectNo(OF_A_TASK)
})

for (const refusal of [problem(400, 'malformed'), problem(404, 'not-found'), problem(507, 'quota-exceeded')]) {
  test(`rule 33: after a poll gets ${refusal.status}, its tasks complete alone and polling continues`, async (t) => {
    const { fake, poll } = await finishImmediately(t, 2)
    await fake.answer(POLL, refusal)
    await fake.tick(10)
    assert.deepEqual(await groupsOf(fake), [['t0'], ['t1']])
    assert.deepEqual(await poll(), { epoch: 5, take: 2, wait_ms: 2000, holding: { t0: 7, t1: 7 } })
  })
}

test('rule 33: closing completes the tasks of a poll that it cancels', async (t) => {
  const { fake, worker, poll } = await start(t, { grace_ms: 0, handler: () => 1 })
  await poll([row('t')])
  const closing = watch(worker.close())
  await fake.answer(/t\/complete/)
  await fake.answer(LEAVE)
  assert.deepEqual([closing.isOver, fake.errors], [true, []])
})

const putMany = (tx, prefix, count) => rows(count, prefix).forEach(({ id }) => tx.items.put(id, 1))
// With this value, the paths and bodies of two tasks have 256 KiB.
const HALF = 'x'.repeat(128 * 1024 - 'items/0""tasks/t0/complete{"epoch":7}'.length)
const EVENTS = [{ type: 'note', data: 1 }]
const PAIRS = [
  ['256 operations', true, (tx, i) => putMany(tx, `${i}/`, 127)],
  ['257 operations', false, (tx, i) => putMany(tx, `${i}/`, 127 + i)],
  ['256 KiB', true, (tx, i) => tx.items.put(`${i}`, HALF)],
  ['more than 256 KiB', false, (tx, i) => tx.items.put(`${i}`, HALF + 'x'.repeat(i))],
  ['one counter', true, (tx) => tx.items.add('k', 1)],
  ['appends to one session', true, (tx) => tx.sessions.append('s', EVENTS)],
  ['one item', false, (tx, i) => tx.items.put('k', 1, { ttl_ms: 1000 + i })],
  ['one condition', false, (tx) => tx.items.add('k', 1, { if_match: 3 })],
  ['a deleted session', false, (tx, i) => (i ? tx.sessions.append('s', EVENTS) : tx.sessions.delete('s'))],
  ['a cancellation of the other', false, (tx, i) => i || tx.tasks.cancel('t1')],
]
for (const [name, isShared, collect] of PAIRS) {
  test(`rule 34: two tasks with ${name} ${isShared ? 'share a' : 'share no'} transaction`, async (t) => {
    const { fake } = await finishTogether(t, 2, (i, task) => void collect(task.effects, i))
    assert.deepEqual(await groupsOf(fake), isShared ? [['t0', 't1']] : [['t0'], ['t1']])
  })
}

test('rule 34: a refused task leaves its group, and a second refusal dissolves the group', async (t) => {
  const { fake } = await finishTogether(t, 4, (i, task) => task.effects.items.put(task.id, i))
  await fake.answer(/transactions/, problem(412, 'precondition-failed', { op: 2 }))
  assert.deepEqual(await groupsOf(fake), [['t1'], ['t0', 't2', 't3']])
  await fake.answer(/transactions/, problem(412, 'precondition-failed', { op: 0 }))
  await fake.answer(/t1\/fail/)
  await fake.answer(/transactions/, problem(409, 'fenced', { op: 1 }))
  assert.deepEqual(await groupsOf(fake), [['t0'], ['t2'], ['t3']])
  assert.deepEqual([fake.errors.length, fake.errors[0].op], [1, 0])
})

test('rule 35: prefetched tasks start in order, and closing releases the rest together', async (t) => {
  const { fake, worker, poll, runs } = await start(t, { prefetch: 3 })
  assert.deepEqual([(await poll(rows(4))).take, runs.length], [4, 1])
  runs[0].finish()
  await fake.answer(/t0\/complete/)
  assert.deepEqual([(await poll()).take, (await poll()).take], [0, 1])
  watch(worker.close())
  const paths = (await fake.answer(/transactions/)).body.ops.map(({ path }) => path)
  assert.deepEqual([paths, runs.length, runs[1].task.id], [['tasks/t2/release', 'tasks/t3/release'], 2, 't1'])
})

test('rule 35: prefetched tasks that compute do not hold up the next poll', async (t) => {
  const { fake, poll } = await start(t, { prefetch: 9, handler: () => void fake.clock.jump(51) })
  await poll(rows(10))
  assert.deepEqual(idsOf((await poll()).complete), ['t0', 't1'])
  for (let turn = 0; turn < 10; turn++) await fake.tick()
})

for (const { limit, busy_ms, ttl_ms, expected } of [
  { limit: '50 ms and 2 ms for each', busy_ms: 3, expected: 51 },
  { limit: '250 ms', busy_ms: 1, expected: 251 },
  { limit: 'a fifteenth of the lease', busy_ms: 1, ttl_ms: 1500, expected: 101 },
]) {
  test(`rule 35: handlers that wait start in one turn of the event loop, for at most ${limit}`, async (t) => {
    let started = 0
    let in_first_turn
    const handler = () => {
      if (started++ === 0) queueMicrotask(() => (in_first_turn = started))
      fake.clock.jump(busy_ms)
      return new Promise(() => {})
    }
    const { fake, poll } = await start(t, { concurrency: 256, ttl_ms, handler })
    await poll(rows(256))
    for (let turn = 0; turn < 10; turn++) await fake.tick()
    assert.deepEqual([in_first_turn, started], [expected, 256])
  })
}

test('rule 35: above 256 tasks, several instances share the slots, and all unregister', async (t) => {
  const { fake, worker, poll, runs } = await start(t, { concurrency: 200, prefetch: 57, grace_ms: 0 })
  assert.equal((await fake.answer(REGISTER, REGISTERED)).line, `PUT agents/a/instances/${worker.name}-2`)
  await fake.expectNo(REGISTER)
  assert.deepEqual([(await poll(rows(129))).take, (await poll(rows(128, 'u'))).take, runs.length], [129, 128, 200])
  runs[0].finish()
  await fake.answer(/t0\/complete/)
  assert.equal(runs[200].task.id, 'u71')
  const closing = watch(worker.close())
  for (const pattern of [/transactions/, LEAVE, LEAVE]) await fake.answer(pattern)
  assert.deepEqual([closing.isOver, fake.clock.countTimers()], [true, 0])
})

test('rule 35: the refusal of one instance stops the whole worker', async (t) => {
  const { fake, worker, poll, runs } = await start(t, { concurrency: 257 })
  await poll([row('t')])
  await fake.answer(REGISTER, problem(403, 'forbidden'))
  await assert.rejects(worker.done, { status: 403 })
  assert.equal(runs[0].task.stop_reason, 'lost')
  await fake.expectNo()
})

test('a task can be copied, destructured, extended and wrapped', async (t) => {
  const { fake, poll, runs } = await start(t)
  await poll([row('t')])
  const { task, finish } = runs[0]
  for (const copy of [{ ...task }, Object.create(task), new Proxy(task, {})]) {
    for (const name of ['id', 'signal', 'client', 'effects', 'draft', 'step']) assert.equal(copy[name] ?? 0, task[name])
    const { effects, discardEffect } = copy
    const { put } = effects.items
    discardEffect(put('k', 1))
  }
  finish()
  await fake.answer(/t\/complete/)
})

const readMany = (hf, count) => rows(count).map(({ id }) => watch(hf.items.get(id)))

test('rule 36: calls beyond 256 wait in order, and hold up no poll, completion or waiting call', async (t) => {
  const { fake, poll, runs } = await start(t)
  readMany(fake.hf, 258)
  await poll([row('t')])
  runs[0].finish()
  watch(fake.hf.tasks.wait('t'))
  for (const pattern of [POLL, /t\/complete/, /wait_ms/]) await fake.take(pattern)
  assert.equal(fake.requests.length, 256)
  await fake.answer(/items/)
  assert.deepEqual([fake.requests.length, fake.requests.at(-1).line], [256, 'GET items/t256'])
})

test('rule 36: a queued call keeps its deadline and its signal, and gives up its place', async (t) => {
  const fake = new Fake(t)
  const controller = new AbortController()
  readMany(fake.hf, 256)
  const late = watch(fake.hf.items.put('late', 1, { deadline_ms: 100 }))
  const cancelled = watch(fake.hf.items.put('cancelled', 1, { signal: controller.signal }))
  watch(fake.hf.items.get('next'))
  controller.abort()
  await fake.tick(100)
  assert(late.error instanceof Unavailable && cancelled.error instanceof Aborted)
  assert.match(late.error.message, /still queued.*not executed/)
  await fake.answer(/items/)
  assert.equal((await fake.take(/next/)).node, 0)
  await fake.expectNo(/^PUT/)
})

test('rule 36: queued calls do not time out as silent, and avoid a node that has failed meanwhile', async (t) => {
  const fake = new Fake(t)
  fake.onRequest = ({ node, answer }) =>
    answer(node === 0 ? 'stall' : { status: 404, wait_ms: 1500, json: { type: 'x' } })
  const calls = readMany(fake.hf, 600)
  await fake.tick(2000 + 3 * 1500)
  assert(calls.every(({ isOver, error }) => isOver && !error))
  assert.equal(fake.errors.length, 256)
})
