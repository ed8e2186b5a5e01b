import * as is from './arguments.js'
import { alone as build } from './builders.js'
import { bodyOf, call } from './call.js'
import type { Scope } from './cluster.js'
import { KnownError, NotFound, OutcomeUnknown, PreconditionFailed, Unavailable, isAbsence } from './errors.js'
import type { Affinity } from './patience.js'
import { Backoff, after, now, onAbort, sleep } from './time.js'
import type { ItemRow } from './types.js'

const RELEASE_MS = 5000
// What a renewal's first attempt leaves for two more: the second waits 4 s for a frozen node, and the third gets 1 s.
const RETRIES_MS = 5000

export interface LockOptions {
  /** How long the lock outlives a holder that has died. It is renewed after each third of this time. */
  ttl_ms: number
  /** How long to wait for a lock that is taken: 30 000 by default, 0 for one try, or Infinity. */
  wait_ms?: number
  /** Cancels the wait, and aborts the lock's signal. */
  signal?: AbortSignal
}

export interface Lock {
  readonly key: string
  /** The fencing token: each later holder has a higher one. */
  readonly token: number
  /** Aborts with `LockLost` when the lock may be lost. That can be late: only `tx.check(lock)` is a guarantee. */
  readonly signal: AbortSignal
}

/** The reason of a lock's signal. */
export class LockLost extends KnownError {
  protected static override readonly kinds = ['LockLost']
}

interface Lease {
  token: number
  /** When the first attempt of the last successful call began. A replayed response may be that old. */
  since: number
  affinity: Affinity
}

const checkOptions = is.object(
  {
    ttl_ms: is.rule((value) => Number.isFinite(value) && (value as number) >= 1, 'at least 1'),
    wait_ms: is.limit_ms,
    signal: is.signal,
  },
  ['ttl_ms'],
)

const isLoss = (error: unknown): boolean => error instanceof NotFound || error instanceof PreconditionFailed

async function renew(scope: Scope, key: string, ttl_ms: number, lease: Lease, signal?: AbortSignal): Promise<void> {
  const began = now()
  // If the cluster has just become slow, an early retry would queue again from the end, and could cost the lock.
  const first_patience_ms = Math.floor(Math.min(ttl_ms / 3, (2 * ttl_ms) / 3 - RETRIES_MS))
  const options = { signal, background: true, queue: 'locks', affinity: lease.affinity, first_patience_ms } as const
  await call(scope, build.touchItem(key, { ttl_ms, if_match: lease.token }), options)
  lease.since = began
}

async function take(scope: Scope, key: string, { ttl_ms, wait_ms = 30_000, signal }: LockOptions): Promise<Lease> {
  const operation = build.putItem(key, scope.cluster.hostname(), { ttl_ms, if_none_match: '*' })
  // This request opens the connection for the renewals, but must not delay those of other locks in their queue.
  const affinity = { most_patience_ms: ttl_ms / 2 }
  const end = now() + wait_ms
  const backoff = new Backoff()
  for (;;) {
    try {
      const since = now()
      const lease = { token: (await bodyOf<ItemRow>(scope, operation, { signal, affinity })).revision, since, affinity }
      if (now() - lease.since > ttl_ms / 3) await renew(scope, key, ttl_ms, lease, signal)
      return lease
    } catch (error) {
      const mayPass =
        error instanceof PreconditionFailed ||
        error instanceof Unavailable ||
        error instanceof OutcomeUnknown ||
        // The lock has expired before its renewal. A PUT gets 404 if the key belongs to a missing session.
        (isAbsence(error) && (error as NotFound).method !== 'PUT')
      if (!mayPass || now() >= end) throw error
      await sleep(Math.min(backoff.next(), end - now()), signal)
    }
  }
}

/** Renews the lease until `over` aborts, and calls `lose` at most when it can no longer be relied on. */
async function keep(
  scope: Scope,
  key: string,
  ttl_ms: number,
  lease: Lease,
  over: AbortSignal,
  lose: (reason: LockLost) => void,
): Promise<void> {
  const expire = (): void => lose(new LockLost(`the lock ${key} was not renewed within ${ttl_ms} ms`))
  let stopTimer = after(lease.since + ttl_ms - now(), expire)
  let backoff = new Backoff()
  while (!over.aborted) {
    try {
      await sleep(lease.since + ttl_ms / 3 - now(), over)
      await renew(scope, key, ttl_ms, lease, over)
      stopTimer()
      stopTimer = after(lease.since + ttl_ms - now(), expire)
      backoff = new Backoff()
    } catch (error) {
      if (over.aborted) break
      if (isLoss(error)) lose(new LockLost(`the lock ${key} has expired or was deleted`, { cause: error }))
      else scope.cluster.report(error)
      await sleep(backoff.next(), over)
    }
  }
  stopTimer()
}

export async function withLock<T>(
  scope: Scope,
  key: string,
  options: LockOptions,
  work: (lock: Lock) => T | Promise<T>,
): Promise<T> {
  checkOptions(options, 'options')
  is.callback(work, 'work')
  const { cluster } = scope
  const lease = await take(scope, key, options)
  const holder = new AbortController()
  const renewals = new AbortController()
  const stopListening = onAbort(options.signal, () => holder.abort(options.signal?.reason))
  void keep(scope, key, options.ttl_ms, lease, renewals.signal, (reason) => {
    renewals.abort()
    holder.abort(reason)
  })
  try {
    return await work({ key, token: lease.token, signal: holder.signal })
  } finally {
    stopListening()
    renewals.abort()
    // Without the task's fence: a handler that has lost its task still gives the lock back.
    const deadline_ms = Math.min(RELEASE_MS, cluster.deadline_ms)
    const release = build.deleteItem(key, { if_match: lease.token })
    await call({ cluster }, release, { deadline_ms, queue: 'locks', affinity: lease.affinity }).catch(
      (error: unknown) => {
        if (!isLoss(error)) cluster.report(error)
      },
    )
  }
}
