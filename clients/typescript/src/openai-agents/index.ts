// The session for the OpenAI Agents SDK.
import type { AgentInputItem, Session } from '@openai/agents-core'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { InvalidArgument } from '../errors.js'
import { safeId } from '../ids.js'
import type { RunningTask } from '../run.js'
import { Deferred } from './deferred.js'
import { Log, type History } from './log.js'
import { Replacement, type HistoryTransactionArgs } from './replacement.js'
import { Rounds } from './rounds.js'
import { runInRounds, type AgentRunConfig, type AgentRunOptions } from './run.js'

export type { AgentRunConfig, AgentRunOptions, HistoryTransactionArgs }

/** They apply when the first items create the session. */
export interface HoldfastSessionOptions {
  /** The user whose erasure deletes the session. A session that belongs to another user is refused. */
  user_id?: string | null
  /** The session expires this long after its last change. */
  ttl_ms?: number | null
}

export interface HoldfastRunOptions extends HoldfastSessionOptions {
  /**
   * The runner's `config`, or `{}` for the SDK's function `run()`. It is required, because the options of a run would
   * silently take the place of the runner's input filter.
   */
  runConfig: AgentRunConfig
}

const OPTIONS = { user_id: is.orNull(is.label), ttl_ms: is.orNull(is.milliseconds) }
const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null
const checkOptions = is.object(OPTIONS)
const checkRunOptions = is.object({ ...OPTIONS, runConfig: is.rule(isObject, "a runner's config") }, ['runConfig'])
const checkInput = is.rule(
  (value) => typeof value === 'string' || Array.isArray(value) || (isObject(value) && 'approve' in value),
  'a string, a list of items, or a RunState',
)
const checkItems = is.listOf(is.jsonObject, Infinity, 0)
const checkAppend = is.object({ type: is.text, items: checkItems }, ['items'])
const checkReplace = is.object(
  {
    type: is.rule((type) => type === 'replace_suffix', 'append_items or replace_suffix'),
    expectedSuffix: checkItems,
    replacement: checkItems,
  },
  ['type', 'expectedSuffix', 'replacement'],
)
const checkTransaction = is.object(
  {
    operationId: is.rule((id) => typeof id === 'string' && id.trim() !== '', 'a string that is not blank'),
    transaction: (value, name) => (Object(value).type === 'append_items' ? checkAppend : checkReplace)(value, name),
  },
  ['operationId', 'transaction'],
)
const checkLimit = is.rule((value) => Number.isInteger(value) || value === Infinity, 'a whole number')

const sessionsOfTasks = new WeakMap<RunningTask<unknown>, HoldfastSession>()

/** Keeps a conversation as a session with one event for each item: `run(agent, text, { session })`. */
export class HoldfastSession implements Session {
  readonly #id: string
  #session_id: string
  #history: History

  /** The id is any string. */
  constructor(hf: Client, id: string, options: HoldfastSessionOptions = {}) {
    is.client(hf, 'hf')
    checkOptions(options, 'options')
    this.#id = id
    this.#session_id = safeId(id)
    this.#history = new Log(hf, this.#session_id, { ...options })
  }

  /** The task's session. Changes are stored when the task completes, so a further attempt does not add them again. */
  static of(task: RunningTask<unknown>, options: HoldfastSessionOptions = {}): HoldfastSession {
    is.runningTask(task, 'task')
    const { client, session_id, user_id } = task
    if (session_id === null) throw new InvalidArgument('task.session_id', 'is null: create the task with a session_id')
    let session = sessionsOfTasks.get(task)
    if (session === undefined) {
      session = new HoldfastSession(client, session_id, options)
      session.#session_id = session_id // It has already passed safeId().
      session.#history = new Deferred(
        task,
        new Log(client, session_id, { ...options, user_id: options.user_id ?? user_id }),
      )
      sessionsOfTasks.set(task, session)
    }
    return session
  }

  /**
   * Calls `runAgent` with the arguments for the SDK's `run()`, which uses the task's session. Each finished round of
   * tools is stored, and a further attempt continues after it, with `isContinued`. The task waits through an outage of
   * the model.
   */
  static async run<Input extends string | object, Result>(
    task: RunningTask<unknown>,
    input: Input,
    runAgent: (input: Input | AgentInputItem[], options: AgentRunOptions, isContinued: boolean) => Promise<Result>,
    options: HoldfastRunOptions,
  ): Promise<Result> {
    checkInput(input, 'input')
    is.callback(runAgent, 'runAgent')
    checkRunOptions(options, 'options')
    const { runConfig, ...fields } = options
    const session = HoldfastSession.of(task, fields)
    return runInRounds({
      task,
      session,
      history: session.#history as Deferred,
      rounds: new Rounds(task, fields.user_id ?? task.user_id ?? undefined),
      config: runConfig,
      input,
      runAgent: (input, ...more) => runAgent(input as Input, ...more),
    })
  }

  /** The id in Holdfast: for tasks, and to follow the session. */
  get session_id(): string {
    return this.#session_id
  }

  async getSessionId(): Promise<string> {
    return this.#id
  }

  /** All items, or the last `limit`; the oldest first. */
  async getItems(limit: number = Infinity): Promise<AgentInputItem[]> {
    checkLimit(limit, 'limit')
    return limit <= 0 ? [] : this.#history.read(limit)
  }

  /** Adds all items or none. */
  async addItems(items: AgentInputItem[]): Promise<void> {
    checkItems(items, 'items')
    await this.#history.add(items)
  }

  async popItem(): Promise<AgentInputItem | undefined> {
    return this.#history.pop()
  }

  async clearSession(): Promise<void> {
    await this.#history.replace([])
  }

  /** Replaces all items in one step. */
  async replaceHistoryWithCompaction(items: AgentInputItem[]): Promise<void> {
    checkItems(items, 'items')
    await this.#history.replace(items)
  }

  /** Appends items or replaces the last ones, once for each operation's id. */
  async applyHistoryTransaction(args: HistoryTransactionArgs): Promise<void> {
    checkTransaction(args, 'args')
    await this.#history.replaceSuffix(new Replacement(args))
  }
}
