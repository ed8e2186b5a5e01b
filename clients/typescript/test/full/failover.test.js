// The rules that must hold on three real nodes, over TLS, while one leader after the other is killed.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Fenced, PreconditionFailed } from 'holdfast-client'

import { Cluster, rounds, until } from '../lib/cluster.js'

const KILLS = rounds(3, 10)
const cluster = await Cluster.start({ secure: true })
const hf = cluster.client()

/** Repeats the step in several loops until enough leaders have died, and returns how often it ran. */
async function repeat(loops, step) {
  let count = 0
  await cluster.whileKillingLeaders(300, (kills) =>
    Promise.all(
      Array.from({ length: loops }, async (_, loop) => {
        while (kills() < KILLS) await step(count++, loop)
      }),
    ),
  )
  return count
}

test('rule 3: each call is executed once', async () => {
  const retries = []
  const clients = Array.from({ length: 16 }, () => cluster.client({ onError: (error) => retries.push(error) }))
  let count = 0
  // Only the clients of the node that dies have to retry.
  while (retries.length === 0) count += await repeat(16, (_, loop) => clients[loop].items.add('counter', 1))
  assert.equal((await hf.items.get('counter')).value, count)
})

test('rule 10: a client reads its own writes on any node', async () => {
  const client = cluster.client({ consistency: 'own-writes' })
  await repeat(8, async (value, loop) => {
    await client.items.put(`own/${loop}`, value)
    assert.equal((await client.items.get(`own/${loop}`)).value, value)
  })
})

test('rules 15 to 18: followers and views get each event once, and drafts heal', async (t) => {
  await hf.sessions.put('followed')
  const views = cluster.nodes.map(() => cluster.client().sessions.view('followed'))
  for (const view of views) t.after(view.subscribe(() => {}))
  const followed = []
  const following = (async () => {
    for await (const frame of hf.sessions.follow('followed')) {
      if (frame.type === 'rewind') while (followed.at(-1)?.seq > frame.after_seq) followed.pop()
      if (frame.type === 'event' && followed.push(frame.event) && frame.event.type === 'last') return
    }
  })()

  const draft = hf.sessions.draft('followed')
  await repeat(1, async (i) => {
    const { last_seq } = await hf.sessions.append('followed', [
      { type: 't', data: `${i}\u2028${'😀'.repeat(i % 50 ? 1 : 20_000)}` },
    ])
    if (i % 7 === 6) await hf.sessions.rewind('followed', last_seq - 1)
    draft.add(i)
    await sleep(5)
  })
  draft.add('end')
  for (const view of views) {
    await until(() => view.snapshot().drafts[0]?.parts.at(-1) === 'end')
    assert.deepEqual(view.snapshot().drafts, [{ id: draft.id, parts: draft.parts }])
  }

  draft.stop()
  await hf.sessions.append('followed', [{ id: draft.id, type: 'last', data: null }])
  const log = await hf.sessions.events('followed', { limit: 500 }).toArray()
  await following
  assert.deepEqual(followed, log)
  for (const view of views) {
    await until(() => view.snapshot().events.at(-1).type === 'last')
    assert.deepEqual([view.snapshot().events, view.snapshot().drafts], [log, []])
  }
})

test('rules 23 and 27: effects happen once, while workers are closed and replaced', async () => {
  const handler = async (task) => {
    await sleep(task.payload % 20)
    task.effects.items.add('effects', 1)
  }
  const start = () => cluster.client().worker('effects', handler, { concurrency: 8, grace_ms: 10 })
  const workers = [start(), start()]
  const count = await repeat(9, async (payload, loop) => {
    if (loop === 0) await sleep(200).then(() => workers.push(start()) && workers.shift().close())
    const { id } = await hf.tasks.create({ agent_id: 'effects', payload, max_attempts: 1 })
    const { status, error } = await hf.tasks.wait(id)
    assert.deepEqual({ status, error }, { status: 'succeeded', error: null })
  })
  await Promise.all(workers.map((worker) => worker.close()))
  assert.equal((await hf.items.get('effects')).value, count)
  assert.deepEqual((await hf.request('GET', 'agents/effects/instances')).body.items, [])
})

test('rules 22 and 25: a cancelled handler keeps its effects, and a lost one cannot write', async (t) => {
  const started = new Set()
  const lateWrites = []
  const handler = async (task) => {
    started.add(task.id)
    await until(() => task.signal.aborted)
    task.effects.items.add(task.stop_reason, 1)
    if (task.stop_reason === 'lost') lateWrites.push(await task.client.items.put('late', 1).catch((error) => error))
  }
  const worker = hf.worker('stopped', handler, { concurrency: 8 })
  t.after(() => worker.close())
  const counts = { cancelled: 0, failed: 0 }
  await repeat(4, async (_, loop) => {
    const isCancelled = loop % 2 === 0
    const { id } = await hf.tasks.create({ agent_id: 'stopped', max_attempts: 1, timeout_ms: isCancelled ? null : 200 })
    if (isCancelled) await until(() => started.delete(id)).then(() => hf.tasks.cancel(id))
    const { status } = await hf.tasks.wait(id)
    assert.equal(status, isCancelled ? 'cancelled' : 'failed')
    counts[status]++
  })
  await until(() => lateWrites.length === started.size)
  assert(lateWrites.length > 0 && lateWrites.every((error) => error instanceof Fenced))
  const items = await hf.items.getMany(['cancelled', 'lost', 'late'])
  assert.deepEqual(
    Array.from(items.values(), ({ key, value }) => [key, value]),
    [['cancelled', counts.cancelled]],
  )
})

test('rule 29: no update under a lock is lost', async () => {
  let updates = 0
  await hf.items.put('guarded', 0)
  await repeat(4, () =>
    hf.lock('locks/guard', { ttl_ms: 1000, wait_ms: Infinity }, async (lock) => {
      const { value } = await hf.items.get('guarded')
      try {
        await hf.transaction((tx) => [tx.check(lock), tx.items.put('guarded', value + 1)])
        updates++
      } catch (error) {
        assert(error instanceof PreconditionFailed, error)
      }
    }),
  )
  assert(updates > 0)
  assert.equal((await hf.items.get('guarded')).value, updates)
})
