// holdfast-client/testing. full/runners.test.js uses it with each test runner.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { test } from 'node:test'

import { Holdfast, NotFound } from 'holdfast-client'
import { createTestClient, withHoldfast } from 'holdfast-client/testing'

import { Cluster, until } from './lib/cluster.js'
import { PACKAGE } from './lib/project.js'

for (const name of ['ENDPOINTS', 'NAMESPACE', 'TOKEN', 'CA']) process.env[`HOLDFAST_${name}`] = '/not valid'

test('concurrent tests share a node, but not a namespace', async () => {
  const clients = await Promise.all([createTestClient(), createTestClient()])
  assert.equal(clients[0].env.HOLDFAST_ENDPOINTS, clients[1].env.HOLDFAST_ENDPOINTS)
  for (const hf of clients) {
    assert.equal(await hf.items.add('n', 1), 1)
    await hf.close()
    await assert.rejects(hf.items.get('n'), NotFound)
  }
})

test('a test that fails keeps its error, and its handlers are stopped', async () => {
  let signal
  const failing = withHoldfast(async (hf, message) => {
    hf.worker('waiter', (task) => once((signal = task.signal), 'abort'), { grace_ms: Infinity })
    await hf.tasks.create({ agent_id: 'waiter' })
    await until(() => signal)
    throw new Error(message)
  })
  await assert.rejects(failing('mine'), { message: 'mine' })
  assert.ok(signal.aborted)
})

test(
  'another process reaches the namespace',
  withHoldfast(async (hf) => {
    const code = "new (require('./').Holdfast)().items.add('n', 1)"
    execFileSync(process.execPath, ['-e', code], { cwd: PACKAGE, env: { ...process.env, ...hf.env } })
    assert.equal(await hf.items.add('n', 1), 2)
  }),
)

test("during a test, no client reaches the environment's usual cluster", async (t) => {
  const before = { ...process.env }
  t.after(() => Object.assign(process.env, before))
  Object.assign(process.env, { HOLDFAST_NAMESPACE: '', HOLDFAST_TOKEN: '', HOLDFAST_CA: '' })
  const { endpoints } = await Cluster.start({ size: 1 })
  process.env.HOLDFAST_ENDPOINTS = endpoints[0]
  const [imported, explicit] = [new Holdfast(), new Holdfast({ endpoints })]
  const refusal = { name: 'InvalidArgument', message: new RegExp(`${endpoints[0]} during a test`) }

  await withHoldfast(async (hf) => {
    await (await createTestClient()).close() // The end of another test changes nothing.
    const otherCopy = createRequire(import.meta.url)('holdfast-client')
    for (const client of [imported, new Holdfast(), new otherCopy.Holdfast()]) {
      await assert.rejects(client.items.add('n', 1), refusal)
      await assert.rejects(client.changes().next(), refusal)
      assert.throws(() => client.worker('a', () => {}), refusal)
    }
    assert.equal(await explicit.items.add('n', 1), 1)
    Object.assign(process.env, hf.env)
    assert.deepEqual([await new Holdfast().items.add('n', 5), await hf.items.add('n', 1)], [5, 6])
    await assert.rejects(imported.items.add('n', 1), refusal)
  })()
  assert.equal(await imported.items.add('n', 1), 2)
})
