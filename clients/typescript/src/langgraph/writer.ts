// Turns checkpoints and pending writes into items.
import type { RunnableConfig } from '@langchain/core/runnables'
import {
  ERROR,
  RESUME,
  WRITES_IDX_MAP,
  type ChannelVersions,
  type Checkpoint,
  type CheckpointMetadata,
  type PendingWrite,
  type SerializerProtocol,
} from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { concat } from '../encoding.js'
import { InvalidArgument, PreconditionFailed } from '../errors.js'
import { UNSEEN } from './breakpoints.js'
import type { Cache } from './cache.js'
import { commitShared } from './commits.js'
import { attemptOf, placeOf, userOf } from './config.js'
import { segmentOf, type CheckpointRecord, type ThreadKeys, type Value, type WritesRecord } from './layout.js'
import type { Limiter } from './limiter.js'
import { withoutUndefinedInMessages } from './messages.js'
import { checkOwner, isForeign, readOwner } from './owners.js'
import { SMALL_RECORD, SMALL_VALUE, cut, type Chained } from './pieces.js'
import { UNLESS_THERE, writeAll, type Write } from './requests.js'

export class Writer {
  constructor(
    private readonly hf: Client,
    private readonly limiter: Limiter,
    private readonly serde: SerializerProtocol,
    private readonly isJsonPlus: boolean,
    private readonly cache: Cache,
  ) {}

  async put(
    config: RunnableConfig,
    checkpoint: Checkpoint,
    metadata: CheckpointMetadata,
    newVersions: ChannelVersions,
  ): Promise<RunnableConfig> {
    const { keys, ns, id: parent_id } = placeOf(config)
    if (typeof checkpoint.id !== 'string' || segmentOf(checkpoint.id) !== checkpoint.id) {
      throw new InvalidArgument('checkpoint.id', 'must be a short id, such as a UUID, because it orders the keys')
    }
    const { channel_values, ...rest } = checkpoint
    rest.channel_versions = { ...rest.channel_versions }
    delete rest.channel_versions[UNSEEN] // With it, no approval would pass a breakpoint.
    const attempt = attemptOf(config)
    const channels = Object.keys(channel_values)
      .filter((channel) => Object.hasOwn(checkpoint.channel_versions, channel))
      .map((channel): [string, string] => [channel, String(checkpoint.channel_versions[channel])])
    // All is serialized before anything is awaited, because the graph goes on meanwhile.
    const [body, meta, changed] = await Promise.all([
      this.serde.dumpsTyped(rest),
      this.serde.dumpsTyped(attempt === undefined ? metadata : { ...metadata, holdfast_task_id: attempt.task_id }),
      Promise.all(
        channels
          .filter(([channel]) => Object.hasOwn(newVersions, channel))
          .map(async ([channel, version]) => ({ channel, version, dump: await this.#dump(channel_values[channel]) })),
      ),
    ])

    const write = async (mayContinue: boolean): Promise<void> => {
      const writes: Write[] = [{ key: keys.entry, value: { thread_id: keys.thread_id } }]
      const store = async ([type, data]: [string, Uint8Array], small: number, before?: Chained) => {
        const stored = await cut(this.hf, keys, data, small, before)
        for (const piece of stored.writes) writes.push(piece)
        return { value: { type, ...stored.bytes } as Value, chained: stored.chained }
      }
      const written = new Map<string, Chained | undefined>()
      for (const { channel, version, dump } of changed) {
        const values = keys.values(ns, channel)
        const before = mayContinue ? this.cache.lastValue(values) : undefined
        const { value, chained } = await store(dump, SMALL_VALUE, before)
        writes.push({ key: keys.value(ns, channel, version), value })
        written.set(values, chained)
      }
      const record: CheckpointRecord = {
        checkpoint_ns: ns,
        parent_id: parent_id === '' ? null : parent_id,
        channels,
        checkpoint: (await store(body, SMALL_RECORD)).value,
        metadata: (await store(meta, SMALL_RECORD)).value,
        writer: attempt?.writer,
      }
      await this.#write(config, keys, writes, [{ key: keys.checkpoint(ns, checkpoint.id), value: record }])
      for (const [values, chained] of written) this.cache.noteWritten(values, chained)
      this.cache.parts.set(keys.checkpoints(ns), keys.parts(ns, checkpoint.id, channels))
    }
    await write(true).catch((error: unknown) => {
      // A chain was deleted, or another branch of the thread has continued it.
      if (error instanceof PreconditionFailed) return write(false)
      throw error
    })
    return { configurable: { thread_id: keys.thread_id, checkpoint_ns: ns, checkpoint_id: checkpoint.id } }
  }

  async putWrites(config: RunnableConfig, writes: PendingWrite[], taskId: string, taskPath: string): Promise<void> {
    const { keys, ns, id } = placeOf(config)
    if (id === '') throw new InvalidArgument('config.configurable.checkpoint_id', 'is missing')
    is.anyText(taskId, 'taskId')
    if (writes.length === 0) return
    const dumps = await Promise.all(
      writes.map(async ([channel, value], i) => {
        const index = Object.hasOwn(WRITES_IDX_MAP, channel) ? (WRITES_IDX_MAP[channel] as number) : i
        const [type, data] = await this.serde.dumpsTyped(value)
        return { index, channel, type, data }
      }),
    )
    // LangGraph takes a task with any ordinary write for finished, so these are one item. An error, an interrupt and
    // the other special writes each replace the one before.
    const ordinary = dumps.filter(({ index }) => index >= 0)
    const special = new Map(dumps.filter(({ index }) => index < 0).map((dump) => [dump.channel, [dump]]))
    const attempt = attemptOf(config)
    // The next attempt brings the answer again. With a stored one, it would count twice.
    if (attempt !== undefined && special.has(ERROR) && ordinary.length === 0) special.delete(RESUME)
    const first: Write[] = [{ key: keys.entry, value: { thread_id: keys.thread_id }, conditions: UNLESS_THERE }]
    if (attempt !== undefined && ns === '') first.push(...attempt.markInterrupts(writes))
    const last: Write[] = []
    for (const group of [ordinary, ...special.values()]) {
      const [from, to] = [group[0], group.at(-1)]
      if (from === undefined || to === undefined) continue
      const stored = await cut(this.hf, keys, concat(group.map(({ data }) => data)), SMALL_RECORD)
      const value: WritesRecord = {
        task_id: taskId,
        task_path: taskPath,
        writes: group.map(({ index, channel, type, data }) => [index, channel, type, data.length]),
        data: stored.bytes,
        writer: attempt?.writer,
        answer: from.channel === RESUME ? attempt?.answers.get(taskId) : undefined,
      }
      for (const piece of stored.writes) first.push(piece)
      const conditions = group === ordinary ? UNLESS_THERE : {}
      last.push({ key: keys.write(ns, id, taskId, from.index, to.index), value, conditions })
    }
    await this.#write(config, keys, first, last)
  }

  async #dump(value: unknown): Promise<[string, Uint8Array]> {
    const [type, data] = await this.serde.dumpsTyped(value)
    if (data === value) return [type, new Uint8Array(data)] // The digest must be that of the bytes that are sent.
    return [type, type === 'json' && this.isJsonPlus ? withoutUndefinedInMessages(data) : data]
  }

  /** A config without a user, such as that of a snapshot, writes for the user that the thread has. */
  async #write(config: RunnableConfig, keys: ThreadKeys, first: Write[], last: Write[]): Promise<void> {
    await this.limiter.run(keys.entry, async () => {
      // LangGraph loads a thread before it writes, so the cache has the owner. A refusal never rests on the cache.
      const named = userOf(config)
      let owner = this.cache.users.get(keys.entry)
      if (owner === undefined || isForeign(owner, named)) owner = await readOwner(this.hf, keys)
      checkOwner(this.hf, keys, owner, named)
      const user_id = named ?? owner
      this.cache.users.set(keys.entry, user_id)
      const { client = this.hf, unstored = [] } = attemptOf(config) ?? {}
      await writeAll(client, user_id ?? undefined, [...unstored, ...first], last, (steps) => commitShared(client, steps))
      unstored.length = 0
    })
  }
}
