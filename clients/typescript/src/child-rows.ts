// What a child's row means for its parent, and how the parent makes that final. docs/steps.md has the table.
import { pathOf } from './builders.js'
import { call } from './call.js'
import type { Scope } from './cluster.js'
import { Fenced, unlessAbsent } from './errors.js'
import { List } from './list.js'
import { write } from './operation.js'
import { hasEnded } from './tasks.js'
import { transactionOf, type Step } from './transaction.js'
import type { Task } from './types.js'

const MOST_OPERATIONS = 256
const PARENTS_AT_ONCE = 16

/** The levels of nesting that a child's result may have, so that it fits into the request that copies it. */
export const DEEPEST_RESULT = 58

/** A child sends this with its effects after a cancellation. It stays `cancelled`, and its `attempts` keep the type. */
export const EFFECTS_KEPT = { type: 'effects-kept', message: 'the task was cancelled, but its effects were committed' }

export type ChildStatus = 'succeeded' | 'failed' | 'cancelled' | 'timed_out'

export interface Parent {
  /** Its writes are fenced. */
  scope: Scope
  silenced: AbortSignal
}

/** Undefined if the child has to finish, or to start again. `wait_end` is null while the wait is open. */
export function statusOf(child: Task | undefined, wait_end: string | null): ChildStatus | undefined {
  if (child === undefined) return 'cancelled' // It was erased.
  if (!hasEnded(child)) return undefined
  if (child.status !== 'cancelled') return child.status as ChildStatus
  if (child.attempts?.some(({ error }) => error?.type === EFFECTS_KEPT.type)) return 'cancelled'
  if (child.error?.type === 'parent-ended') return wait_end === null ? undefined : 'timed_out'
  return wait_end !== null && Date.parse(child.ended_at as string) >= Date.parse(wait_end) ? 'timed_out' : 'cancelled'
}

/** Only a task that has succeeded has surely ended its grandchildren. */
export const mayHaveDescendants = ({ status, steps, children }: Task): boolean =>
  Boolean(children) || (status !== 'succeeded' && Boolean(steps))

export const optionsOf = ({ silenced }: Parent) => ({ deadline_ms: Infinity, signal: silenced, background: true })

/** The children of task `id` that still exist: those among `ids`, or all. */
export async function* childrenOf(parent: Parent, id: string, values: boolean, ids?: string[]): AsyncGenerator<Task> {
  const query = { ...optionsOf(parent), consistency: 'linearizable', parent: id, values, limit: 500 } as const
  const missing = ids && new Set(ids)
  for await (const child of new List<Task>(parent.scope, 'tasks', query)) {
    if (missing?.delete(child.id) ?? true) yield child
    if (missing?.size === 0) return
  }
}

/** A cancellation alone would give a running task 30 s to commit. A task that has changed since `rows` is left out. */
async function endAtOnce(parent: Parent, rows: Task[]): Promise<void> {
  const { cluster, fence } = parent.scope
  const send = (steps: Step[]): Promise<unknown> =>
    call({ cluster }, transactionOf(steps, fence), { ...optionsOf(parent), queue: 'calls' })
  const cancel = ({ id }: Task, if_match?: number): Step =>
    write('POST', `${pathOf('tasks', id)}/cancel`, undefined, { if_match })
  const endRunning = async (row: Task): Promise<void> => {
    try {
      await unlessAbsent(send([cancel(row), write('POST', `${pathOf('tasks', row.id)}/release`, { epoch: row.epoch })]))
    } catch (error) {
      if (!(error instanceof Fenced && error.op === 1)) throw error
    }
  }
  await Promise.all(rows.filter(({ status }) => status === 'running').map(endRunning))
  const queued = rows.filter(({ status }) => status === 'queued')
  while (queued.length > 0)
    await send(queued.splice(0, MOST_OPERATIONS).map((row) => ({ ...cancel(row, row.revision), else: 'skip' })))
}

/** Ends the unfinished children of task `id`, and returns those children that may have descendants. */
export async function endChildren(parent: Parent, id: string, ids?: string[]): Promise<string[]> {
  for (;;) {
    const rows: Task[] = []
    for await (const row of childrenOf(parent, id, false, ids)) rows.push(row)
    if (rows.every(hasEnded)) return rows.filter(mayHaveDescendants).map((row) => row.id)
    await endAtOnce(parent, rows)
  }
}

/** Ends all that descends from these finished tasks. It goes from the top down, so that no task restarts another. */
export async function endDescendants(parent: Parent, ids: string[]): Promise<void> {
  const pending = [...ids]
  while (pending.length > 0) {
    const found = await Promise.all(pending.splice(-PARENTS_AT_ONCE).map((id) => endChildren(parent, id)))
    for (const id of found.flat()) pending.push(id)
  }
}
