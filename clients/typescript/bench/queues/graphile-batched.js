// Graphile Worker with the settings that its manual advises for high throughput.
import * as graphile from './graphile.js'

export const { producer } = graphile

export const worker = (connectionString, concurrency, handle) =>
  graphile.worker(connectionString, concurrency, handle, {
    localQueue: { size: concurrency + 1 },
    completeJobBatchDelay: 25,
    failJobBatchDelay: 25,
  })
