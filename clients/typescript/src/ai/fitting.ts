// Fits an answer into one event. A worker does that after each tool result, so each part is encoded only once.
// The parts that these functions get must never change.
import { isToolUIPart, type UIMessage } from 'ai'

import { REMOVED, isLargeOutput, withoutOldestOutputs } from '../chat/fitting.js'
import { MAX_MESSAGE_BYTES, sizeOf } from '../chat/values.js'
import { utf8 } from '../encoding.js'
import { failedCall, type Part } from './calls.js'

function onceForEachPart<Result>(compute: (part: Part) => Result): (part: Part) => Result {
  const results = new WeakMap<Part, Result>()
  return (part) => {
    if (!results.has(part)) results.set(part, compute(part))
    return results.get(part) as Result
  }
}

export const jsonOf = onceForEachPart((part) => JSON.stringify(part))

const sizeOfPart = onceForEachPart((part) => utf8(jsonOf(part)).length)

const withoutOutput = onceForEachPart((part) =>
  isToolUIPart(part) && part.state === 'output-available' && isLargeOutput(part.output)
    ? (failedCall(part, REMOVED) as Part)
    : undefined,
)

export function sizeOfMessage({ parts, ...rest }: UIMessage): number {
  const commas = Math.max(parts.length - 1, 0)
  return parts.reduce((sum, part) => sum + sizeOfPart(part), sizeOf({ ...rest, parts: [] }) + commas)
}

/** Changes the message only if it does not fit into a transaction whose other operations have `other_bytes`. */
export function fitted<Message extends UIMessage>(
  message: Message,
  other_bytes: number,
): { message: Message; removed: number } {
  const size_bytes = message.parts.some(isToolUIPart) ? sizeOfMessage(message) : 0
  if (size_bytes + other_bytes <= MAX_MESSAGE_BYTES) return { message, removed: 0 }
  const { values, removed } = withoutOldestOutputs<Part>(message.parts, size_bytes, withoutOutput, sizeOfPart)
  return { message: { ...message, parts: values }, removed }
}
