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

/** False for a task that has never started, and waits for its time, such as a reminder. It has not joined its lane. */
export const isDue = ({ waiting }: Task): boolean => waiting?.reason !== 'scheduled'

export class ChatBusy extends ChatRefused {
  constructor() {
    super(409, 'the chat is busy with another task; wait for it, or stop the chat', 'BUSY')
  }
}

/** Repeats the work while it returns undefined, another request changes the chat first, or the chat is busy. */
export async function untilUndisturbed<T>(work: (wasBusy: boolean) => Promise<T | undefined>): Promise<T> {
  let isBusy = false
  for (let attempt = 0; attempt < MOST_ATTEMPTS; attempt++) {
    try {
      const result = await work(isBusy)
      if (result !== undefined) return result
      isBusy = false
    } catch (error) {
      isBusy = error instanceof ChatBusy || (error instanceof Conflict && error.type === 'busy')
      const isRace = isBusy || (error instanceof Conflict && error.type === 'sequence-conflict')
      if (!isRace && !(error instanceof PreconditionFailed)) throw error
    }
  }
  // The work deals with the answers that it finds, so a lane that stays busy has another task, such as a reminder.
  throw isBusy ? new ChatBusy() : new ChatRefused(503, 'the chat is changing too often; try again')
}

/** One user's access to one chat. */
export class OwnedChat<Settings extends ChatSettings = ChatSettings> {
  constructor(
    readonly hf: Client,
    /** Empty if only the session's id is known. */
    readonly chat_id: string,
    readonly user_id: string,
    readonly settings: Settings,
    /** Of the session. */
    readonly id = safeId(chat_id),
  ) {}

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

  /** The answers, which have this type, and the agent's other tasks in the chat's lane, also those that are not due. */
  protected unfinishedIn({ session, tasks }: Moment, answer_type: string): Task[] {
    const agent_id = this.settings.agent_id || session?.agent_id // CopilotKit's stop names no agent.
    // Until its session exists, a chat has no owner, so only a task's own user may stop it.
    const own = tasks.filter((task) => session !== undefined || task.user_id === this.user_id)
    const isInLane = (task: Task): boolean => task.agent_id === agent_id && task.lane === this.id
    return own.filter((task) => !hasEnded(task) && (task.type === answer_type || isInLane(task)))
  }

  /** The tasks that keep the chat busy. The newest is first. */
  protected async dueTasks(answer_type: string): Promise<Task[]> {
    return this.unfinishedIn(await this.moment(), answer_type).filter(isDue)
  }

  /** Returns when the tasks have ended. With the newest first, none of them starts in place of a cancelled one. */
  protected async cancelAll(tasks: { id: string }[]): Promise<undefined> {
    for (const { id } of tasks) await unlessAbsent(this.hf.tasks.cancel(id))
    for (const { id } of tasks) await unlessAbsent(this.hf.tasks.wait(id))
  }

  /** Cancels the unfinished tasks, runs `beforeDeletion`, and deletes the session. False if there is none. */
  protected deleteSession(answer_type: string, beforeDeletion?: () => Promise<void>): Promise<boolean> {
    return untilUndisturbed(async () => {
      const moment = await this.moment()
      if (moment.session === undefined) return false
      const tasks = this.unfinishedIn(moment, answer_type)
      if (tasks.length > 0) return this.cancelAll(tasks)
      await beforeDeletion?.()
      return this.hf.sessions.delete(this.id, { if_match: moment.session.revision })
    })
  }

  protected createSession(tx: Transaction, title: string | undefined, document: ChatSessionFields | undefined): void {
    const metadata = { title, chat_id: idToKeep(this.chat_id), ...document?.metadata } as SessionFields['metadata']
    const owners = { user_id: this.user_id, agent_id: this.settings.agent_id }
    tx.sessions.put(this.id, { ...document, metadata, ...owners }, { if_none_match: '*' })
  }

  /** The transaction fails while the lane has an unfinished task, unless none of the `unfinished` ones is due. */
  protected createTask(tx: Transaction, fields: Partial<NewTask>, unfinished: Task[]): number {
    const owners = { agent_id: this.settings.agent_id, session_id: this.id, user_id: this.user_id }
    const when_busy = unfinished.length === 0 || unfinished.some(isDue) ? 'reject' : 'queue'
    return tx.tasks.create({ ...fields, ...owners, when_busy, retention_ms: fields.retention_ms ?? RETENTION_MS })
  }
}
