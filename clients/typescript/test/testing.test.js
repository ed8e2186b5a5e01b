// holdfast-client/testing. full/runners.test.js uses it with each test runner.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'node:test'

import { NotFound } from 'holdfast-client'
import { createTestClient, withHoldfast } from 'holdfast-client/testing'

import { until } from './lib/cluster.js'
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
