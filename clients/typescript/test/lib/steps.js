// What the tests of steps share.
import { fork } from 'node:child_process'
import { rmSync } from 'node:fs'

import { PATIENCE_MS, until } from './cluster.js'

export const DAY = { timeout_ms: 86_400_000 }

/** Starts a worker for a new agent, and creates one task, which has the id of the agent. Returns that id. */
export async function start(t, hf, handler, fields, options) {
  const id = fields?.id ?? hf.newId()
  await hf.tasks.create({ id, agent_id: id, backoff_ms: 1, ...fields })
  const worker = hf.worker(id, handler, { grace_ms: 0, ...options })
  t.after(() => worker.close())
  return id
}

/** Like `start`, but returns the finished task. */
export const finish = async (t, hf, ...rest) => hf.tasks.wait(await start(t, hf, ...rest))

export const suspended = (hf, id, name) => until(async () => (await hf.tasks.get(id)).suspended_on === name)

/** As `NAME STATUS`, in order of creation. */
export async function recordsOf(hf, id) {
  const records = await hf.tasks.steps(id).toArray()
  return records.sort((a, b) => a.seq - b.seq).map(({ name, status }) => `${name} ${status}`)
}

/** The records that the library has stored for itself, with their values, in order of creation. */
export async function ownRecordsOf(hf, id) {
  const records = []
  let cursor
  do {
    const { body } = await hf.request('GET', `tasks/${id}/steps`, { query: { values: true, limit: 500, cursor } })
    records.push(...body.items.filter(({ name }) => name.startsWith('$holdfast/')))
    cursor = body.next_cursor
  } while (cursor)
  return records.sort((a, b) => a.seq - b.seq)
}

/** The ways to move a namespace from `cluster` through `file` to the single node of `target`. */
export const copiers = {
  async restore(cluster, file, target) {
    const [node] = target.nodes
    cluster.cli('-e', cluster.endpoints.join(), '-t', '120s', 'snapshot', 'save', file)
    await target.stopNode(node)
    rmSync(node.directory, { recursive: true })
    const addresses = ['--api-address', `127.0.0.1:${node.api}`, '--peer-address', `127.0.0.1:${node.peer}`]
    target.cli('restore', file, '--data-dir', node.directory, ...addresses)
    await target.startNode(node)
  },
  import(cluster, file, target, namespace) {
    cluster.cli('-e', cluster.endpoints.join(), '-t', '120s', 'namespace', 'export', namespace, file)
    target.cli('-e', target.endpoints.join(), '-t', '120s', 'namespace', 'import', namespace, file)
  },
}

/**
 * Runs a task with a handler of step-worker.js in another process. `shouldKill` gets each note of the handler, and all
 * notes so far. If it returns true, that process is killed and another one starts. Returns the task and the notes.
 */
export async function finishWithKills(cluster, agent_id, fields, shouldKill) {
  const hf = cluster.client({ deadline_ms: PATIENCE_MS })
  const notes = []
  let child
  const crashed = new Promise((_, reject) => {
    function startWorker() {
      child = fork(new URL('step-worker.js', import.meta.url), [agent_id, ...cluster.endpoints])
      child.on('exit', (status) => status !== null && reject(new Error(`the worker exited with ${status}`)))
      child.on('message', async (note) => {
        notes.push(note)
        if (!(await shouldKill(note, notes))) return child.send('continue')
        child.kill('SIGKILL')
        startWorker()
      })
    }
    startWorker()
  })
  const { id } = await hf.tasks.create({ agent_id, backoff_ms: 1, ...fields })
  try {
    return [await Promise.race([hf.tasks.wait(id, { wait_ms: 3 * PATIENCE_MS }), crashed]), notes]
  } finally {
    child.kill('SIGKILL')
  }
}
