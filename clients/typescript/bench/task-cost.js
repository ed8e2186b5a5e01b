// The cost of tasks without steps, for tools/bench-compare task-cost. CLIENT is the directory of a built client.
//
//   task-cost.js CLIENT LEADER URLS TASKS   prints, per 1000 tasks: milliseconds of the client's and of the nodes' CPU
//                                           time, requests, commands, and kB in one node's state
import { pathToFileURL } from 'node:url'

import { cpuTime, until } from './clock.js'
import { growth, readFlushedUsage, readUsage } from './usage.js'

const BATCH = 250
const TASK = { agent_id: 'bench', payload: { text: 'x'.repeat(256) } }

const [client, leader, urls, number] = process.argv.slice(2)
const [endpoints, tasks] = [urls.split(','), Number(number)]
const { Holdfast } = await import(pathToFileURL(`${client}/dist/esm/node.js`))
const hf = new Holdfast({ endpoints: leader })

const before = await readUsage(endpoints)
const cpu_before = cpuTime()
for (let left = tasks; left > 0; left -= BATCH) await hf.tasks.create(Array(Math.min(left, BATCH)).fill(TASK))
let started = 0
const worker = hf.worker(TASK.agent_id, () => void started++, { concurrency: 64 })
await until(() => started >= tasks)
await worker.close()
const client_cpu = (cpuTime() - cpu_before) / tasks

const cost = growth(before, await readFlushedUsage(endpoints), tasks / 1000)
const { queued, running } = (await hf.request('GET', `agents/${TASK.agent_id}`)).body
if (queued + running !== 0) throw new Error(`${queued + running} of ${tasks} tasks did not finish`)
console.log([client_cpu, cost.cpu_seconds * 1000, cost.requests, cost.commands, cost.stored_bytes / 1000].join(' '))
