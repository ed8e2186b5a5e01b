// One call of a tool as a step.
import { InvalidArgument, messageOf } from '../errors.js'
import type { RunningTask } from '../run.js'
import type { RunningStep } from '../step-body.js'
import { stepsOf } from '../steps.js'
import { relay } from './relay.js'
import { decode, encode } from './tagged-json.js'

const STEP = Symbol.for('holdfast-client.step')

interface ToolOptions {
  toolCallId: string
  [STEP]?: RunningStep
}

export type Execute = (input: unknown, options: ToolOptions) => unknown

/** `thrown` is an exception that is not an `Error`. */
interface Outcome {
  output?: unknown
  error?: { name: string; message: string }
  thrown?: unknown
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
  return { error: { name: String(name), message: messageOf(error) } }
}

/** `nameOf` returns the name of the step for the id of a call. */
export function executeInStep(task: RunningTask, tool: { execute: Execute }, nameOf: (id: string) => string): Execute {
  async function execute(input: unknown, options: ToolOptions, emit?: (output: unknown) => void): Promise<unknown> {
    let cause: unknown
    const stored = await task.step(nameOf(options.toolCallId), async (step) => {
      const body = stepsOf(task)?.current
      try {
        return encode({ output: await lastOutputOf(tool.execute(input, { ...options, [STEP]: step }), emit) })
      } catch (error) {
        if (task.signal.aborted) throw error
        // The model reacts to the exception, so later runs must see it too.
        body?.effects.splice(0)
        cause = error
        return encode(outcomeAfter(error))
      }
    })
    const { output, error, thrown } = decode<Outcome>(stored)
    if (error) throw Object.assign(new Error(error.message, { cause }), { name: error.name })
    if (thrown !== undefined) throw thrown
    return output
  }

  // The SDK must know at once whether there are preliminary outputs, but the tool may not execute at all.
  if (Object.prototype.toString.call(tool.execute) !== '[object AsyncGeneratorFunction]') return execute
  return async function* (input, options) {
    const output = yield* relay((emit) => execute(input, options, emit))
    yield output
  }
}
