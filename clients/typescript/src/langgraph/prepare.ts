// Chooses the input of a task's run, so that it takes effect once however often the task runs.
import { mergeConfigs, type RunnableConfig } from '@langchain/core/runnables'
import { INTERRUPT } from '@langchain/langgraph-checkpoint'

import type { RunningTask } from '../run.js'
import { stepsOf } from '../steps.js'
import { Fail } from '../task-errors.js'
import { Attempt, interruptIds, isInterruptId } from './attempt.js'
import { Breakpoints } from './breakpoints.js'
import { ATTEMPT, checkpointIdOf } from './config.js'
import { Drain } from './drain.js'
import { endingCheck } from './endings.js'
import { lastSegmentOf, type RunRecord } from './layout.js'
import type { CheckpointRow, Reader } from './reader.js'
import { only, readRanges, type Row } from './requests.js'
import { StructuredResponse, type StoredResponse } from './structured-response.js'

/** With an answer for this id, LangGraph resumes the run but answers no interrupt. */
const NO_INTERRUPT = '0'.repeat(32)

/** Where LangGraph looks for the `durability` of a run that sets none. */
const DURABILITY = '__pregel_durability'

interface Command {
  lg_name?: string
  resume?: unknown
}

function isById(resume: unknown): resume is Record<string, unknown> {
  const ids = typeof resume === 'object' ? Object.keys(resume ?? {}) : []
  return ids.length > 0 && ids.every(isInterruptId)
}

/** Each step has its own run of the graph. */
function writerOf(task: RunningTask<unknown>): string {
  const step = stepsOf(task)?.current
  return `${task.id} ${task.created_at}${step ? ` ${step.name}` : ''}`
}

const isSameTask = (writer: string, other = ''): boolean => writer.split(' ', 2).join() === other.split(' ', 2).join()

interface Interrupts {
  open: string[]
  /** Those of them that another step of the same task has raised. */
  own: string[]
}

/** Without those of the writer itself, which a client without run records can have left. */
async function openInterrupts(reader: Reader, checkpoint_id: string, writer: string): Promise<Interrupts> {
  const rows = await reader.writesOf('', checkpoint_id)
  const finished = new Set(rows.flatMap(({ value }) => (value.writes.some(([i]) => i >= 0) ? [value.task_id] : [])))
  const asking = rows.filter(
    ({ value }) => value.writes[0]?.[1] === INTERRUPT && !finished.has(value.task_id) && value.writer !== writer,
  )
  const ownTasks = new Set(asking.flatMap(({ value }) => (isSameTask(writer, value.writer) ? [value.task_id] : [])))
  const writes = await reader.loadWrites(asking)
  return {
    open: [...new Set(writes.flatMap(([, , value]) => interruptIds(value)))],
    own: writes.flatMap(([task_id, , value]) => (ownTasks.has(task_id) ? interruptIds(value) : [])),
  }
}

/** The open interrupts that an answer is for, if its task was created at this time. A task can always answer its own. */
async function bind(
  { hf, keys }: Reader,
  resume: unknown,
  { open, own }: Interrupts,
  given_at: string,
): Promise<string[]> {
  if (resume === null) return []
  if (isById(resume)) return open.filter((id) => id in resume)
  const marks = open.map((id) => only(keys.interrupt(id)))
  const found = await readRanges(hf, marks)
  // A transfer of the thread changes `updated_at`.
  return open.filter(
    (id, i) => own.includes(id) || Date.parse(found[i]?.[0]?.created_at ?? given_at) <= Date.parse(given_at),
  )
}

function withBoundAnswers(command: Command, run: RunRecord): Command {
  const { resume } = command
  if (!isById(resume) && run.answered.length > 1) {
    // LangGraph would give it to all of them, so one approval would approve everything.
    const problem = `the graph has ${run.answered.length} open interrupts`
    throw new Fail(`${problem}: answer with Command({ resume: { [interrupt_id]: answer } })`, { retry: false })
  }
  const answers = isById(resume)
    ? run.answered.filter((id) => id in resume).map((id) => [id, resume[id]])
    : run.answered.map((id) => [id, resume])
  // The update of an answer that came too late is dropped with it.
  const fields = run.open.length > 0 && answers.length === 0 ? {} : command
  // This module does not import the package that has the class.
  const Class = command.constructor as new (fields: object) => Command
  return new Class({ ...fields, resume: answers.length > 0 ? Object.fromEntries(answers) : { [NO_INTERRUPT]: null } })
}

function configOf(task: RunningTask<unknown>, attempt: Attempt, given: RunnableConfig): RunnableConfig {
  // No node begins before the results that lead to it are stored. Otherwise a crash could repeat a finished node.
  const configurable: Record<string, unknown> = { [DURABILITY]: 'sync', ...given.configurable, [ATTEMPT]: attempt }
  if (task.user_id !== null) configurable['user_id'] ??= task.user_id
  // Inside a step, the graph's stop would fail the step.
  const { control } = given as { control?: unknown }
  const drain = control || stepsOf(task)?.current ? undefined : new Drain(task, attempt.nodes)
  const own = [attempt.nodes.callback, attempt.breakpoints.callback, attempt.response.callback, endingCheck()]
  const { callbacks } = mergeConfigs(given.callbacks && { callbacks: given.callbacks }, { callbacks: own })
  const signal = given.signal ?? attempt.nodes.signal()
  return { ...given, ...(drain && { control: drain }), signal, callbacks, configurable }
}

export async function prepare(
  reader: Reader,
  task: RunningTask<unknown>,
  input: unknown,
  config: RunnableConfig,
): Promise<[input: unknown, config: RunnableConfig]> {
  const { keys, user_id } = reader
  const writer = writerOf(task)
  const [stopKey, responseKey] = [keys.breakpoint(writer), keys.response(writer)]
  const record = { ...only(keys.run(writer)), bytes: undefined }
  const ranges = [reader.rangeOf('', ''), record, only(keys.lastRun), only(stopKey), only(responseKey)]
  type Found = [CheckpointRow[], Row<RunRecord>[], Row<{ writer: string }>[], Row<string>[], Row<StoredResponse>[]]
  const [[newest], [stored], [last], [stop], [kept]] = (await reader.readOwn(ranges)) as Found
  if (stored !== undefined && last !== undefined && !isSameTask(writer, last.value.writer)) {
    throw new Fail('a later task has continued the thread; to repeat this input, create a new task', { retry: false })
  }

  const newest_id = newest === undefined ? '' : lastSegmentOf(newest.key)
  const breakpoints = new Breakpoints(task, user_id, stopKey)
  breakpoints.refuseToPass(stop?.value, newest_id)
  // At an older checkpoint, LangGraph runs the step again, so its interrupts are not known yet.
  const isFork = !['', newest_id].includes(checkpointIdOf(config))
  const command = Object(input) as Command
  const resume = command.lg_name === 'Command' && !isFork ? (command.resume ?? null) : null
  let run = stored?.value
  if (run === undefined) {
    const interrupts = newest === undefined ? { open: [], own: [] } : await openInterrupts(reader, newest_id, writer)
    const answered = await bind(reader, resume, interrupts, task.created_at)
    run = { base: newest?.value.writer === writer ? '' : newest_id, open: interrupts.open, answered }
  }

  const response = new StructuredResponse(task.client, reader.serde, user_id, responseKey, kept?.value)
  const prepared = configOf(task, new Attempt(task, user_id, writer, keys, run, breakpoints, response), config)
  if (newest_id === run.base) return [resume === null ? input : withBoundAnswers(command, run), prepared]
  delete prepared.configurable?.['checkpoint_id']
  return [null, prepared]
}
