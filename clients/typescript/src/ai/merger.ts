// Keeps a draft small by merging the deltas of an answer.
import type { UIMessageChunk } from 'ai'

import type { Draft } from '../draft.js'
import { after } from '../time.js'

const FIRST_WINDOW_MS = 50
// A draft has at most 256 KiB, and a chunk costs up to 100 bytes besides its text. So the window grows with the draft.
const WINDOW_MS_PER_CHUNK = 0.5

type Delta = Extract<UIMessageChunk, { type: 'text-delta' | 'reasoning-delta' | 'tool-input-delta' }>

function merge(first: Delta, second: Delta): Delta {
  if (first.type === 'tool-input-delta') {
    return { ...first, inputTextDelta: first.inputTextDelta + (second as typeof first).inputTextDelta }
  }
  const { delta, providerMetadata = first.providerMetadata } = second as typeof first
  return { ...first, delta: first.delta + delta, providerMetadata }
}

/** Adds chunks to a draft, and holds deltas back for a moment to merge them. */
export class Merger {
  readonly #held = new Map<string, Delta>()
  #stopTimer: (() => void) | undefined

  constructor(readonly draft: Draft<UIMessageChunk>) {}

  add(chunk: UIMessageChunk): void {
    if (chunk.type !== 'text-delta' && chunk.type !== 'reasoning-delta' && chunk.type !== 'tool-input-delta') {
      this.flush()
      return this.draft.add(chunk)
    }
    const key = `${chunk.type} ${'id' in chunk ? chunk.id : chunk.toolCallId}`
    const held = this.#held.get(key)
    this.#held.set(key, held ? merge(held, chunk) : chunk)
    this.#stopTimer ??= after(FIRST_WINDOW_MS + WINDOW_MS_PER_CHUNK * this.draft.parts.length, () => this.flush())
  }

  flush(): void {
    this.#stopTimer?.()
    this.#stopTimer = undefined
    for (const delta of this.#held.values()) this.draft.add(delta)
    this.#held.clear()
  }
}
