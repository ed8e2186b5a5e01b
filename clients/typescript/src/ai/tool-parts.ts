// The sources, files and data that tools write to an answer. A replayed tool writes nothing, so its record keeps them.
import type { UIMessageChunk } from 'ai'

/** For chunks and for the parts of a message. */
export const canComeFromTool = (part: { type: string; transient?: boolean }): boolean =>
  /^(source-|data-|file$)/.test(part.type) && !part.transient

/** Counts equal parts. */
class Tally {
  readonly #counts = new Map<string, number>()

  add(key: string): void {
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1)
  }

  take(key: string): boolean {
    const count = this.#counts.get(key) ?? 0
    if (count > 0) this.#counts.set(key, count - 1)
    return count > 0
  }
}

/**
 * A part does not say who wrote it. So a tool's record can have the part of a parallel tool or of the model, which
 * then writes it again in the next run. Equal data of a later model call's tools is new, for example a status.
 */
const keyOf = (chunk: UIMessageChunk, round: string): string =>
  `${chunk.type.startsWith('data-') ? round : ''}\n${JSON.stringify(chunk)}`

/** A `round` names the model call that has called the tool. */
export class ToolParts {
  #executing = 0
  #round = ''
  /** These have arrived while tools were executing, and are in no record yet. */
  readonly #unclaimed: UIMessageChunk[] = []
  /** Of replayed tools whose results have not arrived, by the id of the call. */
  readonly #stored = new Map<string, { chunk: UIMessageChunk; key: string }[]>()
  readonly #written = new Tally()
  readonly #restored = new Tally()

  /** A tool begins. Returns the function that ends it, and returns the parts for its record. */
  collect(round: string): () => UIMessageChunk[] {
    this.#round = round
    this.#executing++
    return () => {
      this.#executing--
      return this.#unclaimed.splice(0)
    }
  }

  /** A tool was replayed. */
  restore(toolCallId: string, round: string, chunks: UIMessageChunk[]): void {
    const parts = chunks.map((chunk) => ({ chunk, key: keyOf(chunk, round) }))
    this.#stored.set(toolCallId, [...(this.#stored.get(toolCallId) ?? []), ...parts])
  }

  /** Notes a chunk of the answer. False if it must be dropped, because it was restored. */
  accepts(chunk: UIMessageChunk): boolean {
    if (!canComeFromTool(chunk) || (this.#executing === 0 && chunk.type.startsWith('data-'))) return true
    const key = keyOf(chunk, this.#round)
    if (this.#restored.take(key)) return false
    this.#written.add(key)
    if (this.#executing > 0) this.#unclaimed.push(chunk)
    return true
  }

  /** The parts to add before the result of this call. */
  before(toolCallId: string): UIMessageChunk[] {
    const missing = this.#stored.get(toolCallId)?.filter(({ key }) => !this.#written.take(key)) ?? []
    this.#stored.delete(toolCallId)
    for (const { key } of missing) this.#restored.add(key)
    return missing.map(({ chunk }) => chunk)
  }
}
