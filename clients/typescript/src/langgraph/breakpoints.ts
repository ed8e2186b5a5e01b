// Keeps a further attempt from passing a breakpoint. Its input is null, which LangGraph takes as the approval.
import type { CheckpointTuple } from '@langchain/langgraph-checkpoint'

import type { RunningTask } from '../run.js'
import { Fail } from '../task-errors.js'

/** A version that no channel has. LangGraph never marks it as seen, so `interruptBefore` applies again. */
export const UNSEEN = '__holdfast_unseen'

/** The keys of the runs whose handlers have seen a breakpoint. Such a handler may approve by itself. */
const seenByTasks = new WeakMap<object, Set<string>>()

interface InterruptEvent {
  status: string
  checkpointId: string
  interrupts: unknown[]
}

export class Breakpoints {
  readonly #seen: Set<string>

  constructor(
    private readonly task: RunningTask<unknown>,
    private readonly user_id: string | undefined,
    /** Of the item that names the checkpoint at which this run of the graph has stopped. */
    private readonly key: string,
  ) {
    this.#seen = seenByTasks.get(task) ?? new Set()
    seenByTasks.set(task, this.#seen)
  }

  /** For a checkpoint that this run has added: makes LangGraph stop again before a node of `interruptBefore`. */
  rearm({ checkpoint, metadata }: CheckpointTuple): void {
    if (metadata?.source === 'loop' && !this.#seen.has(this.key)) checkpoint.channel_versions[UNSEEN] = 1
  }

  /** Nothing makes LangGraph stop again at `interruptAfter`, so the task fails if the thread is still there. */
  refuseToPass(stopped_at: string | undefined, newest_id: string): void {
    if (stopped_at !== newest_id || this.#seen.has(this.key)) return
    const problem = 'a further attempt would pass the breakpoint at which the graph has stopped'
    throw new Fail(`${problem}: ask for approvals with interrupt()`, { retry: false })
  }

  /** A `GraphCallbackHandler`. This module does not import the package that has the class. */
  get callback(): object {
    return {
      name: 'holdfast_breakpoints',
      [Symbol.for('langgraph.graph_callback_handler')]: true,
      awaitHandlers: true,
      raiseError: true,
      handleInterrupt: async ({ status, checkpointId, interrupts }: InterruptEvent) => {
        if (interrupts.length > 0) return
        this.#seen.add(this.key)
        if (status === 'interrupt_before') return
        await this.task.client.items.put(this.key, checkpointId, { user_id: this.user_id })
        // The checkpoint is stored before this event, so a crash between the two would leave no marker.
        const problem = 'a crash could pass a breakpoint of interruptAfter, or one in a subgraph'
        const remedy = 'ask for approvals with interrupt(), or with interruptBefore in the root graph'
        throw new Fail(`${problem}: ${remedy}`, { retry: false })
      },
    }
  }
}
