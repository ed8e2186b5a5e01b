// The task that all systems run.
import { randomBytes } from 'node:crypto'

export const STEPS = 20
export const VALUE_BYTES = 1024

/** Random text, so that no system gains much from compression. */
export const makeValue = () => randomBytes((VALUE_BYTES * 3) / 4).toString('base64')

/** `step(name, work)` is the system's durable step. Returns the total size of the values. */
export async function runSteps(step, work = makeValue) {
  let bytes = 0
  for (let i = 1; i <= STEPS; i++) bytes += (await step(`step/${i}`, work)).length
  return bytes
}
