// The worker process of measure.js. Its handler only reports the delay of a task, or a mark after so many tasks.
import { once } from 'node:events'

import { now } from './clock.js'

const CONCURRENCY = 64

const [name, url, interval] = process.argv.slice(2)
const { worker } = await import(`./queues/${name}.js`)
let started = 0

function handle({ created_at }) {
  if (created_at !== undefined) {
    process.send({ delay_ms: now() - created_at })
  } else if (++started % Number(interval) === 0) {
    globalThis.gc?.()
    process.send({ started, at: now(), ...process.memoryUsage() })
  }
}

const close = await worker(url, CONCURRENCY, handle)
await once(process, 'disconnect')
await close()
