// One loop of model calls and tool calls: the names of its steps, and the SDK's decisions between them.
import { createIdGenerator } from 'ai'

import { segmentOf } from '../langgraph/layout.js'
import type { RunningTask } from '../run.js'
import type { StepHistory } from '../step-history.js'
import { labelOf, misuse } from '../step-rules.js'
import { stepsOf, type Steps } from '../steps.js'
import { RunEnded } from '../task-errors.js'
import { notesOf, type PromptMessage } from './model-notes.js'
import { PromptCheck, type Asked } from './prompts.js'
import { acceptStoredCalls, repairOf, type SchemaOwner, type ToolCall } from './stored-calls.js'
import type { ToolParts } from './tool-parts.js'
import { toolInStep, type Outcome, type Tool, type ToolOptions, type ToolPlace } from './tool-steps.js'

/** What a loop uses of the answer that `answerWith` is writing. */
export interface Answer {
  readonly stepPrefix: string
  readonly toolParts: ToolParts
}

export interface LoopOptions {
  tools?: object
  name?: string
  compare_prompt?: boolean
}

interface GivenTool extends Partial<Tool>, SchemaOwner {
  needsApproval?: boolean | ((input: unknown, call: { toolCallId: string }) => unknown)
  /** Of a tool that calls others, as in code mode. The SDK executes the tool that `bind` returns. */
  experimental_toolCaller?: { bind?(tools: Record<string, GivenTool>): GivenTool }
}

/** What the loops of a run share. A model from `prepareStep` calls the tools of another loop, and sees their results. */
interface Shared {
  toolNames: Set<string>
  callIds: Set<string>
}

const REJECTED = 'This call was rejected, and has not run.'
const OTHER_MODEL = 'give each model that prepareStep returns its own durable() with a name'

// Like the SDK's own.
const newId = createIdGenerator({ prefix: 'aitxt', size: 24 })

/** By run. */
const shared = new WeakMap<object, Shared>()
/** By the `execute` of a wrapped tool, which also the SDK's copies of that tool have. */
const originals = new WeakMap<object, GivenTool>()

const mentions = (messages: PromptMessage[], id: string): boolean =>
  messages.some(({ content }) => Array.isArray(content) && content.some(({ toolCallId }) => toolCallId === id))

export class Loop {
  readonly tools: Record<string, GivenTool | undefined>
  readonly #task: RunningTask
  readonly #steps: Steps | undefined
  readonly #answer: Answer | undefined
  readonly #name: string
  readonly #shared: Shared
  #prefix: string
  /** Of the last model call. It is 0 for the calls that were approved before the loop. */
  #number = 0
  /** In the response to that call. */
  #calls: ToolCall[] = []
  /** Some providers give all calls of one response the same id, so these count the uses of each step's name. */
  readonly #uses = new Map<string, number>()
  readonly #prompts: PromptCheck | undefined
  #history: StepHistory | undefined
  /** The prefix of the tool records that must be used before the loop continues. */
  #due: string | undefined
  #restoreTools: (() => void) | undefined
  #approvalId: string | undefined
  #stream: { signal: AbortSignal | undefined; recorded: Promise<unknown> } | undefined

  constructor(task: RunningTask, { tools = {}, name, compare_prompt = true }: LoopOptions, answer?: Answer) {
    this.#task = task
    this.#steps = stepsOf(task)
    this.#answer = answer
    this.#prefix = this.#name = name === undefined ? '' : `${name}/`
    // The message that a retried chat continues already has the results of those records.
    this.#due = answer?.stepPrefix ? undefined : `${this.#name}tool/0/`
    const given = Object.entries(tools as Record<string, GivenTool | undefined>)
    this.tools = Object.fromEntries(given.map(([name, tool]) => [name, tool && this.#wrap(name, tool)]))
    this.#shared = shared.get(this.#steps ?? task) ?? { toolNames: new Set(), callIds: new Set() }
    shared.set(this.#steps ?? task, this.#shared)
    for (const [name] of given) this.#shared.toolNames.add(name)
    const isIdentified = name !== undefined || answer !== undefined
    const prompts = this.#steps && compare_prompt ? new PromptCheck(this.#steps, isIdentified) : undefined
    this.#prompts = prompts
    this.#steps?.addGuard(() => this.#unusedRecord())
    // After a wait, the loop may still go on.
    this.#steps?.addGuard((next) => (next === 'wait' ? undefined : prompts?.checkUnused(this.#asked(this.#number + 1))))
  }

  /** Whether the calls of this tool are steps. */
  isDurable(toolName: string): boolean {
    return this.#shared.toolNames.has(toolName)
  }

  /** Records a stream. The SDK repeats an interrupted call at once, so this first waits for an aborted one to end. */
  inTurn<T>(signal: AbortSignal | undefined, record: () => Promise<T>): Promise<T> {
    const recorded = this.#stream?.signal?.aborted ? this.#stream.recorded.then(record, record) : record()
    this.#stream = { signal, recorded }
    return recorded
  }

  /** The executing model call was aborted. That fails the attempt, unless the SDK makes the call again. */
  withdraw(step: string, error: unknown): void {
    this.#number--
    this.#steps?.expect('step', step, error)
  }

  /** Begins a model call, and returns the name of its step. */
  async nextModelStep(isStream: boolean, question: string): Promise<string> {
    this.#history = await this.#steps?.history()
    this.#endIf(this.#unusedRecord())
    this.#restoreTools?.()
    this.#restoreTools = this.#due = undefined
    this.#uses.clear()
    this.#prefix = (isStream ? (this.#answer?.stepPrefix ?? '') : '') + this.#name
    const asked = this.#asked(++this.#number)
    this.#endIf(this.#history && this.#prompts?.check(this.#history, asked, question))
    return asked.step
  }

  #modelStep(number: number): string {
    const name = `${this.#prefix}model/${number}`
    return this.#history?.undiscarded(name) ?? name
  }

  #endIf(error: Error | undefined): void {
    if (error === undefined) return
    this.#steps?.endWith(error)
    throw new RunEnded()
  }

  #asked(number: number): Asked {
    const step = this.#modelStep(number)
    return { step, stored: notesOf(this.#history?.peek(step)).$question }
  }

  /** The next model call was shown an error for this call, which no step has produced. */
  #wasRejected(toolCallId: string, step: string): boolean {
    const { $errors } = notesOf(this.#history?.peek(this.#modelStep(this.#number + 1)))
    return $errors?.includes(toolCallId) === true && this.#history?.positionOf(step) === undefined
  }

  /** The model has made these calls, which the SDK is about to see. */
  noteToolCalls(calls: ToolCall[]): void {
    const due = (this.#due = `${this.#prefix}tool/${this.#number}/`)
    const isStored = ({ toolCallId }: ToolCall): boolean => this.#history?.has(due + segmentOf(toolCallId)) ?? false
    for (const call of calls) {
      // The SDK sees a stored call as it was repaired.
      Object.assign(call, (this.#history?.peek(due + segmentOf(call.toolCallId)) as Outcome | undefined)?.repair)
      this.#shared.callIds.add(call.toolCallId)
    }
    this.#calls = calls
    // A stored call is replayed even if its tool is gone.
    for (const { toolName } of calls.filter(isStored)) this.#shared.toolNames.add(toolName)
    this.#restoreTools = acceptStoredCalls(this.tools, calls, isStored, (name, tool) => this.#wrap(name, tool))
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

  #placeOf(toolName: string, tool: GivenTool, input: unknown, { toolCallId, messages = [] }: ToolOptions): ToolPlace {
    const name = `${this.#prefix}tool/${this.#suffixOf('tool', toolCallId)}`
    if (this.#wasRejected(toolCallId, name)) throw new Error(REJECTED)
    // A replay would ask that model again, and execute its new calls. The messages have the calls that were approved.
    const isKnown = this.#shared.callIds.has(toolCallId) || this.#history?.has(name) || mentions(messages, toolCallId)
    if (this.#steps && messages.length > 0 && !isKnown)
      this.#endIf(misuse(`the tool "${toolName}" was called by a model that is not durable: ${OTHER_MODEL}`))
    const [call, twin] = this.#calls.filter((each) => each.toolCallId === toolCallId)
    const findRepair = async () => (call && !twin ? repairOf(call, toolName, tool, input) : undefined)
    return { name, round: `${this.#prefix}${this.#number}`, findRepair }
  }

  #wrap(name: string, tool: GivenTool): GivenTool {
    const placeOf = (input: unknown, options: ToolOptions): ToolPlace => this.#placeOf(name, tool, input, options)
    const wrapped: GivenTool = {
      ...tool,
      ...(tool.execute && toolInStep(this.#task, tool as Tool, placeOf, this.#answer?.toolParts)),
      ...this.#callerOf(name, tool),
      needsApproval: (input, call) => this.#needsApproval(tool, input, call),
    }
    if (wrapped.execute) originals.set(wrapped.execute, tool)
    return wrapped
  }

  /** The SDK makes this member not enumerable. Steps cannot be nested, so a caller and all its calls are one step. */
  #callerOf(name: string, { experimental_toolCaller: caller }: GivenTool): GivenTool | undefined {
    const bind = (tools: Record<string, GivenTool>): GivenTool => {
      const given = Object.entries(tools).map(([key, tool]) => [key, originals.get(Object(tool.execute)) ?? tool])
      return this.#wrap(name, caller?.bind?.(Object.fromEntries(given)) as GivenTool)
    }
    return caller && { experimental_toolCaller: caller.bind ? { ...caller, bind } : caller }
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
      if (this.#wasRejected(call.toolCallId, `${this.#prefix}tool/${suffix}`)) return false
      if (!rule || (rule === true && isApproved)) return rule === true
      isNeeded = rule === true || (await rule.call(tool, input, call)) // Outside the step, because it may use steps.
    }
    const id = await this.#task.step(name, () => (isNeeded ? newId() : null))
    if (!isApproved) this.#approvalId = id ?? undefined
    return id !== null
  }
}
