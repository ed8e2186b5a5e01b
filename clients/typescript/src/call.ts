// One call: its attempts until one is answered, or its deadline.
import * as is from './arguments.js'
import { Attempts, QUEUED, TOO_LATE, isFailure, textOf } from './attempts.js'
import type { Failure, Outcome, RetryOptions } from './attempts.js'
import type { Cluster, Scope } from './cluster.js'
import {
  Aborted,
  HoldfastError,
  InvalidArgument,
  OutcomeUnknown,
  Unavailable,
  classOf,
  type CallFacts,
} from './errors.js'
import type { Gate } from './gate.js'
import { runInside } from './hooks.js'
import { withQuery, type Operation } from './operation.js'
import { changeIn, isFromNode, mayBeValue } from './replies.js'
import { now } from './time.js'
import type { HttpRequest, HttpResponse } from './transport.js'
import type { ReadOptions, WriteOptions } from './types.js'

// A node reads so much of a body that it refuses. Then it closes the connection, and its 413 may be lost.
const LONGEST_BODY = 16 << 20
// Cloudflare uses the statuses from 520 instead of 502 and 504.
const RETRIED = [408, 429, 502, 503, 504, 520, 521, 522, 523, 524, 525, 526, 527, 530]

export interface Reply<Body = unknown> {
  status: number
  header(name: string): string | undefined
  /** JSON is parsed, text is a string, other types are a `Uint8Array`, and no body is undefined. */
  body: Body
}

/** For an item whose response lacks a node's headers: another read of that item, whose body identifies a node. */
interface Fallback {
  makeOperation: () => Operation
  accept: (body: unknown) => boolean
}

export interface SendOptions extends ReadOptions, WriteOptions, RetryOptions {
  /** Replaces the operation before each attempt but the first. Only for those without a key. */
  renew?: () => Operation
  /** Called after each attempt that has failed, with the time at which it began. */
  onRetry?: (began: number) => void
  /** Called when the token is slow to arrive, and before each retry. */
  onWait?: () => void
  /** The client sends the request on its own. */
  background?: boolean
  /** Where it waits if many requests are in flight. By default, only background writes are not among the `calls`. */
  queue?: 'calls' | 'background' | 'locks' | 'none'
  /** The caller needs only the outcome, so the body is not parsed unless a hook can see it. */
  ignoreBody?: boolean
  fallback?: Fallback
  /** Replaces `JSON.parse` for the response's body. */
  parse?: (text: string) => unknown
}

export const targetOf = (cluster: Cluster, path: string): string =>
  path.startsWith('/') ? path : `/v1/namespaces/${cluster.namespace}/${path}`

const barePathOf = (cluster: Cluster, { path }: Operation): string => targetOf(cluster, path).replace(/\?.*/, '')

function withConsistency(cluster: Cluster, target: string, options: ReadOptions): string {
  const { consistency = cluster.consistency, min_revision } = options
  if (!/^\/v1\/(namespaces|tokens|issuers|snapshot)/.test(target) || /[?&](consistency|min_revision)=/.test(target)) {
    return target
  }
  if (min_revision !== undefined) return withQuery(target, { min_revision })
  if (consistency === 'own-writes') return withQuery(target, { min_revision: cluster.revision })
  return consistency === 'stale' ? withQuery(target, { consistency }) : target
}

const lowerCased = (headers: Record<string, string> = {}): Record<string, string> =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]))

function requestOf({ cluster, fence }: Scope, operation: Operation, options: SendOptions, key?: string): HttpRequest {
  const { method, kind, body } = operation
  const target = targetOf(cluster, operation.path)
  const headers: Record<string, string> = {}
  if (body !== undefined)
    headers['content-type'] = typeof body === 'string' ? 'application/json' : 'application/octet-stream'
  if (key !== undefined) headers['idempotency-key'] = key
  if (fence !== undefined && kind !== 'read') headers['task-epoch'] = fence
  Object.assign(headers, lowerCased(operation.headers))
  return { url: kind === 'read' ? withConsistency(cluster, target, options) : target, method, headers, body }
}

function gateOf({ gates }: Cluster, { kind, wait_ms }: Operation, options: SendOptions): Gate | undefined {
  const { queue = options.background && kind !== 'read' ? 'background' : 'calls' } = options
  // A request that waits at the node could hold up the very call that it waits for.
  return queue === 'none' || wait_ms ? undefined : gates[queue]
}

function decode(type: string, body: Uint8Array, parse: SendOptions['parse'] = JSON.parse): unknown {
  if (type.startsWith('application/octet-stream')) return body
  if (body.length === 0) return undefined
  return /^application\/([\w.-]+\+)?json/.test(type) ? parse(textOf(body)) : textOf(body)
}

/** Undefined if no node has sent it. */
function replyOf<Body>(
  { method }: HttpRequest,
  path: string,
  { response, body }: { response: HttpResponse; body: Uint8Array },
  ignoresBody = false,
  parse?: SendOptions['parse'],
): Reply<Body> | undefined {
  const { status, header } = response
  let value: unknown
  const decoded = (): unknown => (value ??= decode(header('content-type') ?? '', body, parse))
  try {
    if (!isFromNode(method, path, response, decoded)) return undefined
    return { status, header, body: (ignoresBody ? undefined : decoded()) as Body }
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

export function errorOf(failure: Failure, facts: CallFacts): HoldfastError {
  return new (classOf(failure.problem))(failure.reason, facts, failure.problem, failure.cause)
}

export function call<Body = unknown>(
  scope: Scope,
  operation: Operation,
  options: SendOptions = {},
): Promise<Reply<Body>> {
  const { aroundRequest } = scope.cluster
  if (aroundRequest === undefined) return sendWithRetries(scope, operation, options)
  const { background = false } = options
  const request = { method: operation.method, path: barePathOf(scope.cluster, operation), headers: {}, background }
  let reply: Promise<Reply<Body>> | undefined
  return runInside<typeof request, Reply<Body>>(aroundRequest, 'options.aroundRequest', request, () => {
    is.headers(request.headers, 'request.headers')
    return (reply = sendWithRetries(scope, operation, options, lowerCased(request.headers)))
  }).catch(async (error: unknown) => {
    if (!background) throw error
    // A faulty hook must not cost a lock or a task's result. If the request itself has failed, that error is thrown.
    await reply
    scope.cluster.report(error)
    return reply ?? sendWithRetries(scope, operation, options)
  })
}

async function sendWithRetries<Body>(
  scope: Scope,
  first: Operation,
  options: SendOptions,
  addedHeaders?: Record<string, string>,
): Promise<Reply<Body>> {
  const { cluster } = scope
  const { signal, deadline_ms = cluster.deadline_ms } = options
  const idempotency_key = first.kind === 'write' ? (options.idempotency_key ?? cluster.uuid()) : undefined
  const path = barePathOf(cluster, first)
  const facts: CallFacts = { method: first.method, path, may_be_executed: false, idempotency_key }
  const attempts = new Attempts(cluster, signal, deadline_ms, options)
  const end = now() + deadline_ms + (first.extension_ms ?? first.wait_ms ?? 0)
  const gate = gateOf(cluster, first, options)
  let failure: Failure | undefined
  // The deadline can interrupt the last attempt, and its timeout must not hide why the others failed.
  let earlier = ''

  if ((first.body?.length ?? 0) > LONGEST_BODY) {
    const problem = { status: 413, type: 'too-large', detail: 'the body is larger than 4 MiB' }
    throw new HoldfastError(`413 too-large: ${problem.detail}`, facts, problem)
  }

  const giveUp = (reason: string): HoldfastError => {
    const sure = first.kind === 'read' || facts.may_be_executed ? '' : '; the write was not executed'
    const Kind = signal?.aborted ? Aborted : facts.may_be_executed ? OutcomeUnknown : Unavailable
    return new Kind(reason + sure, facts, failure?.problem, signal?.aborted ? signal.reason : failure?.cause)
  }
  const timeOut = ({ reason, isTimeout }: Failure): HoldfastError =>
    giveUp(`no success within ${deadline_ms} ms (${reason}${isTimeout ? earlier : ''})`)

  const send = (request: HttpRequest, wait_ms?: number): Promise<Outcome> => {
    if (addedHeaders) request.headers = { ...addedHeaders, ...request.headers }
    return attempts.send(request, { wait_ms, end, gate, onWait: options.onWait })
  }
  // A refusal may come from a gateway that allows only GET, so it never becomes the outcome of the call.
  const fallBack = async ({ makeOperation, accept }: Fallback, reason: string): Promise<Reply<Body> | undefined> => {
    const operation = makeOperation()
    const request = requestOf(scope, operation, options)
    const outcome = await send(request)
    const reply = isFailure(outcome) ? undefined : replyOf<Body>(request, barePathOf(cluster, operation), outcome)
    if (reply !== undefined && accept(reply.body)) return reply
    if (!cluster.hasWarnedOfHeaders && !signal?.aborted) {
      cluster.hasWarnedOfHeaders = true
      cluster.warn(new HoldfastError(`${reason}; a gateway must expose these headers, and a mock must send one`, facts))
    }
    return undefined
  }

  try {
    for (let operation = first; !signal?.aborted; operation = options.renew?.() ?? first) {
      const began = now()
      const request = requestOf(scope, operation, options, idempotency_key)
      let outcome = await send(request, operation.wait_ms)
      if (!isFailure(outcome)) {
        const { response } = outcome
        const ignoresBody = options.ignoreBody && cluster.aroundRequest === undefined
        const reply = replyOf<Body>(request, path, outcome, ignoresBody, options.parse)
        if (reply !== undefined) {
          const change = changeIn(request, path, response, reply.body)
          if (change === undefined) return reply
          throw new HoldfastError(change, { ...facts, may_be_executed: true }, { status: response.status })
        }
        let reason = `the response ${response.status} from ${attempts.endpoint} did not come from a Holdfast node`
        if (options.fallback !== undefined && mayBeValue(response, outcome.body)) {
          reason += ', or lacks the headers ETag and Holdfast-Revision'
          const second = await fallBack(options.fallback, reason)
          if (second !== undefined) return second
        }
        outcome = { reason, problem: {}, isUncertain: true }
      }

      if (outcome === QUEUED && !signal?.aborted) throw timeOut(failure ?? outcome)
      if (outcome === TOO_LATE)
        throw giveUp(`the call was not sent${failure ? ' again' : ''}, because ${outcome.reason}${earlier}`)
      failure = outcome
      if (!failure.isTimeout) earlier = `; earlier: ${failure.reason}`
      facts.may_be_executed ||= failure.isUncertain && first.kind !== 'read'
      const { status } = failure.problem
      const shouldRefresh = attempts.shouldRefreshToken(failure)
      if (signal?.aborted) break
      if (failure.cause instanceof InvalidArgument) throw giveUp(failure.cause.message)
      if (status !== undefined && !RETRIED.includes(status) && !shouldRefresh) throw errorOf(failure, facts)
      if (attempts.isNoneTrusted)
        throw giveUp(`no certificate can be verified, so check the option ca (${failure.reason})`)

      if (now() < end) cluster.report(errorOf({ ...failure, reason: `${failure.reason}; trying again` }, facts))
      options.onRetry?.(began)
      options.onWait?.()
      const hasTime = shouldRefresh ? now() < end : await attempts.moveOn(failure, end)
      if (!hasTime && !signal?.aborted) throw timeOut(failure)
    }
  } finally {
    attempts.leaveGate()
  }
  throw giveUp('cancelled')
}

export async function bodyOf<Body>(scope: Scope, operation: Operation, options?: SendOptions): Promise<Body> {
  return (await call<Body>(scope, operation, options)).body
}
