// For "tools/bench-compare heartbeats": workers without tasks, each with its own client.
// Prints their polls per second, and the CPU time of the mean and of the busiest node in milliseconds per second.
//
// usage: node idle-workers.js CLIENT_DIRECTORY ENDPOINTS COUNT SECONDS
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { now } from '../clock.js'
import { growth, readOnce } from '../usage.js'

// Separate workers do not poll in step. They start evenly during a time that is a multiple of a poll's length.
const START_MS = 10_000
const AGENTS = 10

const [client, endpoints, count, seconds] = process.argv.slice(2)
const { Holdfast } = await import(`${client}/dist/esm/node.js`)
const onError = assert.ifError // A round with failed or late polls is not valid.
const readNodes = () => Promise.all(endpoints.split(',').map((endpoint) => readOnce([endpoint])))

for (let i = 0; i < Number(count); i++)
  setTimeout(() => new Holdfast({ endpoints, onError }).worker(`agent-${i % AGENTS}`, () => {}), (i * START_MS) / count)
await sleep(START_MS + 2000)
const before = await readNodes()
const began = now()
await sleep(1000 * seconds)
const rates = (await readNodes()).map((after, i) => growth(before[i], after, (now() - began) / 1000))
const cpu = rates.map(({ cpu_seconds }) => 1000 * cpu_seconds)
const sum = (values) => values.reduce((total, value) => total + value)
console.log([sum(rates.map(({ polls }) => polls)), sum(cpu) / cpu.length, Math.max(...cpu)].join(' '))
process.exit()
