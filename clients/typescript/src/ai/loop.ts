// One loop of model calls and tool calls: the names of its steps, and the SDK's decisions between them.
import { createIdGenerator } from 'ai'

import { segmentOf } from '../langgraph/layout.js'
import type { RunningTask } from '../run.js'
import type { StepHistory } from '../step-history.js'
import { labelOf, misuse } from '../step-rules.js'
import { stepsOf, type Steps } from '../steps.js'
import { RunEnded } from '../task-errors.js'
import { acceptStoredCalls, type SchemaOwner, type ToolCall } from './stored-calls.js'
import type { ToolParts } from './tool-parts.js'
import { toolInStep, type Tool, type ToolPlace } from './tool-steps.js'

/** What a loop uses of the answer that `answerWith` is writing. */
export interface Answer {
  readonly stepPrefix: string
  readonly toolParts: ToolParts
}

interface GivenTool extends Partial<Tool>, SchemaOwner {
  needsApproval?: boolean | ((input: unknown, call: { toolCallId: string }) => unknown)
}

// Like the SDK's own.
const newId = createIdGenerator({ prefix: 'aitxt', size: 24 })

export class Loop {
  readonly tools: Record<string, GivenTool | undefined>
  readonly #task: RunningTask
  readonly #steps: Steps | undefined
  readonly #answer: Answer | undefined
  readonly #name: string
  #prefix: string
  /** Of the last model call. It is 0 for the calls that were approved before the loop. */
  #number = 0
  /** Some providers give all calls of one response the same id, so these count the uses of each step's name. */
  readonly #uses = new Map<string, number>()
  #history: StepHistory | undefined
  /** The prefix of the tool records that must be used before the loop continues. */
  #due: string | undefined
  #restoreTools: (() => void) | undefined
  #approvalId: string | undefined

  constructor(task: RunningTask, tools: object, name: string | undefined, answer: Answer | undefined) {
    this.#task = task
    this.#steps = stepsOf(task)
    this.#answer = answer
    this.#prefix = this.#name = name === undefined ? '' : `${name}/`
    // The message that a retried chat continues already has the results of those records.
    this.#due = answer?.stepPrefix ? undefined : `${this.#name}tool/0/`
    const given = Object.entries(tools as Record<string, GivenTool | undefined>)
    this.tools = Object.fromEntries(given.map(([name, tool]) => [name, tool && this.#wrap(tool)]))
    this.#steps?.addGuard(() => this.#unusedRecord())
  }

  /** Begins a model call, and returns the name of its step. */
  async nextModelStep(isStream: boolean): Promise<string> {
    this.#history = await this.#steps?.history()
    const error = this.#unusedRecord()
    if (error) {
      this.#steps?.endWith(error)
      throw new RunEnded()
    }
    this.#restoreTools?.()
    this.#restoreTools = this.#due = undefined
    this.#uses.clear()
    this.#prefix = (isStream ? (this.#answer?.stepPrefix ?? '') : '') + this.#name
    const name = `${this.#prefix}model/${++this.#number}`
    return this.#history?.undiscarded(name) ?? name
  }

  /** The model has made these calls, which the SDK is about to see. */
  noteToolCalls(calls: ToolCall[]): void {
    const due = (this.#due = `${this.#prefix}tool/${this.#number}/`)
    const isStored = ({ toolCallId }: ToolCall): boolean => this.#history?.has(due + segmentOf(toolCallId)) ?? false
    this.#restoreTools = acceptStoredCalls(this.tools, calls, isStored, (tool) => this.#wrap(tool))
  }

  /** The SDK asks for an id right after it has learned that a call needs approval. */
  nextId(): string {
    const id = this.#approvalId ?? newId()
    this.#approvalId = undefined
    return id
  }

  /** A call that has run must never look to the model or the user as if it had not. */
  #unusedRecord(): Error | undefined {
    const [name] = this.#due === undefined ? [] : (this.#history?.untaken(this.#due) ?? [])
    const remedy = 'restore the tool, its place in activeTools or its approval rule, and retry the task'
    return name
      ? misuse(`${labelOf('step', name)} has run, but the AI SDK now refuses that call: ${remedy}`)
      : undefined
  }

  /** The name of the next step of this kind for the call, without its beginning. */
  #suffixOf(kind: string, toolCallId: string): string {
    const use = (this.#uses.get(`${kind} ${toolCallId}`) ?? 0) + 1
    this.#uses.set(`${kind} ${toolCallId}`, use)
    return `${this.#number}/${segmentOf(toolCallId)}${use > 1 ? `/${use}` : ''}`
  }

  #wrap(tool: GivenTool): GivenTool {
    const placeOf = (toolCallId: string): ToolPlace => ({
      name: `${this.#prefix}tool/${this.#suffixOf('tool', toolCallId)}`,
      round: `${this.#prefix}${this.#number}`,
    })
    return {
      ...tool,
      ...(tool.execute && toolInStep(this.#task, tool as Tool, placeOf, this.#answer?.toolParts)),
      needsApproval: (input, call) => this.#needsApproval(tool, input, call),
    }
  }

  /** The SDK also asks about calls that are already approved, and denies those that need no approval. */
  async #needsApproval(tool: GivenTool, input: unknown, call: { toolCallId: string }): Promise<boolean> {
    const suffix = this.#suffixOf('approval', call.toolCallId)
    const name = `${this.#prefix}approval/${suffix}`
    const isApproved = this.#number === 0
    const history = (this.#history = await this.#steps?.history())
    let isNeeded: unknown
    if (!history?.has(name)) {
      const rule = tool.needsApproval
      if (history?.has(`${this.#prefix}tool/${suffix}`)) return isApproved
      if (!rule || (rule === true && isApproved)) return rule === true
      isNeeded = rule === true || (await rule.call(tool, input, call)) // Outside the step, because it may use steps.
    }
    const id = await this.#task.step(name, () => (isNeeded ? newId() : null))
    if (!isApproved) this.#approvalId = id ?? undefined
    return id !== null
  }
}
