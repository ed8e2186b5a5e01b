// How a chat is kept in a session: a message is an event, and an answer is a task in the session's lane.
import type { FinishReason, UIMessage } from 'ai'

import type { Client } from '../client.js'
import { unlessAbsent } from '../errors.js'
import type { NewEvent, SessionEvent, Task } from '../types.js'

export const MESSAGE = 'message'
export const ANSWER = 'answer'

type Data = UIMessage & { finish_reason?: FinishReason }

/** A message, and the event that holds it. */
export interface Entry {
  seq: number
  /** That of the answer's draft. */
  event_id: string | null
  message: UIMessage
  finish_reason?: FinishReason
}

/** A chat at one moment. */
export interface ChatState {
  entries: Entry[]
  last_seq: number
  /** Of the unfinished answer. */
  task_id: string | null
}

export type TaskState = Pick<Task, 'status' | 'error'>

export interface AnswerPayload {
  body?: unknown
}

export function eventOf(message: UIMessage, finish_reason?: FinishReason): NewEvent<Data> {
  return { type: MESSAGE, data: { ...message, finish_reason } }
}

function entryOf({ seq, id, data: { finish_reason, ...message } }: SessionEvent<Data>): Entry {
  return { seq, event_id: id, message, finish_reason }
}

/** The log of a session that does not exist is empty. */
export async function readLog(hf: Client, session_id: string): Promise<Omit<ChatState, 'task_id'>> {
  const events =
    (await unlessAbsent(hf.sessions.events<Data>(session_id, { limit: 500, consistency: 'linearizable' }).toArray())) ??
    []
  return {
    entries: events.filter(({ type }) => type === MESSAGE).map(entryOf),
    last_seq: events.at(-1)?.seq ?? 0,
  }
}
