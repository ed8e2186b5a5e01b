// When the draft of an answer is full, further drafts continue it. Applications often send a growing value again and
// again, so these drafts hold each chunk as an edit of a similar one.
import { isSending, type Draft } from '../draft.js'
import type { RunningTask } from '../run.js'
import { now, sleep } from '../time.js'
import { sizeOf } from './values.js'

const DRAFT_BYTES = 256 * 1024
const MOST_DRAFTS = 4
const HEAD_BYTES = 80 // An upper bound.
// Pieces of a long edit. They are short, so that they fill a draft well, and never split a surrogate pair.
const PIECES = /.{1,4096}/gsu
const SENDING_CHECK_MS = 10
const LONGEST_SENDING_MS = 2000
// From a node's acknowledgment to the followers on other nodes.
const DELIVERY_MS = 100

/** The first part of a further draft. */
interface Head {
  /** The id of the first draft. */
  continues: string
  /** How many parts the earlier drafts have, without their heads. */
  at: number
}

/**
 * A chunk's JSON is that of the last chunk in the same slot, with `text` in place of all but the first `start` and the
 * last `end` characters. If strings precede the edit in the draft, they are the beginning of its text.
 */
type Edit = [slot: number, start: number, end: number, text: string]

const isHighSurrogate = (text: string, i: number): boolean => (text.charCodeAt(i) & 0xfc00) === 0xd800

/** The lengths of the common beginning and end, which do not split a surrogate pair. */
function commonEnds(old: string, json: string): [start: number, end: number] {
  const most = Math.min(old.length, json.length)
  let start = 0
  let end = 0
  while (start < most && old.charCodeAt(start) === json.charCodeAt(start)) start++
  if (isHighSurrogate(json, start - 1)) start--
  while (start + end < most && old.charCodeAt(old.length - 1 - end) === json.charCodeAt(json.length - 1 - end)) end++
  return [start, isHighSurrogate(json, json.length - end - 1) ? end - 1 : end]
}

/** Turns chunks into edits. Chunks with the same type, ids and name share a slot. */
class Editor {
  readonly #slots = new Map<string, { slot: number; json: string }>()

  /** The parts for this chunk. Once they are sent, `accept` makes the chunk the base of its slot's next edit. */
  partsFor(chunk: unknown): { parts: (string | Edit)[]; accept: () => void } {
    const { type, id, toolCallId, messageId, name } = chunk as Record<string, unknown>
    const key = JSON.stringify([type, id, toolCallId, messageId, name])
    const { slot, json: old } = this.#slots.get(key) ?? { slot: this.#slots.size, json: '' }
    const json = JSON.stringify(chunk)
    const [start, end] = commonEnds(old, json)
    const pieces: string[] = json.slice(start, json.length - end).match(PIECES) ?? []
    const edit: Edit = [slot, start, end, pieces.pop() ?? '']
    return { parts: [...pieces, edit], accept: () => void this.#slots.set(key, { slot, json }) }
  }
}

/** The drafts of one attempt. Chunks that fit into the first one are sent unchanged. */
export class LongDraft<Chunk> {
  /** That of the first draft. */
  readonly id: string
  /** All chunks that were added, whether or not they were sent. */
  readonly parts: Chunk[] = []
  readonly #task: RunningTask
  #state: 'first' | 'further' | 'full' = 'first'
  readonly #isDispensable: (chunk: Chunk) => boolean
  readonly #editor = new Editor()
  readonly #drafts: Draft[]
  #free_bytes = DRAFT_BYTES
  #sent_parts = 0

  /** The last draft is kept free of the chunks that are dispensable, so that the others go on streaming. */
  constructor(task: RunningTask, isDispensable: (chunk: Chunk) => boolean = () => false) {
    this.#task = task
    this.#isDispensable = isDispensable
    const first = task.draft()
    this.#drafts = [first]
    this.id = first.id
  }

  add(chunk: Chunk): void {
    this.parts.push(chunk)
    if (this.#state === 'full' || (this.#state === 'first' && this.#put(chunk))) return
    const { parts, accept } = this.#editor.partsFor(chunk)
    const drafts = this.#draftsAfter(parts)
    if (drafts >= MOST_DRAFTS && this.#isDispensable(chunk)) return
    if (drafts > MOST_DRAFTS) return this.#giveUp()
    accept()
    for (const part of parts) {
      if (this.#state === 'further' && this.#put(part)) continue
      this.#beginDraft()
      this.#put(part)
    }
  }

  /** Whether this chunk would leave the last draft empty. */
  sparesLastDraft(chunk: Chunk): boolean {
    if (this.#state === 'full') return false
    if (this.#state === 'first' && sizeOf(chunk) < this.#free_bytes) return true
    return this.#draftsAfter(this.#editor.partsFor(chunk).parts) < MOST_DRAFTS
  }

  /** Gives the last chunks time to reach the followers, because the end of the task also ends its drafts. */
  async deliver(): Promise<void> {
    const end = now() + LONGEST_SENDING_MS
    while (this.#drafts.some(isSending) && now() < end) await sleep(SENDING_CHECK_MS)
    await sleep(DELIVERY_MS)
  }

  /** The number of drafts once these parts of an edit are sent. It stops counting beyond the limit. */
  #draftsAfter(parts: unknown[]): number {
    let drafts = this.#drafts.length
    let free_bytes = this.#state === 'first' ? 0 : this.#free_bytes
    for (const part of parts) {
      const size_bytes = sizeOf(part) + 1
      if (size_bytes > free_bytes) [drafts, free_bytes] = [drafts + 1, DRAFT_BYTES - HEAD_BYTES]
      if (drafts > MOST_DRAFTS) break
      free_bytes -= size_bytes
    }
    return drafts
  }

  /** Returns false if the part does not fit. A node counts its JSON and one more byte. */
  #put(part: unknown): boolean {
    const size_bytes = sizeOf(part) + 1
    if (size_bytes > this.#free_bytes) return false
    this.#free_bytes -= size_bytes
    this.#sent_parts++
    this.#drafts.at(-1)?.add(part)
    return true
  }

  #beginDraft(): void {
    const head: Head = { continues: this.id, at: this.#sent_parts }
    const draft = this.#task.draft()
    this.#state = 'further'
    this.#drafts.push(draft)
    draft.add(head)
    this.#free_bytes = DRAFT_BYTES - HEAD_BYTES
  }

  #giveUp(): void {
    const { client, id } = this.#task
    this.#state = 'full'
    client.report(new Error(`the answer of task ${id} does not fit into its drafts, so the rest appears at its end`))
  }
}

/** Restores the chunks of one answer from its further drafts. */
class Continuation<Chunk> {
  /** By their position among the parts of all drafts. */
  readonly parts = new Map<number, string | Edit>()
  readonly #slots: string[] = []
  #pieces = 0
  #text = ''

  /** Returns undefined if a part of that chunk has not arrived. */
  chunkAfter(taken: number): Chunk | undefined {
    let part = this.parts.get(taken + this.#pieces)
    for (; typeof part === 'string'; part = this.parts.get(taken + ++this.#pieces)) this.#text += part
    if (part === undefined) return undefined
    const [slot, start, end, text] = part
    const old = this.#slots[slot] ?? ''
    const json = old.slice(0, start) + this.#text + text + old.slice(old.length - end)
    this.#slots[slot] = json
    this.#text = ''
    return JSON.parse(json) as Chunk
  }
}

/** Reads the further drafts of a session. Their frames may arrive in any order, and again after a new connection. */
export class FurtherDrafts<Chunk> {
  readonly #heads = new Map<string, Head>()
  readonly #answers = new Map<string, Continuation<Chunk>>()

  note({ id, from, parts }: { id: string; from: number; parts: unknown[] }): void {
    const head = this.#heads.get(id) ?? (Object(from === 0 && parts[0]) as Head)
    if (typeof head.continues !== 'string') return
    const answer = this.#answers.get(head.continues) ?? new Continuation<Chunk>()
    this.#heads.set(id, head)
    this.#answers.set(head.continues, answer)
    for (const [i, part] of parts.entries()) {
      if (from + i > 0) answer.parts.set(head.at + from + i - 1, part as string | Edit)
    }
  }

  /** The chunks that have arrived after the first `taken` ones. Each is returned only once. */
  *after(first_id: string, taken: number): Generator<Chunk> {
    const answer = this.#answers.get(first_id)
    for (let chunk; (chunk = answer?.chunkAfter(taken++)) !== undefined;) yield chunk
  }
}
