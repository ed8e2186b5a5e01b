// Decides whether a task waits for a provider that is unavailable, and for how long.
//
// Only `fail` stores an error, and only `release` uses no attempt. So a wait begins with a `fail` of the type `outage`,
// and each later try ends with a `release`. The task's list of attempts shows when the wait began.
import { pathOf } from './builders.js'
import { bodyOf } from './call.js'
import { outageOf } from './causes.js'
import type { Cluster } from './cluster.js'
import { read } from './operation.js'
import { forbidsRetry } from './step-rules.js'
import type { Task } from './types.js'

/** The error type of a task that waits for its provider. */
export const OUTAGE_TYPE = 'outage'
const SHORTEST_DELAY_MS = 1000
const LONGEST_DELAY_MS = 15_000

/** How a run ends if its task waits. */
export interface OutageWait {
  request: 'fail' | 'release'
  delay_ms: number
}

/** The facts of a run that decide whether its task waits. */
export interface OutageState {
  /** The worker's option. */
  outage_ms: number
  /** How long the task had waited when this run began. Undefined if it is not waiting. */
  waited_ms: number | undefined
  isLastAttempt: boolean
}

/** Returns `OutageState.waited_ms` for a task whose `attempt` is above 1. Both of its times are cluster times. */
export async function readWaitingTime(cluster: Cluster, row: Task, signal: AbortSignal): Promise<number | undefined> {
  const options = { signal, background: true, consistency: 'linearizable' } as const
  const { attempts = [] } = await bodyOf<Task>({ cluster }, read(pathOf('tasks', row.id)), options)
  // Older entries precede a retry or a stored step, after which attempts are numbered from 1 again.
  const current = attempts.slice(1 - row.attempt)
  // In its last attempt, a task cannot begin a wait with `fail`, so it waits since its previous attempt.
  const fallback = row.attempt >= row.max_attempts ? current.at(-1) : undefined
  const first = current.find(({ error }) => error?.type === OUTAGE_TYPE) ?? fallback
  return first && row.started_at ? Date.parse(row.started_at) - Date.parse(first.ended_at) : undefined
}

/** Undefined if the error has its usual effect. */
export function waitAfter(
  error: unknown,
  { outage_ms, waited_ms, isLastAttempt }: OutageState,
): OutageWait | undefined {
  const outage = outage_ms > 0 && !forbidsRetry(error) ? outageOf(error) : undefined
  if (outage === undefined || (waited_ms === undefined ? isLastAttempt : waited_ms >= outage_ms)) return undefined
  const usual_ms = Math.min(Math.max((waited_ms ?? 0) / 2, SHORTEST_DELAY_MS), LONGEST_DELAY_MS)
  // The random factor keeps tasks that have failed together from returning together.
  const delay_ms = Math.ceil(Math.max(usual_ms, outage.retry_after_ms) * (1 + Math.random()))
  return { request: waited_ms === undefined ? 'fail' : 'release', delay_ms }
}
