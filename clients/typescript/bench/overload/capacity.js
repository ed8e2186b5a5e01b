// For "tools/bench-compare overload": prints the answers per second of throttled nodes.
// Each user asks again at once, and the workers do not pause.
//
// usage: node capacity.js NODE_PIDS SHARE_OF_A_CORE SECONDS
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { now } from '../clock.js'
import { WEB_SERVERS, startApplication, throttle } from './processes.js'

// Nodes and workers batch concurrent requests, so many users can get several times the rate of few. With TLS, their
// handshakes can lower it instead. The capacity is the higher rate.
const USERS = [16, 128]

const [pids, share, seconds] = process.argv.slice(2)
const application = await startApplication('web.js')
const rates = []
for (const users of USERS) {
  const limiter = throttle(share, pids)
  await limiter.receive()
  const end = now() + 1000 * seconds
  const replies = application.ask(() => ({ users: users / WEB_SERVERS, end, pause_ms: 0 }))
  await sleep(end - now())
  const used = Math.round((100 * Math.max(...(await limiter.finish()))) / share)
  rates.push((await replies).flat().filter(({ answered_at }) => answered_at <= end).length / seconds)
  console.error(`${users} users get ${rates.at(-1)} answers per second; the busiest node uses ${used} % of its share`)
}
await application.finish()
assert(Math.max(...rates) > 0, `no question was answered within ${seconds} s`)
console.log(Math.max(...rates))
