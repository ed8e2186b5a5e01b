// Ids that belong to another user or agent, and writes that name no owner.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { HoldfastSession } from 'holdfast-client/openai-agents'

import { Cluster } from '../lib/cluster.js'
import { emptyClient, runTask } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const appendAsBob = (effects) =>
  effects.sessions.append('chat', [{ type: 't', data: 1 }], { create: { user_id: 'bob' } })

const HANDLERS = {
  "append to another user's session": ({ effects }) => appendAsBob(effects),
  "use the id of another agent's task": ({ effects }) => effects.tasks.create({ id: 'order', agent_id: 'shipping' }),
  "append to another user's session in a step": (task) =>
    task.step('save', ({ effects }) => appendAsBob(effects)),
  "add items to another user's history": (task) => HoldfastSession.of(task).addItems([{ role: 'user', content: 'x' }]),
}

for (const [name, handler] of Object.entries(HANDLERS)) {
  test(`a task is not retried if its effects ${name}`, async () => {
    const hf = await emptyClient(cluster, { onError() {} })
    await hf.sessions.put('chat', { user_id: 'ada' })
    await hf.tasks.create({ id: 'order', agent_id: 'mailer' })
    let runs = 0
    const fields = { session_id: 'chat', user_id: 'bob' }
    const { status, error } = await runTask(hf, fields, (task) => ++runs && handler(task))
    assert.deepEqual([status, runs, (await hf.sessions.get('chat')).event_count], ['failed', 1, 0])
    assert.match(error.message, /another (user|agent)/)
  })
}

test('a put keeps the owner of a session, unless its user_id is null', async () => {
  const hf = await emptyClient(cluster)
  await hf.sessions.put('chat', { user_id: 'ada' })
  await assert.rejects(hf.sessions.put('chat', { user_id: 'bob' }), { name: 'Conflict', type: 'owner-differs' })
  assert.equal((await hf.sessions.put('chat')).user_id, 'ada')
  assert.equal((await hf.sessions.put('chat', { user_id: undefined })).user_id, 'ada')
  assert.equal((await hf.sessions.put('chat', { user_id: null })).user_id, null)
})
