// One call of a tool as a step.
import type { UIMessageChunk } from 'ai'

import { InvalidArgument, messageOf } from '../errors.js'
import type { RunningTask } from '../run.js'
import type { RunningStep } from '../step-body.js'
import { stepsOf } from '../steps.js'
import { RunEnded } from '../task-errors.js'
import type { PromptMessage } from './model-notes.js'
import { relay } from './relay.js'
import type { Repair } from './stored-calls.js'
import { decode, encode, keepsItsTypes } from './tagged-json.js'
import type { ToolParts } from './tool-parts.js'

// A chat can keep the message of a tool's exception as its result.
const NOT_STORED = 'The tool has run, but its result could not be stored.'
const NOT_RUN = 'The answer ended before this tool ran.'

const STEP = Symbol.for('holdfast-client.step')

export interface ToolOptions {
  toolCallId: string
  messages?: PromptMessage[]
  [STEP]?: RunningStep
}

interface Result {
  toolCallId: string
  input: unknown
  output: unknown
}

export interface Tool {
  execute(input: unknown, options: ToolOptions): unknown
  toModelOutput?(result: Result): unknown
}

/** The name of a call's step, and that of the model call before it. */
export interface ToolPlace {
  name: string
  round: string
  findRepair(): Promise<Repair | undefined>
}

/** `thrown` is an exception that is not an `Error`. */
export interface Outcome {
  output?: unknown
  /** `text` is the result of the error's own `toString`, which version 7 gives to the model and the page. */
  error?: { name: string; message: string; text?: string }
  thrown?: unknown
  /** The result of `toModelOutput`, if the stored output has other types than the original. */
  forModel?: unknown
  /** What the tool has written to the answer. */
  parts?: UIMessageChunk[]
  repair?: Repair
}

/** The step of a tool that `durable()` has wrapped. `options` is the second argument of the tool's `execute`. */
export function stepOf(options: { toolCallId: string }): RunningStep {
  const step = (options as ToolOptions | undefined)?.[STEP]
  if (step === undefined)
    throw new InvalidArgument('options', 'must be the second argument of execute, in a tool that durable() has wrapped')
  return step
}

async function lastOutputOf(result: unknown, emit?: (output: unknown) => void): Promise<unknown> {
  if (!(Symbol.asyncIterator in Object(result))) return result
  let last: unknown
  for await (last of result as AsyncIterable<unknown>) emit?.(last)
  return last
}

function outcomeAfter(error: unknown): Outcome {
  const { name, stack } = Object(error) as Partial<Error>
  if (stack === undefined) return { thrown: error ?? null }
  const text = error instanceof Error && error.toString !== Error.prototype.toString ? String(error) : undefined
  return { error: { name: String(name), message: messageOf(error), text } }
}

function restoredError({ name, message, text }: NonNullable<Outcome['error']>, cause: unknown): Error {
  return Object.assign(new Error(message, { cause }), { name }, text !== undefined && { toString: () => text })
}

type Emit = (output: unknown) => void

/** The members of the tool that differ when its calls are steps. */
export function toolInStep(
  task: RunningTask,
  tool: Tool,
  placeOf: (input: unknown, options: ToolOptions) => ToolPlace,
  toolParts: ToolParts | undefined,
): Tool {
  const steps = stepsOf(task)
  const converted: (Omit<Result, 'input'> & { forModel: unknown })[] = []

  async function convert(result: Result): Promise<unknown> {
    try {
      return tool.toModelOutput && !keepsItsTypes(result.output) ? await tool.toModelOutput(result) : undefined
    } catch (error) {
      task.client.report(error) // The tool has run, so its output is stored all the same.
      return undefined
    }
  }

  async function execute(input: unknown, options: ToolOptions, emit?: Emit): Promise<unknown> {
    const { toolCallId } = options
    const { name, round, findRepair } = placeOf(input, options)
    let hasExecuted = false
    let cause: unknown

    async function run(step: RunningStep): Promise<Outcome> {
      const body = steps?.current
      try {
        const output = await lastOutputOf(tool.execute(input, { ...options, [STEP]: step }), emit)
        return { output, forModel: await convert({ toolCallId, input, output }) }
      } catch (error) {
        if (task.signal.aborted) throw error
        // The model reacts to the exception, so later runs must see it too.
        body?.effects.splice(0)
        cause = error
        return outcomeAfter(error)
      }
    }

    async function work(step: RunningStep): Promise<unknown> {
      const repair = await findRepair()
      hasExecuted = true
      const takeParts = toolParts?.collect(round)
      const outcome = await run(step)
      if (takeParts) await steps?.nextTurn() // The last parts are still on their way through the streams.
      const parts = takeParts?.()
      return encode({ ...outcome, repair, parts: parts?.length ? parts : undefined })
    }

    const stored = await task.step(name, work).catch(async (error: unknown) => {
      if (!(error instanceof RunEnded)) throw error
      const hasRun = hasExecuted || (await steps?.history())?.has(name)
      throw Object.assign(new RunEnded(), { message: hasRun ? NOT_STORED : NOT_RUN })
    })
    const { output, error, thrown, forModel, parts } = decode<Outcome>(stored)
    if (parts && !hasExecuted) toolParts?.restore(toolCallId, round, parts)
    if (forModel !== undefined) converted.push({ toolCallId, output, forModel })
    if (error) throw restoredError(error, cause)
    if (thrown !== undefined) throw thrown
    return output
  }

  async function* executeAndYield(input: unknown, options: ToolOptions): AsyncGenerator<unknown> {
    const output = yield* relay((emit) => execute(input, options, emit))
    yield output
  }

  const toModelOutput = (result: Result): unknown =>
    converted.find(({ toolCallId, output }) => toolCallId === result.toolCallId && output === result.output)
      ?.forModel ?? tool.toModelOutput?.(result)

  // The SDK must know at once whether there are preliminary outputs, but the tool may not execute at all.
  const yields = Object.prototype.toString.call(tool.execute) === '[object AsyncGeneratorFunction]'
  return { execute: yields ? executeAndYield : execute, ...(tool.toModelOutput && { toModelOutput }) }
}
