// Serves pages that run the transport of the first release. It sends all messages, and does not say what it has seen.
import type { UIMessage } from 'ai'

import type { Chat } from './chat.js'
import type { ChatState, TaskState } from './log.js'
import { StalePage, type Sending } from './plan.js'

type Marked = UIMessage & { holdfast_seen_id?: string }

/** That transport reloads the messages only after an answer, so a conflict is reported as a task that has failed. */
export const CONFLICT_TASK_ID = 'stale-page'
export const CONFLICT_TASK = {
  status: 'failed',
  error: { type: 'stale-page', message: 'the chat may have changed in another tab: reload this page, and try again' },
} as TaskState

/** The page sends its first message back with each request, so that message can carry the id of the last one. */
export async function loadMarked(chat: Chat): Promise<ChatState> {
  const state = await chat.load()
  const [first, ...others] = state.entries
  if (!first || !others.some(({ message }) => message.role === 'user')) return state
  const message: Marked = { ...first.message, holdfast_seen_id: others.at(-1)?.message.id }
  return { ...state, entries: [{ ...first, message }, ...others] }
}

export async function sendMarked(chat: Chat, sending: Sending): Promise<ChatState> {
  const [{ holdfast_seen_id: seen_id, ...first }, ...others] = sending.messages as [Marked, ...UIMessage[]]
  try {
    return { ...(await chat.send({ ...sending, messages: [first, ...others] }, { seen_id })), entries: [] }
  } catch (error) {
    if (!(error instanceof StalePage)) throw error
    return { entries: [], last_seq: (await chat.session())?.last_seq ?? 0, task_id: CONFLICT_TASK_ID }
  }
}
