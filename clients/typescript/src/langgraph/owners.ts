// Keeps users out of each other's threads, and transfers a thread. A thread belongs to the user of its entry.
import type { Client } from '../client.js'
import { Conflict, OWNER_DIFFERS } from '../errors.js'
import type { RunningTask } from '../run.js'
import type { ThreadKeys } from './layout.js'
import { CURRENT, only, readRanges, writeAll, type Row, type Write } from './requests.js'

/** The namespaces in which a saver of this process has met a user. A store cannot see the config of a run. */
export const namespacesWithUsers = new Set<string>()

/** With If-Match, the nodes let a write change an item's user. An item that was deleted meanwhile stays deleted. */
const IF_THERE = { if_match: '*', else: 'skip' } as const

export const isForeign = (owner: string | null | undefined, user_id: string | undefined): boolean =>
  user_id !== undefined && (owner ?? user_id) !== user_id

/** The nodes compare no users when they read an item or create one. The error does not name the owner. */
export function checkOwner(
  hf: Client,
  keys: ThreadKeys,
  owner: string | null | undefined,
  user_id: string | undefined,
): void {
  if (user_id ?? owner) namespacesWithUsers.add(hf.namespace)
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
    for (const [i, { key, value }] of rows.entries()) (rounds[i] ??= []).push({ key, value, conditions: IF_THERE })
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

/** If the thread is named after the task's session, gives it to that session's user, and returns the user. */
export async function followSession(task: RunningTask<unknown>, keys: ThreadKeys): Promise<string | undefined> {
  if (keys.thread_id !== task.session_id) return undefined
  const [session, [entries]] = await Promise.all([
    task.client.sessions.get(keys.thread_id, CURRENT),
    readRanges(task.client, [only(keys.entry)]),
  ])
  const user_id = session?.user_id ?? undefined
  if (user_id !== undefined && entries?.some((entry) => entry.user_id !== user_id)) {
    await transfer(task.client, keys, user_id)
  }
  return user_id
}
