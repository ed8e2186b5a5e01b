// Runs an agent in a task's handler, so that a further attempt repeats no finished round of tools.
import type { AgentInputItem, CallModelInputFilter, Session, SessionInputCallback } from '@openai/agents-core'

import { flagOutage, nameOf, type Cause } from '../causes.js'
import { isLeaving, releaseAtEnd, type RunningTask } from '../run.js'
import { Release } from '../task-errors.js'
import type { Deferred } from './deferred.js'
import type { Rounds } from './rounds.js'

/** The members of a runner's config whose place the options of a run take. */
export interface AgentRunConfig {
  callModelInputFilter?: CallModelInputFilter
  sessionInputCallback?: SessionInputCallback
}

/** Options for the SDK's `run()`. */
export interface AgentRunOptions extends AgentRunConfig {
  session: Session
  signal: AbortSignal
  callModelInputFilter: CallModelInputFilter
}

export interface AgentRun<Result> {
  task: RunningTask<unknown>
  session: Session
  history: Deferred
  rounds: Rounds
  config: AgentRunConfig
  /** A text, items, or a `RunState`. */
  input: string | object
  runAgent(input: string | object, options: AgentRunOptions): Promise<Result>
}

const isState = (input: string | object): boolean => typeof input === 'object' && !Array.isArray(input)

/** The session already has the question of a `RunState`, and resuming that again would repeat its approved tools. */
function continued(input: string | object, stored: AgentInputItem[]): AgentInputItem[] {
  if (typeof input === 'string') return [{ type: 'message', role: 'user', content: input }, ...stored]
  return isState(input) ? stored : [...(input as AgentInputItem[]), ...stored]
}

export async function runInRounds<Result>(run: AgentRun<Result>): Promise<Result> {
  const { task, session, history, rounds, config } = run
  const stored = await rounds.load()
  const input = stored.length > 0 ? continued(run.input, stored) : run.input
  const before = isState(input) ? await history.read(1) : []
  if (isState(input)) rounds.resumeAfter(before[0])
  const addedBefore = history.added.length

  const filter = config.callModelInputFilter
  const agents = new Set<unknown>()
  const callModelInputFilter: CallModelInputFilter = async (call) => {
    agents.add(call.agent)
    await rounds.storeInput(call.modelData.input)
    task.signal.throwIfAborted()
    if (isLeaving(task)) {
      releaseAtEnd(task)
      throw new Release()
    }
    return filter === undefined ? call.modelData : filter(call)
  }
  Object.assign(callModelInputFilter, filter) // Its `preserveInputIdentity`.
  const options: AgentRunOptions = { session, signal: task.signal, callModelInputFilter }
  // The oldest versions of the SDK accept a list only with this callback.
  if (stored.length > 0)
    options.sessionInputCallback = config.sessionInputCallback ?? ((old, added) => [...old, ...added])

  async function storeEnd(items: AgentInputItem[]): Promise<void> {
    if ((task.stop_reason ?? 'cancelled') === 'cancelled') await rounds.storeEnd(items)
  }

  try {
    return await run.runAgent(input, options)
  } catch (error) {
    const { state } = Object(error) as { state?: { history: AgentInputItem[] } }
    const name = nameOf(Object(error) as Cause)
    if (name === 'MaxTurnsExceededError' && state) await storeEnd(state.history)
    // Each try would repeat a tool that has thrown, a handoff, or the rounds that were not stored.
    throw agents.size === 1 && rounds.isIntact && !name.startsWith('Tool') ? flagOutage(error) : error
  } finally {
    await storeEnd([...before, ...history.added.slice(addedBefore)])
    rounds.deleteAtEnd()
  }
}
