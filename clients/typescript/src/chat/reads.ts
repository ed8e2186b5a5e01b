// Linearizable reads of chats: several in one request, and the further pages of their events.
import { pathOf } from '../builders.js'
import type { Client } from '../client.js'
import { internalsOf } from '../internals.js'
import type { Page } from '../list.js'
import { read, type Operation } from '../operation.js'
import { transactionOf } from '../transaction.js'
import type { SessionEvent } from '../types.js'

export type EventQuery = { after_seq?: number; before_seq?: number; order?: 'desc'; limit: number }
export type EventPage<Data = unknown> = Page<SessionEvent<Data>>
/** Throws `NotFound` if the session does not exist. */
export type ReadPage<Data> = (query: EventQuery, cursor?: string) => Promise<EventPage<Data>>

type Parse = (text: string) => unknown

const consistency = 'linearizable'

export const eventsOf = (session_id: string, query: EventQuery, cursor?: string): Operation =>
  read(`${pathOf('sessions', session_id)}/events`, { ...query, cursor })

/** Returns the bodies at one revision. That of a session which does not exist is undefined. */
export async function readTogether<Bodies extends unknown[]>(
  hf: Client,
  reads: Operation[],
  parse?: Parse,
): Promise<Bodies> {
  const options = { consistency, parse } as const
  const { results } = await internalsOf(hf).read<{ results: { body?: unknown }[] }>(transactionOf(reads), options)
  return results.map(({ body }) => body) as Bodies
}

/** Without `parse`, concurrent reads share requests. */
export function pagesOf<Data>(hf: Client, session_id: string, parse?: Parse): ReadPage<Data> {
  return (query, cursor) =>
    parse
      ? internalsOf(hf).read(eventsOf(session_id, query, cursor), { consistency, parse })
      : hf.sessions.events<Data>(session_id, { ...query, consistency }).page(cursor)
}

/** The events of the query's first page, and of all further pages. */
export async function withFurtherPages<Data>(
  first: EventPage<Data>,
  query: EventQuery,
  readPage: ReadPage<Data>,
): Promise<SessionEvent<Data>[]> {
  const pages = [first]
  for (let page = first; page.next_cursor !== null;) pages.push((page = await readPage(query, page.next_cursor)))
  return pages.flatMap(({ items }) => items)
}
