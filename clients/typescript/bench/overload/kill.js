// One run of the part "kill" of "tools/bench-compare overload": kills the node that all processes use.
// Prints one line with the figures that tools/compare/modes/overload.sh names.
//
// usage: node kill.js NODE_PIDS INDEX_OF_THE_NODE STREAMS
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { get } from 'node:https'
import { loadavg } from 'node:os'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from '../../dist/esm/node.js'
import { now, until } from '../clock.js'
import { WEB_SERVERS, startApplication, sum } from './processes.js'

const TASKS = 100
const TASK_PAUSE_MS = 3_600_000
const BEFORE_MS = 5000
const AFTER_MS = 20_000 // Longer than the TTL of locks and leases, so that each loss shows.
const CLOCK_TICKS_PER_S = 100 // Of /proc.

const nodes = process.argv[2].split(',').map(Number)
const [victim, streams] = process.argv.slice(3).map(Number)
const { HOLDFAST_ENDPOINTS, HOLDFAST_CA, HOLDFAST_TOKEN } = process.env
const hf = new Holdfast()

const statOf = (pid) => readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1).split(' ')
const cpuSeconds = (pids) => sum(pids.flatMap((pid) => statOf(pid).slice(11, 13).map(Number))) / CLOCK_TICKS_PER_S

async function countStreams(endpoint) {
  const options = { ca: readFileSync(HOLDFAST_CA), headers: { authorization: `Bearer ${HOLDFAST_TOKEN}` } }
  const response = await new Promise((resolve, reject) =>
    get(`${endpoint}/metrics`, options, resolve).on('error', reject),
  )
  return Number(/^holdfast_streams (\d+)$/m.exec(await text(response))[1])
}

async function createTask() {
  const session = await hf.sessions.create({})
  return (await hf.tasks.create({ agent_id: 'assistant', session_id: session.id, payload: TASK_PAUSE_MS })).id
}

const application = await startApplication('followers.js', victim)
const tasks = await Promise.all(Array.from({ length: TASKS }, createTask))
for (const id of tasks) await until(async () => (await hf.tasks.get(id)).status === 'running')
await application.ask((i) => Math.floor((streams + i) / WEB_SERVERS))
await sleep(BEFORE_MS)
assert.equal(await countStreams(HOLDFAST_ENDPOINTS.split(',')[victim]), streams, 'the node does not have all streams')

const groups = [nodes.filter((_, i) => i !== victim), application.pids]
const cpuBefore = groups.map(cpuSeconds)
const [load] = loadavg()
const killed_at = now()
process.kill(nodes[victim], 'SIGKILL')
const pauses = Float64Array.from((await application.ask(() => killed_at)).flat()).sort()
const cpu = groups.map((pids, i) => cpuSeconds(pids) - cpuBefore[i])
const waited_ms = now() - killed_at
await sleep(AFTER_MS)

const events = await application.ask(() => 'count')
const collect = await application.finish()
const figures = [
  streams - pauses.length,
  sum(collect('locks_lost')),
  new Set(collect('tasks_lost')).size,
  ...['missing', 'repeated', 'delivered', 'failed_appends'].map((name) => sum(events.map((counts) => counts[name]))),
  ...[Math.floor(streams / 2), streams - 1].map((rank) => (pauses[rank] ?? waited_ms) / 1000),
  ...cpu,
  sum(collect('timeouts')),
  load,
]
console.log(figures.map((figure) => Number(figure.toFixed(2))).join(' '))
