// The cost of tasks without steps, for tools/bench-compare task-cost. CLIENT is the directory of a built client.
//
//   task-cost.js CLIENT LEADER URLS TASKS plain|prefetch|effects
//
// Prints, per 1000 tasks: milliseconds of CPU time of the worker, of the client that creates the tasks and of the
// nodes, then requests, commands, and kB in one node's state. The last figure is the worker's tasks per second.
import { pathToFileURL } from 'node:url'

import { cpuTime, until } from './clock.js'
import { growth, readFlushedUsage, readUsage } from './usage.js'

const BATCH = 250
const TASK = { agent_id: 'bench', payload: { text: 'x'.repeat(256) } }

const [client, leader, urls, number, kind] = process.argv.slice(2)
const [endpoints, tasks] = [urls.split(','), Number(number)]
const { Holdfast } = await import(pathToFileURL(`${client}/dist/esm/node.js`))
const hf = new Holdfast({ endpoints: leader })
let started = 0

function handle(task) {
  started++
  if (kind === 'effects') task.effects.items.put(`done/${task.id}`, started)
}

async function cpuPerTask(work) {
  const before = cpuTime()
  await work()
  return (cpuTime() - before) / tasks
}

const before = await readUsage(endpoints)
const creator_cpu = await cpuPerTask(async () => {
  for (let left = tasks; left > 0; left -= BATCH) await hf.tasks.create(Array(Math.min(left, BATCH)).fill(TASK))
})
const began = performance.now()
const worker_cpu = await cpuPerTask(async () => {
  const worker = hf.worker(TASK.agent_id, handle, { concurrency: 64, ...(kind === 'prefetch' && { prefetch: 192 }) })
  await until(() => started >= tasks)
  await worker.close()
})
const rate = (1000 * tasks) / (performance.now() - began)

const cost = growth(before, await readFlushedUsage(endpoints), tasks / 1000)
const { queued, running } = (await hf.request('GET', `agents/${TASK.agent_id}`)).body
if (queued + running !== 0) throw new Error(`${queued + running} of ${tasks} tasks did not finish`)
const figures = [
  worker_cpu,
  creator_cpu,
  cost.cpu_seconds * 1000,
  cost.requests,
  cost.commands,
  cost.stored_bytes / 1000,
  rate,
]
console.log(figures.join(' '))
