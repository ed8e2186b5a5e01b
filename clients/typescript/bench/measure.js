// One measurement of one queue, for tools/bench-compare workers. QUEUE names a module in queues/.
//
//   measure.js speed QUEUE URL TASKS SECONDS   prints tasks per second, then the median and the 99th percentile of the
//                                              milliseconds from creating a task to starting it
//   measure.js memory QUEUE URL TASKS          prints five lines: tasks so far, and MiB of the worker's heap and RSS
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

import { now, until } from './clock.js'

const MARKS = 5
const BATCH = 250
const PAUSE_MS = 5 // Between two tasks whose delay is measured.
const text = 'x'.repeat(256)

const [mode, name, url, ...numbers] = process.argv.slice(2)
const [tasks, seconds] = numbers.map(Number)
const queue = await (await import(`./queues/${name}.js`)).producer(url)
const marks = []
const delays = []

async function fill() {
  for (let left = tasks; left > 0; left -= BATCH) await queue.addMany(Array(Math.min(left, BATCH)).fill({ text }))
  await queue.prepare?.()
}

function startWorker(flags) {
  const worker = fork(new URL('worker.js', import.meta.url), [name, url, String(Math.floor(tasks / MARKS))], {
    execArgv: [...process.execArgv, ...flags],
  })
  worker.on('message', (message) => ('delay_ms' in message ? delays.push(message.delay_ms) : marks.push(message)))
  worker.on('exit', (status) => {
    if (status !== 0) throw new Error(`the worker of ${name} has failed`)
  })
  return worker
}

const untilAllEnded = () => until(async () => (await queue.countUnfinished()) === 0)

/** The tasks come at a fixed rate, however long the earlier ones take. */
async function measureDelays() {
  const count = (1000 * seconds) / PAUSE_MS
  const added = []
  for (let next = now(); added.length < count; next += PAUSE_MS) {
    if (next > now()) await sleep(next - now())
    added.push(queue.add({ text, created_at: now() }))
  }
  await Promise.all(added)
  await until(() => delays.length >= count)
  await untilAllEnded()
  delays.sort((a, b) => a - b)
  return [0.5, 0.99].map((share) => delays[Math.ceil(share * count) - 1].toFixed(2))
}

await fill()
const worker = startWorker(mode === 'memory' ? ['--expose-gc'] : [])
await until(() => marks.length === MARKS)
await untilAllEnded()
if (mode === 'memory') {
  const mib = (bytes) => (bytes / 2 ** 20).toFixed(1)
  for (const { started, heapUsed, rss } of marks) console.log(started, mib(heapUsed), mib(rss))
} else {
  // The tasks before the first mark warm the worker up.
  const [first, last] = [marks[0], marks.at(-1)]
  const rate = (1000 * (last.started - first.started)) / (last.at - first.at)
  console.log(rate.toFixed(0), ...(await measureDelays()))
}
worker.disconnect()
await once(worker, 'exit')
await queue.close?.()
