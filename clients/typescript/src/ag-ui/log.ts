// How a thread is kept in a session: its messages, its state and the ends of its runs are events.
import type { Message, RunAgentInput, RunFinishedEvent, ToolCall } from '@ag-ui/core'

import type { AppendOptions } from '../builders.js'
import { MAX_APPENDED, isSame } from '../chat/values.js'
import type { Client } from '../client.js'
import { unlessAbsent } from '../errors.js'
import type { Transaction } from '../transaction.js'
import type { NewEvent, SessionEvent } from '../types.js'

const INTERRUPTED = 'The call was interrupted. It may have been executed.'

export interface Contents {
  messages: Message[]
  state: unknown
}

export type RunEnd = Pick<RunFinishedEvent, 'outcome' | 'result'>
export type RunPayload = Omit<RunAgentInput, 'messages' | 'state'>

export interface Run {
  run_id: string
  task_id: string
  /** Of its event `run_started`. */
  seq: number
  end?: RunEnd
}

export interface Log extends Contents {
  /** The newest one. */
  run?: Run
  last_seq: number
}

/** A session that does not exist has no events. */
export async function readEvents(hf: Client, id: string, after_seq = 0): Promise<SessionEvent[]> {
  const events = hf.sessions.events(id, { after_seq, limit: 500, consistency: 'linearizable' })
  return (await unlessAbsent(events.toArray())) ?? []
}

/** Models require that a call's result follows it directly. The stock client keeps the same order. */
function withResultsAfterCalls(messages: Iterable<Message>): Message[] {
  const groups: Message[][] = []
  const byCall = new Map<string, Message[]>()
  for (const message of messages) {
    const group = (message.role === 'tool' && byCall.get(message.toolCallId)) || []
    if (group.push(message) === 1) groups.push(group)
    if (message.role === 'assistant') for (const { id } of message.toolCalls ?? []) byCall.set(id, group)
  }
  return groups.flat()
}

/** The thread after these events. An application may add events of its own types. */
export function fold(events: SessionEvent[], up_to_seq = Infinity): Log {
  const messages = new Map<string, Message>()
  const log: Log = { messages: [], state: {}, last_seq: 0 }
  for (const { seq, type, data } of events.filter((event) => event.seq <= up_to_seq)) {
    log.last_seq = seq
    if (type === 'message') messages.set((data as Message).id, data as Message)
    else if (type === 'messages_removed') for (const id of data as string[]) messages.delete(id)
    else if (type === 'state') log.state = data
    else if (type === 'run_started') log.run = { ...(data as Run), seq }
    else if (type === 'run_finished' && log.run) log.run.end = data as RunEnd
  }
  return { ...log, messages: withResultsAfterCalls(messages.values()) }
}

export const asJson = <Value extends object>(value: Value): Value => JSON.parse(JSON.stringify(value)) as Value

export const stateEvent = ({ state }: Contents): NewEvent => ({ type: 'state', data: state ?? {} })

/** The events that turn one form of a thread into another. */
export function changes(from: Contents, to: Contents): NewEvent[] {
  const old = new Map(from.messages.map((message) => [message.id, message]))
  const changed = to.messages.filter((message) => !isSame(old.get(message.id), message))
  for (const { id } of to.messages) old.delete(id)
  return [
    ...(old.size > 0 ? [{ type: 'messages_removed', data: [...old.keys()] }] : []),
    ...changed.map((data) => ({ type: 'message', data })),
    ...(isSame(from.state, to.state) ? [] : [stateEvent(to)]),
  ]
}

export function append(tx: Transaction, id: string, events: NewEvent[], options: AppendOptions = {}): void {
  for (let i = 0; i < events.length; i += MAX_APPENDED) {
    tx.sessions.append(id, events.slice(i, i + MAX_APPENDED), i === 0 ? options : {})
  }
}

/** The ids of the tool calls that have no result. */
export function openCalls(messages: Message[]): Set<string> {
  const open = new Set<string>()
  for (const message of messages) {
    if (message.role === 'assistant') for (const { id } of message.toolCalls ?? []) open.add(id)
    else if (message.role === 'tool') open.delete(message.toolCallId)
  }
  return open
}

/** Models reject a history in which a call has no result. */
export function withCallsClosed(messages: Message[]): Message[] {
  const ids = new Set(messages.map(({ id }) => id))
  const results = [...openCalls(messages)].map((toolCallId): Message => {
    const id = ids.has(`${toolCallId}-result`) ? `${toolCallId}-result-${messages.length}` : `${toolCallId}-result`
    return { id, role: 'tool', toolCallId, content: INTERRUPTED, error: INTERRUPTED }
  })
  return withResultsAfterCalls([...messages, ...results])
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text || '{}')
    return true
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return false
  }
}

/**
 * The messages up to the last of these calls that is open, and may have begun. Undefined if there is none.
 * An agent starts tools when its model has finished, so none has begun if a call's arguments are incomplete.
 */
export function upToBegunCalls(messages: Message[], hasEnded: Map<string, boolean>): Message[] | undefined {
  const open = openCalls(messages)
  const openIn = (message: Message): ToolCall[] =>
    (message.role === 'assistant' ? (message.toolCalls ?? []) : []).filter(({ id }) => open.has(id) && hasEnded.has(id))
  // Some agents also end a call when their model fails in the middle of it.
  const isComplete = (call: ToolCall): boolean => hasEnded.get(call.id) === true && isJson(call.function.arguments)
  const last = messages.findLastIndex((message) => openIn(message).length > 0)
  if (last < 0 || !messages.flatMap(openIn).every(isComplete)) return undefined
  return messages.filter(({ role }, i) => i <= last || role === 'tool')
}

/** The id of a call for which the page has a result, after the thread has closed it as interrupted. */
export function lateResultIn(sent: Message[], { messages }: Contents): string | undefined {
  const results = (all: Message[]) => all.filter((message) => message.role === 'tool')
  const closed = new Set(
    results(messages).flatMap(({ error, toolCallId }) => (error === INTERRUPTED ? toolCallId : [])),
  )
  const ids = new Set(messages.map(({ id }) => id))
  return results(sent).find(({ id, toolCallId }) => !ids.has(id) && closed.has(toolCallId))?.toolCallId
}

/** LangGraph repeats the whole thread in its state, so storing that would take quadratic space. */
export function storedState(state: unknown): unknown {
  const { messages, ...rest } = Object(state) as Record<string, unknown>
  return Array.isArray(messages) && 'additional_kwargs' in Object(messages[0]) ? rest : state
}
