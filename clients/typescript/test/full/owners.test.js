// Ids that belong to another user or agent, and writes that name no owner.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { safeId } from 'holdfast-client'
import { HoldfastSession } from 'holdfast-client/openai-agents'

import { Cluster, until } from '../lib/cluster.js'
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
    await hf.tasks.create({ id: 'order', agent_id: 'mailer' })
    let runs = 0
    const fields = { session_id: 'chat', user_id: 'bob' }
    const { status, error } = await runTask(hf, fields, async (task) => {
      runs++
      await hf.sessions.put('chat', { user_id: 'ada' }) // The nodes would refuse Bob's task if this came first.
      return handler(task)
    })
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

/** Each call that can give an item a value. */
const WRITES = [
  (hf, key, options) => hf.items.put(key, 2, options),
  (hf, key, options) => hf.items.put(key, Uint8Array.of(2), options),
  (hf, key, options) => hf.items.patch(key, 2, options),
  (hf, key, options) => hf.items.add(key, 2, options),
  (hf, key, options) => hf.transaction((tx) => tx.items.put(key, 2, options)),
  (hf, key, options) => hf.transaction((tx) => tx.items.patch(key, 2, options)),
  (hf, key, options) => hf.transaction((tx) => tx.items.add(key, 2, options)),
]

test("only a conditional write takes another user's item", async () => {
  const hf = await emptyClient(cluster)
  for (const [i, write] of WRITES.entries()) {
    const { key, revision } = await hf.items.put(`cart/${i}`, 1, { user_id: 'ada' })
    await assert.rejects(write(hf, key, { user_id: 'bob' }), { name: 'Conflict', type: 'owner-differs' })
    await write(hf, key, { user_id: 'bob', if_match: revision })
    assert.equal((await hf.items.getMany([key])).get(key).user_id, 'bob')
  }
})

test('each call works with an item of a session, and a write needs that session', async () => {
  const hf = await emptyClient(cluster)
  const id = safeId('auth0|1')
  const [prefix, key] = [`@session/${id}/`, `@session/${id}/vote`]
  const keys = async () => (await hf.items.list({ prefix }).toArray()).map((row) => row.key)
  async function assertAbsent() {
    for (const write of [...WRITES, () => hf.lock(key, { ttl_ms: 60_000, wait_ms: Infinity }, assert.fail)]) {
      await assert.rejects(write(hf, key), { name: 'NotFound', status: 404, detail: new RegExp(id) })
    }
    await assert.rejects(hf.items.touch(key), { name: 'NotFound' })
    assert.deepEqual([await hf.items.get(key), await hf.items.delete(key)], [undefined, false])
  }
  await assertAbsent()

  await hf.transaction((tx) => {
    tx.sessions.put(id)
    tx.items.put(key, 1)
  })
  for (const write of WRITES) {
    await hf.items.put(key, 1, { ttl_ms: 600_000 })
    await write(hf, key)
    assert.notEqual((await hf.items.get(key)).value, 1)
  }
  await hf.items.touch(key)
  await hf.lock(`${prefix}lock`, { ttl_ms: 60_000 }, (lock) => hf.transaction((tx) => tx.check(lock)))
  const found = [(await hf.items.search({ prefix })).items[0].key, ...(await hf.items.getMany([key])).keys()]
  assert.deepEqual([...found, ...(await keys())], [key, key, key])
  await hf.items.put(`${prefix}other`, 1)
  assert.deepEqual([await hf.items.delete(key), await hf.items.deletePrefix(prefix)], [true, 1])

  await hf.items.put(key, 1)
  await hf.sessions.delete(id)
  await until(async () => (await keys()).length === 0)
  await assertAbsent()
})
