// Random handlers with parallel branches, loops, failures and waits, each crashed at every point.
import assert from 'node:assert/strict'
import { createHash, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Fail, Fenced, StepFailed } from 'holdfast-client'

import { StepHistory } from '../../dist/esm/step-history.js'
import { StepOrder } from '../../dist/esm/step-order.js'
import { Cluster, PATIENCE_MS, rounds } from '../lib/cluster.js'

const MAX_ATTEMPTS = 3
const EXECUTIONS = { ok: 1, flaky: 2, broken: MAX_ATTEMPTS, refused: 1 }
const AT_ONCE = 16

const hf = (await Cluster.start({ size: 1 })).client()
const hash = (text) => createHash('sha256').update(text).digest()

/** A part is the behavior of a step, `wait`, a list of parts in sequence, or `{ parallel }`. */
function programOf(seed) {
  let draws = 0
  const random = (count) => hash(`${seed} ${draws++}`).readUInt32BE() % count
  const parallel = (depth) => ({ parallel: Array.from({ length: 2 + random(2) }, () => part(depth + 1)) })
  function part(depth) {
    const kind = depth > 2 ? 2 : random(3 + depth)
    if (kind === 0) return parallel(depth)
    if (kind === 1) return Array(2).fill(part(depth + 1))
    return ['ok', 'ok', 'ok', 'flaky', 'broken', 'refused'][random(6)]
  }
  return [
    part(3),
    {
      parallel: [
        [part(2), part(3)],
        [part(2), part(3)],
      ],
    },
    'wait',
    part(1),
  ]
}

const trials = new Map()

async function handler(task) {
  const trial = trials.get(task.id)
  const log = [] // All branches share this, and the counter in the names.
  let calls = 0
  let crash

  /** To the cluster, a release by somebody else is a crash: requests in flight may or may not count. */
  function point() {
    if (++trial.points === trial.crash_at) {
      const release = hf.request('POST', `tasks/${task.id}/release`, { body: { epoch: task.epoch } })
      const stopped = task.signal.aborted || once(task.signal, 'abort')
      const released = release.catch((error) => error instanceof Fenced || trial.faults.add(error.message))
      crash = Promise.all([released, stopped]).then(() => Promise.reject(task.signal.reason))
    }
    return crash
  }

  async function work(behavior, path, seen, { effects }) {
    await point()
    await sleep(trial.delay_ms?.[path] ?? randomInt(8))
    const count = (trial.executions[path] = (trial.executions[path] ?? 0) + 1)
    if (count > EXECUTIONS[behavior] + Math.min(trial.crash_at, 1)) trial.faults.add('too many executions')
    await point()
    if (behavior === 'refused' || trial.faults.size > 0) throw new Fail(seen, { retry: false })
    if (behavior === 'broken' || (behavior === 'flaky' && count === 1)) throw new Error(seen)
    effects.items.add(`${task.id}/${path}`, 1)
    return seen
  }

  async function run(part, path) {
    if (part.parallel) return Promise.all(part.parallel.map((each, i) => run(each, `${path}.${i}`)))
    if (part === 'wait') return point() ?? task.sleep(path, 1)
    if (Array.isArray(part)) {
      for (const [i, each] of part.entries()) await run(each, `${path}:${i}`)
      return
    }
    // Each outcome carries the state at its call. If all match, one undisturbed run could have given them.
    const seen = `${path} ${hash(log.join()).toString('hex', 0, 4)}`
    const outcome = await task
      .step(`step/${++calls}`, (step) => work(part, path, seen, step))
      .catch((error) => (error instanceof StepFailed ? `failed ${error.message}` : Promise.reject(error)))
    if (point()) return crash
    const fails = part === 'broken' || part === 'refused'
    if (outcome !== (fails ? `failed ${seen}` : seen)) trial.faults.add('an outcome of another history')
    if (!fails) trial.done.add(path)
    log.push(outcome)
  }

  if (trial.faults.size === 0) await run(trial.program, '')
  return log.length
}

const worker = hf.worker('random', handler, { concurrency: 2 * AT_ONCE, grace_ms: 0 })
after(() => worker.close())

async function attempt(program, crash_at, delay_ms) {
  const id = hf.newId()
  const trial = { program, crash_at, delay_ms, points: 0, executions: {}, faults: new Set(), done: new Set() }
  trials.set(id, trial)
  await hf.tasks.create({ id, agent_id: 'random', max_attempts: MAX_ATTEMPTS, backoff_ms: 1 })
  const { status, result, error } = await hf.tasks.wait(id, { wait_ms: PATIENCE_MS })
  if (status !== 'succeeded') trial.faults.add(`${status}: ${error?.message}`)
  const items = await hf.items.list({ prefix: `${id}/`, values: true }).toArray()
  if (items.length !== trial.done.size || items.some(({ value }) => value !== 1)) trial.faults.add('a wrong effect')
  return { result, points: trial.points, faults: [...trial.faults] }
}

const firstSeed = Number(process.env.HOLDFAST_TEST_SEED ?? randomInt(1e9))
for (let seed = firstSeed; seed < firstSeed + rounds(1, 15); seed++) {
  test(`a crash at any point changes nothing (HOLDFAST_TEST_SEED=${seed})`, async () => {
    const program = programOf(seed)
    const calm = await attempt(program, 0)
    assert.deepEqual(calm.faults, [], JSON.stringify(program))
    let next = 0
    async function crashAtOthers() {
      while (next < calm.points) {
        const point = ++next
        const { result, faults } = await attempt(program, point)
        assert.deepEqual([faults, result], [[], calm.result], `point ${point} of ${JSON.stringify(program)}`)
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, crashAtOthers))
  })
}

test('the test fails without the queue', async (t) => {
  t.mock.method(StepOrder.prototype, 'turnOf', async () => {})
  const program = [{ parallel: Array(2).fill(['ok', 'ok']) }, 'wait']
  // A slow first branch makes the runs differ, unless a busy machine delays the other one even more.
  for (let delay_ms = 50; delay_ms < PATIENCE_MS; delay_ms *= 2) {
    const { faults } = await attempt(program, 0, { ':0.0:0': delay_ms })
    if (faults.includes('an outcome of another history')) return
  }
  assert.fail('no fault was found')
})

test('the test fails without the failure records', async (t) => {
  t.mock.method(StepHistory.prototype, 'addFailure', () => {})
  const { faults } = await attempt([{ parallel: ['broken', 'ok'] }], 0)
  assert.ok(faults.includes('too many executions'), faults.join())
})
