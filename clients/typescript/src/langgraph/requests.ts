// Puts any number of reads or writes into as few transactions as their limits allow.
import { itemPath } from '../builders.js'
import type { Client } from '../client.js'
import { decodeMember, utf8 } from '../encoding.js'
import { internalsOf } from '../internals.js'
import type { Page } from '../list.js'
import { withQuery, write as encode } from '../operation.js'
import type { Skippable, Step } from '../transaction.js'
import type { Conditions, ItemRow, Order } from '../types.js'
import { justAfter } from './layout.js'

const MiB = 1 << 20
const MOST_OPERATIONS = 256
const MOST_BYTES_SENT = 4 * MiB
const MOST_BYTES_READ = 12 * MiB // Of 16 MiB: the sizes are estimates.
const PAGE_BYTES = 1.5 * MiB
/** More than an operation needs besides its body, with the longest key, user and epoch. */
const OPERATION_BYTES = 2048

/** What one read finds must be there for the next, whatever the client's default is. */
export const CURRENT = { consistency: 'linearizable' } as const

function* batchesOf<T>(all: Iterable<T>, mostBytes: number, sizeOf: (one: T) => [count: number, bytes: number]) {
  let batch: T[] = []
  let [count, bytes] = [0, 0]
  for (const one of all) {
    const size = sizeOf(one)
    if (batch.length > 0 && (count + size[0] > MOST_OPERATIONS || bytes + size[1] > mostBytes)) {
      yield batch
      ;[batch, count, bytes] = [[], 0, 0]
    }
    batch.push(one)
    count += size[0]
    bytes += size[1]
  }
  if (batch.length > 0) yield batch
}

export type Row<Value> = ItemRow<Value> & { value: Value }

export interface Range {
  prefix: string
  after?: string
  before?: string
  order?: Order
  /** Read only one page of at most this many rows. */
  limit?: number
  /** What the range holds at most, if that is known. */
  bytes?: number
}

/** The range of one small item. Unlike a GET, it also tells the item's user. */
export const only = (key: string): Range => ({ prefix: key, before: justAfter(key), limit: 1, bytes: 4096 })

/** The rows of each range, with their values. */
export async function readRanges(hf: Client, ranges: readonly Range[]): Promise<Row<unknown>[][]> {
  const reads = ranges.map((range) => ({ range, rows: [] as Row<unknown>[], cursor: null as string | null }))
  const sizeOf = ({ range }: (typeof reads)[number]): [number, number] => [
    1,
    Math.min(range.bytes ?? Infinity, PAGE_BYTES),
  ]
  for (let open = reads; open.length > 0; open = open.filter(({ cursor }) => cursor !== null)) {
    for (const batch of batchesOf(open, MOST_BYTES_READ, sizeOf)) {
      const ops = batch.map(({ range: { prefix, after, before, order, limit = 500 }, cursor }) => ({
        method: 'GET',
        path: withQuery('items', { prefix, after, before, order, limit, cursor, values: true }),
      }))
      type Results = { results: { body: Page<object> }[] }
      const { results } = (await hf.request<Results>('POST', 'transactions', { body: { ops }, ...CURRENT })).body
      for (const [i, read] of batch.entries()) {
        const { items, next_cursor } = (results[i] as Results['results'][number]).body
        for (const item of items) read.rows.push(decodeMember(item, 'value'))
        read.cursor = read.range.limit !== undefined && read.rows.length > 0 ? null : next_cursor
      }
    }
  }
  return reads.map(({ rows }) => rows)
}

export interface Write {
  key: string
  /** Without a value, the conditions are only checked. */
  value?: unknown
  conditions?: Conditions & Skippable
  deletes?: boolean
  /** Replaces the user that all writes share. */
  user_id?: string
}

export const UNLESS_THERE = { if_none_match: '*', else: 'skip' } as const

const bytesOf = ({ body = '' }: Step): number =>
  OPERATION_BYTES + (typeof body === 'string' ? utf8(body).length : (body.length * 4) / 3)

/** The caller has checked the values and users that come from the application. */
function stepOf(write: Write, user_id: string | undefined): Step {
  const { key, value, conditions = {} } = write
  const method = write.deletes ? 'DELETE' : value === undefined ? 'CHECK' : 'PUT'
  const path = withQuery(itemPath(key), method === 'PUT' ? { user_id: write.user_id ?? user_id } : {})
  return { ...encode(method, path, value, conditions), else: conditions.else }
}

/** Executes the writes in order. The `last` ones are in one transaction, so they appear together. */
export async function writeAll(
  hf: Client,
  user_id: string | undefined,
  first: readonly Write[],
  last: readonly Write[],
  commit: (steps: Step[]) => Promise<unknown> = internalsOf(hf).commit,
): Promise<void> {
  function* groups(): Generator<Step[]> {
    for (const write of first) yield [stepOf(write, user_id)]
    if (last.length > 0) yield last.map((write) => stepOf(write, user_id))
  }
  const sizeOf = (group: readonly Step[]): [number, number] => [
    group.length,
    group.reduce((sum, step) => sum + bytesOf(step), 0),
  ]
  for (const batch of batchesOf(groups(), MOST_BYTES_SENT, sizeOf)) await commit(batch.flat())
}
