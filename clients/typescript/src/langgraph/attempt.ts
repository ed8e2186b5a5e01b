// What a run from `prepare` stores for the task's later attempts, and what it reads of earlier ones.
//
// Every attempt gives the same answers to the same interrupt ids. So it must find the answered nodes as the first
// attempt found them: LangGraph appends an answer to those that a node already has.
import { INTERRUPT, RESUME, type CheckpointPendingWrite, type PendingWrite } from '@langchain/langgraph-checkpoint'

import type { Client } from '../client.js'
import type { RunningTask } from '../run.js'
import type { Breakpoints } from './breakpoints.js'
import { NO_TASK, type Answer, type RunRecord, type ThreadKeys } from './layout.js'
import { Nodes } from './nodes.js'
import type { WritesRow } from './reader.js'
import { UNLESS_THERE, type Write } from './requests.js'
import type { StructuredResponse } from './structured-response.js'

export const isInterruptId = (id: unknown): id is string => typeof id === 'string' && /^[0-9a-f]{32}$/.test(id)

/** Of a write to the channel INTERRUPT. */
export const interruptIds = (value: unknown): string[] =>
  [value]
    .flat()
    .map((one): unknown => Object(one).id)
    .filter(isInterruptId)

export class Attempt {
  readonly task_id: string
  readonly client: Client
  /** These go with every write of the run, until one has succeeded. */
  readonly unstored: Write[]
  /** By LangGraph's task. */
  readonly answers = new Map<string, Answer>()
  /** The newest checkpoint when the first attempt began. */
  readonly base: string
  readonly nodes: Nodes
  readonly #open: Set<string>
  readonly #answered: Set<string>

  constructor(
    task: RunningTask<unknown>,
    /** The user that the config, the task or its session names. */
    readonly user_id: string | undefined,
    /** Tells the task from an earlier one with the same id. */
    readonly writer: string,
    private readonly keys: ThreadKeys,
    run: RunRecord,
    readonly breakpoints: Breakpoints,
    readonly response: StructuredResponse,
  ) {
    this.task_id = task.id
    this.client = task.client
    this.unstored = [
      { key: keys.run(writer), value: run },
      { key: keys.lastRun, value: { writer } },
    ]
    this.base = run.base
    this.nodes = new Nodes(task)
    this.#open = new Set(run.open)
    this.#answered = new Set(run.answered)
  }

  /** Records when an interrupt has followed others, whose answers may still be queued. */
  markInterrupts(writes: PendingWrite[]): Write[] {
    return writes
      .flatMap(([channel, value]) => (channel === INTERRUPT && this.#open.size > 0 ? interruptIds(value) : []))
      .filter((id) => !this.#open.has(id))
      .map((id) => ({ key: this.keys.interrupt(id), value: {}, conditions: UNLESS_THERE }))
  }

  /** The pending writes without the answers that this run gives, and those without an id. */
  rewind(rows: WritesRow[], all: CheckpointPendingWrite[]): CheckpointPendingWrite[] {
    const writes = all.filter(([task, channel]) => task !== NO_TASK || channel !== RESUME)
    const given = new Map(writes.flatMap(([task, c, value]) => (c === RESUME ? [[task, [value].flat()]] : [])))
    const answers = new Map<string, Answer>()
    for (const [task, channel, value] of writes) {
      const id = channel === INTERRUPT ? interruptIds(value).find((one) => this.#answered.has(one)) : undefined
      if (id !== undefined) answers.set(task, { id, index: given.get(task)?.length ?? 0 })
    }
    for (const { answer, task_id, writer } of rows.map((row) => row.value)) {
      // Some versions of LangGraph give all interrupts of a node the same id.
      const isNext = answers.has(task_id) && writer !== this.writer
      if (answer !== undefined && this.#answered.has(answer.id) && !isNext) answers.set(task_id, answer)
    }
    for (const [task, answer] of answers) this.answers.set(task, answer)
    return writes.map(([task, channel, value]) => [
      task,
      channel,
      channel === RESUME ? given.get(task)?.slice(0, answers.get(task)?.index) : value,
    ])
  }
}
