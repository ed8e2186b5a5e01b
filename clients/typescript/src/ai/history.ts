// The part of a chat that a worker reads, and the messages that it answers.
import { unlessAbsent } from '../errors.js'
import type { RunningTask } from '../run.js'
import { Log, MESSAGE, PARTIAL_MESSAGE, isReplayedBy, type Entry, type LogEvent } from './log.js'

const MOST_ROWS = 500

/** The `last` messages, and earlier ones until there is a question among them. The task's own answer does not count. */
async function readLast({ client, id, session_id }: RunningTask, last: number): Promise<LogEvent[]> {
  const events: LogEvent[] = []
  let [count, newer, hasQuestion] = [0, id as string | undefined, false]
  // Pages grow, because the application's events may lie between the messages.
  for (let rows = last, before_seq: number | undefined; before_seq === undefined || before_seq > 1; rows *= 2) {
    const options = { before_seq, order: 'desc', limit: Math.min(rows, MOST_ROWS), consistency: 'linearizable' } as const
    const { items } = await client.sessions.events<LogEvent['data']>(session_id as string, options).page()
    for (const event of items) {
      events.push(event)
      if (event.type !== MESSAGE && event.type !== PARTIAL_MESSAGE) continue
      if (newer === undefined || newer !== event.data?.id) count++ // Otherwise, it is an older version.
      newer = event.data?.id
      hasQuestion ||= event.data?.role === 'user'
      if (hasQuestion && count >= last) return events.reverse()
    }
    before_seq = items.at(-1)?.seq ?? 0
  }
  return events.reverse()
}

/** Reads the whole chat, or enough for its `last` messages. */
export async function readLog(task: RunningTask, last: number | undefined): Promise<Log> {
  const session_id = task.session_id as string
  const log =
    last === undefined
      ? await Log.read(task.client, session_id)
      : new Log(session_id, await unlessAbsent(readLast(task, last)))
  await log.addFurtherParts(task.client)
  return log
}

/** The log's messages, without the partial messages that the task replays from its steps. */
export function entriesFor(task_id: string, { session_id, events }: Log): Entry[] {
  const others = events.filter(({ id }) => !isReplayedBy(task_id, id))
  return new Log(session_id, others).entries()
}

/** If `last` has cut the chat, its beginning is dropped up to a question. Some providers require that one comes first. */
export function fromFirstQuestion(task_id: string, entries: Entry[], last = Infinity): Entry[] {
  if (entries.filter(({ message }) => message.id !== task_id).length < last) return entries
  const first = entries.findIndex(({ message }) => message.role === 'user')
  return entries.slice(Math.max(first, 0))
}
