// Decides what a request changes in a thread. The log is the history: a page can add only questions, results of open
// tool calls, and answers to open interrupts. It deletes nothing by omission, because an outdated tab omits messages too.
import type { Interrupt, Message, RunAgentInput } from '@ag-ui/core'

import { ChatRefused } from '../chat/requests.js'
import { isSame } from '../chat/values.js'
import type { SessionEvent } from '../types.js'
import { openCalls, storedState, withCallsClosed, type Contents, type Log, type Run, type RunEnd } from './log.js'

export interface Situation {
  events: SessionEvent[]
  log: Log
  /** Of the newest run. */
  status: 'busy' | 'failed' | 'over'
}

export type Plan = Contents & { resume: NonNullable<RunAgentInput['resume']> }

const interruptsOf = (end?: RunEnd): Interrupt[] => (end?.outcome?.type === 'interrupt' ? end.outcome.interrupts : [])

/** What the new run starts with. Undefined if the request only follows the thread. */
export function plan({ events, log, status }: Situation, input: RunAgentInput): Plan | undefined {
  const { messages } = log
  const dataOf = (wanted: string): unknown[] => events.filter(({ type }) => type === wanted).map(({ data }) => data)
  const known = new Set(dataOf('message').map((message) => (message as Message).id))
  const unknown = input.messages.filter(({ id }) => !known.has(id) && known.add(id))
  const open = openCalls(messages)

  // CopilotKit repeats an approval as the call's result. Only its own agent, whose interrupts have the call's id, expects that.
  for (const { id, toolCallId = id } of (dataOf('run_finished') as RunEnd[]).flatMap(interruptsOf)) {
    if (toolCallId !== id && input.resume?.some(({ interruptId }) => interruptId === id)) open.delete(toolCallId)
  }
  const results = unknown.filter((message) => message.role === 'tool' && open.delete(message.toolCallId))
  const questions = unknown.filter(({ role }) => role === 'user')
  const interrupts = interruptsOf(log.run?.end)
  const resume = interrupts.flatMap(({ id }) => input.resume?.find(({ interruptId }) => interruptId === id) ?? [])

  const sent = new Set(input.messages.map(({ id }) => id))
  const last = messages.findLast(({ role }) => role !== 'activity')
  const lacksLast = last !== undefined && !sent.has(last.id)
  const isOutdated = lacksLast && (messages.some(({ id }) => sent.has(id)) || !isSame(log.state ?? {}, {}))
  const ownState = storedState(input.state ?? log.state)
  const state = isOutdated ? log.state : ownState

  if (results.length + questions.length + resume.length > 0) {
    if (status === 'busy') throw new ChatRefused(409, 'Thread already running', 'THREAD_ALREADY_RUNNING')
    if (resume.length < interrupts.length) {
      throw new ChatRefused(409, 'the thread is waiting for the answer to an interrupt', 'INTERRUPT_PENDING')
    }
    // LangGraph's interrupts name no call, so a closed call would get a second result.
    const answered = resume.length > 0 ? [...messages, ...results] : withCallsClosed([...messages, ...results])
    return { messages: [...answered, ...questions], state, resume }
  }

  const index = messages.findLastIndex(({ role }) => role === 'user')
  const question = messages[index]
  const isKnownRun = dataOf('run_started').some((run) => (run as Run).run_id === input.runId)
  if (status === 'busy' || isKnownRun || (question && !sent.has(question.id))) return undefined
  if (status === 'failed') return { messages, state, resume }
  if (input.resume?.length || unknown.length > 0) return undefined // Another tab has answered first.
  const end = input.messages.at(-1)
  if (end?.role === 'user' && end.id === question?.id) {
    return { messages: [...messages.slice(0, index), end], state: ownState, resume }
  }
  return lacksLast || interrupts.length > 0 ? undefined : { messages, state, resume }
}
