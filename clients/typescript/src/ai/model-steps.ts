// One call of a model as a step. It uses only what all versions of the SDK's provider interface have in common.
import { flagOutage, withOutage } from '../causes.js'
import type { RunningTask } from '../run.js'
import { stepsOf } from '../steps.js'
import { StepFailed } from '../task-errors.js'
import { onAbort, sleep, within } from '../time.js'
import type { Loop } from './loop.js'
import { exceptionFor, isTruncation, truncation } from './model-errors.js'
import { notesFor, removeNotes, toolsUsedIn, withNotes, type PromptMessage } from './model-notes.js'
import { relay } from './relay.js'
import type { ToolCall } from './stored-calls.js'
import { decode, encode } from './tagged-json.js'

interface Part {
  type: string
  id?: string
  delta?: string
  text?: string
  providerMetadata?: unknown
  error?: unknown
  finishReason?: string | { unified: string; raw?: string }
  usage?: { outputTokens?: number | { total?: number } }
}

interface ModelOptions {
  abortSignal?: AbortSignal
  prompt?: PromptMessage[]
}

export interface Model {
  doGenerate(options: ModelOptions): PromiseLike<{ content: Part[]; response?: object }>
  doStream(options: ModelOptions): PromiseLike<{ stream: ReadableStream<Part> }>
}

export interface ModelCall {
  task: RunningTask
  loop: Loop
  model: Model
  options: ModelOptions
}

/** Whether the SDK has thrown this because the text is not the object that the application has asked for. */
function isAbout(error: unknown, text: string): boolean {
  const { name, text: rejected } = Object(error) as { name?: unknown; text?: unknown }
  return name === 'AI_NoObjectGeneratedError' && (rejected ?? '') === text
}

/** Prepares for what the SDK does with a stored response. */
function noteResponse({ task, loop }: ModelCall, step: string, parts: Part[]): void {
  const calls = parts.filter(({ type }) => type === 'tool-call') as unknown as ToolCall[]
  loop.noteToolCalls(calls)
  const steps = stepsOf(task)
  if (steps === undefined || calls.length > 0) return // Its tools may have run, so it is never discarded.
  const text = parts.map((part) => (part.type === 'text' ? part.text : part.type === 'text-delta' ? part.delta : ''))
  const isRejectedBy = (error: unknown): boolean =>
    [error, (Object(error) as Error).cause].some((each) => isAbout(each, text.join('')))
  steps.rejectable = { step, isRejectedBy }
}

/** Steering interrupts a call with such a signal, and then makes it again with a further message. */
const mayBeInterruption = (signal?: AbortSignal): boolean => (Object(signal?.reason) as Error).name === 'AbortError'

/** The step ends as soon as the task or the call is stopped, even if the model ignores its signal. */
async function modelStep<Value extends Part[] | { content: Part[] }>(
  call: ModelCall,
  isStream: boolean,
  work: (options: ModelOptions & { abortSignal: AbortSignal }) => Promise<Value>,
): Promise<Value> {
  const { task, loop, options } = call
  const notes = notesFor(options.prompt)
  const name = await loop.nextModelStep(isStream, notes.$question)
  const stored = await task.step(name, async () => {
    const stopper = new AbortController()
    const { signal } = stopper
    const listeners = [task.signal, options.abortSignal].map((each) => onAbort(each, () => stopper.abort(each?.reason)))
    try {
      const value = await within(work({ ...options, abortSignal: signal }), Infinity, signal)
      if (typeof value === 'symbol') throw signal.reason
      return encode(withNotes(value, notes))
    } catch (error) {
      stopper.abort(error)
      if (isStream && mayBeInterruption(options.abortSignal)) loop.withdraw(name, error)
      // Each try of a waiting task would repeat a tool that is not a step.
      const mayWait = toolsUsedIn(options.prompt).every((name) => loop.isDurable(name))
      throw mayWait ? flagOutage(exceptionFor(error)) : withOutage(exceptionFor(error), undefined)
    } finally {
      for (const stopListening of listeners) stopListening()
    }
  })
  const value = decode<Value>(stored)
  removeNotes(value)
  noteResponse(call, name, Array.isArray(value) ? value : (value as { content: Part[] }).content)
  return value
}

export function generateInStep(call: ModelCall): ReturnType<Model['doGenerate']> {
  return modelStep(call, false, async (options) => {
    const result = await call.model.doGenerate(options)
    return { ...result, request: undefined, response: { ...result.response, headers: undefined, body: undefined } }
  })
}

/** Some providers add a `finish` part when the connection closes early. */
function isProperFinish({ type, finishReason, usage, providerMetadata }: Part): boolean {
  const { unified, raw } = typeof finishReason === 'object' ? finishReason : { unified: finishReason, raw: undefined }
  if (type !== 'finish' || unified === 'error') return false
  const outputTokens = typeof usage?.outputTokens === 'object' ? usage.outputTokens.total : usage?.outputTokens
  return !isTruncation({ finishReason: unified, rawFinishReason: raw, usage: { outputTokens }, providerMetadata })
}

function addMerged(parts: Part[], part: Part): void {
  const last = parts.at(-1)
  if (last?.type === part.type && last.id === part.id && last.delta !== undefined) {
    last.delta += part.delta
    last.providerMetadata = part.providerMetadata ?? last.providerMetadata
  } else if (part.type !== 'raw') {
    parts.push({ ...part })
  }
}

const makesSdkAct = ({ type }: Part): boolean =>
  type === 'finish' || (type.startsWith('tool-') && !type.startsWith('tool-input-'))

/** Emits parts until the first that makes the SDK act. Returns the others when the step is stored. */
async function recordStream(call: ModelCall, emit: (part: Part) => void): Promise<Part[]> {
  const live: Part[] = []
  const parts = await modelStep(call, true, async (options) => {
    const held: Part[] = []
    const write = (part: Part): void => {
      if (part.type === 'error') throw part.error
      const isHeld = held.length > 0 || makesSdkAct(part)
      addMerged(isHeld ? held : live, part)
      if (!isHeld) emit(part)
    }
    const { stream } = await call.model.doStream(options)
    await stream.pipeTo(new WritableStream({ write }), { signal: options.abortSignal })
    if (!held.some(isProperFinish)) throw truncation()
    return [...live, ...held]
  })
  return parts.slice(live.length)
}

/** A failure breaks the stream. After a mere `error` part, the SDK would return the text so far as the result. */
async function* partsOf(call: ModelCall): AsyncGenerator<Part, void> {
  try {
    const { loop, options } = call
    const rest = yield* relay<Part, Part[]>((emit) => loop.inTurn(options.abortSignal, () => recordStream(call, emit)))
    yield* rest
  } catch (error) {
    if (error instanceof StepFailed) yield { type: 'error', error }
    await sleep(1) // A stream that breaks drops its unread parts.
    throw error
  }
}

export function streamInStep(call: ModelCall): ReturnType<Model['doStream']> {
  const parts = partsOf(call)
  const stream = new ReadableStream<Part>({
    async pull(controller) {
      const next = await parts.next()
      if (next.done) controller.close()
      else controller.enqueue(next.value)
    },
  })
  return Promise.resolve({ stream })
}
