// Conversions between the AI SDK's messages and chunks.
import {
  createUIMessageStream,
  getToolName,
  isDataUIPart,
  isToolUIPart,
  type FinishReason,
  type UIMessage,
  type UIMessageChunk,
} from 'ai'

import { isSame } from '../chat/values.js'
import type { Part, ToolPart } from './calls.js'

/** A chunk that version 7 of the SDK has added. Version 6 ignores it. */
export const chunkOfVersion7 = (type: string, fields?: object): UIMessageChunk =>
  ({ type, ...fields }) as UIMessageChunk

/** What a chat makes of these chunks. `base` is the message that they continue. Throws if they do not fit together. */
export async function assemble(
  base: UIMessage | undefined,
  chunks: readonly UIMessageChunk[],
): Promise<{ message: UIMessage; finish_reason?: FinishReason }> {
  let result!: Awaited<ReturnType<typeof assemble>>
  const reader = createUIMessageStream({
    originalMessages: base ? [base] : [],
    execute: ({ writer }) => chunks.forEach((chunk) => writer.write(chunk)),
    onFinish: ({ responseMessage, finishReason }) => {
      result = { message: responseMessage, finish_reason: finishReason }
    },
  }).getReader()
  while (!(await reader.read()).done);
  return result
}

/** With `isQuiet`, the chat's `onToolCall` is not called, and the call's input is streaming until it gets a result. */
function* toolChunks(part: ToolPart, had: ToolPart | undefined, isQuiet: boolean): Generator<UIMessageChunk> {
  const { toolCallId, providerExecuted, title, toolMetadata } = part
  const dynamic = part.type === 'dynamic-tool'
  const call = { toolCallId, toolName: getToolName(part), dynamic, providerExecuted, title, toolMetadata }
  if (had === undefined || had.state === 'input-streaming') {
    const providerMetadata = part.callProviderMetadata
    if (part.state === 'output-error' && part.input === undefined) {
      const input = 'rawInput' in part ? part.rawInput : undefined
      return yield { type: 'tool-input-error', ...call, input, errorText: part.errorText }
    }
    if (isQuiet || part.state === 'input-streaming') {
      yield { type: 'tool-input-start', ...call, providerMetadata }
      yield { type: 'tool-input-delta', toolCallId, inputTextDelta: JSON.stringify(part.input) ?? '' }
    } else {
      yield { type: 'tool-input-available', ...call, providerMetadata, input: part.input }
    }
  }
  if (part.approval && !had?.approval) {
    const { id, descriptor, ...others } = part.approval
    const request = { ...others, reason: 'requestReason' in others ? others.requestReason : undefined }
    yield { ...request, type: 'tool-approval-request', toolCallId, approvalId: id, approvalDescriptor: descriptor }
  }
  if (part.approval?.approved !== undefined && had?.approval?.approved === undefined) {
    const { id, approved, reason } = part.approval
    yield chunkOfVersion7('tool-approval-response', { approvalId: id, approved, reason, providerExecuted })
  }
  if (part.state === 'output-available') {
    const { output, preliminary, resultProviderMetadata: providerMetadata } = part
    yield { type: 'tool-output-available', toolCallId, output, preliminary, providerMetadata }
  } else if (part.state === 'output-error') {
    const { errorText, resultProviderMetadata: providerMetadata } = part
    yield { type: 'tool-output-error', toolCallId, errorText, providerMetadata }
  } else if (part.state === 'output-denied') {
    yield { type: 'tool-output-denied', toolCallId }
  }
}

/** Whether more chunks can turn these parts into those of the whole message. */
export function leadsTo(parts: Part[], whole: UIMessage): boolean {
  return parts.every((had, i) => {
    const part = whole.parts[i]
    if (part?.type !== had.type) return false
    if (isToolUIPart(had)) {
      const call = part as ToolPart
      return call.toolCallId === had.toolCallId && (had.state === 'input-streaming' || isSame(call.input, had.input))
    }
    if ('text' in had && had.state === 'streaming') return (part as typeof had).text.startsWith(had.text)
    return isDataUIPart(had) || isSame(part, had)
  })
}

/** The ids of the chunks that began the text and reasoning parts, without those of steps that were reset. */
export function textIdsOf(chunks: UIMessageChunk[]): string[] {
  const ids: string[] = []
  let beforeStep = 0
  for (const chunk of chunks) {
    if (chunk.type === 'text-start' || chunk.type === 'reasoning-start') ids.push(chunk.id)
    else if (chunk.type === 'start-step') beforeStep = ids.length
    else if ((chunk.type as string) === 'reset-step') ids.length = beforeStep
  }
  return ids
}

/**
 * The chunks that turn the parts that a chat has into those of the whole message. `ids` are those of the chunks that
 * began its last text and reasoning parts. `isQuiet` selects the calls that the chat's `onToolCall` must not get.
 */
export function* missingChunks(
  whole: UIMessage,
  { parts = [], ids = [], isQuiet }: { parts?: Part[]; ids?: string[]; isQuiet?: (call: ToolPart) => boolean },
): Generator<UIMessageChunk> {
  const texts = parts.filter(({ type }) => type === 'text' || type === 'reasoning')
  for (const [i, part] of whole.parts.entries()) {
    const had = parts[i]
    if (isSame(part, had)) continue
    if (part.type === 'text' || part.type === 'reasoning') {
      const { type, providerMetadata } = part
      const begun = had as typeof part | undefined
      const id = (begun ? ids.at(texts.indexOf(begun) - texts.length) : 'id' in part && part.id) || `part-${i}`
      if (!begun) yield { type: `${type}-start`, id }
      yield { type: `${type}-delta`, id, delta: part.text.slice(begun?.text.length), providerMetadata }
      if (part.state !== 'streaming')
        yield { type: `${type}-end`, id, ...('citations' in part && { citations: part.citations }) }
    } else if (isToolUIPart(part)) {
      yield* toolChunks(part, had as ToolPart | undefined, isQuiet?.(part) ?? false)
    } else if (part.type === 'step-start') {
      yield { type: 'start-step' }
    } else if (had === undefined || isDataUIPart(part)) {
      yield part // Files, sources and data have the same form as chunks.
    }
  }
}
