// How one attempt stores its messages and its state. Of its states, the log keeps only the last.
import type { Message } from '@ag-ui/core'

import { REMOVED, isLargeOutput, reportRemoved, withoutOldestOutputs } from '../chat/fitting.js'
import { commitResults } from '../chat/tool-results.js'
import { finalIfFull, unstorable } from '../chat/unstorable.js'
import { MAX_MESSAGE_BYTES, sizeOf, whyUnstorable } from '../chat/values.js'
import type { RunningTask } from '../run.js'
import type { Transaction } from '../transaction.js'
import type { Append, NewEvent } from '../types.js'
import { append, changes, stateEvent, type Contents } from './log.js'

const endsWithState = (events: NewEvent[]): boolean => events.at(-1)?.type === 'state'

function withoutOutput(event: NewEvent): NewEvent | undefined {
  const message = event.data as Message
  if (event.type !== 'message' || message.role !== 'tool' || !isLargeOutput(message.content)) return undefined
  return { ...event, data: { ...message, content: REMOVED, error: REMOVED } }
}

/** Stores the thread in the order of the calls. After a failure, it stores nothing more. */
export class Saver {
  saving: Promise<void> = Promise.resolve()
  /** This attempt's last event is a state. Earlier states must stay, because followers apply the draft to them. */
  #mayReplace = false
  /** The application appends events of its own, so each try to move the state could leave a copy. */
  #isShared = false
  #hasReported = false

  constructor(
    readonly task: RunningTask,
    public saved: Contents & { last_seq: number },
  ) {}

  save(contents: Contents): Promise<void> {
    return (this.saving = this.saving.then(async () => {
      const changed = changes(this.saved, contents)
      if (changed.length === 0) return
      const events = this.#withState(changed)
      const { results } = await commitResults(this.task, (tx) => this.#write(tx, events)).catch((error: unknown) =>
        Promise.reject(finalIfFull(error)),
      )
      this.saved = { ...contents, last_seq: (results.at(-1)?.body as Append).last_seq }
      this.#mayReplace = endsWithState(events)
      this.#isShared ||= results.some(({ skipped }) => skipped)
    }))
  }

  /** Stores the rest with the end of the task. */
  finish(contents: Contents, end: NewEvent): void {
    this.#write(this.task.effects, changes(this.saved, contents), end)
  }

  /** Only the last event can be replaced, so an unchanged state moves behind the new messages, if it fits. */
  #withState(changed: NewEvent[]): NewEvent[] {
    if (!this.#mayReplace || this.#isShared || endsWithState(changed)) return changed
    const events = [...changed, stateEvent(this.saved)]
    return whyUnstorable(events) ? changed : events
  }

  #write(tx: Transaction, events: NewEvent[], ...ending: NewEvent[]): void {
    const id = this.task.session_id as string
    const { last_seq } = this.saved
    const all = this.#fitted([...events, ...ending])
    const reason = whyUnstorable(all)
    if (reason) throw unstorable(`it ${reason}`)
    if (this.#mayReplace && endsWithState(events))
      tx.sessions.rewind(id, last_seq - 1, { expected_seq: last_seq, else: 'skip' })
    append(tx, id, all)
  }

  /** Each result is a write of its own, unless a snapshot brings many at once, or gives them new ids. */
  #fitted(events: NewEvent[]): NewEvent[] {
    const size_bytes = sizeOf(events)
    if (size_bytes <= MAX_MESSAGE_BYTES) return events
    const { values, removed } = withoutOldestOutputs(events, size_bytes, withoutOutput)
    if (!this.#hasReported) reportRemoved(this.task, removed)
    this.#hasReported = true
    return values
  }
}
