import assert from 'node:assert/strict'
import { hostname } from 'node:os'
import { test } from 'node:test'

import { Fail, Fenced, HandlerStuck, ProcessBlocked, Release, TaskStopped } from 'holdfast-client'

import { LEAVE, OF_A_TASK, POLL, REGISTER, finishTogether, row, start } from './lib/fake-worker.js'
import { Fake, problem, watch } from './lib/fake.js'

const FENCED = problem(409, 'fenced')

async function startWithTask(t, options) {
  const started = await start(t, options)
  await started.poll([row('t')])
  return { ...started, run: started.runs[0], task: started.runs[0].task }
}

test('rule 19: each worker has a new name, and registers again after 404', async (t) => {
  const { fake, worker } = await start(t)
  assert(worker.name.startsWith(`${hostname()}-`))
  await fake.answer(POLL, problem(404, 'not-found'))
  await fake.tick(10)
  await fake.answer(REGISTER, { status: 201, json: { epoch: 6 } })
  assert.equal((await fake.take(POLL)).body.epoch, 6)
  assert.notEqual(fake.hf.worker('a', () => {}).name, worker.name)
})

for (const refusal of [FENCED, problem(404, 'namespace-not-found'), problem(403, 'forbidden')]) {
  test(`rule 19: ${refusal.json.type} ends the worker and its handlers`, async (t) => {
    const { fake, worker, run, task } = await startWithTask(t)
    await fake.answer(POLL, refusal)
    assert.equal(task.stop_reason, 'lost')
    assert.deepEqual(
      fake.errors.map((error) => error.status),
      [refusal.status],
    )
    await assert.rejects(worker.done, { status: refusal.status })
    run.finish()
    await worker.close()
    await fake.tick(60_000)
    assert.deepEqual([fake.requests, fake.clock.countTimers()], [[], 0])
  })
}

test('rule 19: a rejected worker names the missing right', async (t) => {
  const { fake, worker, run } = await startWithTask(t)
  await fake.answer(POLL, problem(403, 'forbidden', { needs: 'write:shop' }))
  await assert.rejects(worker.done, /403 forbidden.* \(needs write:shop\)/)
  run.finish()
})

test('rule 19: a worker outlasts all other failures', async (t) => {
  const { fake, poll, runs } = await start(t, {}, { endpoints: 1 })
  const failures = [
    'refuse',
    'cut',
    problem(500, 'internal'),
    problem(507, 'storage-full'),
    problem(429, 'rate-limited'),
  ]
  for (let i = 0; i < 200; i++) {
    await fake.answer(POLL, failures[i % failures.length])
    await fake.tick(400)
  }
  await poll([row('t')])
  assert.equal(runs.length, 1)
})

test('rule 20: one poll is under way, and takes what the free slots allow', async (t) => {
  const { fake, poll, runs } = await start(t, { concurrency: 33 })
  const many = Array.from({ length: 32 }, (_, i) => row(`t${i}`))
  assert.deepEqual(await poll(many), { epoch: 5, holding: {}, take: 33, wait_ms: 2000 })
  assert.equal((await poll([row('last')])).take, 1)
  runs[0].finish('result')
  await fake.tick()
  assert.equal(fake.requests.filter(({ line }) => POLL.test(line)).length, 1)
  assert.equal((await poll()).take, 0)
  const next = await poll() // The end is not answered yet, but the slot is free.
  assert.deepEqual([next.take, next.holding.t0, next.complete], [1, 7, undefined])
})

for (const [ttl_ms, wait_ms] of Object.entries({ 5999: 1999, 6003: 2000, 15_000: 2000, 15_001: 5000 })) {
  test(`rule 20: with a lease of ${ttl_ms} ms, a poll waits for ${wait_ms} ms`, async (t) => {
    const { poll } = await start(t, { ttl_ms: Number(ttl_ms) })
    assert.equal((await poll()).wait_ms, wait_ms)
  })
}

test('rule 20: polls wait as long as they may, but 200 ms while a stopped handler has a slot', async (t) => {
  const { fake, poll, run } = await startWithTask(t, { ttl_ms: 300_000 })
  assert.equal((await poll([], { t: 'gone' })).wait_ms, 30_000)
  run.finish()
  assert.deepEqual(await poll(), { epoch: 5, holding: {}, take: 0, wait_ms: 200 })
  assert.deepEqual(await poll(), { epoch: 5, holding: {}, take: 1, wait_ms: 30_000 })
  await fake.expectNo(OF_A_TASK)
})

test('rule 21: a task is held until its end was answered', async (t) => {
  const { fake, poll, run } = await startWithTask(t)
  run.finish('result')
  await poll()
  const { body } = await fake.answer(/tasks\/t\/complete/)
  assert.deepEqual(body, { epoch: 7, result: 'result' })
  assert.deepEqual((await poll()).holding, { t: 7 })
  assert.deepEqual((await poll()).holding, {})
})

test('rule 21: one answer stops a task and gives it again', async (t) => {
  const { fake, poll, runs } = await startWithTask(t, { concurrency: 2 })
  await poll([row('t', 9)], { t: 'gone' })
  assert.deepEqual(
    runs.map(({ task }) => task.stop_reason),
    ['lost', undefined],
  )
  runs[0].finish()
  await poll()
  assert.deepEqual((await poll()).holding, { t: 9 })
  await fake.expectNo(OF_A_TASK)
})

test('rule 21: tasks beyond take wait for a slot, and a stop removes them', async (t) => {
  const { fake, poll, runs } = await start(t)
  await poll([row('a'), row('b'), row('c'), row('d')])
  const { holding, take } = await poll([], { b: 'gone', c: 'cancelled' })
  assert.deepEqual([holding, take, runs.length], [{ a: 7, b: 7, c: 7, d: 7 }, 0, 1])
  await fake.answer(/tasks\/c\/release/)
  runs[0].finish()
  await fake.answer(/tasks\/a\/complete/)
  assert.deepEqual(
    runs.map(({ task }) => task.id),
    ['a', 'd'],
  )
  await fake.expectNo(OF_A_TASK)
})

test('rule 21: a stop after the return signals nothing, and the end is still sent', async (t) => {
  const { fake, poll, run, task } = await startWithTask(t)
  run.finish()
  const first = await fake.take(/complete/)
  await poll([], { t: 'gone' })
  first.answer('cut')
  await fake.answer(/complete/)
  assert(!task.signal.aborted)
})

test('rule 21: ids that are names of Object.prototype are ids like any other', async (t) => {
  const { poll } = await start(t, { concurrency: 2 })
  await poll([row('__proto__'), row('constructor')])
  assert.deepEqual(Object.keys((await poll()).holding), ['__proto__', 'constructor'])
})

test('rule 23: tasks without effects that end together share a transaction, and are held until it is answered', async (t) => {
  const { fake, poll } = await finishTogether(t, 2)
  const first = await fake.answer(/transactions/, 'cut')
  assert.deepEqual(first.body.ops, [
    { method: 'POST', path: 'tasks/t0/complete', body: { epoch: 7, result: 0 } },
    { method: 'POST', path: 'tasks/t1/complete', body: { epoch: 7, result: 1 } },
  ])
  await poll()
  const second = await fake.answer(/transactions/)
  assert.deepEqual([second.text, second.headers], [first.text, first.headers])
  assert.deepEqual((await poll()).holding, { t0: 7, t1: 7 })
  assert.deepEqual((await poll()).holding, {})
  await fake.expectNo(OF_A_TASK)
})

test('rule 23: after a shared transaction was refused, only the task that is refused alone fails', async (t) => {
  const { fake } = await finishTogether(t, 2)
  await fake.answer(/transactions/, FENCED)
  await fake.answer(/tasks\/t0\/complete/)
  await fake.answer(/tasks\/t1\/complete/, FENCED)
  await fake.answer(/tasks\/t1\/fail/, FENCED)
  await fake.expectNo(OF_A_TASK)
})

test("rule 22: the handler's client fences every write but the release of a lock", async (t) => {
  const { fake, task } = await startWithTask(t)
  const { client } = task
  const fenceOf = async (pattern, answer) => (await fake.answer(pattern, answer)).headers['task-epoch']

  const putting = watch(client.items.put('k', 1))
  assert.equal(await fenceOf(/^PUT items\/k/, FENCED), 't=7')
  assert(putting.error instanceof Fenced)
  assert(!task.signal.aborted)
  watch(client.items.get('k'))
  assert.equal(await fenceOf(/^GET/), undefined)
  task.draft().add('a')
  assert.equal(await fenceOf(/drafts/), 't=7')
  watch(client.request('PUT', 'agents/b'))
  assert.equal(await fenceOf(/agents\/b/), 't=7')
  watch(client.lock('l', { ttl_ms: 1000 }, () => {}))
  assert.equal(await fenceOf(/^PUT items\/l/, { status: 201, json: { revision: 1 } }), 't=7')
  assert.equal(await fenceOf(/^DELETE items\/l/), undefined)

  const ops = [
    { method: 'GET', path: 'items/a' },
    { method: 'CHECK', path: 'items/a' },
    { method: 'DELETE', path: 'items/a' },
    { method: 'DELETE', path: 'items/b' },
  ]
  watch(client.request('POST', 'transactions', { body: { ops } }))
  watch(
    client.transaction((tx) => [
      tx.items.get('a'),
      tx.items.check('a', {}),
      tx.items.delete('a'),
      tx.items.delete('b'),
    ]),
  )
  for (let i = 0; i < 2; i++) {
    const { headers, body } = await fake.take(/transactions/)
    assert.equal(headers['task-epoch'], undefined)
    assert.deepEqual(
      body.ops.map((op) => op.headers?.['Task-Epoch']),
      [undefined, undefined, 't=7', undefined],
    )
  }
})

test('rule 23: effects and complete are one transaction, which has one key and no deadline', async (t) => {
  const { fake, run, task } = await startWithTask(t)
  const ends = []
  fake.onRequest = (request) => request.answer(POLL.test(request.line) ? 'stall' : (ends.push(request), 'cut'))
  const draft = task.draft()
  task.effects.items.put('k', 1)
  run.finish('result')
  await fake.tick(100_000)
  draft.add('too late')
  assert.throws(() => task.effects.items.put('k', 2), /already sent/)
  assert(ends.at(-1).at_ms > 99_000)
  assert.equal(new Set(ends.map(({ line, text, headers }) => line + text + headers['idempotency-key'])).size, 1)
  assert.deepEqual(ends[0].body.ops, [
    { method: 'PUT', path: 'items/k', body: 1 },
    { method: 'POST', path: 'tasks/t/complete', body: { epoch: 7, result: 'result' } },
  ])
})

test("rule 18: a task's draft is sent again after four idle minutes, until the attempt ends", async (t) => {
  const { fake, run, task } = await startWithTask(t)
  const sent = []
  fake.onRequest = ({ line, body, answer }) => {
    if (/drafts/.test(line)) sent.push([body.from, ...body.parts])
    answer({ status: 200, json: { tasks: [], stop: {} }, wait_ms: POLL.test(line) ? 2000 : 0 })
  }
  const draft = task.draft()
  for (const [part, pause_ms] of Object.entries({ a: 60_000, b: 239_000 })) {
    draft.add(part)
    await fake.tick(pause_ms)
  }
  assert.equal(sent.length, 2)
  await fake.tick(2000)
  assert.deepEqual(sent.at(-1), [0, 'a', 'b'])
  await fake.tick(240_000)
  run.finish()
  await fake.tick(300_000)
  assert.equal(sent.length, 4)
})

test('rule 23: a discarded effect is not sent', async (t) => {
  const { fake, run, task } = await startWithTask(t)
  const [first, last] = ['a', 'b'].map((key) => task.effects.items.put(key, 1))
  task.discardEffect(first)
  assert.throws(() => task.discardEffect(last + 1), { argument: 'index' })
  run.finish()
  const { ops } = (await fake.take(/transactions/)).body
  assert.deepEqual(
    ops.map(({ path }) => path),
    ['items/b', 'tasks/t/complete'],
  )
  assert.throws(() => task.discardEffect(last), /already sent/)
})

for (const refusal of [FENCED, problem(400, 'malformed'), problem(413, 'too-large'), problem(507, 'quota-exceeded')]) {
  test(`rule 23: after ${refusal.json.type}, the task is held until a fail gets 404 or 409`, async (t) => {
    const { fake, poll, run, task } = await startWithTask(t)
    task.effects.items.put('k', 1)
    run.finish()
    await fake.answer(/transactions/, refusal)
    const { body } = await fake.answer(/fail/, problem(500, 'internal'))
    assert.match(body.error.message, new RegExp(`${refusal.status}`))
    assert.equal(body.retry, [400, 413].includes(refusal.status) ? false : undefined)
    await fake.tick(10)
    await poll()
    await fake.answer(/fail/, refusal === FENCED ? FENCED : problem(404, 'not-found'))
    assert.deepEqual([(await poll()).holding, (await poll()).holding], [{ t: 7 }, {}])
  })
}

const ENDS = [
  [(run) => run.fail(new RangeError('no')), 'fail', { error: { type: 'RangeError', message: 'no' } }],
  [(run) => run.fail('text'), 'fail', { error: { type: 'Error', message: 'text' } }],
  [(run) => run.fail(undefined), 'fail', { error: { type: 'Error', message: 'undefined' } }],
  [(run) => run.fail(Object.create(null)), 'fail', { error: { type: 'Error', message: '[object Object]' } }],
  [(run) => run.fail(new Error('x'.repeat(2049))), 'fail', { error: { type: 'Error', message: 'x'.repeat(2048) } }],
  [
    (run) => run.fail(new Fail('no', { retry: false })),
    'fail',
    { error: { type: 'Fail', message: 'no' }, retry: false },
  ],
  [(run) => run.fail(new Release({ delay_ms: 500 })), 'release', { delay_ms: 500 }],
  [
    (run) => run.finish({ a: NaN }),
    'fail',
    { error: { type: 'InvalidArgument', message: 'result.a is NaN, which JSON cannot hold' }, retry: false },
  ],
  [
    (run) => run.finish({ toJSON: () => assert.fail('no') }),
    'fail',
    { error: { type: 'AssertionError', message: 'no' }, retry: false },
  ],
  [
    (run) => run.finish((async () => run.task.effects.items.put('k', NaN))()),
    'fail',
    { error: { type: 'InvalidArgument', message: 'value is NaN, which JSON cannot hold' }, retry: false },
  ],
]
for (const [end, step, fields] of ENDS) {
  test(`rule 24: ${end} discards the effects, and sends ${step}`, async (t) => {
    const { fake, run, task } = await startWithTask(t)
    task.effects.items.put('k', 1)
    end(run)
    const { line, body } = await fake.answer(OF_A_TASK)
    assert.deepEqual([line, body], [`POST tasks/t/${step}`, { epoch: 7, ...fields }])
    await fake.expectNo(OF_A_TASK)
  })
}

test('rule 24: an option replaces the message, and a refused one is left out', async (t) => {
  const { fake, run } = await startWithTask(t, { describeError: (error, task) => ({ message: `${task.id} failed` }) })
  run.fail(new Fail('a secret', { retry: false }))
  assert.deepEqual((await fake.answer(/fail/, problem(413, 'too-large'))).body.error, { message: 't failed' })
  assert.deepEqual((await fake.answer(/fail/)).body, { epoch: 7, retry: false })
  assert.equal(fake.errors[0].message, 'a secret')
})

test('rule 25: a cancelled handler that returns keeps its effects, and one that throws does not', async (t) => {
  const { fake, poll, runs } = await start(t, { concurrency: 2 })
  await poll([row('a'), row('b')])
  await poll([], { a: 'cancelled', b: 'cancelled' })
  for (const { task } of runs) task.effects.items.put('half', 1)
  const { reason } = runs[0].task.signal
  assert.deepEqual([reason instanceof TaskStopped, reason.reason, reason.name], [true, 'cancelled', 'AbortError'])
  runs[0].finish()
  assert.deepEqual(
    (await fake.answer(OF_A_TASK)).body.ops.map((op) => op.path),
    ['items/half', 'tasks/a/fail'],
  )
  runs[1].fail(reason)
  assert.equal((await fake.answer(OF_A_TASK)).line, 'POST tasks/b/release')
  assert.deepEqual(fake.errors, [])
})

test('rule 25: a task is lost when an attempt fails that began after the lease', async (t) => {
  const { fake, run, task } = await startWithTask(t)
  await fake.tick(4000 + 6000 + 10_010 + 17_999) // The fourth attempt begins after 20 s.
  assert(!task.signal.aborted)
  await fake.tick(1)
  assert.equal(task.signal.reason.reason, 'lost')
  run.finish()
  await fake.expectNo(OF_A_TASK)
})

for (const [stop, limit_ms] of Object.entries({ gone: 5000, cancelled: 30_000 })) {
  test(`rule 25: a handler that ignores "${stop}" is reported once`, async (t) => {
    const { fake, poll, runs } = await start(t, { concurrency: 2 })
    const stuck = () => fake.errors.filter((error) => error instanceof HandlerStuck).map(({ task_id }) => task_id)
    await poll([row('slow'), row('hung')])
    await poll([], { slow: stop, hung: stop })
    await fake.tick(limit_ms - 1)
    runs[0].finish()
    assert.deepEqual(stuck(), [])
    for (const wait_ms of [1, 100_000]) {
      await fake.tick(wait_ms)
      assert.deepEqual(stuck(), ['hung'])
    }
  })
}

test('rule 25: without onError, a stuck handler is printed', async (t) => {
  const { mock } = t.mock.method(console, 'warn', () => {})
  const { fake, poll } = await start(t, {}, { onError: undefined })
  await poll([row('t')])
  await poll([], { t: 'gone' })
  await fake.tick(5000)
  assert.match(mock.calls[0].arguments[0], /task t .* still running 5 s/)
})

test("rule 31: a hook keeps a handler's result, and can replace its error", async (t) => {
  async function aroundHandler(task, next) {
    await next().catch(() => Promise.reject(new Fail(task.id, { retry: false })))
  }
  const { fake, poll, runs } = await start(t, { concurrency: 2 }, { aroundHandler })
  await poll([row('a'), row('b')])
  runs[0].finish('result')
  runs[1].fail(new Error('no'))
  assert.equal((await fake.take(/complete/)).body.result, 'result')
  assert.deepEqual((await fake.take(/fail/)).body, { epoch: 7, error: { type: 'Fail', message: 'b' }, retry: false })
})

test('rule 26: a process that was blocked polls first, keeps its task, and reports the pause', async (t) => {
  const { fake, poll, task } = await startWithTask(t)
  await fake.take(POLL)
  fake.clock.jump(20_000)
  assert.deepEqual((await poll()).holding, { t: 7 })
  assert(!task.signal.aborted)
  const blocked = () => fake.errors.filter((error) => error instanceof ProcessBlocked)
  assert.match(blocked()[0].message, /blocked for 20000 ms.*worker thread, or raise ttl_ms/)

  fake.clock.jump(7500)
  assert.equal(blocked().length, 1)
  fake.clock.jump(7501)
  assert.equal(blocked().length, 2)
})

test('rule 26: a process that wakes without its registration still names its task', async (t) => {
  const { fake, poll, task } = await startWithTask(t, { ttl_ms: 1000 })
  fake.clock.jump(2000)
  await poll()
  await fake.answer(POLL, problem(404, 'not-found'))
  await fake.tick(10)
  await fake.answer(REGISTER, { status: 201, json: { epoch: 6 } })
  assert.deepEqual([(await poll()).holding, task.signal.aborted], [{ t: 7 }, false])
})

test('rule 27: closing releases what still comes, waits for the handlers, and unregisters', async (t) => {
  const { fake, worker, poll, runs } = await startWithTask(t, { concurrency: 2 })
  const closing = watch(worker.close())
  await poll([row('late')])
  await fake.answer(/tasks\/late\/release/)
  assert.equal((await poll()).take, 0)
  runs[0].finish()
  await fake.expectNo(LEAVE)
  await fake.answer(/tasks\/t\/complete/)
  await fake.expectNo(POLL)
  assert(!closing.isOver)
  await fake.answer(LEAVE, { status: 204 })
  assert.deepEqual([closing.isOver, runs.length, await worker.done, fake.clock.countTimers()], [true, 1, undefined, 0])
})

test('rule 27: without a cluster, closing returns 5 s after the grace period', async (t) => {
  const { fake, worker, poll, runs } = await start(t, { concurrency: 2, ttl_ms: 300_000 })
  await poll([row('slow'), row('ending')])
  const closing = watch(worker.close())
  runs[1].finish()
  await fake.tick(24_999)
  assert(!runs[0].task.signal.aborted)
  await fake.tick(1)
  assert.equal(runs[0].task.stop_reason, 'shutdown')
  runs[0].finish()
  await fake.tick(5000)
  assert.deepEqual([closing, fake.clock.countTimers()], [{ isOver: true, value: undefined }, 0])
  assert(fake.requests.some(({ line }) => LEAVE.test(line)))
  assert(!fake.requests.some(({ line }) => line.includes('tasks/slow')))
})

test('rule 27: a worker that is closed while it registers deletes its instance, or gives up', async (t) => {
  const fake = new Fake(t)
  const closing = watch(fake.hf.worker('a', () => {}).close())
  await fake.answer(REGISTER, { status: 201, json: { epoch: 5 } })
  await fake.answer(LEAVE, { status: 204 })
  await fake.expectNo()
  assert(closing.isOver)

  const unanswered = watch(fake.hf.worker('a', () => {}).close())
  await fake.tick(5000)
  await fake.expectNo()
  assert.deepEqual([unanswered.isOver, fake.clock.countTimers()], [true, 0])
})

test('rule 28: a decision completes a queued task with its epoch, in a transaction', async (t) => {
  const fake = new Fake(t)
  const deciding = watch(fake.hf.tasks.decide('t', 'yes'))
  await fake.answer(/^GET tasks\/t$/, { status: 200, json: { status: 'queued', epoch: 31 } })
  const { body } = await fake.answer(/transactions/, { status: 200, json: { results: [{ body: { id: 't' } }] } })
  assert.deepEqual(body.ops, [{ method: 'POST', path: 'tasks/t/complete', body: { epoch: 31, result: 'yes' } }])
  assert.deepEqual(deciding.value, { id: 't' })

  const late = watch(fake.hf.tasks.decide('t', 'no'))
  await fake.answer(/^GET/, { status: 200, json: { status: 'succeeded', epoch: 31 } })
  assert(late.error instanceof Fenced)
  await fake.expectNo()
})

for (const aroundRequest of [() => assert.fail('broken'), (_, next) => next().then(() => assert.fail('broken'))]) {
  test(`rule 31: a worker completes its task despite the hook ${aroundRequest}`, async (t) => {
    const { fake, poll, runs } = await start(t, {}, { aroundRequest })
    await poll([row('t')])
    runs[0].finish()
    await fake.answer(/complete/)
    await fake.expectNo(OF_A_TASK)
    assert.deepEqual(new Set(fake.errors.map(({ message }) => message)), new Set(['broken']))
  })
}
