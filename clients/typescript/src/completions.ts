// Sends the ends of a worker's tasks, with their effects. A request costs the worker far more than a short handler
// does, so tasks that end in the same turn of the event loop share a transaction.
import type { Operation } from './operation.js'
import { SharedCommits } from './shared-commits.js'
import { transactionOf, type Step } from './transaction.js'

/** The item, session or task in the path. */
const resourceOf = ({ path }: Step): string => /^items\/[^?]*|^\w+\/[^/?]*/.exec(path)?.[0] ?? path

/**
 * All writes of a transaction get the same revision, so tasks that use the same resource do not share one. The
 * exceptions do not depend on revisions: unconditional appends, additions, touches and new tasks.
 */
const isExclusive = ({ method, path, headers = {} }: Step): boolean =>
  method !== 'POST' || path.startsWith('tasks/') || Object.keys(headers).length > 0

/** Each commit has a task's effects, followed by the operation that ends the task. */
export class Completions extends SharedCommits {
  constructor(send: (operation: Operation) => Promise<void>, nextTurn: () => Promise<void>) {
    super({
      send: (steps) => send(steps.length === 1 ? (steps[0] as Step) : transactionOf(steps)),
      nextTurn,
      useOf: (step) => ({ name: resourceOf(step), exclusive: isExclusive(step) }),
      // Sending the steps again is safe even if they were executed: the task's end is then fenced, with its effects.
      mayResend: () => true,
    })
  }
}
