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

type Part = UIMessage['parts'][number]
type ToolPart = Extract<Part, { toolCallId: string }>

export const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b)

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

/** The stored message, with the page's outputs and approvals for the tool calls that wait for them. */
export function withToolResults(stored: UIMessage, page: UIMessage | undefined): UIMessage {
  const parts = stored.parts.map((part) => {
    if (!isToolUIPart(part) || !['input-available', 'approval-requested'].includes(part.state)) return part
    const given = page?.parts.filter(isToolUIPart).findLast(({ toolCallId }) => toolCallId === part.toolCallId)
    if (part.state === 'input-available' && given?.state === 'output-available') {
      return { ...part, state: given.state, output: given.output }
    }
    if (part.state === 'input-available' && given?.state === 'output-error') {
      return { ...part, state: given.state, errorText: given.errorText }
    }
    if (part.state === 'approval-requested' && given?.state === 'approval-responded') {
      const approval = { ...part.approval, approved: given.approval?.approved, reason: given.approval?.reason }
      return { ...part, state: given.state, approval }
    }
    return part
  })
  return parts.every((part, i) => part === stored.parts[i]) ? stored : { ...stored, parts: parts as Part[] }
}

/** With `isQuiet`, the chat's `onToolCall` is not called. */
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
    yield { ...others, type: 'tool-approval-request', toolCallId, approvalId: id, approvalDescriptor: descriptor }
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

/**
 * The chunks that turn the parts that a chat has into those of the whole message. `ids` are those of the chunks that
 * began its last text and reasoning parts.
 */
export function* missingChunks(
  whole: UIMessage,
  { parts = [], ids = [], isQuiet = false }: { parts?: Part[]; ids?: string[]; isQuiet?: boolean },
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
      if (part.state !== 'streaming') yield { type: `${type}-end`, id }
    } else if (isToolUIPart(part)) {
      yield* toolChunks(part, had as ToolPart | undefined, isQuiet)
    } else if (part.type === 'step-start') {
      yield { type: 'start-step' }
    } else if (had === undefined || isDataUIPart(part)) {
      yield part // Files, sources and data have the same form as chunks.
    }
  }
}
