// What a page's sidebar needs from the route.
import * as is from '../arguments.js'
import type { Page } from '../list.js'
import { ROUTE_OPTIONS, Route, reasonOf, type RouteOptions } from './route.js'
import { termsOf, type ChatHit } from './search.js'
import type { ChatSummary } from './titles.js'

/** The chats of the signed-in user. */
export class HoldfastChats {
  readonly #options: RouteOptions

  constructor(options: RouteOptions = {}) {
    is.object(ROUTE_OPTIONS)(options, 'options')
    this.#options = { ...options }
  }

  /** One page of chats, the most recently changed first. */
  async list(options: { limit?: number; cursor?: string | null } = {}): Promise<Page<ChatSummary>> {
    is.object({ limit: is.integer(1, 500), cursor: is.orNull(is.text) })(options, 'options')
    return new Route(this.#options, '').repeat('GET', { chat_action: 'list', ...options })
  }

  /** The chats with a message that contains all words of the query, in the order of `list()`. It reads only as far as you iterate. */
  search(query: string, options: { signal?: AbortSignal } = {}): AsyncGenerator<ChatHit, void> {
    termsOf(query)
    is.object({ signal: is.signal })(options, 'options')
    const route = new Route(this.#options, '')
    return (async function* () {
      for (let cursor: string | null | undefined; cursor !== null;) {
        const page: Page<ChatHit> = await route.repeat(
          'POST',
          { chat_action: 'search' },
          { query, cursor },
          options.signal,
        )
        for (const hit of page.items) {
          if (options.signal?.aborted) throw reasonOf(options.signal)
          yield hit
        }
        cursor = page.next_cursor
      }
    })()
  }

  async rename(id: string, title: string): Promise<void> {
    is.anyText(id, 'id')
    is.anyText(title, 'title')
    await new Route(this.#options, id).repeat('POST', { chat_action: 'rename' }, { title })
  }

  /** Cancels the chat's answer, and the agent's other tasks that keep the chat busy. */
  async stop(id: string): Promise<void> {
    is.anyText(id, 'id')
    await new Route(this.#options, id).repeat('DELETE', { chat_action: 'stop' })
  }

  /** Stops the chat's answer, and deletes the chat. Its id cannot be used for a day. */
  async delete(id: string): Promise<void> {
    is.anyText(id, 'id')
    await new Route(this.#options, id).repeat('DELETE', { chat_action: 'delete' })
  }
}
