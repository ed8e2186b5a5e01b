// Like the other queues, Holdfast removes a task here as soon as it has ended.
import { Holdfast } from '../../dist/esm/node.js'

const AGENT = 'bench'

export async function producer(endpoints) {
  const hf = new Holdfast({ endpoints: endpoints.split(',') })
  const taskOf = (payload) => ({ agent_id: AGENT, payload, retention_ms: 0 })
  return {
    add: (payload) => hf.tasks.create(taskOf(payload)),
    addMany: (payloads) => hf.tasks.create(payloads.map(taskOf)),
    async countUnfinished() {
      const { body } = await hf.request('GET', `agents/${AGENT}`)
      return body.queued + body.running
    },
  }
}

export async function worker(endpoints, concurrency, handle, options) {
  const hf = new Holdfast({ endpoints: endpoints.split(',') })
  const running = hf.worker(AGENT, (task) => handle(task.payload, task), { concurrency, ...options })
  return () => running.close()
}
