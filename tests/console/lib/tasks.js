// Many tasks at once, and tasks in certain states.
import assert from 'node:assert/strict'

import { registerWorker } from './shop.js'

const BATCH = 256
const MAX_TAKE = 32

export async function createTasks({ api }, ns, tasks) {
  for (let i = 0; i < tasks.length; i += BATCH)
    await api('POST', `/v1/namespaces/${ns}/tasks`, { tasks: tasks.slice(i, i + BATCH) })
}

/** Lets a worker take `n` tasks and fail them. Without other `fields`, they get no further attempt. */
export async function failTasks({ api }, ns, worker, n, error, fields = { retry: false }) {
  while (n > 0) {
    const tasks = await worker.take(Math.min(n, MAX_TAKE))
    const ops = tasks.map(({ id, epoch }) => ({
      method: 'POST',
      path: `tasks/${id}/fail`,
      body: { epoch, error, ...fields },
    }))
    await api('POST', `/v1/namespaces/${ns}/transactions`, { ops })
    n -= tasks.length
  }
}

/** Creates a task, and lets a worker of its agent take it. Returns a function that posts to the task as that worker. */
export async function startTask(cluster, ns, task) {
  await createTasks(cluster, ns, [task])
  const [{ id, epoch }] = await (await registerWorker(cluster, ns, task.agent_id, `for-${task.id}`)).take(1)
  assert.equal(id, task.id)
  return (verb, fields) => cluster.api('POST', `/v1/namespaces/${ns}/tasks/${id}/${verb}`, { epoch, ...fields })
}

/** A task that has stored one step, and is suspended until these children have finished. */
export async function startParent(cluster, ns, task, children) {
  const post = await startTask(cluster, ns, task)
  await post('steps', { name: 'plan', value: { parts: children.length } })
  await createTasks(
    cluster,
    ns,
    children.map((it) => ({ ...it, parent: task.id })),
  )
  await post('suspend', { name: 'parts', timeout_ms: 86_400_000, children: true })
}
