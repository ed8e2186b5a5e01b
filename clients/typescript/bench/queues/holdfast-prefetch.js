// Holdfast with the prefetch that docs/task-patterns.md advises for the highest rate.
import * as holdfast from './holdfast.js'

export const { producer } = holdfast

export const worker = (endpoints, concurrency, handle) =>
  holdfast.worker(endpoints, concurrency, handle, { prefetch: 512 - concurrency })
