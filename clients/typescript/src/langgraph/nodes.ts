// Lets a graph's running nodes finish, so that the next attempt does not repeat their work.
//
// If a node fails, its error waits for its siblings, which LangGraph would abort. If the task is cancelled, the nodes
// that run tools may finish, and no other work begins.
import type { CallbackHandlerMethods } from '@langchain/core/callbacks/base'

import type { RunningTask } from '../run.js'
import { onAbort, sleep } from '../time.js'

type Arguments<Name extends keyof CallbackHandlerMethods> = Parameters<NonNullable<CallbackHandlerMethods[Name]>>
type Metadata = Record<string, unknown> | undefined
/** LangChain declares another order than the one that it uses. */
export type ChainStart = [
  chain: unknown,
  input: unknown,
  run_id: string,
  parent?: string,
  tags?: string[],
  metadata?: Metadata,
]

/** How long a node's error waits for its siblings, which may themselves wait for that node's retry. */
const SIBLINGS_MS = 20_000
/** How long tools may continue after their task was cancelled. The cluster waits for 30 s. */
const STOPPED_TOOLS_MS = 20_000
const POLL_MS = 20

interface Node {
  /** Its `langgraph_checkpoint_ns`, which all runs inside the node have too. It ends with LangGraph's task id. */
  path: string
  /** The run of its graph. */
  parent: string | undefined
  /** For a task of the functional API, identifies the node that has called it. That node is not its sibling. */
  caller: string
  /** The runs of its running tools. */
  tools: Set<string>
}

export const pathOf = (metadata: Metadata): string =>
  (metadata?.['langgraph_checkpoint_ns'] as string | undefined) ?? ''

function callerOf(metadata: Metadata): string {
  const place = (metadata?.['langgraph_path'] ?? []) as unknown[]
  return Array.isArray(place[1]) ? JSON.stringify(place[1]) : ''
}

export class Nodes {
  readonly #running = new Map<string, Node>()
  readonly #byPath = new Map<string, Node>()
  /** By the runs of the running tools. */
  readonly #tools = new Map<string, Node>()
  /** The nodes that have begun a tool, until their results reach the saver. They delay a cancellation. */
  readonly #delaying = new Set<Node>()
  readonly #storing = new Set<Promise<unknown>>()
  readonly #controller = new AbortController()
  #isStopping = false
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(private readonly task: RunningTask<unknown>) {}

  get isIdle(): boolean {
    return this.#running.size === 0
  }

  /** The task's signal. A cancellation first lets tools finish and results be stored, because `invoke` rejects at once. */
  signal(): AbortSignal {
    onAbort(this.task.signal, () => {
      if (this.task.stop_reason !== 'cancelled') return this.#abort()
      this.#isStopping = true
      this.#timer = setTimeout(() => this.#abort(), STOPPED_TOOLS_MS)
      this.#abortIfDone()
    })
    return this.#controller.signal
  }

  #abort(): void {
    clearTimeout(this.#timer)
    this.#controller.abort(this.task.signal.reason)
  }

  #abortIfDone(): void {
    if (this.#isStopping && this.#delaying.size + this.#storing.size === 0) this.#abort()
  }

  #allowStop(isDone: (node: Node) => boolean): void {
    for (const node of this.#delaying) if (isDone(node)) this.#delaying.delete(node)
    this.#abortIfDone()
  }

  /** Awaits the write of a node's result. */
  async store(task_id: string, write: Promise<void>): Promise<void> {
    this.#storing.add(write)
    try {
      await write
    } finally {
      this.#storing.delete(write)
      this.#allowStop((node) => this.#hasEnded(node) && node.path.endsWith(task_id))
    }
  }

  #hasEnded(node: Node): boolean {
    return this.#byPath.get(node.path) !== node
  }

  /** During a stop, holds new work back until the abort. An earlier error could be stored as a tool's result. */
  async #begin(path: string): Promise<void> {
    if (!this.#isStopping) return
    this.#allowStop((node) => path.startsWith(node.path)) // These nodes can no longer finish.
    const { signal } = this.#controller
    await new Promise<void>((resolve) => onAbort(signal, resolve))
    signal.throwIfAborted()
  }

  async #startChain(run_id: string, parent: string | undefined, metadata: Metadata): Promise<void> {
    const path = pathOf(metadata)
    if (!path || this.#byPath.has(path)) return
    // With the durability `exit`, or without a checkpointer, the saver does not get the previous step's results.
    if (this.#storing.size === 0) this.#allowStop((node) => node.parent === parent && this.#hasEnded(node))
    if (this.#isStopping) await this.#begin(path)
    const node = { path, parent, caller: callerOf(metadata), tools: new Set<string>() }
    this.#running.set(run_id, node)
    this.#byPath.set(path, node)
  }

  #endChain(run_id: string): Node | undefined {
    const node = this.#running.get(run_id)
    this.#running.delete(run_id)
    if (node) this.#byPath.delete(node.path)
    this.#allowStop(({ parent }) => parent === run_id)
    return node
  }

  async #failChain(error: unknown, run_id: string): Promise<void> {
    const node = this.#endChain(run_id)
    if (node === undefined || (Object(error) as { is_bubble_up?: boolean }).is_bubble_up) return
    this.#allowStop((each) => each === node)
    const isSibling = ({ parent, caller }: Node): boolean => parent === node.parent && caller === node.caller
    const hasSiblings = (): boolean => [...this.#running.values()].some(isSibling)
    const end_ms = performance.now() + SIBLINGS_MS
    while (hasSiblings() && !this.#controller.signal.aborted && performance.now() < end_ms) await sleep(POLL_MS)
  }

  async #startModel(path: string): Promise<void> {
    const node = this.#byPath.get(path)
    if (node === undefined || node.tools.size > 0) return // A running tool may call a model.
    this.#delaying.delete(node)
    await this.#begin(path)
  }

  async #startTool(run_id: string, path: string): Promise<void> {
    const node = this.#byPath.get(path)
    if (node === undefined) return
    if (this.#isStopping && node.tools.size === 0) await this.#begin(path)
    node.tools.add(run_id)
    this.#tools.set(run_id, node)
    this.#delaying.add(node)
  }

  get callback(): object {
    const endTool = (_: unknown, run_id: string): void => {
      this.#tools.get(run_id)?.tools.delete(run_id)
      this.#tools.delete(run_id)
    }
    return {
      name: 'holdfast_nodes',
      awaitHandlers: true,
      raiseError: true,
      handleChainStart: (...[, , run_id, parent, , metadata]: ChainStart) =>
        this.#startChain(run_id, parent, metadata),
      handleChainEnd: (_: unknown, run_id: string) => void this.#endChain(run_id),
      handleChainError: (error: unknown, run_id: string) => this.#failChain(error, run_id),
      handleChatModelStart: (...[, , , , , , metadata]: Arguments<'handleChatModelStart'>) =>
        this.#startModel(pathOf(metadata)),
      handleToolStart: (...[, , run_id, , , metadata]: Arguments<'handleToolStart'>) =>
        this.#startTool(run_id, pathOf(metadata)),
      handleToolEnd: endTool,
      handleToolError: endTool,
    }
  }
}
