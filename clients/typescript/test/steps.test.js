// Steps, waits and signals on one real node. full/steps.test.js has the tests that take longer.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'

import { Fail, Fenced, NotFound, Release, RunEnded, StepFailed } from 'holdfast-client'

import { Holdfast as WebClient } from '../dist/esm/index.js'
import { Cluster, until } from './lib/cluster.js'
import { gate, recordInto } from './lib/integrations.js'
import { DAY, finish, recordsOf, start, suspended } from './lib/steps.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client()
const one = () => 1
const refuse = () => Promise.reject(new Fail('declined', { retry: false }))
const stopped = ({ signal }) => signal.aborted || once(signal, 'abort')

for (const [entry, client] of Object.entries({ Node: hf, web: new WebClient({ endpoints: cluster.endpoints }) })) {
  test(`every run sees the same values, and effects commit once (${entry})`, async (t) => {
    const seen = []
    const task = await finish(t, client, async (given) => {
      const { id, step, sleep, effects } = { ...given }
      effects.items.add(id, 10)
      const value = await step('a', ({ key, effects }) => ({ key, at: new Date(effects.items.add(id, 1)), one }))
      seen.push([value, await step('b', () => {})])
      await sleep('a', 1)
    })
    const text = ['default', task.id, Date.parse(task.created_at), 'a'].join('\n')
    const key = createHash('sha256').update(text).digest('hex').slice(0, 32)
    assert.deepEqual(seen, Array(2).fill([{ key, at: '1970-01-01T00:00:00.000Z' }, null]))
    assert.equal((await hf.items.get(task.id)).value, 11)
    assert.deepEqual(await recordsOf(hf, task.id), ['a done', 'b done', 'a timed_out'])
  })
}

test('a step is one request without an idempotency key, and a completion awaits it', async (t) => {
  const [requests, paths] = [[], []]
  const aroundRequest = ({ path }, next) => paths.push(path) && next()
  const client = cluster.client({ ...recordInto(requests), aroundRequest })
  const task = await finish(t, client, (task) => void task.step('a', one).then(() => task.step('b', one)))
  assert.deepEqual([task.status, task.steps], ['succeeded', 2])
  assert.equal(paths.filter((path) => /transactions|steps/.test(path)).length, 2)
  assert.equal(requests.find(({ url }) => url.endsWith('/transactions')).headers['idempotency-key'], undefined)
})

test('attempts count from the last progress', async (t) => {
  const failed = new Set()
  let executions = 0
  const handler = async (task) => {
    for (let i = 1; i <= 50; i++) {
      await task.step(`step/${i}`, ({ effects }) => {
        executions++
        effects.items.add(task.id, 1)
        if (i % 10 === 0 && !failed.has(i) && failed.add(i)) throw new Error('busy')
      })
    }
  }
  const { id, status } = await finish(t, hf, handler, { max_attempts: 2 })
  assert.deepEqual([status, executions, (await hf.items.get(id)).value], ['succeeded', 55, 50])
})

test('a failure is stored if the handler continues, and is the same in each run', async (t) => {
  const seen = []
  const handler = async (task) => {
    const error = await task.step('pay', refuse).catch((error) => error)
    seen.push([error instanceof StepFailed && error instanceof Fail, error.step, error.type, error.message])
    await task.sleep('pause', 1)
  }
  const describeError = () => ({ type: 'a\nb', message: '€'.repeat(683) })
  const { id } = await finish(t, hf, handler, {}, { describeError })
  assert.deepEqual(seen, Array(2).fill([true, 'pay', 'ab', '€'.repeat(682)]))
  assert.deepEqual(await recordsOf(hf, id), ['pay failed', 'pause timed_out'])
})

test("if the handler throws instead, the task fails with the step's error, and a retry executes the step", async (t) => {
  let work = refuse
  const task = await finish(t, hf, (task) => task.step('pay', work).catch(() => Promise.reject(new Error('wrapped'))))
  assert.deepEqual([task.error, task.attempt, task.steps], [{ type: 'Fail', message: 'declined' }, 1, 2])
  work = one
  await hf.tasks.retry(task.id)
  assert.equal((await hf.tasks.wait(task.id)).result, 1)
})

test('a step that fails after the handler has returned fails the task', async (t) => {
  const { error } = await finish(t, hf, (task) => void task.step('pay', () => nextTurn().then(refuse)))
  assert.equal(error.message, 'declined')
})

test('a run that has seen another outcome than the stored one is released', async (t) => {
  const { result } = await finish(t, hf, ({ id, epoch, step }) => {
    const store = () => hf.request('POST', `tasks/${id}/steps`, { body: { epoch, name: 'pay', value: 'paid' } })
    return step('pay', () => store().then(refuse)).catch(() => step('escalate', one))
  })
  assert.equal(result, 'paid')
})

for (const error of [new Error('busy'), new Release()]) {
  test(`a slow sibling executes once, and is not aborted by ${error.name}`, async (t) => {
    const [errors, aborted, failed] = [[error], [], gate()]
    const { result } = await finish(t, hf, (task) =>
      Promise.all([
        task.step('slow', () => failed.then(() => hf.items.get('k')).then(() => aborted.push(task.signal.aborted))),
        task.step('quick', () => (errors.length > 0 ? Promise.reject(errors.pop()) : 2)).finally(failed.open),
      ]),
    )
    assert.deepEqual({ result, aborted }, { result: [1, 2], aborted: [false] })
  })
}

test('a refused effect fails the attempt, and never starts a fallback', async (t) => {
  const work = ({ effects }) => effects.items.put('absent', 1, { if_match: '*' })
  const task = await finish(t, hf, ({ step }) => step('pay', work).catch(() => step('escalate', one)))
  assert.deepEqual([task.error.type, task.attempt, task.steps], ['PreconditionFailed', 3, 0])
})

test("a replaced worker's step stores nothing", async (t) => {
  const reasons = []
  const { id, result } = await finish(t, hf, async (task) => {
    const { id, epoch } = task
    const work = async ({ effects }) => {
      effects.items.add(id, 1)
      if (reasons.length === 0) await hf.request('POST', `tasks/${id}/release`, { body: { epoch } })
      return reasons
    }
    return task.step('a', work).catch(() => reasons.push(task.stop_reason))
  })
  assert.deepEqual([result, (await hf.items.get(id)).value], [['lost'], 1])
})

test('signals: early, in time, twice, late, and in transactions', async (t) => {
  const id = await start(t, hf, async ({ waitFor }) => ({
    late: await waitFor('late', { timeout_ms: 1 }),
    first: await waitFor('first', DAY),
    early: await waitFor('early', DAY),
  }))
  await suspended(hf, id, 'first')
  assert.equal((await hf.tasks.signal(id, 'early', false)).status, 'done')
  await assert.rejects(hf.tasks.signal(id, 'early', true), { name: 'Conflict', type: 'signal-exists' })
  await assert.rejects(hf.tasks.signal('absent', 'first'), NotFound)
  await assert.rejects(hf.tasks.signal(id, ''), { argument: 'name' })
  const late = (options) => hf.transaction((tx) => [tx.items.add(id, 1), tx.tasks.signal(id, 'late', 1, options)])
  await assert.rejects(late(), { type: 'wait-expired' })
  assert.equal((await late({ else: 'skip' })).results[0].body.value, 1)
  await hf.tasks.signal(id, 'first')
  assert.deepEqual((await hf.tasks.wait(id)).result, { first: { value: null }, early: { value: false } })
  await assert.rejects(hf.tasks.signal(id, 'other'), { type: 'task-finished' })
})

test('a signal that arrives just before the suspension wakes the task', async (t) => {
  const { result } = await finish(t, hf, (task) =>
    task.waitFor('go', DAY).catch(() => hf.tasks.signal(task.id, 'go', 1)),
  )
  assert.deepEqual(result, { value: 1 })
})

test('a suspension is no error, cannot be swallowed, shows in frames, and keeps its deadline', async (t) => {
  const [errors, reasons] = [[], []]
  const onError = (error) => /trying again/.test(error.message) || errors.push(error)
  const client = cluster.client({ onError, aroundHandler: (_, next) => next().catch(onError) })
  const { id: session_id } = await hf.sessions.create({})
  const handler = async (task) => {
    while (!task.signal.aborted) await assert.rejects(task.waitFor('go', DAY), RunEnded)
    if (reasons.push(task.stop_reason) === 2) await task.step('later', one)
  }
  const id = await start(t, client, handler, { session_id })
  for await (const { task } of hf.sessions.follow(session_id)) if (task?.suspended) break
  const before = await hf.tasks.steps(id).toArray()
  await hf.tasks.retry(id, { now: true })
  await suspended(hf, id, 'go')
  assert.deepEqual([await hf.tasks.steps(id).toArray(), reasons, errors], [before, ['ended', 'ended'], []])
})

test('a step that begins after the suspension is reported', async (t) => {
  const [errors, late] = [[], gate()]
  const client = cluster.client({ onError: ({ message }) => errors.push(message) })
  const handler = ({ step, waitFor }) => Promise.all([waitFor('go', DAY), late.then(() => step('a', one))])
  await suspended(hf, await start(t, client, handler), 'go')
  late.open()
  await until(() => errors.some((message) => /step "a".*beside a wait/.test(message)))
})

const inside = (act) => (task) => task.step('a', () => nextTurn(task).then(act).catch(one))
const addItems = (count) => (step) => Array.from({ length: count }, () => step.effects.items.add('many', 1))
const misuses = [
  [/step "a" was used twice/, ({ step }) => Promise.all([step('a', one), step('a', one)])],
  [/step "x+" is invalid/, ({ step }) => step('x'.repeat(129), one)],
  [/step "a" is invalid: work/, ({ step }) => step('a', Promise.resolve())],
  [/wait "a" is invalid: options.timeout_ms/, ({ waitFor }) => waitFor('a', {})],
  [/wait "a" cannot be stored/, ({ sleep }) => sleep('a', 1e18)],
  [/step "a".*value.m is of the type Map/, ({ step }) => step('a', () => ({ m: new Map() }))],
  [/step "a".*413.*reference/, ({ step }) => step('a', () => 'x'.repeat(4 << 20))],
  [/step "a".*more than 255/, ({ step }) => step('a', addItems(256))],
  [/step "a" has an invalid effect/, ({ step }) => step('a', ({ effects }) => effects.items.put('', 1))],
  [/wait "b" overlaps step "a"/, ({ step, sleep }) => Promise.race([step('a', one), sleep('b', 1)])],
  [/step "b" overlaps wait "a"/, ({ step, sleep }) => Promise.all([sleep('a', 1), step('b', one)])],
  [/wait "b" overlaps wait "a"/, ({ sleep }) => Promise.all([sleep('a', 1), sleep('b', 1)])],
  [/step "b" was used inside step "a"/, inside(({ step }) => step('b', one))],
  [/wait "b" was used inside step "a"/, inside(({ sleep }) => sleep('b', 1))],
  [/task.effects was used inside step "a"/, inside(({ effects }) => effects.items.put('k', 1))],
]
for (const [message, handler] of misuses) {
  test(`misuse fails the task at once: ${message.source}`, async (t) => {
    const task = await finish(t, hf, (task) => handler(task).catch(one))
    assert.deepEqual([task.status, task.attempt, task.steps], ['failed', 1, 0])
    assert.match(task.error.message, message)
  })
}

test('a step can have 255 effects, and what outlives its function is not inside it', async (t) => {
  const { result } = await finish(t, hf, async ({ step }) => {
    const stored = gate()
    let later
    await step('a', (step_a) => {
      later = stored.then(() => step('b', one))
      addItems(255)(step_a)
    })
    stored.open()
    return later
  })
  assert.deepEqual([result, (await hf.items.get('many')).value], [1, 255])
})

test("after a cancellation, a pending step and the task's effects commit, and new steps throw", async (t) => {
  const { id, status } = await finish(t, hf, async (task) => {
    void task.step('pending', () =>
      hf.tasks
        .cancel(task.id)
        .then(() => stopped(task))
        .then(one),
    )
    await stopped(task)
    task.effects.items.put(task.id, await task.step('new', one).catch(({ reason }) => reason))
  })
  assert.deepEqual([status, (await hf.items.get(id)).value], ['cancelled', 'cancelled'])
  assert.deepEqual(await recordsOf(hf, id), ['pending done'])
})

test("a step's draft ends with the step, whether or not an event replaces it", async (t) => {
  const { id: session_id } = await hf.sessions.create({})
  const view = hf.sessions.view(session_id)
  t.after(view.subscribe(one))
  const handler = async (task) => {
    for (const type of ['replaced', 'dropped']) {
      await task.step(type, async (step) => {
        const draft = step.draft()
        draft.add('word')
        await until(() => view.snapshot().drafts.length === 1)
        if (type === 'replaced') step.effects.sessions.append(session_id, [{ id: draft.id, type, data: 1 }])
      })
      await until(() => view.snapshot().drafts.length === 0)
    }
    return view.snapshot().events.map(({ type }) => type)
  }
  assert.deepEqual((await finish(t, hf, handler, { session_id, max_attempts: 1 })).result, ['replaced'])
})

for (const state of ['suspended', 'woken', 'signalled']) {
  test(`replace, decide, cancel, interrupt and retry on a ${state} task`, async (t) => {
    const [id, lane] = [hf.newId(), hf.newId()]
    const handler = async ({ payload, step, waitFor }) => [await step('a', () => payload), await waitFor('go', DAY)]
    await hf.agents.put(id, {})
    if (state === 'signalled') await hf.agents.pause(id, DAY.timeout_ms)
    await start(t, hf, handler, { id, lane, payload: 'old' })
    if (state !== 'signalled') await suspended(hf, id, 'go')
    await hf.agents.pause(id, DAY.timeout_ms)
    if (state !== 'suspended') await hf.tasks.signal(id, 'go', 1)
    if (state !== 'signalled') await assert.rejects(hf.tasks.decide(id, 'skipped'), Fenced)

    for (const when_busy of ['replace', 'interrupt']) {
      const next = await hf.tasks.create({ agent_id: id, lane, payload: 'new', when_busy })
      assert.deepEqual([next.id === id, next.steps], [false, 0])
      await hf.tasks.cancel(next.id)
    }
    assert.equal((await hf.tasks.get(id)).status, 'cancelled')
    await hf.tasks.retry(id)
    assert.equal((await hf.tasks.cancel(id)).status, 'cancelled')
    await hf.tasks.retry(id)
    if (state === 'suspended') await hf.tasks.signal(id, 'go', 1)
    await hf.agents.resume(id)
    assert.deepEqual((await hf.tasks.wait(id)).result, ['old', { value: 1 }])
  })
}
