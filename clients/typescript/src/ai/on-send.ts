// The application's function `onSend`, which can refuse or extend each request that starts an answer.
import type { UIMessage } from 'ai'

import * as is from '../arguments.js'
import type { ChatContext } from '../chat/options.js'
import { ChatRefused } from '../chat/requests.js'
import { copyOf } from '../chat/values.js'
import { collectInto, type Step, type Transaction } from '../transaction.js'

/** A request that is about to start an answer. */
export interface ChatSend<Req = Request> extends ChatContext<Req> {
  /** Copies of the messages that the page adds or changes, as they will be stored. A plain regeneration has none. */
  changed: UIMessage[]
  /** The `body` of the page's request. It is the user's input. */
  body: unknown
  /** These operations commit with the messages and the task. If a condition fails, the function is called again. */
  effects: Transaction
}

export type OnSend<Req> = (send: ChatSend<Req>) => object | void | PromiseLike<object | void>

/** What `onSend` adds to a request that it accepts. */
export interface Additions {
  context?: object
  effects: readonly Step[]
}

/** It may come from another realm, as in Jest. */
function isPlainObject(value: unknown): value is object {
  return is.isObject(value) && Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null
}

/** A page takes 409 for an outdated chat, and a status outside of 4xx for a failure, after which it resends. */
const isRefusingStatus = (status: number): boolean =>
  Number.isInteger(status) && status >= 400 && status <= 499 && status !== 409

/** A mistake of the application throws an error that the route does not turn into a response. */
export async function runOnSend<Req>(onSend: OnSend<Req>, send: Omit<ChatSend<Req>, 'effects'>): Promise<Additions> {
  const effects: Step[] = []
  let context: unknown
  try {
    context = await onSend({ ...send, changed: copyOf(send.changed), effects: collectInto(effects) })
  } catch (error) {
    if (!(error instanceof ChatRefused) || isRefusingStatus(error.status)) throw error
    const rule = 'onSend must refuse with a status from 400 to 499, other than 409'
    throw new RangeError(`${rule}, but used ${error.status}`, { cause: error })
  } finally {
    Object.freeze(effects)
  }
  if (context === undefined) return { effects }
  if (!isPlainObject(context)) {
    throw new TypeError('onSend must return a plain object or nothing; to refuse a request, throw ChatRefused')
  }
  is.json(context, 'the result of onSend')
  return { context, effects }
}
