// Holdfast with the prefetch that docs/workers.md advises for short handlers.
import * as holdfast from './holdfast.js'

export const { producer } = holdfast

export const worker = (endpoints, concurrency, handle) =>
  holdfast.worker(endpoints, concurrency, handle, { prefetch: 3 * concurrency })
