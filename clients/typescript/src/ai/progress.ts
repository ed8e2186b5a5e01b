// How an attempt stores its answer up to the last tool result: as a partial message that replaces the one before it,
// and once that has cost enough, as further parts of that message.
//
// With `durable`, the next attempt replays its steps and ignores that message. It then counts only if the task ends
// while no worker has it.
import type { UIMessage } from 'ai'

import { REMOVED } from '../chat/fitting.js'
import { commitResults } from '../chat/tool-results.js'
import { unstorable } from '../chat/unstorable.js'
import { isSame, whyTooDeep, whyTooLarge } from '../chat/values.js'
import type { RunningTask } from '../run.js'
import type { Transaction } from '../transaction.js'
import type { Append } from '../types.js'
import { INTERRUPTED, callsOf, isFinished, type ToolPart } from './calls.js'
import { sizeOfMessage } from './fitting.js'
import { deleteEdits, editBetween, keyOf, putEdit, sizeOfDeletion, type Edit } from './further-parts.js'
import { Log, PARTIAL_MESSAGE, incompleteEventOf, isLeftBy, isReplayedBy, replayedEventOf, type Entry } from './log.js'
import type { Effect } from './tool-effects.js'

/** The partial messages of one attempt have at most so many bytes together, unless the first is larger. */
const WHOLE_BYTES = 64 * 1024

/** The task's last partial message. `edits` counts its further parts. */
interface PartialEvent {
  seq: number
  event_id: string
  /** Undefined if one has expired, so that no others can follow. */
  edits: number | undefined
  isReplayed: boolean
}

function partialIn(log: Log, task_id: string, last: Entry | undefined): PartialEvent | undefined {
  if (!last?.event_id || !log.isPartial(last) || !isLeftBy(task_id, last.event_id)) return undefined
  const { seq, event_id } = last
  const { keys = [], edits = [] } = log.further.get(event_id) ?? {}
  const isReplayed = isReplayedBy(task_id, event_id)
  return { seq, event_id, edits: keys.length === edits.length ? edits.length : undefined, isReplayed }
}

/** An error counts less than an output, because a tool that its closing worker does not start also throws one. */
function weightOf(call: ToolPart): number {
  if (!isFinished(call) || call.errorText === INTERRUPTED) return 0
  return call.state === 'output-error' && call.errorText !== REMOVED ? 1 : 2
}

const resultsIn = (message: UIMessage): number => callsOf(message).reduce((sum, call) => sum + weightOf(call), 0)

export class Progress {
  /** The newest stored version, with its further parts. */
  message: UIMessage
  readonly #task: RunningTask
  readonly #log: Log
  /** Of the message's further parts, also those of earlier attempts. */
  readonly #keys: string[]
  /** The version in the log. */
  #logged: UIMessage
  #partial: PartialEvent | undefined
  #mayHaveStored = false
  #written_bytes = 0
  #owner: Promise<string | undefined> | undefined

  /** `start` is the message that the attempt continues. */
  constructor(task: RunningTask, log: Log, start: UIMessage) {
    const last = log.entries().at(-1)
    this.#task = task
    this.#log = log
    this.#keys = log.furtherKeysOf(start)
    this.#partial = partialIn(log, task.id, last)
    this.message = this.#logged = last && this.#partial?.isReplayed ? last.message : start
  }

  get logged_bytes(): number {
    return sizeOfMessage(this.#logged)
  }

  /** What `deleteFurtherParts` adds to a transaction. */
  get deletion_bytes(): number {
    return sizeOfDeletion(this.#keys)
  }

  /** Whether `message` lacks results that an earlier attempt has stored, and that this attempt has yet to replay. */
  isAheadOf(message: UIMessage): boolean {
    return this.#partial?.isReplayed === true && resultsIn(this.message) > resultsIn(message)
  }

  /** Whether `message` is worth a write. */
  isBehind(message: UIMessage, isReplayed: boolean): boolean {
    return isReplayed ? resultsIn(message) > resultsIn(this.message) : !isSame(message.parts, this.message.parts)
  }

  /** Stores the message and the effects in one transaction. Calls must not overlap. */
  async store(message: UIMessage, effects: Effect[], isReplayed: boolean): Promise<void> {
    const size_bytes = sizeOfMessage(message)
    const edit = editBetween(this.message, message)
    const reason = whyTooDeep(edit) ?? whyTooLarge(size_bytes)
    if (reason) throw unstorable(`it ${reason}`)
    // A replay continues the partial message of an attempt without `durable`, so that one must stay.
    const partial = isReplayed && !this.#partial?.isReplayed ? undefined : this.#partial
    const { edits } = partial?.isReplayed === isReplayed ? partial : {}
    this.#mayHaveStored = true
    if (partial && edits !== undefined && (edits > 0 || this.#written_bytes + size_bytes > WHOLE_BYTES)) {
      await this.#storeEdit(keyOf(this.#log.session_id, partial.event_id, edits), edit, effects)
      partial.edits = edits + 1
    } else {
      await this.#storeWhole(message, effects, partial?.seq, isReplayed)
      this.#written_bytes += size_bytes
    }
    this.message = message
  }

  /** The log as it is now, at least from the first version of the message. */
  async currentLog(): Promise<Log> {
    const log = this.#log
    return this.#mayHaveStored ? Log.read(this.#task.client, log.session_id, log.last_seq) : log
  }

  /** For the transaction that stores the message in its final form. */
  deleteFurtherParts(tx: Transaction): void {
    deleteEdits(tx, this.#keys)
  }

  /** `seq` is that of the partial message which this one replaces. */
  async #storeWhole(message: UIMessage, effects: Effect[], seq: number | undefined, isReplayed: boolean): Promise<void> {
    const { client, id } = this.#task
    const { session_id } = this.#log
    const event = isReplayed
      ? replayedEventOf(client, id, message)
      : incompleteEventOf(client, id, message, PARTIAL_MESSAGE)
    const { results } = await commitResults(this.#task, (tx) => {
      if (seq) tx.sessions.rewind(session_id, seq - 1, { expected_seq: seq, else: 'skip' })
      for (const effect of effects) effect(tx)
      tx.sessions.append(session_id, [event])
    })
    const { last_seq } = results.at(-1)?.body as Append
    this.#partial = { seq: last_seq, event_id: event.id as string, edits: 0, isReplayed }
    this.#logged = message
  }

  async #storeEdit(key: string, edit: Edit, effects: Effect[]): Promise<void> {
    const user_id = await (this.#owner ??= this.#readOwner())
    await commitResults(this.#task, (tx) => {
      for (const effect of effects) effect(tx)
      putEdit(tx, key, edit, user_id)
    })
    this.#keys.push(key)
  }

  /** The user whose erasure deletes the chat. An application's own task may not name that user. */
  async #readOwner(): Promise<string | undefined> {
    const { client, user_id, signal } = this.#task
    if (user_id !== null) return user_id
    return (await client.sessions.get(this.#log.session_id, { deadline_ms: Infinity, signal }))?.user_id ?? undefined
  }
}
