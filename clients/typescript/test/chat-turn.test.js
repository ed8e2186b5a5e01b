// One chat turn on three real nodes, while the leader is killed.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Cluster, until } from './lib/cluster.js'

test('a chat turn survives the death of the leader', async (t) => {
  const cluster = await Cluster.start()
  const hf = cluster.client()
  const view = hf.sessions.view('chat')
  t.after(view.subscribe(() => {}))
  const shows = (text) => until(() => view.snapshot().drafts[0]?.parts.join('') === text)

  const worker = hf.worker('writer', async (task) => {
    const draft = task.draft()
    draft.add('Hello, ')
    await shows('Hello, ')
    await cluster.stopNode(await cluster.leader())
    draft.add(task.payload)
    await shows('Hello, Ada')
    task.effects.sessions.append(task.session_id, [{ id: draft.id, type: 'answer', data: draft.parts.join('') }])
  })
  t.after(() => worker.close())
  await hf.transaction((tx) => {
    tx.sessions.append('chat', [{ type: 'question', data: 'Ada' }], { create: { user_id: 'ada' } })
    tx.tasks.create({ id: 'turn', agent_id: 'writer', session_id: 'chat', payload: 'Ada' })
  })

  const { status, attempt, error } = await hf.tasks.wait('turn')
  assert.deepEqual({ status, attempt, error }, { status: 'succeeded', attempt: 1, error: null })
  await until(() => view.snapshot().tasks[0]?.status === 'succeeded')
  const { events, drafts } = view.snapshot()
  assert.deepEqual(
    events.map((event) => event.data),
    ['Ada', 'Hello, Ada'],
  )
  assert.deepEqual(events, await hf.sessions.events('chat').toArray())
  assert.deepEqual(drafts, [])
})
