// Random families of tasks in both languages, with timeouts, cancellations, retries and killed workers.
// Each effect is an event in the family's session, and so is each outcome that a parent has seen.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createHash, randomInt } from 'node:crypto'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import { Cluster, rounds, until } from './lib/cluster.js'
import { BARE_ENV } from './lib/project.js'

const FAMILIES = 30
const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url))
const WORKERS = {
  node: [process.execPath, pathOf('lib/family-worker.js')],
  python: [pathOf('../../../build-python/bin/python'), pathOf('../../python/tests/family_worker.py')],
}

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client()

function diceOf(seed) {
  let draws = 0
  const below = (count) => createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() % count
  return {
    below,
    pick: (...choices) => choices[below(choices.length)],
    list: (least, most, make) => Array.from({ length: least + below(most - least + 1) }, (_, index) => make(index)),
  }
}

/** A path begins with that of its parent. A leaf of the kind `ignores` finishes although it was stopped. */
function memberOf(dice, log, path, depth) {
  const isLeaf = depth === 3 || (depth > 0 && dice.pick(true, false))
  const call = (call) => ({
    timeout_ms: dice.pick(150, 800, 600_000),
    tasks: dice.list(1, 3, (index) => memberOf(dice, log, `${path}.${call}${index}`, depth + 1)),
  })
  const kind = isLeaf ? dice.pick('ignores', 'ignores', 'throws', 'step', 'fails') : 'parent'
  const payload = { log, path, kind, ms: isLeaf ? dice.below(4) * 400 : 0, calls: isLeaf ? [] : dice.list(1, 2, call) }
  return { agent_id: dice.pick(...Object.keys(WORKERS)), payload, max_attempts: 100, backoff_ms: 1 }
}

async function runFamily(log) {
  const dice = diceOf(log)
  const { id } = await hf.tasks.create(memberOf(dice, log, 'root', 0))
  for (const [before, after, isChild] of dice.list(0, 3, () => [dice.below(1200), dice.below(1200), !dice.below(4)])) {
    await sleep(before)
    const [child] = isChild ? await hf.tasks.list({ parent: id }).toArray(1) : []
    await hf.tasks.cancel(child?.id ?? id)
    await sleep(after)
    await hf.tasks.retry(id)
  }
  await until(async () => {
    const { status, error } = await hf.tasks.wait(id, { wait_ms: 1000 })
    assert.notEqual(status, 'failed', error?.message)
    if (status === 'cancelled') await hf.tasks.retry(id)
    return status === 'succeeded'
  })
}

function faultsIn(events) {
  const [done, seen, faults] = [new Set(), [], []]
  for (const { type, data } of events) {
    const { path, status, row, has_kept } = data
    if (done.has(`${type} ${path}`)) faults.push(`the ${type} of ${path} appears twice`)
    done.add(`${type} ${path}`)
    if (seen.some((earlier) => path.startsWith(earlier))) faults.push(`the ${type} of ${path} follows an outcome`)
    if (type !== 'outcome') continue
    seen.push(path)
    if (row !== (status === 'timed_out' ? 'cancelled' : status)) faults.push(`${path} was ${row}, but seen as ${status}`)
    if (done.has(`effect ${path}`) !== (status === 'succeeded' || (status === 'cancelled' && has_kept)))
      faults.push(`the effects of ${path} contradict ${status}`)
  }
  return faults
}

/** Returns a function that kills the worker and starts another. */
function startWorker(t, agent_id) {
  const env = { ...BARE_ENV, HOLDFAST_ENDPOINTS: cluster.endpoints[0], PYTHONPATH: pathOf('../../python/src') }
  const launch = () => spawn('setpriv', ['--pdeathsig=KILL', ...WORKERS[agent_id]], { env, stdio: 'inherit' })
  let worker = launch()
  t.after(() => worker.kill('SIGKILL'))
  return () => {
    worker.kill('SIGKILL')
    worker = launch()
  }
}

const firstSeed = Number(process.env.HOLDFAST_TEST_SEED ?? randomInt(1e9))
for (let seed = firstSeed; seed < firstSeed + rounds(1, 5); seed++) {
  test(`effects commit once, and never after their outcome (HOLDFAST_TEST_SEED=${seed})`, async (t) => {
    const dice = diceOf(seed)
    const agents = Object.keys(WORKERS)
    const killers = agents.map((agent_id) => startWorker(t, agent_id))
    const idle = { log: '', path: '', kind: 'ignores', ms: 0, calls: [] }
    for (const agent_id of agents) await hf.tasks.wait((await hf.tasks.create({ agent_id, payload: idle })).id)

    const logs = Array.from({ length: FAMILIES }, (_, index) => `${seed}-${index}`)
    const kills = killers.map((kill) => sleep(300 + dice.below(3000)).then(kill))
    await Promise.all([...logs.map(runFamily), ...kills])
    const count = async (status) => (await hf.tasks.list({ status }).toArray(1)).length
    await until(async () => (await count('queued')) + (await count('running')) === 0)

    const outcomes = new Set()
    for (const log of logs) {
      const events = await hf.sessions.events(log).toArray()
      assert.deepEqual(faultsIn(events), [], `in the family ${log}`)
      for (const { type, data } of events) if (type === 'outcome') outcomes.add(data.status)
    }
    assert.ok(outcomes.has('succeeded') && outcomes.has('timed_out'), [...outcomes].join())
  })
}
