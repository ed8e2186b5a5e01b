// What the route does with a chat in the cluster.
import { safeValidateUIMessages, type UIMessage } from 'ai'

import type { Client } from '../client.js'
import { Conflict, PreconditionFailed, unlessAbsent } from '../errors.js'
import { hasEnded } from '../tasks.js'
import type { Session } from '../types.js'
import { ANSWER, eventOf, readLog, type ChatState, type Entry, type TaskState } from './log.js'
import { isSame, withToolResults } from './messages.js'

const RETENTION_MS = 60_000
// For a request that conflicts with another one of the same chat.
const MOST_ATTEMPTS = 5

export class Refusal extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message)
  }
}

export interface Sending {
  messages: UIMessage[]
  trigger: string
  body?: unknown
}

/** The messages that the log is to have. The page may not have seen all of them, and cannot write the assistant's. */
function messagesAfter(entries: Entry[], { messages, trigger }: Sending): UIMessage[] {
  const sent = new Map(messages.map((message) => [message.id, message]))
  const stored = entries.map(({ message }) => withToolResults(message, sent.get(message.id)))
  const ids = new Set(stored.map(({ id }) => id))
  const last = messages.at(-1) as UIMessage
  const index = stored.findIndex(({ id }) => id === last.id)
  const isAtEnd = index === stored.length - 1 || trigger === 'regenerate-message'

  if (last.role === 'user' && index < 0) {
    return [...stored, ...messages.slice(messages.findLastIndex(({ id, role }) => ids.has(id) || role !== 'user') + 1)]
  }
  if (last.role === stored[index]?.role && last.role === 'user') return [...stored.slice(0, index), last]
  if (last.role === stored[index]?.role && isAtEnd) return stored.slice(0, index + 1)
  throw new Refusal(409, 'the chat has changed: its last message is different')
}

/** One user's access to one chat. */
export class Chat {
  constructor(
    readonly hf: Client,
    readonly id: string,
    readonly user_id: string,
  ) {}

  async session(): Promise<Session | undefined> {
    const session = await this.hf.sessions.get(this.id, { consistency: 'linearizable' })
    if (session && session.user_id !== this.user_id) throw new Refusal(403, 'the chat belongs to another user')
    return session
  }

  async unfinishedTask(): Promise<string | null> {
    for await (const task of this.hf.tasks.list({ session_id: this.id, consistency: 'linearizable' })) {
      if (task.type === ANSWER && !hasEnded(task)) return task.id
    }
    return null
  }

  /** Reads again if the log changes meanwhile, or an answer could be missing from both the tasks and the log. */
  async load(): Promise<ChatState> {
    let before = await this.session()
    for (let attempt = 0; attempt < MOST_ATTEMPTS; attempt++) {
      if (before === undefined) return { entries: [], last_seq: 0, task_id: null }
      const [task_id, log] = await Promise.all([this.unfinishedTask(), readLog(this.hf, this.id)])
      const after = await this.session()
      if (after?.last_seq === before.last_seq) return { ...log, task_id }
      before = after
    }
    throw new Refusal(503, 'the chat changes too often to be read')
  }

  /** Null if the chat has no such task, or no longer. */
  async task(task_id: string): Promise<TaskState | null> {
    const task = (await this.session()) && (await this.hf.tasks.get(task_id, { consistency: 'linearizable' }))
    return task?.session_id === this.id && task.type === ANSWER ? { status: task.status, error: task.error } : null
  }

  /** Returns when the half answer is in the log. */
  async stop(task_id: string): Promise<void> {
    const task = await this.task(task_id)
    if (task === null || hasEnded(task)) return
    await unlessAbsent(this.hf.tasks.cancel(task_id).then(() => this.hf.tasks.wait(task_id)))
  }

  async send(agent_id: string, sending: Sending): Promise<ChatState> {
    const fresh = sending.messages.slice(sending.messages.findLastIndex(({ role }) => role !== 'user') + 1)
    if (fresh.length > 0) await validate(fresh) // Before it stops an answer.
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#sendOnce(agent_id, sending)
      } catch (error) {
        const isRace = error instanceof Conflict && ['busy', 'sequence-conflict'].includes(error.type ?? '')
        if (attempt === MOST_ATTEMPTS || !(isRace || error instanceof PreconditionFailed)) throw error
      }
    }
  }

  async #sendOnce(agent_id: string, sending: Sending): Promise<ChatState> {
    const { hf, id, user_id } = this
    const session = await this.session()
    const unfinished = session && (await this.unfinishedTask())
    if (unfinished) await this.stop(unfinished)
    const { entries, last_seq } = session ? await readLog(hf, id) : { entries: [], last_seq: 0 }
    const messages = messagesAfter(entries, sending)
    let kept = 0
    while (kept < entries.length && isSame(messages[kept], entries[kept]?.message)) kept++
    const added = messages.slice(kept)
    const after_seq = (entries[kept]?.seq ?? last_seq + 1) - 1
    const changed = added.filter(({ parts }) => parts.length > 0)
    if (changed.length > 0) await validate(changed)

    const task_id = hf.newId()
    const { results } = await hf.transaction((tx) => {
      if (session) tx.sessions.rewind(id, after_seq, { expected_seq: last_seq, if_match: session.revision })
      else tx.sessions.put(id, { user_id, agent_id }, { if_none_match: '*' })
      if (added.length > 0)
        tx.sessions.append(
          id,
          added.map((message) => eventOf(message)),
        )
      const task = { id: task_id, agent_id, type: ANSWER, session_id: id, user_id, payload: { body: sending.body } }
      tx.tasks.create({ ...task, when_busy: 'reject', retention_ms: RETENTION_MS })
    })
    return { entries: [], last_seq: (results.at(-2)?.body as { last_seq: number }).last_seq, task_id }
  }
}

async function validate(messages: UIMessage[]): Promise<void> {
  const { success } = await safeValidateUIMessages({ messages })
  if (!success) throw new Refusal(400, 'a message has no parts, or one that the AI SDK does not accept')
}
