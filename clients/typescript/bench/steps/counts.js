// What steps, sleeps and waits cost an otherwise idle cluster. Each check returns its counts, or throws if they are too
// high. The tests use these checks too.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast, RunEnded } from '../../dist/esm/node.js'
import { now, until } from '../clock.js'
import { growth, readUsage } from '../usage.js'
import { runSteps, STEPS } from './workload.js'

const SLEEPS = 10
const BATCH = 250
const POLL_MS = 30_000 // With the longest lease.
const QUIET_MS = 6000 // Includes a poll of a worker with the default lease.

/** The usage of all runs of a task, without its start and end. Undefined if a stall caused a retry or an election. */
async function measureTask(endpoints, handle) {
  let before, cost, failure
  let hasRetried = false
  function onError(error) {
    hasRetried = true
    console.error(error.message)
  }
  async function run(task) {
    try {
      before ??= await readUsage(endpoints)
      await handle(task)
      cost = growth(before, await readUsage(endpoints))
    } catch (error) {
      if (!(error instanceof RunEnded)) failure = error
      throw error
    }
  }

  const hf = new Holdfast({ endpoints, onError })
  await hf.tasks.create({ agent_id: 'counted', max_attempts: 1 })
  const worker = hf.worker('counted', run, { ttl_ms: 300_000 })
  await until(() => cost ?? failure).finally(() => worker.close()) // tasks.wait() would add requests.
  if (failure) throw failure
  return hasRetried || cost.term > 0 ? undefined : cost
}

/** Each step also appends an event. */
export async function checkSteps(endpoints) {
  const begin = now()
  const handle = (task) =>
    runSteps((name, work) =>
      task.step(name, ({ effects }) => {
        effects.sessions.append('counted', [{ type: 'step', data: name }], { create: {} })
        return work()
      }),
    )
  const cost = await until(() => measureTask(endpoints, handle))
  const lease_renewals = Math.min(cost.polls, Math.floor((now() - begin) / POLL_MS))
  const counts = {
    requests: (cost.requests - lease_renewals) / STEPS,
    commands: cost.commands / STEPS,
    response_bytes: cost.response_bytes / STEPS,
  }
  assert.deepEqual(counts, { requests: 1, commands: 1, response_bytes: 0 })
  return counts
}

/** Returns the commands per sleep. */
export async function checkSleeps(endpoints) {
  async function handle(task) {
    for (let i = 1; i <= SLEEPS; i++) await task.sleep(`sleep/${i}`, 100)
  }
  const commands = (await until(() => measureTask(endpoints, handle))).commands / SLEEPS
  assert.ok(commands >= 1 && commands <= 4, `a sleep cost ${commands} commands; expected 1 to 4`)
  return commands
}

/** Creates a task with each id, and returns when the agent's worker has suspended them all. */
export async function suspendTasks(hf, agent_id, ids) {
  for (let i = 0; i < ids.length; i += BATCH)
    await hf.tasks.create(ids.slice(i, i + BATCH).map((id) => ({ id, agent_id })))
  for await (const task of hf.tasks.list({ agent_id, order: 'asc', limit: 500 })) {
    if (!task.suspended_on) await until(async () => (await hf.tasks.get(task.id)).suspended_on)
  }
}

/** Returns the number of new log entries. A period with an election is repeated, because a new leader writes. */
export async function checkNoWrites(endpoints) {
  const { entries } = await until(async () => {
    const before = await readUsage(endpoints)
    assert.ok(before.entries > 0, 'the metrics have no applied index')
    await sleep(QUIET_MS)
    const cost = growth(before, await readUsage(endpoints))
    return cost.term === 0 && cost
  })
  assert.equal(entries, 0, `the cluster wrote ${entries} log entries while all tasks were waiting`)
  return entries
}
