// How an attempt stores its answer up to the last tool result: as a partial message that replaces the one before it,
// and once that has cost enough, as further parts of that message.
import type { UIMessage } from 'ai'

import { commitResults } from '../chat/tool-results.js'
import { sizeOf } from '../chat/values.js'
import type { RunningTask } from '../run.js'
import type { Transaction } from '../transaction.js'
import type { Append } from '../types.js'
import { deleteEdits, editBetween, keyOf, putEdit, versionOf, type Version } from './further-parts.js'
import { Log, PARTIAL_MESSAGE, incompleteEventOf, isLeftBy } from './log.js'
import type { Effect } from './tool-effects.js'

/** The partial messages of one attempt have at most so many bytes together, unless the first is larger. */
const WHOLE_BYTES = 64 * 1024

/** The task's last partial message. `edits` counts its further parts. */
interface PartialEvent {
  seq: number
  event_id: string
  edits: number
}

/** Undefined unless the log ends with a partial message of this task that further parts can continue. */
function partialIn(log: Log, task_id: string): PartialEvent | undefined {
  const last = log.entries().at(-1)
  if (!last?.event_id || !log.isPartial(last) || !isLeftBy(task_id, last.event_id)) return undefined
  const { keys = [], edits = [] } = log.further.get(last.event_id) ?? {}
  return keys.length === edits.length ? { seq: last.seq, event_id: last.event_id, edits: edits.length } : undefined
}

export class Progress {
  /** What the next attempt would continue. */
  message: UIMessage
  /** The size of the version in the log. */
  logged_bytes: number
  readonly #task: RunningTask
  readonly #log: Log
  /** Of the message's further parts, also those of earlier attempts. */
  readonly #keys: string[]
  #version: Version
  #partial: PartialEvent | undefined
  #hasStored = false
  #written_bytes = 0
  #owner: Promise<string | undefined> | undefined

  constructor(task: RunningTask, log: Log, start: UIMessage) {
    this.#task = task
    this.#log = log
    this.#keys = log.furtherKeysOf(start)
    this.#partial = partialIn(log, task.id)
    this.message = start
    this.#version = versionOf(start)
    this.logged_bytes = sizeOf(start)
  }

  /** Stores the message and the effects in one transaction. Calls must not overlap. */
  async store(message: UIMessage, effects: Effect[]): Promise<void> {
    const version = versionOf(message)
    const partial = this.#partial
    if (partial && (partial.edits > 0 || this.#written_bytes + sizeOf(message) > WHOLE_BYTES)) {
      await this.#storeEdit(partial, version, effects)
    } else {
      await this.#storeWhole(message, effects)
    }
    this.message = message
    this.#version = version
    this.#hasStored = true
  }

  /** The log as it is now, at least from the first version of the message. */
  async currentLog(): Promise<Log> {
    const log = this.#log
    return this.#hasStored ? Log.read(this.#task.client, log.session_id, log.last_seq) : log
  }

  /** For the transaction that stores the message in its final form. */
  deleteFurtherParts(tx: Transaction): void {
    deleteEdits(tx, this.#keys)
  }

  async #storeWhole(message: UIMessage, effects: Effect[]): Promise<void> {
    const { session_id } = this.#log
    const event = incompleteEventOf(this.#task.client, this.#task.id, message, PARTIAL_MESSAGE)
    const seq = this.#partial?.seq
    const { results } = await commitResults(this.#task, (tx) => {
      if (seq) tx.sessions.rewind(session_id, seq - 1, { expected_seq: seq, else: 'skip' })
      for (const effect of effects) effect(tx)
      tx.sessions.append(session_id, [event])
    })
    this.#partial = { seq: (results.at(-1)?.body as Append).last_seq, event_id: event.id as string, edits: 0 }
    this.logged_bytes = sizeOf(message)
    this.#written_bytes += this.logged_bytes
  }

  async #storeEdit(partial: PartialEvent, version: Version, effects: Effect[]): Promise<void> {
    const key = keyOf(this.#log.session_id, partial.event_id, partial.edits)
    const user_id = await (this.#owner ??= this.#readOwner())
    await commitResults(this.#task, (tx) => {
      for (const effect of effects) effect(tx)
      putEdit(tx, key, editBetween(this.#version, version), user_id)
    })
    this.#keys.push(key)
    partial.edits++
  }

  /** The user whose erasure deletes the chat. An application's own task may not name that user. */
  async #readOwner(): Promise<string | undefined> {
    const { client, user_id, signal } = this.#task
    if (user_id !== null) return user_id
    return (await client.sessions.get(this.#log.session_id, { deadline_ms: Infinity, signal }))?.user_id ?? undefined
  }
}
