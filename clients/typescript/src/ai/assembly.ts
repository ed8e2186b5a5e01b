// Builds the message of a running answer again and again, at a cost that depends only on its new chunks.
import { isDataUIPart, isToolUIPart, type UIMessage, type UIMessageChunk } from 'ai'

import type { Part } from './calls.js'
import { assemble } from './messages.js'

/** The members by which a chunk refers to an earlier part. */
interface References {
  type: string
  id?: string
  toolCallId?: string
  approvalId?: string
  runningToolResults?: { toolCallId: string }[]
}

/** The indexes of the parts that these chunks can change, and of the markers of their steps and of the last step. */
function indexesFor(parts: Part[], chunks: References[]): number[] {
  const calls = new Set(chunks.flatMap((chunk) => [chunk, ...(chunk.runningToolResults ?? [])]).map((c) => c.toolCallId))
  const ids = new Set(chunks.map(({ id, approvalId }) => id ?? approvalId))
  ids.delete(undefined)
  const indexes: number[] = []
  let needsMarker = true
  for (let i = parts.length - 1; i >= 0; i--) {
    const part = parts[i] as Part
    // Some providers reuse ids in each step, so only the last call counts.
    const isNeeded: boolean = isToolUIPart(part)
      ? calls.delete(part.toolCallId) || ids.has(part.approval?.id)
      : (part.type === 'step-start' && needsMarker) || (isDataUIPart(part) && ids.has(part.id))
    if (!isNeeded) continue
    indexes.push(i)
    needsMarker = part.type !== 'step-start'
  }
  return indexes.reverse()
}

/** Like `assemble`, but the SDK sees only the parts that can change. The others stay the same objects. */
async function continued(base: UIMessage, given: UIMessageChunk[]): Promise<UIMessage> {
  if (given.length === 0) return base
  const chunks = given.map((chunk) => ({ ...chunk })) // The SDK makes a data chunk a part, and changes it later.
  if (chunks.some(({ type }) => (type as string) === 'reset-step')) return (await assemble(base, chunks)).message
  const indexes = indexesFor(base.parts, chunks)
  const { message } = await assemble({ ...base, parts: indexes.map((i) => base.parts[i] as Part) }, chunks)
  const parts = [...base.parts, ...message.parts.slice(indexes.length)]
  for (const [i, index] of indexes.entries()) parts[index] = message.parts[i] as Part
  return { ...message, parts }
}

/** The SDK cannot continue such a part from a message. */
const isStreaming = (part: Part): boolean =>
  'state' in part && (part.state === 'streaming' || part.state === 'input-streaming')

export class Assembly {
  /** The message after the first `count` chunks. */
  #settled: { message: UIMessage; count: number }

  /** `chunks` can grow. Those from the index `first` on continue the message `start`. */
  constructor(
    start: UIMessage,
    private readonly chunks: readonly UIMessageChunk[],
    first: number,
  ) {
    this.#settled = { message: start, count: first }
  }

  /** The message after all chunks so far. Later calls start at the index `pause`, unless a part is streaming there. */
  async message(pause: number): Promise<UIMessage> {
    const end = this.chunks.length
    let { message, count } = this.#settled
    if (pause > count) {
      const next = await continued(message, this.chunks.slice(count, pause))
      const isOpen = next.parts.some((part, i) => part !== message.parts[i] && isStreaming(part))
      if (!isOpen) ({ message, count } = this.#settled = { message: next, count: pause })
    }
    return continued(message, this.chunks.slice(count, end))
  }
}
