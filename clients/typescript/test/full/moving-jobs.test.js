// The steps for BullMQ's jobs in docs/moving.md, with a real BullMQ and a real Redis.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { FlowProducer, Queue, Worker } from 'bullmq'
import { safeId } from 'holdfast-client'

import { Cluster, until } from '../lib/cluster.js'
import { emptyClient } from '../lib/integrations.js'
import { startRedis } from '../lib/moving.js'

const cluster = await Cluster.start({ size: 1 })

const DAY_MS = 86_400_000

/** The counts that keep a queue from being empty. */
async function jobsLeft(queue) {
  const counts = Object.entries(await queue.getJobCounts())
  return Object.fromEntries(counts.filter(([state, count]) => count && state !== 'completed' && state !== 'failed'))
}

test('a queue is empty only when its prioritized jobs and flows have run', async (t) => {
  const { redis: connection } = await startRedis(t, cluster.directory)
  const queue = new Queue('mail', { connection })
  await queue.upsertJobScheduler('yearly', { pattern: '0 9 1 1 *' })
  await queue.add('urgent', {}, { priority: 1 })
  const children = [{ name: 'child', queueName: 'mail', opts: { priority: 2 } }]
  await new FlowProducer({ connection }).add({ name: 'parent', queueName: 'mail', children })

  await queue.removeJobScheduler('yearly')
  assert.deepEqual(await jobsLeft(queue), { prioritized: 2, 'waiting-children': 1 })
  const ran = []
  const worker = new Worker('mail', async (job) => ran.push(job.name), { connection })
  await until(async () => Object.keys(await jobsLeft(queue)).length === 0).finally(() => worker.close())
  assert.deepEqual(ran, ['urgent', 'child', 'parent'])
})

test('later jobs of two queues become one task each, with their times', async (t) => {
  const { redis: connection } = await startRedis(t, cluster.directory)
  const hf = await emptyClient(cluster)
  const [mail, reports] = ['mail', 'weekly reports'].map((name) => new Queue(name, { connection }))
  const later = await reports.add('later', { text: 'Grüße' }, { delay: 30 * DAY_MS })
  const retried = await mail.add('retried', { to: 'ada' }, { attempts: 2, backoff: DAY_MS })
  assert.equal(later.id, retried.id)
  await sleep(5) // The attempt must fail after the job's timestamp.
  const started = Date.now()
  const worker = new Worker('mail', () => Promise.reject(new Error('try again')), { connection })
  await until(() => retried.isDelayed()).finally(() => worker.close())
  const stopped = Date.now()

  async function move(queue) {
    for (const job of await queue.getDelayed()) {
      const score = await connection.zScore(`bull:${queue.name}:delayed`, job.id)
      await hf.tasks.create({
        id: safeId(`${queue.name}:${job.id}`),
        agent_id: safeId(queue.name),
        type: job.name,
        payload: job.data,
        run_at: new Date(Math.floor(score / 4096)).toISOString(),
      })
    }
  }
  await move(mail) // As if the first run were interrupted here.
  for (const queue of [mail, reports]) await move(queue)

  const tasks = await hf.tasks.list({ values: true, order: 'asc' }).toArray()
  assert.deepEqual(
    tasks.map(({ type, payload }) => [type, payload]),
    [retried, later].map(({ name, data }) => [name, data]),
  )
  const [retry_at, later_at] = tasks.map(({ run_at }) => new Date(run_at).getTime())
  assert.equal(later_at, later.timestamp + 30 * DAY_MS)
  assert.ok(started + DAY_MS <= retry_at && retry_at <= stopped + DAY_MS)
})
