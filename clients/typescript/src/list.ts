import * as is from './arguments.js'
import { bodyOf, type SendOptions } from './call.js'
import type { Scope } from './cluster.js'
import { read, type Operation, type Query } from './operation.js'
import type { Order, ReadOptions } from './types.js'

export interface ListOptions extends ReadOptions {
  order?: Order
  /** Rows per page, 1 to 500. It does not limit the whole list: leave the loop for that. */
  limit?: number
}

const MOST_ROWS = 500

export const LIST: is.Shape = { ...is.READ, order: is.oneOf('asc', 'desc'), limit: is.integer(1, MOST_ROWS) }

export interface Page<Row> {
  items: Row[]
  /** Null on the last page. Any other page may be short, or empty. */
  next_cursor: string | null
}

/** All rows that match, read page by page while they are used. */
export class List<Row, Extra = unknown> implements AsyncIterable<Row> {
  readonly #page: (cursor: string | undefined, limit?: number) => Promise<Page<Row> & Extra>

  constructor(
    scope: Scope,
    path: string,
    options: ListOptions & Pick<SendOptions, 'background'>,
    convert = (row: object): Row => row as Row,
    isWanted: (row: Row) => boolean = () => true,
    send: <Body>(scope: Scope, operation: Operation, options: SendOptions) => Promise<Body> = bodyOf,
  ) {
    const { signal, deadline_ms, consistency, min_revision, background, ...query } = options
    this.#page = async (cursor, limit) => {
      const operation = read(path, { ...(query as Query), limit: query.limit ?? limit, cursor })
      const page = await send<Page<object> & Extra>(scope, operation, {
        signal,
        deadline_ms,
        consistency,
        min_revision,
        background,
      })
      return { ...page, items: page.items.map(convert).filter(isWanted) }
    }
  }

  /** The first page, or the one for the `next_cursor` of another. */
  async page(cursor?: string): Promise<Page<Row> & Extra> {
    if (cursor !== undefined) is.text(cursor, 'cursor')
    return this.#page(cursor)
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Row, void> {
    let cursor: string | undefined
    do {
      // Many loops end within the first page. One that goes on is likely to read the whole list.
      const page = await this.#page(cursor, cursor === undefined ? undefined : MOST_ROWS)
      yield* page.items
      cursor = page.next_cursor ?? undefined
    } while (cursor !== undefined)
  }

  /** All rows, or the first `most`. */
  async toArray(most = Infinity): Promise<Row[]> {
    if (most !== Infinity) is.integer()(most, 'most')
    const rows: Row[] = []
    if (most === 0) return rows
    for await (const row of this) if (rows.push(row) === most) break
    return rows
  }
}
