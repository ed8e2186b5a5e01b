// Measures the pauses of an application for tools/compare/pauses. The application
//
// 1. prints a line when it is loaded, and starts its activities when it reads a line;
// 2. prints a line when all are at work, and reads the time at which a node has failed;
// 3. prints the longest pause of each activity as JSON, in milliseconds, when all have resumed.
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

import { now, until } from '../clock.js'

export const INTERVAL_MS = 20
// An activity is at work, or has resumed, after this many steps.
const STEPS = 15
const LONGEST_PAUSE_MS = 45_000

/**
 * Each activity runs forever, and calls its argument after each step. `prepare` may start further work. It resolves to
 * a function that gets the time of the failure, and resolves to further figures once the failure has been overcome.
 */
export async function measure(activities, prepare = async () => async () => ({})) {
  const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]()
  console.log('loaded')
  await lines.next()
  const steps = Object.entries(activities).map(([name, run]) => {
    const times = []
    run(() => times.push(now()))
    return { name, times }
  })
  const progressAfter = (time) => until(() => steps.every(({ times }) => times.at(-STEPS) > time))
  const [overcome] = await Promise.all([prepare(), progressAfter(0)])
  console.log('ready')

  const failed_at = Number((await lines.next()).value)
  const figures = {}
  const resume = async () => {
    Object.assign(figures, await overcome(failed_at))
    await progressAfter(now())
  }
  await Promise.race([resume(), sleep(LONGEST_PAUSE_MS)])
  for (const { name, times } of steps) {
    const gaps = [...times.slice(1), now()].map((end, i) => (end > failed_at ? end - times[i] : 0))
    figures[name] = Math.min(Math.max(...gaps), LONGEST_PAUSE_MS)
  }
  console.log(JSON.stringify(figures))
  process.exit()
}
