// Stops a graph between two steps when its worker is closing, so that the end of the grace period cuts off no node.
import { isLeaving, releaseAtEnd, type RunningTask } from '../run.js'

/** A `RunControl`. This module does not import the package that has the class. */
export class Drain {
  /** The running nodes. A graph that a node calls inherits this control, and stopping it would repeat the node. */
  readonly #running = new Set<string>()
  #requested: string | undefined

  constructor(private readonly task: RunningTask<unknown>) {}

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

  get #isDue(): boolean {
    return this.#running.size === 0 && isLeaving(this.task)
  }

  /** A callback handler that tells the control whether a node is running. */
  get callback(): object {
    const end = (_: unknown, run_id: string): void => void this.#running.delete(run_id)
    return {
      name: 'holdfast_drain',
      awaitHandlers: true,
      handleChainStart: (_chain: unknown, _input: unknown, run_id: string, _parent?: string, tags?: string[]) => {
        if (tags?.some((tag) => tag.startsWith('graph:step:'))) this.#running.add(run_id)
      },
      handleChainEnd: end,
      handleChainError: end,
    }
  }
}
