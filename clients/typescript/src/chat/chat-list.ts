// What a page's sidebar needs from the route.
import * as is from '../arguments.js'
import type { Page } from '../list.js'
import { ROUTE_OPTIONS, Route, type RouteOptions } from './route.js'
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

  async rename(id: string, title: string): Promise<void> {
    is.anyText(id, 'id')
    is.anyText(title, 'title')
    await new Route(this.#options, id).repeat('POST', { chat_action: 'rename' }, { title })
  }

  /** Stops the chat's answer, and deletes the chat. Its id cannot be used for a day. */
  async delete(id: string): Promise<void> {
    is.anyText(id, 'id')
    await new Route(this.#options, id).repeat('DELETE', { chat_action: 'delete' })
  }
}
