// How the AI SDK's deltas are merged in a draft.
import type { UIMessageChunk } from 'ai'

import type { MergeRule } from '../chat/merger.js'

type Delta = Extract<UIMessageChunk, { type: 'text-delta' | 'reasoning-delta' | 'tool-input-delta' }>

function merge(first: Delta, second: Delta): Delta {
  if (first.type === 'tool-input-delta') {
    return { ...first, inputTextDelta: first.inputTextDelta + (second as typeof first).inputTextDelta }
  }
  const { delta, providerMetadata = first.providerMetadata } = second as typeof first
  return { ...first, delta: first.delta + delta, providerMetadata }
}

export const CHUNKS: MergeRule<UIMessageChunk> = {
  keyOf: (chunk) =>
    chunk.type === 'text-delta' || chunk.type === 'reasoning-delta' || chunk.type === 'tool-input-delta'
      ? `${chunk.type} ${'id' in chunk ? chunk.id : chunk.toolCallId}`
      : undefined,
  merge: (first, second) => merge(first as Delta, second as Delta),
}
