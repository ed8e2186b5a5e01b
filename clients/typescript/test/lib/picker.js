// Random choices that a seed repeats.
import { createHash } from 'node:crypto'

/** Returns a function that picks an element of an array. */
export function picker(seed) {
  let count = 0
  return (choices) =>
    choices[createHash('sha256').update(`${seed} ${count++}`).digest().readUInt32BE() % choices.length]
}
