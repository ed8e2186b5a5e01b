import * as is from './arguments.js'
import {
  SESSION_CONDITIONS,
  alone as build,
  pathOf,
  sessionFields,
  type AppendOptions,
  type CutOptions,
} from './builders.js'
import { bodyOf, call } from './call.js'
import type { Scope } from './cluster.js'
import { Draft, type DraftOptions } from './draft.js'
import { unlessAbsent } from './errors.js'
import { followSession, type FollowOptions, type SessionFrame } from './follow.js'
import { Histories } from './histories.js'
import { LIST, List, type ListOptions } from './list.js'
import { repeatable, write } from './operation.js'
import type {
  Append,
  CallOptions,
  NewEvent,
  ReadOptions,
  Session,
  SessionConditions,
  SessionEvent,
  SessionFields,
  SessionId,
  SessionPatch,
  SessionRow,
  SessionStatus,
  Trim,
  WriteOptions,
} from './types.js'
import { View, type ViewOptions } from './view.js'

export interface SessionFilters extends ListOptions {
  agent_id?: string
  user_id?: string
  status?: SessionStatus
  sort?: 'created' | 'updated'
}

export interface EventFilters extends ListOptions {
  after_seq?: number
  before_seq?: number
}

const checkFilters = is.filters({
  agent_id: is.label,
  user_id: is.label,
  status: is.oneOf('active', 'paused', 'closed'),
  sort: is.oneOf('created', 'updated'),
  ...LIST,
})
const checkEventFilters = is.object({ after_seq: is.integer(), before_seq: is.integer(), ...LIST })
const checkTouch = is.object({ ttl_ms: is.milliseconds, ...SESSION_CONDITIONS, ...is.CALL })

/** Conversations: each is a document and a log of events. */
export class Sessions {
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** The server chooses the id. */
  async create(fields: SessionFields = {}, options: WriteOptions = {}): Promise<SessionRow> {
    sessionFields(fields, 'fields')
    is.object(is.WRITE)(options, 'options')
    return bodyOf(this.#scope, write('POST', 'sessions', fields), options)
  }

  /** Creates the session, or replaces its document. The log stays, and so does the owner unless `user_id` is null. */
  async put(
    id: SessionId,
    fields: SessionFields = {},
    options: SessionConditions & WriteOptions = {},
  ): Promise<SessionRow> {
    return bodyOf(this.#scope, build.writeSession('PUT', id, fields, options), options)
  }

  /** Undefined if the session does not exist, or was deleted. */
  async get<State = Record<string, unknown>>(
    id: SessionId,
    options: ReadOptions = {},
  ): Promise<Session<State> | undefined> {
    return unlessAbsent(bodyOf(this.#scope, build.get(pathOf('sessions', id), options), options))
  }

  /** Applies a JSON merge patch. */
  async patch(
    id: SessionId,
    fields: SessionPatch,
    options: SessionConditions & WriteOptions = {},
  ): Promise<SessionRow> {
    return bodyOf(this.#scope, build.writeSession('PATCH', id, fields, options), options)
  }

  /** False if there was no such session. Its id cannot be used for a day. */
  async delete(id: SessionId, options: SessionConditions & WriteOptions = {}): Promise<boolean> {
    return (await unlessAbsent(call(this.#scope, build.deleteSession(id, options), options))) !== undefined
  }

  /** Restarts the time until the session expires. */
  async touch(id: SessionId, options: { ttl_ms?: number } & SessionConditions & CallOptions = {}): Promise<void> {
    checkTouch(options, 'options')
    const operation = write('POST', `${pathOf('sessions', id)}/touch`, { ttl_ms: options.ttl_ms }, options)
    await call(this.#scope, repeatable(operation), options)
  }

  /** The newest first, without their state. */
  list(options: SessionFilters = {}): List<SessionRow> {
    checkFilters(options, 'options')
    return new List(this.#scope, 'sessions', options)
  }

  /** Appends all events or none. With `create`, the session need not exist. */
  async append(
    id: SessionId,
    events: readonly NewEvent[],
    options: AppendOptions & WriteOptions = {},
  ): Promise<Append> {
    return bodyOf(this.#scope, build.append(id, events, options), options)
  }

  /** The log, the oldest event first. Reading it throws `NotFound` if the session does not exist. */
  events<Data = unknown>(id: SessionId, options: EventFilters = {}): List<SessionEvent<Data>, { last_seq: number }> {
    checkEventFilters(options, 'options')
    return new List(this.#scope, `${pathOf('sessions', id)}/events`, options, undefined, undefined, Histories.read)
  }

  /** Removes the events after this number. */
  async rewind(id: SessionId, after_seq: number, options: CutOptions & WriteOptions = {}): Promise<Trim> {
    return bodyOf(this.#scope, build.cut(id, 'after_seq', after_seq, options), options)
  }

  /** Removes the events before this number. */
  async trim(id: SessionId, before_seq: number, options: CutOptions & WriteOptions = {}): Promise<Trim> {
    return bodyOf(this.#scope, build.cut(id, 'before_seq', before_seq, options), options)
  }

  /** Yields what happens in the session, across failovers, until the loop is left or the signal aborts. */
  follow<Data = unknown, Part = unknown>(
    id: SessionId,
    options: FollowOptions = {},
  ): AsyncGenerator<SessionFrame<Data, Part>, void> {
    return followSession(this.#scope.cluster, pathOf('sessions', id), options)
  }

  /** The session's events, drafts and tasks, kept up to date while somebody subscribes. */
  view<Data = unknown, Part = unknown>(id: SessionId, options: ViewOptions = {}): View<Data, Part> {
    return new View(this.#scope.cluster, pathOf('sessions', id), options)
  }

  /** Shows the parts of an event while it is written. A handler uses `task.draft()`. */
  draft<Part = unknown>(id: SessionId, options: DraftOptions = {}): Draft<Part> {
    return new Draft(this.#scope, pathOf('sessions', id), options)
  }
}
