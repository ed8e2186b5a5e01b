// One measurement for tools/bench-compare steps. SYSTEM names a module in systems/.
//
//   measure.js SYSTEM URLS SECONDS CONCURRENCY...   prints, for each concurrency, steps per second and the microseconds
//                                                   of this process's CPU time per step
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { cpuTime, now } from '../clock.js'
import { makeValue, runSteps, STEPS, VALUE_BYTES } from './workload.js'

const [name, urls, seconds, ...concurrencies] = process.argv.slice(2)
let executed = 0

async function work() {
  executed++
  return makeValue()
}

const { start } = await import(`./systems/${name}.js`)
const system = await start(urls.split(','), Math.max(...concurrencies), (step) => runSteps(step, work))
const runTask = async () => assert.equal(await system.runTask(), STEPS * VALUE_BYTES)
const nextMark = () => sleep(1000 * seconds).then(() => ({ executed, at: now(), cpu: cpuTime() }))

async function measure(concurrency) {
  await Promise.all(Array.from({ length: concurrency }, runTask)) // A new cluster may still be electing leaders.
  let isOver = false
  const loops = Array.from({ length: concurrency }, async () => {
    while (!isOver) await runTask()
  })
  const first = await nextMark() // The time before it is the warm-up.
  const last = await nextMark()
  isOver = true
  await Promise.all(loops)
  const steps = last.executed - first.executed
  assert.ok(steps > 0, `${name} executed no step in ${seconds} s`)
  return [(1000 * steps) / (last.at - first.at), (last.cpu - first.cpu) / steps]
}

const figures = []
for (const concurrency of concurrencies) figures.push(...(await measure(Number(concurrency))))
await system.close()
console.log(figures.map(Math.round).join(' '))
