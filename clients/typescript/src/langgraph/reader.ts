// Turns the items of one thread into checkpoints.
import {
  TASKS,
  compareWritesSortKeys,
  maxChannelVersion,
  type Checkpoint,
  type CheckpointMetadata,
  type CheckpointPendingWrite,
  type CheckpointTuple,
  type DeltaChannelHistory,
  type SerializerProtocol,
} from '@langchain/langgraph-checkpoint'

import type { Client } from '../client.js'
import type { Cache } from './cache.js'
import {
  justAfter,
  lastSegmentOf,
  type CheckpointRecord,
  type ThreadKeys,
  type Value,
  type WritesRecord,
} from './layout.js'
import { checkOwner } from './owners.js'
import { MissingPieces, Pieces, type Chained } from './pieces.js'
import { only, readRanges, type Range, type Row } from './requests.js'

export type CheckpointRow = Row<CheckpointRecord>
export type WritesRow = Row<WritesRecord>

export interface Loaded {
  row: CheckpointRow
  tuple: CheckpointTuple
  writes: WritesRow[]
  /** The values that are in pieces, by channel. */
  large: Map<string, Chained>
}

/** What was read for one checkpoint besides the pieces. */
interface Parts {
  row: CheckpointRow
  writes: WritesRow[]
  values: Map<string, Value>
}

const rangesOf = (parts: string[]): Range[] => parts.map((part) => (part.endsWith('/') ? { prefix: part } : only(part)))

/** `found` has the rows of each of the checkpoint's parts. */
function partsOf(row: CheckpointRow, [writes, ...found]: Row<unknown>[][]): Parts {
  const values = new Map<string, Value>()
  for (const [i, [channel]] of row.value.channels.entries()) {
    for (const { value } of found[i] ?? []) values.set(channel, value as Value)
  }
  return { row, writes: writes as WritesRow[], values }
}

export class Reader {
  constructor(
    readonly hf: Client,
    readonly serde: SerializerProtocol,
    readonly keys: ThreadKeys,
    /** For whom it reads. */
    readonly user_id: string | undefined,
  ) {}

  /** Reads the ranges in one request with the thread's entry, and throws if the thread belongs to another user. */
  async readOwn(ranges: Range[], cache?: Cache): Promise<Row<unknown>[][]> {
    const [entries, ...found] = await readRanges(this.hf, [only(this.keys.entry), ...ranges])
    const owner = entries?.[0]?.user_id ?? null
    cache?.users.set(this.keys.entry, owner)
    checkOwner(this.hf, this.keys, owner, this.user_id)
    return found
  }

  /** The range of the checkpoint with this id, or of the newest. */
  rangeOf(ns: string, id: string): Range {
    if (id !== '') return { ...only(this.keys.checkpoint(ns, id)), bytes: undefined }
    return { prefix: this.keys.checkpoints(ns), order: 'desc', limit: 1 }
  }

  async read<Value>(range: Range): Promise<Row<Value>[]> {
    return (await readRanges(this.hf, [range]))[0] as Row<Value>[]
  }

  async writesOf(ns: string, id: string): Promise<WritesRow[]> {
    return this.read({ prefix: this.keys.writes(ns, id) })
  }

  async loadWrites(rows: WritesRow[]): Promise<CheckpointPendingWrite[]> {
    const data = rows.map(({ value }) => value.data)
    return this.#decodeWrites(rows, await Pieces.read(this.hf, this.keys, data))
  }

  /** Loads the checkpoint with this id, or the newest: in one request, if it is the last that the cache has seen. */
  async loadAt(ns: string, id: string, cache: Cache): Promise<Loaded | undefined> {
    const { keys } = this
    const guess = id === '' ? (cache.parts.get(keys.checkpoints(ns)) ?? []) : []
    const [rows, ...found] = await this.readOwn([this.rangeOf(ns, id), ...rangesOf(guess)], cache)
    const row = rows?.[0] as CheckpointRow | undefined
    if (row === undefined) return undefined
    const parts = this.#partKeys(row)
    const all = parts.every((part, i) => part === guess[i]) ? [partsOf(row, found)] : await this.#readParts([row])
    if (id === '') cache.parts.set(keys.checkpoints(ns), parts)
    const known = row.value.channels.flatMap(([channel]) => cache.lastValue(keys.values(ns, channel)) ?? [])
    for await (const loaded of this.#loadParts(all, known)) {
      for (const [channel, value] of loaded.large) cache.noteRead(keys.values(ns, channel), value)
      return loaded
    }
    return undefined
  }

  /** Leaves out the checkpoints that are deleted meanwhile. */
  async *load(rows: readonly CheckpointRow[]): AsyncGenerator<Loaded, void> {
    yield* this.#loadParts(await this.#readParts(rows), [])
  }

  async *#loadParts(all: Parts[], known: Chained[]): AsyncGenerator<Loaded, void> {
    const wanted = all.flatMap(({ row: { value }, writes, values }) => [
      value.checkpoint,
      value.metadata,
      ...values.values(),
      ...writes.map((write) => write.value.data),
    ])
    const pieces = await Pieces.read(this.hf, this.keys, wanted, known)
    for (const parts of all) {
      // A channel may have no stored value for good reasons, for example if it was a DeltaChannel before.
      if (parts.values.size < parts.row.value.channels.length && (await this.#isDeleted(parts.row))) continue
      const loaded = await this.#unlessDeleted(parts.row, this.#assemble(parts, pieces))
      if (loaded !== undefined) yield loaded
    }
  }

  async metadataOf(row: CheckpointRow): Promise<unknown> {
    return this.#unlessDeleted(row, this.#readValue(row.value.metadata))
  }

  /** Walks the ancestors of a checkpoint, and reads them and their writes by the page. */
  async deltaHistory(ns: string, id: string, channels: string[]): Promise<Record<string, DeltaChannelHistory>> {
    const histories = new Map(channels.map((channel) => [channel, { writes: [] } as DeltaChannelHistory]))
    const open = new Set(channels)
    const missing = new Set<string>()
    const [targets] = open.size === 0 ? [] : await this.readOwn([this.rangeOf(ns, id)])
    const target = targets?.[0] as CheckpointRow | undefined

    for await (const page of this.#ancestors(ns, target?.value.parent_id ?? null)) {
      // For each ancestor, the channels for which its writes count.
      const steps: [id: string, channels: Set<string>][] = []
      for (const { key, value } of page) {
        if (open.size === 0) break
        steps.push([lastSegmentOf(key), new Set(open)])
        for (const [channel, version] of value.channels) {
          const valueKey = open.has(channel) ? this.keys.value(ns, channel, version) : undefined
          if (valueKey === undefined || missing.has(valueKey)) continue
          const [seed] = await this.read<Value>(only(valueKey))
          if (seed === undefined) missing.add(valueKey)
          else {
            ;(histories.get(channel) as DeltaChannelHistory).seed = await this.#readValue(seed.value)
            open.delete(channel)
          }
        }
      }
      for (const write of await this.#writesBackwards(ns, steps)) histories.get(write[1])?.writes.push(write)
      if (open.size === 0) break
    }
    for (const { writes } of histories.values()) writes.reverse()
    return Object.fromEntries(histories)
  }

  /** Yields the checkpoint with this id and its ancestors, as many at a time as one page has. */
  async *#ancestors(ns: string, first: string | null): AsyncGenerator<CheckpointRow[], void> {
    const seen = new Set<string>()
    // The first page is short, because a snapshot is often near.
    for (let id = first, limit = 50; id !== null; limit = 500) {
      const before = justAfter(this.keys.checkpoint(ns, id))
      const rows = await this.read<CheckpointRecord>({
        prefix: this.keys.checkpoints(ns),
        before,
        order: 'desc',
        limit,
      })
      const byId = new Map(rows.map((row) => [lastSegmentOf(row.key), row]))
      const page: CheckpointRow[] = []
      for (let row; id !== null && !seen.has(id) && (row = byId.get(id)); id = row.value.parent_id) {
        seen.add(id)
        page.push(row)
      }
      if (page.length === 0) return
      yield page
    }
  }

  async #writesBackwards(ns: string, steps: [string, Set<string>][]): Promise<CheckpointPendingWrite[]> {
    const prefix = this.keys.writes(ns)
    const wanted = new Map(steps.map(([id, channels]) => [id, { channels, rows: [] as WritesRow[] }]))
    const starts = steps.map(([id]) => this.keys.writes(ns, id)).sort()
    const before = starts.at(-1)?.replace(/\/$/, '0') // The character after the slash.
    for (const row of await this.read<WritesRecord>({ prefix, after: starts[0], before })) {
      const step = wanted.get(row.key.slice(prefix.length, row.key.indexOf('/', prefix.length)))
      step?.rows.push(row)
    }
    const data = [...wanted.values()].flatMap(({ channels, rows }) =>
      rows.filter(({ value }) => value.writes.some(([, channel]) => channels.has(channel))).map((r) => r.value.data),
    )
    const pieces = await Pieces.read(this.hf, this.keys, data)
    const writes = []
    for (const { channels, rows } of wanted.values()) {
      writes.push((await this.#decodeWrites(rows, pieces, channels)).reverse())
    }
    return writes.flat()
  }

  #partKeys({ key, value }: CheckpointRow): string[] {
    return this.keys.parts(value.checkpoint_ns, lastSegmentOf(key), value.channels)
  }

  async #readParts(rows: readonly CheckpointRow[]): Promise<Parts[]> {
    const each = rows.map((row) => this.#partKeys(row))
    // A deletion removes the values before the writes. So the writes are complete if the values are found after them.
    const parts = [...each.flatMap((one) => one.slice(0, 1)), ...new Set(each.flatMap((one) => one.slice(1)))]
    const found = new Map((await readRanges(this.hf, rangesOf(parts))).map((items, i) => [parts[i], items]))
    return rows.map((row, i) => partsOf(row, each[i]?.map((part) => found.get(part) ?? []) ?? []))
  }

  async #assemble({ row, writes, values }: Parts, pieces: Pieces): Promise<Loaded> {
    const { checkpoint_ns, parent_id } = row.value
    const configOf = (checkpoint_id: string) => ({
      configurable: { thread_id: this.keys.thread_id, checkpoint_ns, checkpoint_id },
    })
    const large = new Map<string, Chained>()
    const entries: [string, unknown][] = []
    for (const [channel, value] of values) {
      const { data, chained } = await pieces.join(value)
      entries.push([channel, await this.serde.loadsTyped(value.type, data)])
      if (chained !== undefined) large.set(channel, chained)
    }
    const checkpoint = (await this.#decode(row.value.checkpoint, pieces)) as Checkpoint
    checkpoint.channel_values = Object.fromEntries(entries)
    if (checkpoint.v < 4 && parent_id !== null) await this.#addPendingSends(checkpoint, checkpoint_ns, parent_id)
    const tuple = {
      config: configOf(checkpoint.id),
      checkpoint,
      metadata: (await this.#decode(row.value.metadata, pieces)) as CheckpointMetadata,
      ...(parent_id === null ? {} : { parentConfig: configOf(parent_id) }),
      pendingWrites: await this.#decodeWrites(writes, pieces),
    }
    return { row, tuple, writes, large }
  }

  /** Before version 4 of checkpoints, sends were kept as writes of the parent. */
  async #addPendingSends(checkpoint: Checkpoint, ns: string, parent_id: string): Promise<void> {
    const sends = await this.#writesBackwards(ns, [[parent_id, new Set([TASKS])]])
    const versions = Object.values(checkpoint.channel_versions)
    checkpoint.channel_values[TASKS] = sends.reverse().map(([, , send]) => send)
    checkpoint.channel_versions[TASKS] = versions.length > 0 ? maxChannelVersion(...versions) : 1
  }

  /** In the order in which LangGraph applies them. Of two writes with the same task and index, the first counts. */
  async #decodeWrites(rows: WritesRow[], pieces: Pieces, channels?: Set<string>): Promise<CheckpointPendingWrite[]> {
    const seen = new Set<string>()
    const found: { order: [string, string, number]; write: CheckpointPendingWrite }[] = []
    for (const { value: record } of [...rows].sort((a, b) => a.revision - b.revision)) {
      const { task_id, task_path } = record
      let data: Uint8Array | undefined
      let end = 0
      for (const [index, channel, type, length] of record.writes) {
        end += length
        if (seen.has(`${index} ${task_id}`)) continue
        seen.add(`${index} ${task_id}`)
        if (channels?.has(channel) === false) continue
        data ??= (await pieces.join(record.data)).data
        const value: unknown = await this.serde.loadsTyped(type, data.slice(end - length, end))
        found.push({ order: [task_path, task_id, index], write: [task_id, channel, value] })
      }
    }
    return found.sort((a, b) => compareWritesSortKeys(a.order, b.order)).map(({ write }) => write)
  }

  async #decode(value: Value, pieces: Pieces): Promise<unknown> {
    return this.serde.loadsTyped(value.type, (await pieces.join(value)).data)
  }

  async #readValue(value: Value): Promise<unknown> {
    return this.#decode(value, await Pieces.read(this.hf, this.keys, [value]))
  }

  async #isDeleted({ key }: CheckpointRow): Promise<boolean> {
    return (await this.read(only(key))).length === 0
  }

  async #unlessDeleted<T>(row: CheckpointRow, reading: Promise<T>): Promise<T | undefined> {
    try {
      return await reading
    } catch (error) {
      if (error instanceof MissingPieces && (await this.#isDeleted(row))) return undefined
      throw error
    }
  }
}
