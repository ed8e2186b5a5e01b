// Keeps users out of each other's threads, and transfers a thread. A thread belongs to the user of its entry.
import type { Client } from '../client.js'
import { Conflict, OWNER_DIFFERS } from '../errors.js'
import type { ThreadKeys } from './layout.js'
import { CURRENT, only, readRanges, writeAll, type Row, type Write } from './requests.js'

export const isForeign = (owner: string | null | undefined, user_id: string | undefined): boolean =>
  user_id !== undefined && (owner ?? user_id) !== user_id

/** The nodes do not compare the users of items. The error does not name the owner. */
export function checkOwner(
  hf: Client,
  keys: ThreadKeys,
  owner: string | null | undefined,
  user_id: string | undefined,
): void {
  if (!isForeign(owner, user_id)) return
  const detail = 'the thread belongs to another user'
  const call = { method: 'GET', path: `/v1/namespaces/${hf.namespace}/items/${keys.entry}`, may_be_executed: false }
  throw new Conflict(detail, call, { status: 409, type: OWNER_DIFFERS, detail })
}

export const readOwner = async (hf: Client, keys: ThreadKeys): Promise<string | null> =>
  (await readRanges(hf, [only(keys.entry)]))[0]?.[0]?.user_id ?? null

/** A task's pending writes form one group, because their revisions decide which of them count. */
const groupOf = (keys: ThreadKeys, { key }: Row<unknown>): string =>
  key.startsWith(`${keys.all}w/`) ? key.slice(0, key.lastIndexOf('/')) : key

/** Writes the items of each group in separate transactions, in the order of their revisions. */
async function rewrite(hf: Client, groups: Iterable<Row<unknown>[]>, user_id: string): Promise<void> {
  const rounds: Write[][] = []
  for (const rows of groups) {
    rows.sort((a, b) => a.revision - b.revision)
    for (const [i, { key, value }] of rows.entries()) (rounds[i] ??= []).push({ key, value })
  }
  for (const writes of rounds) await writeAll(hf, user_id, writes, [])
}

/** Writes every item again, so that an erasure finds it. The entry comes last: until then, the user is refused. */
export async function transfer(hf: Client, keys: ThreadKeys, user_id: string): Promise<void> {
  const items = hf.items.list({ prefix: keys.all, values: true, limit: 500, ...CURRENT })
  const groups = new Map<string, Row<unknown>[]>()
  let cursor: string | null = null
  do {
    const page = await items.page(cursor ?? undefined)
    const rows = page.items as Row<unknown>[]
    for (const row of rows.filter((one) => one.user_id !== user_id)) {
      const group = groupOf(keys, row)
      groups.set(group, [...(groups.get(group) ?? []), row])
    }
    cursor = page.next_cursor
    const complete = [...groups].slice(0, cursor === null ? undefined : -1) // The next page may continue the last.
    await rewrite(hf, new Map(complete).values(), user_id)
    for (const [group] of complete) groups.delete(group)
  } while (cursor !== null)
  const [entries = []] = await readRanges(hf, [only(keys.entry)])
  await rewrite(hf, [entries], user_id)
}
