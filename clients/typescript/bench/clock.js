import { setTimeout as sleep } from 'node:timers/promises'

const PATIENCE_MS = 300_000

/** Milliseconds of a monotonic clock that all processes of a machine share. */
export const now = () => Number(process.hrtime.bigint()) / 1e6

/** Microseconds of CPU time that this process has used. */
export function cpuTime() {
  const { user, system } = process.cpuUsage()
  return user + system
}

/** Waits until the condition returns something true, and returns that. */
export async function until(condition) {
  for (const end = now() + PATIENCE_MS; now() < end; await sleep(50)) {
    const value = await condition()
    if (value) return value
  }
  throw new Error(`this did not come true: ${condition}`)
}
