// Child tasks. The children's rows are the truth: waking the parent carries nothing, and may happen more than once.
import * as is from './arguments.js'
import { NEW_TASK, alone as build } from './builders.js'
import { call } from './call.js'
import type { Scope } from './cluster.js'
import { utf8 } from './encoding.js'
import { messageOf, unlessAbsent } from './errors.js'
import { List } from './list.js'
import type { RunningStep } from './step-body.js'
import { OWN } from './step-history.js'
import { labelOf, misuse } from './step-rules.js'
import { hasEnded } from './tasks.js'
import type { ErrorFields, NewTask, Task } from './types.js'

const MOST_CHILDREN = 5000
const TASKS_PER_OPERATION = 256
// A page's step has one effect for each child that it cancels, and one for the signal.
const PAGE_CHILDREN = 254
const PAGE_BYTES = 1 << 20
const TASK_BYTES = 32 << 20

type Derived = 'id' | 'blocks' | 'parent' | 'lane' | 'parallel' | 'when_busy' | 'user_id'

/** A new task without the fields that follow from its parent. */
export type NewChild<Payload = unknown> = Omit<NewTask<Payload>, Derived>

export interface ChildOutcome<Result = unknown> {
  id: string
  status: 'succeeded' | 'failed' | 'cancelled' | 'timed_out'
  /** Null unless it has succeeded. */
  result: Result | null
  /** Null unless it has failed. */
  error: ErrorFields | null
}

/** What a call of `task.children()` needs from the steps of its run. */
export interface ChildrenHost {
  row: Task
  /** Its writes are fenced. */
  scope: Scope
  silenced: AbortSignal
  /** The deadline has passed, or a signal has come. */
  isWaitOver: boolean
  isStored(step: string): boolean
  step(name: string, work: (step: RunningStep) => unknown): Promise<unknown>
}

const omitted = (reason: string): is.Rule => is.rule((value) => value === null, `omitted: ${reason}`)
const withoutLane = omitted("children have no lane; limit them with their agent's max_running")

const checkChildren = is.listOf(
  is.object(
    {
      ...NEW_TASK,
      id: omitted("a child's id is generated"),
      blocks: omitted('only its parent waits for a child'),
      parent: omitted('it is this task'),
      user_id: omitted("a child has its parent's"),
      lane: withoutLane,
      parallel: withoutLane,
      when_busy: withoutLane,
    } satisfies is.ShapeOf<NewTask>,
    ['agent_id'],
  ),
  MOST_CHILDREN,
  0,
)

const sizeOf = (outcome: ChildOutcome): number => utf8(JSON.stringify(outcome)).length + 1

const wasCancelledWithParent = ({ status, error }: Task): boolean =>
  status === 'cancelled' && error?.type === 'parent-ended'

function outcomeOf(child: Task): ChildOutcome {
  const status = hasEnded(child) && !wasCancelledWithParent(child) ? child.status : 'timed_out'
  return {
    id: child.id,
    status: status as ChildOutcome['status'],
    result: status === 'succeeded' ? (child.result ?? null) : null,
    error: status === 'failed' ? child.error : null,
  }
}

function create({ row }: ChildrenHost, { key, effects }: RunningStep, tasks: readonly NewChild[]): object {
  const shared = { parent: row.id, user_id: row.user_id }
  const children = tasks.map((task, index) => ({ ...task, ...shared, id: `${key}-${index}` }))
  while (children.length > 0) effects.tasks.create(children.splice(0, TASKS_PER_OPERATION))
  return { key, count: tasks.length }
}

/** The outcomes of these children as they are now. Undefined if the parent has to wait for some. */
async function read(host: ChildrenHost, name: string, ids: string[]): Promise<ChildOutcome[] | undefined> {
  const { scope, row, isWaitOver, silenced } = host
  const options = { deadline_ms: Infinity, signal: silenced, background: true }
  const query = { ...options, consistency: 'linearizable', parent: row.id, values: true, limit: 500 } as const
  const missing = new Set(ids)
  const found = new Map<string, ChildOutcome>()
  const cancelled: string[] = []
  let bytes = 0
  for await (const child of new List<Task>(scope, 'tasks', query)) {
    if (!missing.delete(child.id)) continue
    if (wasCancelledWithParent(child)) cancelled.push(child.id)
    const outcome = outcomeOf(child)
    found.set(child.id, outcome)
    if ((bytes += sizeOf(outcome)) > TASK_BYTES) {
      const remedy = 'let the children store large data elsewhere, and return a reference to it'
      throw misuse(`${labelOf('wait', name)} cannot be stored (the results exceed a task's 32 MiB): ${remedy}`)
    }
    if (missing.size === 0) break
  }
  const outcomes = ids.map((id) => found.get(id) ?? { id, status: 'cancelled' as const, result: null, error: null })
  if (isWaitOver || outcomes.every(({ status }) => status !== 'timed_out')) return outcomes
  const retry = (id: string): Promise<unknown> => call(scope, build.retryTask(id, {}), { ...options, queue: 'calls' })
  await Promise.all(cancelled.map((id) => unlessAbsent(retry(id))))
  return undefined
}

function takePage(outcomes: ChildOutcome[]): ChildOutcome[] {
  let bytes = 1
  const end = outcomes.findIndex((outcome, i) => i === PAGE_CHILDREN || (bytes += sizeOf(outcome)) > PAGE_BYTES)
  return outcomes.splice(0, end < 0 ? outcomes.length : Math.max(end, 1))
}

/** Creates the children once, and returns their outcomes. Undefined if the parent has to wait. */
export async function runChildren(
  host: ChildrenHost,
  name: string,
  tasks: readonly NewChild[],
): Promise<ChildOutcome[] | undefined> {
  const label = labelOf('wait', name)
  if (host.row.children === undefined)
    throw new Error('child tasks require feature level 5: upgrade all nodes, and remove their --feature-level flag')
  const isNew = !host.isStored(name)
  try {
    if (isNew) checkChildren(tasks, 'tasks')
  } catch (error) {
    throw misuse(`${label} is invalid: ${messageOf(error)}`, error)
  }
  const { key, count } = Object(await host.step(name, (step) => create(host, step, tasks))) as Record<string, unknown>
  if (typeof key !== 'string' || typeof count !== 'number')
    throw misuse(`${label} has the name of a stored step that created no children: give it another name`)
  if (isNew && count > 0 && !host.isWaitOver) return undefined

  // The outcomes are copied into steps, so that a later retry of a child cannot change a replay.
  const stored: ChildOutcome[] = []
  let unstored: ChildOutcome[] | undefined
  while (stored.length < count) {
    const step = `${OWN}children/${key}/${stored.length}`
    if (!host.isStored(step)) {
      const first = stored.length
      const ids = (): string[] => Array.from({ length: count - first }, (_, i) => `${key}-${first + i}`)
      unstored ??= await read(host, name, ids())
      if (unstored === undefined) return undefined
    }
    const outcomes = await host.step(step, ({ effects }) => {
      const page = takePage(unstored ?? [])
      for (const { id, status } of page) if (status === 'timed_out') effects.tasks.cancel(id, { else: 'skip' })
      if (unstored?.length === 0) effects.tasks.signal(host.row.id, name, null, { else: 'skip' })
      return page
    })
    stored.push(...(outcomes as ChildOutcome[]))
  }
  return stored
}
