import type { Problem } from './types.js'

// An application may load two copies of the package, so instanceof compares names under a registered symbol.
const KINDS = Symbol.for('holdfast-client.kinds')

export class KnownError extends Error {
  /** The names of the class and of its base classes. */
  protected static readonly kinds: readonly string[] = ['KnownError']

  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options)
    const { kinds } = new.target
    Object.defineProperty(this, KINDS, { value: kinds })
    Object.defineProperty(this, 'name', { value: kinds[0], writable: true, configurable: true })
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    if (!Object.hasOwn(this, 'kinds')) return Object.prototype.isPrototypeOf.call(this.prototype, value as object)
    const kinds = (value as { [KINDS]?: string[] } | null | undefined)?.[KINDS]
    return kinds?.includes(this.kinds[0] as string) ?? false
  }
}

/** An argument was refused before anything was sent. */
export class InvalidArgument extends KnownError {
  protected static override readonly kinds = ['InvalidArgument']
  /** Its name, such as `events[2].type`. */
  readonly argument: string

  constructor(argument: string, reason: string, options?: { cause?: unknown }) {
    super(`${argument} ${reason}`, options)
    this.argument = argument
  }
}

/** What is known about the call that failed. */
export interface CallFacts {
  method: string
  path: string
  /** An attempt of this write may have been executed, or may still be. */
  may_be_executed: boolean
  idempotency_key?: string
}

// eslint-disable-next-line @typescript-eslint/no-unsafe-declaration-merging -- the constructor copies these fields
export interface HoldfastError extends CallFacts, Partial<Omit<Problem, 'type'>> {
  /** The name of the problem, such as `sequence-conflict`. Undefined if no node has sent one. */
  type?: string
}

/** A call has failed. It has all fields of the problem that the last response contained. */
// eslint-disable-next-line @typescript-eslint/no-unsafe-declaration-merging
export class HoldfastError extends KnownError {
  protected static override readonly kinds: readonly string[] = ['HoldfastError']

  constructor(reason: string, call: CallFacts, problem: Partial<Problem> = {}, cause?: unknown) {
    const key = call.idempotency_key === undefined ? '' : ` (idempotency key ${call.idempotency_key})`
    const outcome = call.may_be_executed ? `; the write may have been executed${key}` : ''
    super(`${call.method} ${call.path}: ${reason}${outcome}`, cause === undefined ? undefined : { cause })
    for (const [name, value] of Object.entries({ ...problem, ...call })) {
      if (!(name in this) && value !== undefined) Object.assign(this, { [name]: value })
    }
  }
}

/** 404 or 410. */
export class NotFound extends HoldfastError {
  protected static override readonly kinds = ['NotFound', 'HoldfastError']
}

/** 409. */
export class Conflict extends HoldfastError {
  protected static override readonly kinds = ['Conflict', 'HoldfastError']
}

/** 409 `fenced`: the epoch is out of date, because the task has ended or somebody else has it or the session. */
export class Fenced extends Conflict {
  protected static override readonly kinds = ['Fenced', 'Conflict', 'HoldfastError']
}

/** 412. */
export class PreconditionFailed extends HoldfastError {
  protected static override readonly kinds = ['PreconditionFailed', 'HoldfastError']
}

/** No node has served the call. A write was not executed. */
export class Unavailable extends HoldfastError {
  protected static override readonly kinds = ['Unavailable', 'HoldfastError']
}

/** No node has confirmed the write before the deadline. It may have been executed, or may still be. */
export class OutcomeUnknown extends HoldfastError {
  protected static override readonly kinds = ['OutcomeUnknown', 'HoldfastError']
}

/** The caller's signal has cancelled the call. Its reason is the `cause`. */
export class Aborted extends HoldfastError {
  protected static override readonly kinds = ['Aborted', 'HoldfastError']
  override name = 'AbortError' // What other libraries look for.
}

export function classOf({ status, type }: Partial<Problem>): typeof HoldfastError {
  if (status === 404 || status === 410) return NotFound
  if (status === 409) return type === 'fenced' ? Fenced : Conflict
  return status === 412 ? PreconditionFailed : HoldfastError
}

// These 404s have the same type as a missing resource, so only the detail identifies them.
const NO_ROUTE = /^(unknown API path|this port serves only|this node\b)/

/** The request has reached a node, but no resource: the endpoint has a wrong path, such as /ui, or port. */
export function isUnrouted({ status, detail }: Partial<Pick<Problem, 'status' | 'detail'>>): boolean {
  return status === 404 && NO_ROUTE.test(detail ?? '')
}

/** A node has said that the resource does not exist. A missing namespace or route, or a proxy's 404, is different. */
export function isAbsence(error: unknown): boolean {
  if (!(error instanceof NotFound) || isUnrouted(error)) return false
  return error.type !== undefined && error.type !== 'namespace-not-found'
}

/** A 4xx that trying again cannot help. */
export function isRefusal(error: unknown): boolean {
  const status = error instanceof HoldfastError ? (error.status ?? 0) : 0
  return status >= 400 && status < 500 && status !== 408 && status !== 429
}

/** These statuses reject the request itself, so they would also reject that of another attempt. */
export const isInvalidRequest = (error: unknown): boolean =>
  error instanceof HoldfastError && [400, 413, 414].includes(error.status ?? 0)

export const OWNER_DIFFERS = 'owner-differs'

/** Running a handler again would not help: its write is invalid, or names the id of another user or agent. */
export const isNeverStored = (error: unknown): boolean =>
  isInvalidRequest(error) || (error instanceof Conflict && error.type === OWNER_DIFFERS)

/** Turns the absence of the resource into undefined. */
export async function unlessAbsent<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (isAbsence(error)) return undefined
    throw error
  }
}

export function messageOf(error: unknown): string {
  const { message, code } = Object(error) as { message?: unknown; code?: unknown }
  if (typeof message === 'string' && (message !== '' || code === undefined)) return message
  if (typeof code === 'string') return code
  return typeof error === 'object' && error !== null ? Object.prototype.toString.call(error) : String(error)
}

export const isUnserved = (error: unknown): boolean => error instanceof Unavailable || error instanceof OutcomeUnknown
