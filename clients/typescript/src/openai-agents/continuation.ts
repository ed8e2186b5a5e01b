// Makes a run that continues after stored rounds behave like the run that was interrupted.
//
// The SDK takes the rounds for the input of a new turn. So it would pass them to the session's callback, drop them if
// the run fails, and force the first tool again.
import type { AgentInputItem, CallModelInputFilter, ModelSettings, SessionInputCallback } from '@openai/agents-core'

import { Fail } from '../task-errors.js'
import type { Deferred } from './deferred.js'
import { isQuestion, lastIndexOf } from './rounds.js'

const FORCED_TOOL =
  'could not continue the run, because its toolChoice would force a tool that has already run: if the third argument ' +
  "of runAgent is true, run agent.clone({ modelSettings: { ...agent.modelSettings, toolChoice: 'auto' } }), and retry the task"

export const isState = (input: string | object): boolean => typeof input === 'object' && !Array.isArray(input)

/** The items before the last user message, and the rest. */
function splitAtQuestion(items: AgentInputItem[]): [AgentInputItem[], AgentInputItem[]] {
  const index = Math.max(0, lastIndexOf(items, isQuestion))
  return [items.slice(0, index), items.slice(index)]
}

/** The SDK stores calls without the provider's ids, which a later request could no longer use. */
function withoutTransientId(item: AgentInputItem): AgentInputItem {
  return item.type === 'function_call' || item.type === 'function_call_result' ? { ...item, id: undefined } : item
}

export interface Continuation {
  input: AgentInputItem[]
  /** The items of this turn that precede the next model call. */
  turn: AgentInputItem[]
  /** The oldest versions of the SDK accept a list only with this callback. */
  sessionInputCallback: SessionInputCallback
}

export async function continueRun(
  given: string | object,
  stored: AgentInputItem[],
  history: Deferred,
  combine: SessionInputCallback = (old, added) => [...old, ...added],
): Promise<Continuation> {
  if (!isState(given)) {
    const question = typeof given === 'string' ? [{ type: 'message', role: 'user', content: given }] : given
    const { length } = question as AgentInputItem[]
    return {
      input: [...(question as AgentInputItem[]), ...stored],
      turn: stored,
      sessionInputCallback: async (old, added) => [...(await combine(old, added.slice(0, length))), ...added.slice(length)],
    }
  }
  // The session has the question of a `RunState`, and resuming that again would repeat its approved tools. A message
  // that was added to the state stays input, because the SDK stores it as the input filter returns it.
  const message = stored.findIndex(isQuestion)
  const input = message < 0 ? [] : stored.slice(message)
  await history.add(stored.slice(0, stored.length - input.length).map(withoutTransientId))
  return {
    input,
    turn: splitAtQuestion(await history.read(Infinity))[1],
    async sessionInputCallback(old, added) {
      // The turn already has whatever the callback had put after the question.
      const [older, turn] = splitAtQuestion(old)
      const [kept] = splitAtQuestion(await combine(older, turn.slice(0, 1)))
      return [...kept, ...turn, ...added]
    },
  }
}

/** The SDK lifts a forced tool choice only after a tool of the same run, and no option of a run can lift it. */
export function refuseForcedTool(
  agent: Parameters<CallModelInputFilter>[0]['agent'],
  shared: ModelSettings | undefined,
  turn: AgentInputItem[],
): void {
  const choice = agent.modelSettings.toolChoice ?? shared?.toolChoice ?? 'auto'
  if (!agent.resetToolChoice || choice === 'auto' || choice === 'none') return
  // An agent that was forced to hand off must be forced to do so again.
  const name = turn.find((item) => item.type === 'function_call')?.name ?? ''
  if (name.startsWith('transfer_to_') || agent.handoffs.some((each) => 'toolName' in each && each.toolName === name)) return
  throw new Fail(FORCED_TOOL, { retry: false })
}
