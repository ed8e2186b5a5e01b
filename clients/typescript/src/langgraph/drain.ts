// Stops a graph between two steps when its worker is closing, so that the end of the grace period cuts off no node.
import { isLeaving, releaseAtEnd, type RunningTask } from '../run.js'
import type { Nodes } from './nodes.js'

/** A `RunControl`. This module does not import the package that has the class. */
export class Drain {
  #requested: string | undefined

  constructor(
    private readonly task: RunningTask<unknown>,
    private readonly nodes: Nodes,
  ) {}

  requestDrain(reason = 'shutdown'): void {
    this.#requested = reason
  }

  get drainReason(): string | undefined {
    return this.#requested ?? (this.#isDue ? 'the worker is closing' : undefined)
  }

  /** LangGraph reads this before each step, and stops if it is true. */
  get drainRequested(): boolean {
    if (this.#isDue) releaseAtEnd(this.task)
    return this.drainReason !== undefined
  }

  /** A graph that a node calls inherits this control, and stopping that graph would repeat the node. */
  get #isDue(): boolean {
    return this.nodes.isIdle && isLeaving(this.task)
  }
}
