// A page whose progress a play can observe, and whose requests it can delay.
import * as ai from 'ai'
import { HoldfastChats } from 'holdfast-client/ai'

import { Page } from '../ai-chat.js'
import { wordsIn } from './outline.js'

const sendAutomaticallyWhen = (chat) =>
  ai.lastAssistantMessageIsCompleteWithApprovalResponses(chat) || ai.lastAssistantMessageIsCompleteWithToolCalls(chat)

class ObservedPage extends Page {
  get messages() {
    return super.messages
  }

  /** Only the transport calls this. */
  set messages(messages) {
    super.messages = messages
    this.onShow()
  }
}

export class Tab {
  /** How many requests are unfinished, not counting streams. */
  requests = 0
  /** A promise for which the requests that load or change the messages wait. */
  network
  /** The status of the last DELETE. */
  deletionStatus
  #route
  #isOpen = true
  /** The running answer, according to the route's last response. */
  #task_id = null
  /** The answer of the last stream, until the transport shows the log. */
  #followed

  constructor(id, route, { onToolCall, onError }) {
    this.#route = route
    const connection = { api: 'http://127.0.0.1/chat', fetch: (url, init) => this.#fetch(url, init) }
    const transport = { ...connection, onError: (error) => this.#isOpen && onError(error) }
    this.page = new ObservedPage({ id, transport, sendAutomaticallyWhen, onToolCall })
    this.page.onShow = () => (this.#followed = undefined)
    this.sidebar = new HoldfastChats(connection)
  }

  /** The tab will do nothing until the user acts. */
  get isAtRest() {
    const isBusy = ['submitted', 'streaming'].includes(this.page.status)
    return this.requests === 0 && !isBusy && this.#followed === undefined && this.#task_id === null
  }

  /** Whether the tab has received all that the answer has sent before this hold. */
  follows({ task_id, words }) {
    if (this.requests > 0 || this.#followed !== task_id) return false
    const shown = wordsIn(this.page.lastMessage)
    return words.every((word) => shown.includes(word))
  }

  close() {
    this.#isOpen = false
    this.page.transport.disconnect()
  }

  async #fetch(url, init) {
    if (!this.#isOpen) return new Response(null, { status: 410 })
    if (url.includes('after_seq')) {
      this.#followed = this.#task_id
      return this.#route(new Request(url, init))
    }
    this.requests++
    try {
      if (!url.includes('task=')) await this.network
      const response = await this.#route(new Request(url, init))
      if (init.method === 'DELETE') this.deletionStatus = response.status
      const text = await response.text()
      const { task_id } = JSON.parse(text || null) ?? {}
      if (task_id !== undefined) this.#task_id = task_id
      return new Response(text || null, response)
    } finally {
      setImmediate(() => this.requests--) // By then, the page has made any request that follows from this one.
    }
  }
}
