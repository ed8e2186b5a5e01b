// Holdfast with an item that each task writes atomically with its completion.
import * as holdfast from './holdfast.js'

export const { producer } = holdfast

export const worker = (endpoints, concurrency, handle) =>
  holdfast.worker(endpoints, concurrency, (payload, task) => {
    task.effects.items.put(`done/${task.id}`, true)
    return handle(payload)
  })
