// Runs an agent in a task's handler, so that a further attempt repeats no finished round of tools.
import type { AgentInputItem, CallModelInputFilter, ModelSettings, Session, SessionInputCallback } from '@openai/agents-core'

import { flagOutage, nameOf, type Cause } from '../causes.js'
import { isLeaving, releaseAtEnd, type RunningTask } from '../run.js'
import { Release } from '../task-errors.js'
import { continueRun, isState, refuseForcedTool } from './continuation.js'
import { checkingStreams } from './cut-streams.js'
import type { Deferred } from './deferred.js'
import type { Rounds } from './rounds.js'

/** The members of a runner's config that a run reads. */
export interface AgentRunConfig {
  modelSettings?: ModelSettings
  callModelInputFilter?: CallModelInputFilter
  sessionInputCallback?: SessionInputCallback
}

/** Options for the SDK's `run()`. */
export interface AgentRunOptions extends Omit<AgentRunConfig, 'modelSettings'> {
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
  runAgent(input: string | object, options: AgentRunOptions, isContinued: boolean): Promise<Result>
}

export async function runInRounds<Result>(run: AgentRun<Result>): Promise<Result> {
  const { task, session, history, rounds, config } = run
  const stored = await rounds.load()
  const continuation =
    stored.length > 0 ? await continueRun(run.input, stored, history, config.sessionInputCallback) : undefined
  const input = continuation?.input ?? run.input
  const before = isState(run.input) ? await history.read(1) : []
  if (isState(input)) rounds.resumeAfter(before[0])
  const addedBefore = history.added.length

  const filter = config.callModelInputFilter
  const agents = new Set<unknown>()
  const callModelInputFilter: CallModelInputFilter = async (call) => {
    if (continuation !== undefined && agents.size === 0)
      refuseForcedTool(call.agent, config.modelSettings, continuation.turn)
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
  if (continuation !== undefined) options.sessionInputCallback = continuation.sessionInputCallback

  async function storeEnd(items: AgentInputItem[]): Promise<void> {
    if ((task.stop_reason ?? 'cancelled') === 'cancelled') await rounds.storeEnd(items)
  }

  try {
    return await checkingStreams(() => run.runAgent(input, options, continuation !== undefined))
  } catch (error) {
    const { state } = Object(error) as { state?: { history: AgentInputItem[] } }
    const name = nameOf(Object(error) as Cause)
    if (name === 'MaxTurnsExceededError' && state) await storeEnd(state.history)
    // Each try would repeat a tool that has thrown, a handoff, or the rounds that were not stored.
    throw agents.size === 1 && rounds.isIntact && !name.startsWith('Tool') ? flagOutage(error) : error
  } finally {
    await storeEnd([...before, ...history.added.slice(addedBefore)])
    await history.fit()
    rounds.deleteAtEnd()
  }
}
