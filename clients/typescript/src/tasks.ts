import * as is from './arguments.js'
import { alone as build, pathOf } from './builders.js'
import { bodyOf, targetOf } from './call.js'
import type { Scope } from './cluster.js'
import { Fenced, unlessAbsent } from './errors.js'
import { LIST, List, type ListOptions } from './list.js'
import { read, write } from './operation.js'
import { OWN } from './step-history.js'
import { now } from './time.js'
import { collectInto, commit, type Step, type Transaction } from './transaction.js'
import type {
  CallOptions,
  Conditions,
  NewTask,
  ReadOptions,
  StepRecord,
  Task,
  TaskStatus,
  WriteOptions,
} from './types.js'

const SHORTEST_WAIT_MS = 2000
const LONGEST_WAIT_MS = 30_000

export interface TaskFilters extends ListOptions {
  agent_id?: string
  session_id?: string
  user_id?: string
  /** Only the tasks that this one waits for. */
  blocks?: string
  /** Only the children of this task. */
  parent?: string
  status?: TaskStatus
  /** Adds `payload`, `progress` and `result` to each row. */
  values?: boolean
}

export interface StepFilters extends Omit<ListOptions, 'order'> {
  kind?: StepRecord['kind']
  name?: string
  /** Adds `value` to each record. */
  values?: boolean
}

export interface WaitOptions extends CallOptions {
  /** After this time, the task is returned as it is. By default, there is no limit. */
  wait_ms?: number
}

export interface DecideOptions extends CallOptions {
  /** Collects operations that are executed with the decision, or not at all. */
  effects?: (tx: Transaction, task: Task) => unknown
}

const checkFilters = is.filters({
  agent_id: is.id,
  session_id: is.id,
  user_id: is.label,
  blocks: is.id,
  parent: is.id,
  status: is.oneOf('queued', 'running', 'succeeded', 'failed', 'cancelled'),
  values: is.boolean,
  ...LIST,
})

const checkStepFilters = is.object({
  kind: is.oneOf('step', 'wait'),
  name: is.label,
  values: is.boolean,
  limit: LIST['limit'] as is.Rule,
  ...is.READ,
})

export const hasEnded = ({ status }: { status: TaskStatus }): boolean => status !== 'queued' && status !== 'running'

/** Work for agents. */
export class Tasks {
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** Creates one task, or up to 256: all or none. */
  create(task: NewTask, options?: WriteOptions): Promise<Task>
  create(tasks: readonly NewTask[], options?: WriteOptions): Promise<Task[]>
  async create(tasks: NewTask | readonly NewTask[], options: WriteOptions = {}): Promise<Task | Task[]> {
    const { items } = await bodyOf<{ items: Task[] }>(this.#scope, build.createTasks(tasks, options), options)
    return Array.isArray(tasks) ? items : (items[0] as Task)
  }

  /** With its payload, progress and result; undefined if there is no such task. */
  async get<Payload = unknown, Result = unknown>(
    id: string,
    options: ReadOptions = {},
  ): Promise<Task<Payload, Result> | undefined> {
    return unlessAbsent(bodyOf(this.#scope, build.get(pathOf('tasks', id), options), options))
  }

  /** Newest first, unless `order` is `asc`. */
  list<Payload = unknown, Result = unknown>(options: TaskFilters = {}): List<Task<Payload, Result>> {
    checkFilters(options, 'options')
    return new List(this.#scope, 'tasks', options)
  }

  /** Returns the task when it has ended, whatever its status. Throws `NotFound` if there is no such task. */
  async wait<Result = unknown>(id: string, options: WaitOptions = {}): Promise<Task<unknown, Result>> {
    const path = pathOf('tasks', id)
    is.object({ wait_ms: is.limit_ms, ...is.CALL })(options, 'options')
    const began = now()
    const end = began + (options.wait_ms ?? Infinity)
    for (;;) {
      // A frozen node is noticed only after `wait_ms`. So that starts small, and grows to keep long waits cheap.
      const extension_ms = Math.min(Math.max(end - now(), 0), LONGEST_WAIT_MS)
      const wait_ms = Math.ceil(Math.min(Math.max((now() - began) / 2, SHORTEST_WAIT_MS), extension_ms))
      const operation = { ...read(path, { wait_ms }), wait_ms, extension_ms }
      const task = await bodyOf<Task<unknown, Result>>(this.#scope, operation, options)
      if (hasEnded(task) || now() >= end) return task
    }
  }

  /** A queued task ends at once. The handler of a running one is signalled. */
  async cancel(id: string, options: Conditions & WriteOptions = {}): Promise<Task> {
    return bodyOf(this.#scope, build.cancelTask(id, options), options)
  }

  /** Queues a failed or cancelled task again. With `now`, a queued one skips its back-off. */
  async retry(id: string, options: Conditions & WriteOptions & { now?: boolean } = {}): Promise<Task> {
    return bodyOf(this.#scope, build.retryTask(id, options), options)
  }

  /**
   * Ends the task's wait with this name, even if it has not begun yet. Throws `NotFound`, or `Conflict` with the type
   * `task-finished`, `signal-exists`, `wait-expired` or `steps-full`.
   */
  async signal(id: string, name: string, value?: unknown, options: WriteOptions = {}): Promise<StepRecord> {
    return bodyOf(this.#scope, build.signalTask(id, name, value, options), options)
  }

  /** The task's stored steps and waits, by kind and name. `seq` gives their order of creation. Omits the library's own records. */
  steps<Value = unknown>(id: string, options: StepFilters = {}): List<StepRecord<Value>> {
    const path = `${pathOf('tasks', id)}/steps`
    checkStepFilters(options, 'options')
    return new List<StepRecord<Value>>(this.#scope, path, options, undefined, ({ name }) => !name.startsWith(OWN))
  }

  /** Completes a queued task for a person. Of two who decide, the second gets `Fenced`. */
  async decide(id: string, result: unknown, options: DecideOptions = {}): Promise<Task> {
    const path = pathOf('tasks', id)
    is.json(result, 'result')
    is.object({ effects: is.callback, ...is.CALL })(options, 'options')
    const task = await bodyOf<Task>(this.#scope, read(path), { ...options, consistency: 'linearizable' })
    if (task.status !== 'queued') {
      const detail = `the task is ${task.status}, so it cannot be decided`
      const facts = { method: 'POST', path: targetOf(this.#scope.cluster, `${path}/complete`), may_be_executed: false }
      throw new Fenced(detail, facts, { status: 409, type: 'fenced', detail, epoch: task.epoch })
    }
    const steps: Step[] = []
    await options.effects?.(collectInto(steps), task)
    steps.push(write('POST', `${path}/complete`, { epoch: task.epoch, result }))
    return (await commit(this.#scope, steps, options)).results.at(-1)?.body as Task
  }
}
