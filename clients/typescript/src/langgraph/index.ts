// The checkpointer and the store for LangGraph.
import type { RunnableConfig } from '@langchain/core/runnables'
import {
  BaseCheckpointSaver,
  type ChannelVersions,
  type Checkpoint,
  type CheckpointListOptions,
  type CheckpointMetadata,
  type CheckpointTuple,
  type DeltaChannelHistory,
  type PendingWrite,
  type SerializerProtocol,
} from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { HoldfastError, InvalidArgument } from '../errors.js'
import type { RunningTask } from '../run.js'
import { Cache } from './cache.js'
import { attemptOf, hasThread, placeOf, threadOf, userOf } from './config.js'
import { CLOCKS, ThreadKeys, threadPrefixesOf, type ThreadRecord } from './layout.js'
import { Limiter } from './limiter.js'
import { followSession, isForeign, transfer } from './owners.js'
import { prepare } from './prepare.js'
import { Reader, type CheckpointRow } from './reader.js'
import { CURRENT, only, readRanges } from './requests.js'
import { select } from './select.js'
import { Writer } from './writer.js'

export { HoldfastStore, type HoldfastStoreOptions } from './store.js'
export type { HoldfastIndexConfig } from './store-index.js'

/** `list` reads the values of this many checkpoints at a time. */
const LOADED_TOGETHER = 6
/** For one thread. A step with thousands of nodes would otherwise open as many connections, and miss its deadlines. */
const MOST_REQUESTS = 16

export interface HoldfastSaverOptions {
  /** Replaces LangGraph's serializer. */
  serde?: SerializerProtocol
  /** Of how many channels the saver remembers the last value's length and digest; 10 000 by default. */
  cache_size?: number
}

export interface Thread {
  thread_id: string
  user_id: string | null
  /** When its last checkpoint was written. */
  updated_at: string
}

/** Naming LangGraph's lists here keeps them from being inferred as read-only. */
export type RunConfig = RunnableConfig & {
  [List in 'streamMode' | 'interruptBefore' | 'interruptAfter' | 'outputKeys']?: string | string[]
}

/** A `Command` gets the names of the graph's nodes only as a direct argument of `invoke`, so no graph would take it. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type Prepared<Input> = Input extends { lg_name: 'Command' } ? any : Input | null

const checkOptions = is.object({
  serde: is.rule((value) => typeof Object(value).dumpsTyped === 'function', 'a serializer of LangGraph'),
  cache_size: is.integer(1),
})

/** Keeps the threads of LangGraph as items below `lg-js/`: `graph.compile({ checkpointer: new HoldfastSaver(hf) })`. */
export class HoldfastSaver extends BaseCheckpointSaver {
  readonly #hf: Client
  readonly #limiter = new Limiter(MOST_REQUESTS)
  readonly #cache: Cache
  readonly #writer: Writer

  constructor(hf: Client, options: HoldfastSaverOptions = {}) {
    is.client(hf, 'hf')
    checkOptions(options, 'options')
    super(options.serde)
    this.#hf = hf
    this.#cache = new Cache(options.cache_size ?? 10_000)
    this.#writer = new Writer(hf, this.#limiter, this.serde, options.serde === undefined, this.#cache)
  }

  /**
   * The arguments for `invoke` or `stream` in a task's handler. The run writes with the task's epoch, and a further
   * attempt continues it instead of adding the input again. A closing worker stops it between two steps.
   */
  async prepare<Input, const Config extends RunConfig>(
    task: RunningTask<unknown>,
    input: Input,
    config: Config,
  ): Promise<[Prepared<Input>, Config]> {
    is.runningTask(task, 'task')
    if (task.client.namespace !== this.#hf.namespace) {
      throw new InvalidArgument('task', `must be in the saver's namespace, ${this.#hf.namespace}`)
    }
    const { keys } = placeOf(config ?? {})
    const user_id = userOf(config, task.user_id) ?? (await followSession(task, keys))
    const prepared = await prepare(this.#reader(keys, user_id), task, input, config)
    return prepared as [Prepared<Input>, Config]
  }

  async getTuple(config: RunnableConfig): Promise<CheckpointTuple | undefined> {
    if (!hasThread(config)) return undefined
    return this.#limiter.run(placeOf(config).keys.entry, () => this.#load(config))
  }

  /** Thread by thread and namespace by namespace, the newest checkpoint first. */
  async *list(config: RunnableConfig, options: CheckpointListOptions = {}): AsyncGenerator<CheckpointTuple> {
    let left = options.limit ?? Infinity
    if (left <= 0) return
    for await (const reader of this.#readersOf(config)) {
      const rows = select(reader, config, options)
      for (let isLast = false; !isLast;) {
        const batch: CheckpointRow[] = []
        while (!isLast && batch.length < Math.min(left, LOADED_TOGETHER)) {
          const { done, value } = await rows.next()
          if (done) isLast = true
          else batch.push(value)
        }
        for await (const { tuple } of reader.load(batch)) {
          yield tuple
          if (--left <= 0) return
        }
      }
    }
  }

  put(
    config: RunnableConfig,
    checkpoint: Checkpoint,
    metadata: CheckpointMetadata,
    newVersions: ChannelVersions,
  ): Promise<RunnableConfig> {
    return this.#writer.put(config, checkpoint, metadata, newVersions)
  }

  putWrites(config: RunnableConfig, writes: PendingWrite[], taskId: string, taskPath = ''): Promise<void> {
    const write = this.#writer.putWrites(config, writes, taskId, taskPath)
    return attemptOf(config)?.nodes.store(taskId, write) ?? write
  }

  override async getDeltaChannelHistory(options: {
    config: RunnableConfig
    channels: string[]
  }): Promise<Record<string, DeltaChannelHistory>> {
    const { keys, ns, id } = placeOf(options.config)
    const reader = this.#reader(keys, userOf(options.config))
    return this.#limiter.run(keys.entry, () => reader.deltaHistory(ns, id, options.channels))
  }

  /** The random fraction keeps two branches of a thread from giving different values the same version. */
  override getNextVersion(current: number | undefined): number {
    if (current !== undefined && typeof current !== 'number') throw new InvalidArgument('version', 'must be a number')
    return Math.floor(current ?? 0) + 1 + Math.random() / 2
  }

  /** It can be repeated if it fails. The thread must not run meanwhile. */
  async deleteThread(threadId: string): Promise<void> {
    const keys = threadOf(threadId, 'threadId')
    await this.#hf.items.deletePrefix(keys.checkpoints())
    await this.#hf.items.deletePrefix(keys.all)
    await this.#hf.items.delete(keys.entry)
    this.#cache.users.set(keys.entry, null)
  }

  /** Gives the thread to another user. It can be repeated if it fails. The thread must not run meanwhile. */
  async transferThread(threadId: string, user_id: string): Promise<void> {
    const keys = threadOf(threadId, 'threadId')
    is.label(user_id, 'user_id')
    await transfer(this.#hf, keys, user_id)
    this.#cache.users.set(keys.entry, undefined)
  }

  /** The threads whose ids begin with the prefix, read page by page. */
  async *threads(prefix = ''): AsyncGenerator<Thread, void> {
    is.anyText(prefix, 'prefix')
    for (const start of threadPrefixesOf(prefix)) {
      for await (const row of this.#hf.items.list({ prefix: start, values: true, limit: 500, ...CURRENT })) {
        const { thread_id } = row.value as ThreadRecord
        if (thread_id.startsWith(prefix)) yield { thread_id, user_id: row.user_id, updated_at: row.updated_at }
      }
    }
  }

  /** Deletes the threads that got no checkpoint in this time, and returns their number. */
  async deleteIdle(idle_ms: number, options: { signal?: AbortSignal } = {}): Promise<number> {
    is.limit_ms(idle_ms, 'idle_ms')
    is.object({ signal: is.signal })(options, 'options')
    const limit = (await this.#clusterTime()) - idle_ms
    let deleted = 0
    for await (const { thread_id, updated_at } of this.threads()) {
      options.signal?.throwIfAborted()
      if (Date.parse(updated_at) > limit) continue
      // The thread may have run since its page was read.
      const keys = new ThreadKeys(thread_id)
      const [entry] = await this.#reader(keys).read(only(keys.entry))
      if (entry?.updated_at !== updated_at) continue
      await this.deleteThread(thread_id)
      deleted++
    }
    return deleted
  }

  /** A time that the cluster has reached. This machine's clock may be wrong. */
  async #clusterTime(): Promise<number> {
    const key = CLOCKS + this.#hf.newId()
    try {
      await this.#hf.items.put(key, 0, { ttl_ms: 600_000 })
      const [rows] = await readRanges(this.#hf, [only(key)])
      await this.#hf.items.delete(key)
      if (rows?.[0]) return Date.parse(rows[0].updated_at)
    } catch (error) {
      if (!(error instanceof HoldfastError && ['quota-exceeded', 'storage-full'].includes(error.type ?? '')))
        throw error
    }
    let newest = 0 // Deleting must still work when there is no room.
    for await (const { updated_at } of this.threads()) newest = Math.max(newest, Date.parse(updated_at))
    return newest
  }

  /** For the config's thread, or else for all threads that the config's user may read. */
  async *#readersOf(config: RunnableConfig): AsyncGenerator<Reader, void> {
    const user_id = userOf(config)
    if (hasThread(config)) {
      const reader = this.#reader(placeOf(config).keys, user_id)
      if (user_id !== undefined) await reader.readOwn([])
      yield reader
      return
    }
    for await (const thread of this.threads()) {
      if (!isForeign(thread.user_id, user_id)) yield this.#reader(new ThreadKeys(thread.thread_id), user_id)
    }
  }

  async #load(config: RunnableConfig): Promise<CheckpointTuple | undefined> {
    const [{ keys, ns, id }, attempt] = [placeOf(config), attemptOf(config)]
    const loaded = await this.#reader(keys, userOf(config)).loadAt(ns, id, this.#cache)
    if (loaded === undefined || attempt === undefined) return loaded?.tuple
    const { row, tuple, writes } = loaded
    tuple.pendingWrites = attempt.rewind(writes, tuple.pendingWrites ?? [])
    if (row.value.writer === attempt.writer && tuple.checkpoint.id !== attempt.base) attempt.breakpoints.rearm(tuple)
    if (ns === '') await attempt.response.restore(tuple)
    return tuple
  }

  #reader(keys: ThreadKeys, user_id?: string): Reader {
    return new Reader(this.#hf, this.serde, keys, user_id)
  }
}
