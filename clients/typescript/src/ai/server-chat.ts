// What an application's own routes and jobs can do with a chat.
import type { UIMessage } from 'ai'

import * as is from '../arguments.js'
import { copyOf } from '../chat/values.js'
import type { Client } from '../client.js'
import { Chat } from './chat.js'
import { checkMessages } from './requests.js'

export interface ServerChatOptions {
  agent_id: string
  /** If the chat belongs to another user, each method throws `ChatRefused` with the status 403. */
  user_id: string
  /** `safeId(chat_id)`, as in the rows of sessions and tasks. */
  session_id: string
}

const checkOptions = is.object(
  { agent_id: is.id, user_id: is.label, session_id: is.id } satisfies is.ShapeOf<ServerChatOptions>,
  ['agent_id', 'user_id', 'session_id'],
)

const nothing = (): Promise<undefined> => Promise.resolve(undefined)

/** One user's chat, for code on the server. */
export class ServerChat {
  readonly #chat: Chat

  constructor(hf: Client, options: ServerChatOptions) {
    is.client(hf, 'hf')
    checkOptions(options, 'options')
    const { agent_id, user_id, session_id } = options
    const settings = { agent_id, session: nothing, task: nothing, initialMessages: nothing }
    this.#chat = new Chat(hf, '', user_id, settings, session_id)
  }

  /** The messages that a page would show, without a running answer. Empty if there is no such chat. */
  async messages(): Promise<UIMessage[]> {
    return copyOf((await this.#chat.load()).entries.map(({ message }) => message))
  }

  /**
   * Appends the messages whose id the chat lacks, so it can be repeated. It creates a missing chat, and starts no
   * answer. While the chat is busy, it throws `ChatRefused` with the status 409.
   */
  async append(messages: readonly UIMessage[]): Promise<void> {
    checkMessages(messages, 'messages')
    is.json(messages, 'messages')
    await this.#chat.append(copyOf(messages))
  }

  /** Cancels the chat's answer, and the agent's other tasks that keep the chat busy. */
  stop(): Promise<void> {
    return this.#chat.stop()
  }

  /** Cancels the chat's tasks, and deletes the chat. Its id cannot be used for a day. */
  delete(): Promise<void> {
    return this.#chat.delete()
  }
}
