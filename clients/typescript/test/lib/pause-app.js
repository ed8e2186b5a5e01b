// The TypeScript application of tests/faults/platform/test_pauses, which describes it.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from 'holdfast-client'

const [name, userToken] = process.argv.slice(2)
const steps = { calls: 0, tasks: 0, tokens: 0, opened: 0 }
const failures = []
const stopping = new AbortController()
const { signal } = stopping
const print = () => console.log(JSON.stringify({ steps, failures }))

function connect(options) {
  const { random } = Math
  Math.random = () => 0 // It begins at the first endpoint.
  const hf = new Holdfast({ onError: ({ path, message }) => failures.push(`${path} ${message}`), ...options })
  Math.random = random
  return hf
}

async function repeat(step) {
  while (!signal.aborted) await step().then(() => sleep(50))
}

async function makeCalls(hf) {
  await repeat(async () => assert.equal(await hf.items.add(`${name}/calls`, 1), ++steps.calls))
}

async function runTasks(hf) {
  const worker = connect().worker(name, async (task) => task.effects.items.add(`${name}/tasks`, 1))
  await repeat(async () => {
    const { id } = await hf.tasks.create({ agent_id: name })
    assert.equal((await hf.tasks.wait(id)).status, 'succeeded')
    steps.tasks++
  })
  await worker.close()
}

async function streamTokens(hf) {
  await hf.sessions.put(`${name}-answer`)
  const draft = connect().sessions.draft(`${name}-answer`)
  const writing = repeat(async () => draft.add(draft.parts.length)).then(() => draft.stop())
  for await (const { type, from, parts } of hf.sessions.follow(`${name}-answer`, { signal })) {
    if (type !== 'draft') continue
    assert(from <= steps.tokens && parts.every((part, i) => part === from + i))
    steps.tokens = Math.max(steps.tokens, from + parts.length)
  }
  await writing
}

async function followIdle(hf) {
  await connect().sessions.put(`${name}-idle`, { user_id: 'ada' })
  for await (const { type } of hf.sessions.follow(`${name}-idle`, { signal })) steps.opened += type === 'open'
}

async function report() {
  await once(createInterface({ input: process.stdin }).on('line', print), 'close')
  stopping.abort()
}

const activities = [makeCalls, runTasks, streamTokens].map((activity) => activity(connect()))
await Promise.all([...activities, followIdle(connect({ token: userToken })), report()])
print()
