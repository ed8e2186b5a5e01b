// Requests for paths that have no method of their own.
import * as is from './arguments.js'
import { SESSION_CONDITIONS } from './builders.js'
import { call, targetOf, type Reply } from './call.js'
import type { Scope } from './cluster.js'
import { InvalidArgument } from './errors.js'
import { withQuery, write, type Operation, type Query } from './operation.js'
import type { ReadOptions, SessionConditions, WriteOptions } from './types.js'

export interface RequestOptions extends ReadOptions, SessionConditions, Omit<WriteOptions, 'idempotency_key'> {
  query?: Query
  headers?: Readonly<Record<string, string>>
  /** JSON, or a `Uint8Array`. */
  body?: unknown
  /** Null sends no key. That suits a write that may be executed twice, and saves storing its response for a day. */
  idempotency_key?: string | null
}

const checkMethod = is.oneOf('GET', 'HEAD', 'PUT', 'POST', 'PATCH', 'DELETE')
const checkPath = is.rule(
  (value) =>
    typeof value === 'string' && /^[!"$-[\]-~]+$/.test(value) && !/^[^?]*?(^|\/)(\.|%2e){1,2}([/?]|$)/i.test(value),
  'a percent-encoded path without the segments "." and ".."',
)
const checkOptions = is.object({
  query: is.mapOf(
    (name, member) => Object(member) !== member && !/\p{Cs}/u.test(name + String(member)),
    'an object of strings, numbers or booleans',
  ),
  headers: is.headers,
  body: is.jsonOrBytes,
  ...SESSION_CONDITIONS,
  ...is.READ,
  idempotency_key: is.orNull(is.WRITE['idempotency_key'] as is.Rule),
})

interface KnownBody {
  ops?: unknown
  wait_ms?: unknown
}

/** `path` is relative to a namespace, with the query. */
function kindOf(method: string, path: string, body: KnownBody): Operation['kind'] {
  if (method === 'GET' || method === 'HEAD') return 'read'
  if (method !== 'POST') return 'write'
  const isReading = Array.isArray(body.ops) && body.ops.every((op: { method?: string } | null) => op?.method === 'GET')
  if (/^items(\?|$)/.test(path) || (/^transactions(\?|$)/.test(path) && isReading)) return 'read'
  const repeatable =
    /^agents\/[^/]+\/instances\/[^/]+\/poll|^sessions\/[^/]+\/(touch|drafts\/)|^drafts$|^items\/.*[?&]touch\b/
  return repeatable.test(path) ? 'repeatable' : 'write'
}

export async function request<Body>(
  scope: Scope,
  method: string,
  path: string,
  options: RequestOptions,
): Promise<Reply<Body>> {
  checkMethod(method, 'method')
  checkPath(path, 'path')
  checkOptions(options, 'options')
  if (options.body !== undefined && (method === 'GET' || method === 'HEAD')) {
    throw new InvalidArgument('options.body', `cannot be sent with ${method}`)
  }
  const { cluster } = scope
  const { idempotency_key } = options
  const target = targetOf(cluster, withQuery(path, options.query ?? {}))
  const [, namespace, relative = ''] = /^\/v1\/namespaces\/([^/?]+)\/(.*)/.exec(target) ?? []
  const body = Object(options.body) as KnownBody
  const kind = kindOf(method, relative, body)
  const operation = write(method, target, options.body, options)
  const wait_ms = Number(relative.endsWith('/poll') ? body.wait_ms : /[?&]wait_ms=([\d.]+)/.exec(relative)?.[1]) || 0

  // A task's epoch means something only in its own namespace, and in a transaction it belongs to an operation.
  const fence = namespace === cluster.namespace ? scope.fence : undefined
  const isTransaction = /^transactions(\?|$)/.test(relative) && Array.isArray(body.ops)
  if (isTransaction && fence !== undefined) {
    const ops = [...(body.ops as ({ method?: string; headers?: object } | null)[])]
    const first = ops.findIndex((op) => op?.method !== 'GET' && op?.method !== 'CHECK')
    if (first >= 0) ops[first] = { ...ops[first], headers: { 'Task-Epoch': fence, ...ops[first]?.headers } }
    operation.body = JSON.stringify({ ...body, ops })
  }
  return call(
    { cluster, fence: isTransaction ? undefined : fence },
    {
      ...operation,
      kind: kind === 'write' && idempotency_key === null ? 'repeatable' : kind,
      headers: { ...operation.headers, ...options.headers },
      wait_ms,
    },
    { ...options, idempotency_key: idempotency_key ?? undefined },
  )
}
