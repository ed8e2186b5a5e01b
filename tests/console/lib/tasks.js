// Many tasks at once.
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
