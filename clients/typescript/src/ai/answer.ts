// The worker's side: it turns a model's chunks into a draft, and then into a message.
import { isToolUIPart, type UIMessage, type UIMessageChunk } from 'ai'

import * as is from '../arguments.js'
import type { Draft } from '../draft.js'
import { InvalidArgument } from '../errors.js'
import type { Handler, RunningTask } from '../run.js'
import { after, onAbort } from '../time.js'
import { eventOf, readLog, type AnswerPayload } from './log.js'
import { assemble, isSame } from './messages.js'

const FIRST_WINDOW_MS = 50
// A draft has at most 256 KiB, and a chunk costs up to 100 bytes besides its text. So the window grows with the draft.
const WINDOW_MS_PER_CHUNK = 0.5

export interface AnswerContext<Message extends UIMessage = UIMessage> {
  /** The whole chat. If the last one is the assistant's, the answer continues it. */
  messages: Message[]
  /** The `body` of the page's request. It is the user's input. */
  body: unknown
  signal: AbortSignal
  task: RunningTask<AnswerPayload>
}

/** Returns the chunks of the answer, for example `streamText(...).toUIMessageStream()`. */
export type Generate<Message extends UIMessage = UIMessage> = (
  context: AnswerContext<Message>,
) => AsyncIterable<UIMessageChunk> | PromiseLike<AsyncIterable<UIMessageChunk>>

type Delta = Extract<UIMessageChunk, { type: 'text-delta' | 'reasoning-delta' | 'tool-input-delta' }>

function merge(first: Delta, second: Delta): Delta {
  if (first.type === 'tool-input-delta') {
    return { ...first, inputTextDelta: first.inputTextDelta + (second as typeof first).inputTextDelta }
  }
  const { delta, providerMetadata = first.providerMetadata } = second as typeof first
  return { ...first, delta: first.delta + delta, providerMetadata }
}

/** Adds chunks to a draft, and holds deltas back for a moment to merge them. */
class Merger {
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

/** What is kept of a stopped answer. */
function closed(message: UIMessage): UIMessage {
  const parts = message.parts
    .filter((part) => !(isToolUIPart(part) && part.state === 'input-streaming') && !('text' in part && !part.text))
    .map((part) => (part.type === 'text' || part.type === 'reasoning' ? { ...part, state: 'done' as const } : part))
  while (parts.at(-1)?.type === 'step-start') parts.pop()
  return { ...message, parts }
}

/** Resolves at once when the signal aborts, also if the model ignores it. */
function untilAborted(signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const stopListening = onAbort(signal, resolve)
    work().then(resolve, reject).finally(stopListening)
  })
}

/** A handler for `hf.worker()` that answers the chats of `chatHandler()`. */
export function answerWith<Message extends UIMessage = UIMessage>(generate: Generate<Message>): Handler<AnswerPayload> {
  is.callback(generate, 'generate')
  return async (task) => {
    const { signal } = task
    const merger = new Merger(task.draft<UIMessageChunk>())
    const session_id = task.session_id as string
    const { entries } = await readLog(task.client, session_id)
    const last = entries.at(-1)
    const base = last?.message.role === 'assistant' ? structuredClone(last.message) : undefined
    const messageId = base?.id ?? task.id
    merger.add({ type: 'start', messageId })

    await untilAborted(signal, async () => {
      const messages = entries.map(({ message }) => message as Message)
      const chunks = await generate({ messages, body: task.payload?.body, signal, task })
      if (!(Symbol.asyncIterator in Object(chunks))) {
        throw new InvalidArgument('generate', 'must return chunks, such as streamText(...).toUIMessageStream()')
      }
      for await (const chunk of chunks) {
        if (signal.aborted) return
        if (chunk.type === 'error') throw new Error(chunk.errorText)
        if (chunk.type === 'abort') throw new Error(chunk.reason ?? 'the model was aborted')
        merger.add(chunk.type === 'start' ? { ...chunk, messageId } : chunk)
      }
    }).finally(() => merger.flush())

    const { message: whole, finish_reason } = await assemble(base, merger.draft.parts)
    const message = signal.aborted ? closed(whole) : whole
    if (signal.aborted && isSame(message.parts, base?.parts ?? [])) return
    const event = { ...eventOf(message, finish_reason), id: merger.draft.id }
    task.effects.sessions.append(session_id, [event], { truncate_after: base && last && last.seq - 1 })
  }
}
