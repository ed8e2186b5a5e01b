// Reads an error's chain of causes: whether a provider is unavailable, and why a connection has failed.
import { HoldfastError, messageOf } from './errors.js'

// A registered symbol, because an application may load two copies of the package.
const OUTAGE = Symbol.for('holdfast-client.outage')
const MOST_CAUSES = 8
const LONGEST_RETRY_AFTER_MS = 60_000

const UNKNOWN_HOST = 'ENOTFOUND'
/** The texts are fixed, because the causes' own messages name hosts, and end users see a task's error. */
const NETWORK_ERRORS = new Map([
  ['ECONNREFUSED', 'the connection was refused'],
  ['ECONNRESET', 'the connection was reset'],
  ['EPIPE', 'the connection was reset'],
  ['ETIMEDOUT', 'the connection timed out'],
  ['EHOSTUNREACH', 'the host is unreachable'],
  ['ENETUNREACH', 'the host is unreachable'],
  ['EAI_AGAIN', 'the name server did not respond'],
  [UNKNOWN_HOST, 'the host name is unknown'],
  ['UND_ERR_SOCKET', 'the other side closed the connection'],
  ['UND_ERR_CONNECT_TIMEOUT', 'the connection timed out'],
  ['UND_ERR_HEADERS_TIMEOUT', 'no response arrived in time'],
  ['UND_ERR_BODY_TIMEOUT', 'the response stalled'],
  // Bun's codes.
  ['ConnectionRefused', 'the connection was refused'],
  ['ConnectionClosed', 'the other side closed the connection'],
])
/** With these codes, a connection has failed after the request was sent. */
const BROKEN_CONNECTIONS = /^(ECONNRESET|UND_ERR_(SOCKET|HEADERS_TIMEOUT|BODY_TIMEOUT)|ConnectionClosed)$/
/** The messages with which fetch() and the providers' packages report any failed connection. */
const VAGUE_MESSAGES = ['terminated', 'fetch failed', 'Connection error.', 'Failed to process successful response']
/** Providers report an overload with one of these as `type` or `code`, in a stream that began with status 200. */
const OVERLOADS = [
  'overloaded_error',
  'rate_limit_error',
  'rate_limit_exceeded',
  'server_error',
  'server_is_overloaded',
  'api_error',
  'timeout_error',
]
/** Inside a stream, Bedrock's errors have only a name. */
const BEDROCK_OVERLOADS = /^(throttling|serviceUnavailable|internalServer|modelStreamError|modelTimeout)Exception$/i
/** Providers report these like a rate limit, but waiting does not help. */
const PERMANENT_LIMITS = /insufficient_quota|enforced_spend_limit_reached|request too large|PerDay/i
/** OpenAI says this about exhausted credit, but Google also about its limits per minute. */
const VAGUE_QUOTA = /exceeded your current quota/i
/** Google sends its delay in the body, which some packages only quote in their message. */
const RETRY_DELAY = /retryDelay\W+([\d.]+)s/

/** An error, a `Response`, or an error's JSON. Any member may be missing, or have another type. */
export type Cause = Readonly<Record<string, unknown>>

export interface Outage {
  /** 0 if the provider has not asked for a delay. */
  retry_after_ms: number
  /** The call was not refused, but broke off or timed out. The provider may charge for it. */
  isBroken: boolean
}

const isObject = (value: unknown): value is Cause => typeof value === 'object' && value !== null
const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

/** The error and its causes. The AI SDK keeps a cause in `lastError`, and the providers' JSON in `error`. */
export function chainOf(error: unknown): Cause[] {
  const chain: Cause[] = []
  for (let next = error; isObject(next) && chain.length < MOST_CAUSES && !chain.includes(next);) {
    chain.push(next)
    next = next.lastError ?? next.cause ?? next.error
  }
  return chain
}

const isFailedStatus = (value: unknown): value is number => typeof value === 'number' && value >= 400 && value < 600
const responseStatusOf = ({ statusCode, status, $metadata }: Cause): number | undefined =>
  [statusCode, status, (Object($metadata) as Cause).httpStatusCode].find(isFailedStatus)

/** The HTTP status of a failed request. Inside a stream, gateways report it as `code`. */
export function failedStatusOf(cause: Cause): number | undefined {
  return responseStatusOf(cause) ?? [cause.code].find(isFailedStatus)
}

/** Some packages leave the `name` of their errors at "Error", so the class is more specific. */
export function nameOf({ name, constructor }: Cause): string {
  return (name !== 'Error' && textOf(name)) || (typeof constructor === 'function' ? constructor.name : '')
}

const networkCodeOf = (chain: Cause[]): string | undefined =>
  chain.map(({ code }) => textOf(code)).find((code) => NETWORK_ERRORS.has(code))

/** The error's message. If that only says that a connection has failed, the reason is appended. */
export function explainedMessageOf(error: unknown): string {
  const message = messageOf(error)
  const code = VAGUE_MESSAGES.includes(message) ? networkCodeOf(chainOf(error)) : undefined
  return code === undefined ? message : `${message} (${code}: ${NETWORK_ERRORS.get(code)})`
}

/** The delay that a response's headers ask for, up to a minute, or 0. `headers` is a `Headers` or a plain object. */
export function retryAfterOf(headers: unknown): number {
  if (!isObject(headers)) return 0
  const read = (name: string): string => textOf(typeof headers.get === 'function' ? headers.get(name) : headers[name])
  const header = read('retry-after') // Seconds, or a date.
  const delay_ms = Number(read('retry-after-ms')) || 1000 * Number(header) || Date.parse(header) - Date.now()
  return delay_ms > 0 ? Math.ceil(Math.min(delay_ms, LONGEST_RETRY_AFTER_MS)) : 0
}

const textsOf = (chain: Cause[]): string =>
  chain.flatMap(({ message, code, type, responseBody }) => [message, code, type, responseBody].map(textOf)).join('\n')
const isPermanentLimit = (texts: string): boolean =>
  PERMANENT_LIMITS.test(texts) || (VAGUE_QUOTA.test(texts) && !texts.includes('PerMinute'))
const isOverload = ({ type, code, name }: Cause): boolean =>
  [type, code].some((text) => OVERLOADS.includes(textOf(text))) || BEDROCK_OVERLOADS.test(textOf(name))
const isTimeout = (cause: Cause): boolean => nameOf(cause).endsWith('TimeoutError')

function classify(chain: Cause[]): Outage | undefined {
  if (chain.some((cause) => cause instanceof HoldfastError)) return undefined
  const texts = textsOf(chain)
  const response = chain.find(failedStatusOf)
  if (response) {
    const status = failedStatusOf(response) as number
    const isTemporary = status === 429 ? !isPermanentLimit(texts) : status === 408 || (status >= 500 && status !== 501)
    const retry_after_ms =
      retryAfterOf(response.responseHeaders ?? response.headers) ||
      retryAfterOf({ 'retry-after': RETRY_DELAY.exec(texts)?.[1] })
    return isTemporary ? { retry_after_ms, isBroken: !chain.some(responseStatusOf) } : undefined
  }
  const code = networkCodeOf(chain)
  if (code) return code === UNKNOWN_HOST ? undefined : { retry_after_ms: 0, isBroken: BROKEN_CONNECTIONS.test(code) }
  const isTemporary = chain.some(isTimeout) || (chain.some(isOverload) && !isPermanentLimit(texts))
  return isTemporary ? { retry_after_ms: 0, isBroken: true } : undefined
}

/** Sets or removes the error's flag, and returns the error. */
export function withOutage<T>(error: T, outage: Outage | undefined): T {
  if (isObject(error) && (outage || OUTAGE in error))
    Reflect.defineProperty(error, OUTAGE, { value: outage, configurable: true })
  return error
}

/**
 * Returns the error of a model call, and flags it if it shows that the provider is unavailable. If a handler or a step
 * throws a flagged error, its task waits for up to the worker's `outage_ms`. The handler runs again for each try, so
 * flag an error only if that repeats no tool.
 */
export function flagOutage<T>(error: T): T {
  return withOutage(error, flagOf(error) ?? classify(chainOf(error)))
}

/** Like `flagOutage`, for a caller that has seen the response begin. The error itself does not always show that. */
export function flagBrokenStream<T>(error: T): T {
  const outage = flagOf(flagOutage(error))
  return withOutage(error, outage && { ...outage, isBroken: true })
}

const flagOf = (error: unknown): Outage | undefined => (Object(error) as { [OUTAGE]?: Outage })[OUTAGE]

/** Undefined if the error is not flagged. LangGraph throws an `AggregateError` if several nodes fail together. */
export function outageOf(error: unknown): Outage | undefined {
  const outage = flagOf(error)
  if (outage || !(error instanceof AggregateError)) return outage
  const outages = (error.errors as unknown[]).flatMap((member) => flagOf(member) ?? [])
  if (outages.length === 0 || outages.length < error.errors.length) return undefined
  return {
    retry_after_ms: Math.max(...outages.map(({ retry_after_ms }) => retry_after_ms)),
    isBroken: outages.some(({ isBroken }) => isBroken),
  }
}
