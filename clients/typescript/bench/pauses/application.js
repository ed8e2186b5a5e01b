// For "tools/bench-compare failover": an application without options that uses the first endpoint. See activities.js.
//
// usage: node application.js ENDPOINTS [fetch]
// With "fetch", it has another reader of tokens, whose client works as in a browser.
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from '../../dist/esm/node.js'
import { now, until } from '../clock.js'
import { INTERVAL_MS, measure } from './activities.js'

// One of the locks is renewed every 100 ms, so that a renewal meets the failure at its start.
const LOCKS = 5
const LOCK_TTL_MS = 1500
const endpoints = process.argv[2].split(',')

/** Each role has its own client, as in separate processes, so none learns of the failure from another. */
function connect(options) {
  const { random } = Math
  Math.random = () => 0 // A client chooses its first endpoint at random.
  const hf = new Holdfast({ endpoints, ...options })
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

async function streamTokens(onStep, options) {
  const hf = connect(options)
  const { id } = await hf.sessions.create({})
  connect().worker(id, async (task) => {
    for (const draft = task.draft(); ; await sleep(INTERVAL_MS)) draft.add(draft.parts.length)
  })
  await hf.tasks.create({ agent_id: id, session_id: id })
  let seen = 0
  for await (const frame of hf.sessions.follow(id)) {
    if (frame.type !== 'draft' || frame.from + frame.parts.length <= seen) continue
    for (const token of frame.parts.slice(seen - frame.from)) assert.equal(token, seen++)
    onStep()
  }
}

/** Starts to wait for a task. The result cancels it through the other nodes, and returns when the wait has ended. */
async function startWait() {
  const [hf, other] = [connect(), connect({ endpoints: endpoints.slice(1) })]
  const { id } = await hf.tasks.create({ agent_id: 'nobody' })
  const ended = hf.tasks.wait(id).then(now)
  return () => other.tasks.cancel(id).then(() => ended)
}

/** Takes locks, and keeps them. Returns them, and a list to which each renewal adds its start and end. */
async function holdLocks() {
  const [locks, renewals] = [[], []]
  const hf = connect({
    aroundRequest({ background }, next) {
      const start = now()
      return next().finally(() => background && renewals.push({ start, end: now() }))
    },
  })
  for (let i = 0; i < LOCKS; i++) {
    hf.lock(hf.newId(), { ttl_ms: LOCK_TTL_MS }, (lock) => new Promise(() => locks.push(lock)))
    await sleep(LOCK_TTL_MS / 3 / LOCKS)
  }
  await until(() => locks.length === LOCKS)
  return { locks, renewals }
}

async function prepare() {
  const [endWait, { locks, renewals }] = await Promise.all([startWait(), holdLocks()])
  return async (failed_at) => {
    const wait_ms = (await endWait()) - failed_at
    const later = () => renewals.filter(({ end }) => end > failed_at)
    await until(() => later().length >= LOCKS)
    return {
      '`tasks.wait()`': wait_ms,
      "a lock's renewal": Math.max(...later().map(({ start, end }) => end - start)),
      'lost locks': locks.filter(({ signal }) => signal.aborted).length,
    }
  }
}

const reader = process.argv[3] === 'fetch' && { fetch: (onStep) => streamTokens(onStep, { fetch }) }
await measure({ calls: makeCalls, tasks: runTasks, tokens: streamTokens, ...reader }, prepare)
