// A chat is a session that belongs to one user, and each answer is a task in its lane.
import { pathOf } from '../builders.js'
import type { Client } from '../client.js'
import { Conflict, HoldfastError, PreconditionFailed, unlessAbsent } from '../errors.js'
import { safeId } from '../ids.js'
import type { Page } from '../list.js'
import { read } from '../operation.js'
import { hasEnded } from '../tasks.js'
import type { Transaction } from '../transaction.js'
import type { NewTask, ScheduleFields, Session, SessionFields, Task } from '../types.js'
import { eventsOf, readTogether, type EventPage, type EventQuery } from './reads.js'
import { ChatRefused } from './requests.js'
import { idToKeep } from './titles.js'
import { parseExactly } from './values.js'

const RETENTION_MS = 60_000
// For a request that conflicts with another one of the same chat.
const MOST_ATTEMPTS = 10
const OLD_NODES = 'chats need Holdfast 0.10.0 or later on every node; upgrade the nodes first'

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

/** A chat at one revision. */
export interface Moment<Data = unknown> {
  session?: Session
  /** All that name the session, also if it does not exist. The newest is first. */
  tasks: Task[]
  /** The tasks have needed further requests, so the older ones are those of a later revision. */
  hasFurtherReads: boolean
  page?: EventPage<Data>
}

/** Repeats the work while it returns undefined, or another request changes the chat first. */
export async function untilUndisturbed<T>(work: () => Promise<T | undefined>): Promise<T> {
  let isBusy = false
  for (let attempt = 0; attempt < MOST_ATTEMPTS; attempt++) {
    isBusy = false
    try {
      const result = await work()
      if (result !== undefined) return result
    } catch (error) {
      isBusy = error instanceof Conflict && error.type === 'busy'
      const isRace = isBusy || (error instanceof Conflict && error.type === 'sequence-conflict')
      if (!isRace && !(error instanceof PreconditionFailed)) throw error
    }
  }
  // The work deals with the answers that it finds, so a lane that stays busy has another task, such as a reminder.
  if (isBusy) throw new ChatRefused(409, 'the chat is busy with another task; wait for it, or stop the chat', 'BUSY')
  throw new ChatRefused(503, 'the chat is changing too often; try again')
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
    this.#checkOwner(session)
    return session
  }

  async rename(title: string): Promise<void> {
    await untilUndisturbed(async () => {
      const session = await this.session()
      if (session === undefined) throw new ChatRefused(404, 'there is no such chat')
      return this.hf.sessions.patch(this.id, { metadata: { title } }, { if_match: session.revision })
    })
  }

  #checkOwner(session: Session | undefined): void {
    if (session && session.user_id !== this.user_id) throw new ChatRefused(403, 'the chat belongs to another user')
  }

  /** Reads the session, its tasks, and the page of events for a `query`, in one request. Integers stay exact. */
  protected async moment<Data>(query?: EventQuery): Promise<Moment<Data>> {
    const { hf, id } = this
    const filters = { session_id: id, order: 'desc', limit: 500 } as const
    const reads = [read(pathOf('sessions', id)), read('tasks', filters), ...(query ? [eventsOf(id, query)] : [])]
    const reading = readTogether<[Session | undefined, Page<Task>, EventPage<Data>?]>(hf, reads, parseExactly)
    const [session, first, page] = await reading.catch((error: unknown) => {
      if (!(error instanceof HoldfastError && error.status === 400 && error.field === '/ops/1/method')) throw error
      hf.report(new Error(OLD_NODES, { cause: error }))
      throw new ChatRefused(503, OLD_NODES)
    })
    this.#checkOwner(session)
    const tasks = first.items
    for (let cursor = first.next_cursor; cursor !== null;) {
      const further = await hf.tasks.list({ ...filters, consistency: 'linearizable' }).page(cursor)
      tasks.push(...further.items)
      cursor = further.next_cursor
    }
    return { session, tasks, hasFurtherReads: first.next_cursor !== null, page }
  }

  /** Returns when the task has ended. */
  protected async cancel(task_id: string): Promise<undefined> {
    await unlessAbsent(this.hf.tasks.cancel(task_id).then(() => this.hf.tasks.wait(task_id)))
  }

  /** The answers, which have this type, and the agent's other tasks in the chat's lane. The newest is first. */
  protected async unfinishedTasks(answer_type: string): Promise<Task[]> {
    const { session, tasks } = await this.moment()
    const agent_id = this.settings.agent_id || session?.agent_id // CopilotKit's stop names no agent.
    // Until its session exists, a chat has no owner, so only a task's own user may stop it.
    const own = tasks.filter((task) => session !== undefined || task.user_id === this.user_id)
    const isInLane = (task: Task): boolean => task.agent_id === agent_id && task.lane === this.id
    return own.filter((task) => !hasEnded(task) && (task.type === answer_type || isInLane(task)))
  }

  /** Returns when the tasks have ended. With the newest first, none of them starts in place of a cancelled one. */
  protected async cancelAll(tasks: Task[]): Promise<void> {
    for (const { id } of tasks) await unlessAbsent(this.hf.tasks.cancel(id))
    for (const { id } of tasks) await unlessAbsent(this.hf.tasks.wait(id))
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
