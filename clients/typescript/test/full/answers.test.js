// Many answers that stream at once, on real nodes.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { Fenced } from 'holdfast-client'

import { Cluster, PATIENCE_MS, until } from '../lib/cluster.js'

const cluster = await Cluster.start()
const options = { deadline_ms: PATIENCE_MS }

/** A view of each session, spread over the nodes. */
function follow(t, ids, onChange = () => undefined) {
  const clients = Array.from({ length: 10 }, () => cluster.client())
  return ids.map((id, i) => {
    const view = clients[i % clients.length].sessions.view(id)
    t.after(view.subscribe(() => onChange(id, view.snapshot())))
    return view
  })
}

const partsOf = (view) => view.snapshot().drafts[0]?.parts ?? []

test('when the leader is killed during 1000 answers, every follower ends equal to the log', async (t) => {
  const hf = cluster.client(options)
  const ids = Array.from({ length: 1000 }, (_, i) => `chat-${i}`)
  const tokenOf = (id, n) => ` ${id}:${n}`
  const ask = (id) =>
    hf.transaction((tx) => {
      tx.sessions.append(id, [{ type: 'question', data: id }], { create: {} })
      tx.tasks.create({ agent_id: 'assistant', session_id: id })
    })
  await Promise.all(ids.map(ask))
  const wrong = new Set()
  const views = follow(t, ids, (id, { drafts }) => {
    if (drafts.some(({ parts }) => parts.some((part, n) => part !== tokenOf(id, n)))) wrong.add(id)
  })

  const written = new Map()
  let isOver = false
  let runs = 0
  const answer = async ({ session_id, draft: newDraft, effects }) => {
    const draft = newDraft()
    runs++
    written.set(session_id, draft)
    for (; !isOver; await sleep(100)) draft.add(tokenOf(session_id, draft.parts.length))
    effects.sessions.append(session_id, [{ id: draft.id, type: 'answer', data: draft.parts.join('') }])
  }
  const worker = hf.worker('assistant', answer, { concurrency: ids.length, ttl_ms: PATIENCE_MS })
  t.after(() => {
    isOver = true
    return worker.close()
  })
  const untilAllAdvance = () => {
    const counts = ids.map((id) => written.get(id)?.parts.length ?? 0)
    return until(() => views.every((view, i) => partsOf(view).length > counts[i]))
  }

  await untilAllAdvance()
  await cluster.killLeader()
  await untilAllAdvance()
  const leader = await cluster.leader()
  isOver = true
  await sleep(50) // The second leader dies while answers are being stored.
  await cluster.stopNode(leader)
  await cluster.startNode(leader)
  await until(() => views.every((view) => view.snapshot().tasks[0]?.status === 'succeeded'))

  const logs = await Promise.all(ids.map((id) => hf.sessions.events(id).page()))
  for (const [i, id] of ids.entries()) {
    const { events, drafts } = views[i].snapshot()
    assert.deepEqual(events, logs[i].items)
    assert.deepEqual(
      events.map(({ data }) => data),
      [id, written.get(id).parts.join('')],
    )
    assert.deepEqual(drafts, [])
  }
  assert.deepEqual([...wrong], [])
  assert.equal(runs, ids.length)
})

test('refused drafts do not disturb the others of their batch', async (t) => {
  const errors = []
  const hf = cluster.client({ ...options, onError: (error) => error.status < 500 && errors.push(error) })
  await hf.sessions.put('shared', {})
  const [view] = follow(t, ['shared'])
  const good = hf.sessions.draft('shared')
  good.add('\u2028 \ud83d')
  hf.sessions.draft('shared', { session_epoch: 7 }).add('a')
  hf.sessions.draft('missing').add('a')
  hf.sessions.draft('shared').add('a'.repeat(256 * 1024))
  await until(() => errors.length === 3)
  assert.deepEqual(errors.map(({ status }) => status).sort(), [404, 409, 413])
  assert(errors.some((error) => error instanceof Fenced))
  good.add({ text: 'b' })
  await until(() => partsOf(view).length === 2)
  assert.deepEqual(partsOf(view), good.parts)
  good.end()
  await until(() => view.snapshot().drafts.length === 0)
})

test('a follower that pauses receives every event, in order', async () => {
  const hf = cluster.client(options)
  const events = Array.from({ length: 200 }, (_, i) => ({ type: 'text', data: `${i} ${'é😀'.repeat(1000)}` }))
  await hf.sessions.append('slow', events, { create: {} })
  const received = []
  for await (const { event } of hf.sessions.follow('slow')) {
    if (event && received.push({ type: event.type, data: event.data }) === events.length) break
    if (received.length % 10 === 0) await sleep(20)
  }
  assert.deepEqual(received, events)
})
