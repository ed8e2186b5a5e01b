// The states of tool calls in a message. A model refuses a conversation in which a call has no result.
import { isToolUIPart, type UIMessage } from 'ai'

import { canComeFromTool } from './tool-parts.js'

export type Part = UIMessage['parts'][number]
export type ToolPart = Extract<Part, { toolCallId: string }>

export const INTERRUPTED = 'The answer ended before this call returned a result. The tool may or may not have run.'
const UNDECIDED = 'The user continued without approving this call.'

/** An import can store the parts of AI SDK 4, or those of a model's message. */
export const lacksState = (call: ToolPart): boolean => typeof call.state !== 'string'

export const isFinished = (call: ToolPart): boolean =>
  !lacksState(call) && call.state.startsWith('output-') && !(call.state === 'output-available' && call.preliminary)

/** From version 7, the SDK can approve a call without asking the user. */
export const isAutomatic = (approval: object): boolean => 'isAutomatic' in approval && approval.isAutomatic === true

const awaitsOutput = ({ state, approval }: ToolPart): boolean =>
  state === 'input-available' || (state === 'approval-responded' && approval.approved && isAutomatic(approval))

/** The call was approved or denied, and a worker has to give it a result. */
export const isDecided = (call: ToolPart): boolean => call.state === 'approval-responded' && !awaitsOutput(call)

export const callsOf = (message: UIMessage | undefined): ToolPart[] => message?.parts.filter(isToolUIPart) ?? []

/** Some providers reuse ids in each step, so the last call counts. */
export const findCall = (message: UIMessage | undefined, id: string): ToolPart | undefined =>
  callsOf(message).findLast(({ toolCallId }) => toolCallId === id)

/** Returns the same object if no call changes. */
export function mapCalls(message: UIMessage, change: (call: ToolPart, index: number) => object): UIMessage {
  const parts = message.parts.map((part, index) => (isToolUIPart(part) ? change(part, index) : part))
  return parts.every((part, i) => part === message.parts[i]) ? message : { ...message, parts: parts as Part[] }
}

export const failedCall = (call: ToolPart, errorText: string): object => ({
  ...call,
  state: 'output-error',
  output: undefined,
  preliminary: undefined,
  errorText,
})

function closedCall(call: ToolPart): object {
  if (isFinished(call)) return call
  if (call.approval === undefined || call.approval.approved) return failedCall(call, INTERRUPTED)
  const reason = call.state === 'approval-requested' ? UNDECIDED : call.approval.reason
  return { ...call, state: 'output-denied', approval: { ...call.approval, approved: false, reason } }
}

/** For a message that no task works on: closes the calls that were approved or denied, but got no result. */
export const withDecisionsClosed = (message: UIMessage): UIMessage =>
  mapCalls(message, (call) => (isDecided(call) ? closedCall(call) : call))

/** For a message that others follow. A provider may deliver the result of its own tool in a later turn. */
export const withAllCallsClosed = (message: UIMessage): UIMessage =>
  mapCalls(message, (call) =>
    call.state === 'input-streaming' || (call.providerExecuted && !call.approval) ? call : closedCall(call),
  )

const isText = (part: Part) => part.type === 'text' || part.type === 'reasoning'

/** What is kept of a stopped or failed answer. The user can still respond to its approval requests. */
export function interrupted(message: UIMessage): UIMessage {
  const isUnusable = (part: Part): boolean =>
    isToolUIPart(part)
      ? part.state === 'input-streaming' || (part.state === 'input-available' && part.providerExecuted === true)
      : 'text' in part && !part.text && part.state === 'streaming'
  const parts = message.parts
    .filter((part) => !isUnusable(part))
    .map((part) => (isText(part) && part.state !== 'done' ? { ...part, state: 'done' as const } : part))
  while (parts.at(-1)?.type === 'step-start') parts.pop()
  return mapCalls({ ...message, parts }, (call) => (call.state === 'approval-requested' ? call : closedCall(call)))
}

const isNewResult = (part: Part, old: Part | undefined): boolean =>
  isToolUIPart(part) && isFinished(part) && old !== undefined && isToolUIPart(old) && !isFinished(old)

const outlastsAttempt = (part: Part): boolean => canComeFromTool(part) || part.type === 'steering-message'

/** The part of an answer that the next attempt continues. Its first `stored` parts keep their places. */
export function upToLastResult(message: UIMessage, stored: Part[]): UIMessage {
  const added = message.parts.slice(stored.length).filter((part) => !isToolUIPart(part) || isFinished(part))
  // After a provider's own tool, the model's turn is not over, so there is nothing to continue from.
  const end = added.findLastIndex((part) => isToolUIPart(part) && !part.providerExecuted) + 1
  const earlier = stored.map((old, i) => {
    const part = message.parts[i] ?? old
    return isToolUIPart(part) && !isFinished(part) ? old : part
  })
  const hasNewResult = end > 0 || earlier.some((part, i) => isNewResult(part, stored[i]))
  // What the finished tools have written follows their calls, up to the next step. So do the messages that steer it.
  const next = added.findIndex((part, i) => i >= end && part.type === 'step-start')
  const written = hasNewResult ? added.slice(end, next < 0 ? undefined : next).filter(outlastsAttempt) : []
  const kept = [...added.slice(0, end), ...written]
  return { ...message, parts: [...earlier, ...interrupted({ ...message, parts: kept }).parts] }
}

/**
 * The stored message, with the page's outputs and approvals for the tool calls that wait for them. If another stored
 * message follows it, its approval requests have expired, and the model may already have been told so.
 */
export function withToolResults(stored: UIMessage, page: UIMessage | undefined, { isFollowed = false } = {}): UIMessage {
  return mapCalls(stored, (call) => {
    if (!awaitsOutput(call) && (call.state !== 'approval-requested' || isFollowed)) return call
    const given = findCall(page, call.toolCallId)
    if (awaitsOutput(call) && given?.state === 'output-available') {
      return { ...call, state: given.state, output: given.output }
    }
    if (awaitsOutput(call) && given?.state === 'output-error') {
      return { ...call, state: given.state, errorText: given.errorText }
    }
    if (call.state === 'approval-requested' && given?.state === 'approval-responded') {
      if (given.approval?.id !== call.approval.id) return call
      const approval = { ...call.approval, approved: given.approval.approved, reason: given.approval.reason }
      return { ...call, state: given.state, approval }
    }
    return call
  })
}
