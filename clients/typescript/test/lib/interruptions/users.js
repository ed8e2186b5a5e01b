// How a user asks, approves and stops with each kind of program, and where the answers are stored.
//
// `approve(task)` gets the last task when it has ended or is suspended. It returns a function that approves what the
// program is asking for, or nothing.
import { randomUUID } from 'node:crypto'

import { aguiHandler } from 'holdfast-client/ag-ui'
import { chatHandler } from 'holdfast-client/ai'

export const CHAT = 'chat'
export const USER = 'ada'
// By default, a route's finished task is removed after a minute, which a busy machine may need to look at it.
const ROUTE = { user: () => USER, task: { retention_ms: 3_600_000 } }
const eventsOf = async (hf) => ((await hf.sessions.get(CHAT)) ? hf.sessions.events(CHAT).toArray() : [])

/** Creates a task for each question. An approval is a signal, and the task's result is the answer. */
export class TaskUser {
  constructor(hf, agent_id) {
    Object.assign(this, { hf, agent_id })
  }

  async create(fields) {
    await this.hf.sessions.put(CHAT, { user_id: USER })
    await this.hf.tasks.create({ agent_id: this.agent_id, session_id: CHAT, user_id: USER, ...fields })
  }

  ask(payload) {
    return this.create({ payload })
  }

  approve({ id, suspended_on }) {
    return suspended_on && (() => this.hf.tasks.signal(id, suspended_on, true))
  }

  async answers() {
    const tasks = await this.hf.tasks.list({ status: 'succeeded', order: 'asc', values: true }).toArray()
    return tasks.map(({ result }) => result)
  }
}

/** The same, but the answer is an event. */
export class EventUser extends TaskUser {
  async answers() {
    const answers = (await eventsOf(this.hf)).filter(({ type }) => type === 'answer')
    return answers.map(({ data }) => data.text ?? data)
  }
}

/** A task's result has the answer's `text`, or the `calls` that need a decision. */
export class DecisionUser extends TaskUser {
  approve({ id, result }) {
    return result?.calls && (() => this.create({ type: 'decision', payload: { task_id: id, approved: true } }))
  }

  async answers() {
    return (await super.answers()).flatMap(({ text }) => text ?? [])
  }
}

async function post(route, query, body) {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
  const response = await route(new Request(`http://127.0.0.1/${query}`, init))
  if (!response.ok) throw new Error(`the route says ${response.status}: ${await response.text()}`)
  await response.body.cancel()
}

async function messagesOf(hf) {
  const events = (await eventsOf(hf)).filter(({ type }) => type === 'message')
  return [...new Map(events.map(({ data }) => [data.id, data])).values()] // The last version of each counts.
}

/** Sends the requests of a useChat page to the AI SDK's route. */
export class ChatUser {
  constructor(hf, agent_id) {
    this.hf = hf
    this.route = chatHandler(hf, { agent_id, ...ROUTE })
  }

  #send(message) {
    return post(this.route, `?from_seq=0&chat=${CHAT}`, { trigger: 'submit-message', messages: [message] })
  }

  ask(text) {
    return this.#send({ id: randomUUID(), role: 'user', parts: [{ type: 'text', text }] })
  }

  async approve() {
    const message = (await messagesOf(this.hf)).at(-1)
    const call = message.parts.find(({ state }) => state === 'approval-requested')
    if (!call) return undefined
    Object.assign(call, { state: 'approval-responded', approval: { ...call.approval, approved: true } })
    return () => this.#send(message)
  }

  async answers() {
    const parts = (await messagesOf(this.hf)).filter(({ role }) => role === 'assistant').flatMap(({ parts }) => parts)
    return parts.filter(({ type, text }) => type === 'text' && text).map(({ text }) => text)
  }
}

/** Sends the requests of an AG-UI client. */
export class ThreadUser {
  constructor(hf, agent_id) {
    this.hf = hf
    this.route = aguiHandler(hf, { agent_id, ...ROUTE })
  }

  async #send(questions, resume) {
    const messages = [...(await messagesOf(this.hf)), ...questions]
    await post(this.route, '', {
      threadId: CHAT,
      runId: randomUUID(),
      messages,
      resume,
      state: {},
      tools: [],
      context: [],
    })
  }

  async #resume(payload) {
    const last = (await eventsOf(this.hf)).findLast(({ type }) => type.startsWith('run_'))
    return last?.data.outcome?.interrupts?.map(({ id }) => ({ interruptId: id, status: 'resolved', payload }))
  }

  /** A thread accepts a question only with the answers to its open interrupts. */
  async ask(content) {
    await this.#send([{ id: randomUUID(), role: 'user', content }], await this.#resume({ approved: false }))
  }

  async approve() {
    const resume = await this.#resume({ approved: true })
    return resume && (() => this.#send([], resume))
  }

  async answers() {
    return (await messagesOf(this.hf))
      .filter(({ role, content }) => role === 'assistant' && content)
      .map(({ content }) => content)
  }
}
