// The errors for an answer that no further attempt could store.
import { HoldfastError, messageOf } from '../errors.js'
import { Fail } from '../task-errors.js'

/** For the chat's user, who cannot follow the node's advice to delete events. */
export const FULL = 'the chat is full'

export const isFull = (error: unknown): boolean => error instanceof HoldfastError && error.type === 'session-full'

export const unstorable = (reason: string, cause?: unknown): Fail =>
  new Fail(`could not store the answer: ${reason}`, { retry: false, cause })

/** Quotes the cause, so it has a type whose message no page gets. */
export const unstorableAfter = (cause: unknown, reason = messageOf(cause)): Fail =>
  Object.assign(unstorable(reason, cause), { name: 'Unstorable' })

export const finalIfFull = (error: unknown): unknown => (isFull(error) ? unstorable(FULL, error) : error)
