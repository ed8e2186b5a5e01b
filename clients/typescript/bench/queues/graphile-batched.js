// Graphile Worker with the batching that its manual advises for high throughput. It holds as many jobs as Holdfast.
import * as graphile from './graphile.js'

export const { producer } = graphile

export const worker = (connectionString, concurrency, handle) =>
  graphile.worker(connectionString, concurrency, handle, {
    localQueue: { size: 512 },
    completeJobBatchDelay: 25,
    failJobBatchDelay: 25,
  })
