// A chat is a session that belongs to one user, and each answer is a task in its lane.
import type { Client } from '../client.js'
import { Conflict, PreconditionFailed, unlessAbsent } from '../errors.js'
import { safeId } from '../ids.js'
import type { Transaction } from '../transaction.js'
import type { NewTask, ScheduleFields, Session, SessionFields } from '../types.js'
import { Refusal } from './requests.js'
import { idToKeep } from './titles.js'

const RETENTION_MS = 60_000
// For a request that conflicts with another one of the same chat.
const MOST_ATTEMPTS = 10

export type ChatSessionFields = Pick<SessionFields, 'metadata' | 'state' | 'ttl_ms' | 'sliding'>
/** The handler sets the other fields itself. */
export type ChatTaskFields = Omit<
  ScheduleFields['task'],
  'agent_id' | 'type' | 'payload' | 'session_id' | 'user_id' | 'lane' | 'parallel' | 'when_busy'
>

/** The application's choices for one request. */
export interface ChatSettings {
  agent_id: string
  session(): Promise<ChatSessionFields | undefined>
  task(): Promise<ChatTaskFields | undefined>
}

/** Repeats the work while it returns undefined, or another request changes the chat first. */
export async function untilUndisturbed<T>(work: () => Promise<T | undefined>): Promise<T> {
  for (let attempt = 0; attempt < MOST_ATTEMPTS; attempt++) {
    try {
      const result = await work()
      if (result !== undefined) return result
    } catch (error) {
      const isRace = error instanceof Conflict && ['busy', 'sequence-conflict'].includes(error.type ?? '')
      if (!isRace && !(error instanceof PreconditionFailed)) throw error
    }
  }
  throw new Refusal(503, 'the chat is changing too often; try again')
}

/** One user's access to one chat. */
export class OwnedChat<Settings extends ChatSettings = ChatSettings> {
  /** Of the session. */
  readonly id: string

  constructor(
    readonly hf: Client,
    readonly chat_id: string,
    readonly user_id: string,
    readonly settings: Settings,
  ) {
    this.id = safeId(chat_id)
  }

  async session(): Promise<Session | undefined> {
    const session = await this.hf.sessions.get(this.id, { consistency: 'linearizable' })
    if (session && session.user_id !== this.user_id) throw new Refusal(403, 'the chat belongs to another user')
    return session
  }

  async rename(title: string): Promise<void> {
    await untilUndisturbed(async () => {
      const session = await this.session()
      if (session === undefined) throw new Refusal(404, 'there is no such chat')
      return this.hf.sessions.patch(this.id, { metadata: { title } }, { if_match: session.revision })
    })
  }

  /** Returns when the task has ended. */
  protected async cancel(task_id: string): Promise<undefined> {
    await unlessAbsent(this.hf.tasks.cancel(task_id).then(() => this.hf.tasks.wait(task_id)))
  }

  protected createSession(tx: Transaction, title: string | undefined, document: ChatSessionFields | undefined): void {
    const metadata = { title, chat_id: idToKeep(this.chat_id), ...document?.metadata } as SessionFields['metadata']
    const owners = { user_id: this.user_id, agent_id: this.settings.agent_id }
    tx.sessions.put(this.id, { ...document, metadata, ...owners }, { if_none_match: '*' })
  }

  /** The transaction fails while another answer is unfinished. */
  protected createTask(tx: Transaction, fields: Partial<NewTask>): void {
    const owners = { agent_id: this.settings.agent_id, session_id: this.id, user_id: this.user_id }
    tx.tasks.create({ ...fields, ...owners, when_busy: 'reject', retention_ms: fields.retention_ms ?? RETENTION_MS })
  }
}
