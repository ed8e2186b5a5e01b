// A worker whose process is killed by the task with the payload "poison".
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from 'holdfast-client'

const [endpoints, agent_id] = process.argv.slice(2)

async function handler({ payload, attempt }) {
  // Until it is a suspect, no neighbor finishes before the crash.
  if (payload !== 'poison') return attempt <= 3 ? new Promise(() => {}) : sleep(50)
  await sleep(100)
  process.kill(process.pid, 'SIGKILL')
}
new Holdfast({ endpoints }).worker(agent_id, handler, { concurrency: 32, ttl_ms: 3000 })
