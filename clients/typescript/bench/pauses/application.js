// For "tools/bench-compare failover": makes calls, runs tasks and streams tokens, all through the first endpoint.
// Prints "ready". After SIGUSR2, which says that this node has failed, it prints the longest pause of each in milliseconds.
//
// usage: node application.js ENDPOINTS
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from '../../dist/esm/node.js'
import { now, until } from '../clock.js'

const INTERVAL_MS = 20
// An activity is running, or has recovered, after this many steps.
const STEPS = 20

/** Each role has its own client, as in separate processes, so none learns of the failure from another. */
function connect() {
  const { random } = Math
  Math.random = () => 0 // A client chooses its first endpoint at random.
  const hf = new Holdfast({ endpoints: process.argv[2] })
  Math.random = random
  return hf
}

async function makeCalls(onStep) {
  const hf = connect()
  for (const key = hf.newId(); ; await sleep(INTERVAL_MS)) {
    await hf.items.put(key, 1)
    onStep()
  }
}

async function runTasks(onStep) {
  const hf = connect()
  const agent_id = hf.newId()
  const handler = new EventEmitter()
  connect().worker(agent_id, (task) => void handler.emit(task.id), { concurrency: 8 })
  for (; ; await sleep(INTERVAL_MS)) {
    const id = hf.newId()
    await Promise.all([once(handler, id), hf.tasks.create({ id, agent_id })])
    onStep()
  }
}

async function streamTokens(onStep) {
  const hf = connect()
  const { id } = await hf.sessions.create({})
  connect().worker(id, async (task) => {
    for (const draft = task.draft(); ; await sleep(INTERVAL_MS)) draft.add(draft.parts.length)
  })
  await hf.tasks.create({ agent_id: id, session_id: id })
  let seen = 0
  for await (const frame of hf.sessions.follow(id, { heartbeat_ms: 1000 })) {
    if (frame.type !== 'draft' || frame.from + frame.parts.length <= seen) continue
    for (const token of frame.parts.slice(seen - frame.from)) assert.equal(token, seen++)
    onStep()
  }
}

const activities = [makeCalls, runTasks, streamTokens].map((run) => {
  const times = []
  run(() => times.push(now()))
  return times
})
const progressAfter = (time) => until(() => activities.every((times) => times.at(-STEPS) > time))

await progressAfter(0)
for (const times of activities) times.splice(0, times.length - 1)
const failed = once(process, 'SIGUSR2')
console.log('ready')
await failed
await progressAfter(now())
const longestPause = (times) => Math.max(...times.slice(1).map((time, i) => time - times[i]))
console.log(activities.map(longestPause).map(Math.round).join(' '))
process.exit()
