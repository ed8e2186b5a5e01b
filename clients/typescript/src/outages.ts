// Decides whether a task waits for a provider that is unavailable, and for how long.
//
// Only `fail` stores an error, and only `release` uses no attempt. So a wait begins with a `fail` of the type `outage`,
// and each later try ends with a `release`. The task's list of attempts shows when the wait began.
import { pathOf } from './builders.js'
import { bodyOf } from './call.js'
import { outageOf, type Outage } from './causes.js'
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
  /** How long this run has taken. */
  run_ms: number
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
  const start = current.filter(({ error }) => error?.type === OUTAGE_TYPE).at(-1) ?? fallback
  return start && row.started_at ? Date.parse(row.started_at) - Date.parse(start.ended_at) : undefined
}

function nextDelay({ retry_after_ms, isBroken }: Outage, waited_ms: number, outage_ms: number): number {
  // The random factor keeps tasks that have failed together from returning together.
  const factor = 1 + Math.random()
  const usual_ms = Math.min(Math.max(waited_ms / 2, SHORTEST_DELAY_MS), LONGEST_DELAY_MS)
  // A provider can charge for each broken call, so these delays keep growing until the wait ends.
  const growing_ms = isBroken ? Math.min(factor * waited_ms, outage_ms - waited_ms) : 0
  return Math.ceil(Math.max(factor * usual_ms, factor * retry_after_ms, growing_ms))
}

/** Undefined if the error has its usual effect. */
export function waitAfter(
  error: unknown,
  { outage_ms, waited_ms, run_ms, isLastAttempt }: OutageState,
): OutageWait | undefined {
  const outage = outage_ms > 0 && !forbidsRetry(error) ? outageOf(error) : undefined
  if (outage === undefined) return undefined
  // After a long run, this is another outage. Its wait uses another attempt, so `max_attempts` limits the total.
  if (!isLastAttempt && (waited_ms === undefined || run_ms >= outage_ms / 2))
    return { request: 'fail', delay_ms: nextDelay(outage, 0, outage_ms) }
  if (waited_ms === undefined || waited_ms >= outage_ms) return undefined
  return { request: 'release', delay_ms: nextDelay(outage, waited_ms, outage_ms) }
}
