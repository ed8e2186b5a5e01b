// An operation is a request before it is sent, by itself or in a transaction.
import { isBytes } from './encoding.js'
import type { SessionConditions } from './types.js'

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>

export interface Operation {
  method: string
  /** Relative to the namespace, unless it begins with a slash. Percent-encoded, with the query. */
  path: string
  /** A read changes nothing. A repeatable write needs no idempotency key. */
  kind: 'read' | 'write' | 'repeatable'
  headers?: Record<string, string>
  /** JSON text, or bytes. */
  body?: string | Uint8Array
  /** How long the node may wait before it answers. */
  wait_ms?: number
  /** Extends the call's deadline in place of `wait_ms`. */
  extension_ms?: number
}

export function withQuery(path: string, query: Query): string {
  const pairs = Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== null)
    .map(([name, value]) => `${encodeURIComponent(name)}=${encodeURIComponent(value as string)}`)
  return pairs.length === 0 ? path : `${path}${path.includes('?') ? '&' : '?'}${pairs.join('&')}`
}

export const read = (path: string, query: Query = {}): Operation => ({
  method: 'GET',
  path: withQuery(path, query),
  kind: 'read',
})

/** The body is encoded now, so later changes of the caller's objects do not reach it. */
export function write(method: string, path: string, body?: unknown, conditions: SessionConditions = {}): Operation {
  const { if_match, if_none_match, session_epoch } = conditions
  const headers: Record<string, string> = {}
  if (if_match !== undefined) {
    headers['If-Match'] =
      typeof if_match === 'string'
        ? if_match
        : [if_match]
            .flat()
            .map((tag) => `"${tag}"`)
            .join(', ')
  }
  if (if_none_match !== undefined) headers['If-None-Match'] = if_none_match
  if (session_epoch !== undefined) headers['Session-Epoch'] = String(session_epoch)
  return { method, path, kind: 'write', headers, body: isBytes(body) ? new Uint8Array(body) : JSON.stringify(body) }
}

export const repeatable = (operation: Operation): Operation => ({ ...operation, kind: 'repeatable' })
