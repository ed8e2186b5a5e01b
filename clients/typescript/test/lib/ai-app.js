// One chat with its own route and worker, for tests of holdfast-client/ai.
import { lastAssistantMessageIsCompleteWithApprovalResponses as hasApprovals } from 'ai'
import * as current from 'holdfast-client/ai'

import { Page } from './ai-chat.js'
import { answer, calls, text, toolOf } from './ai-model.js'
import { until } from './cluster.js'

export const never = () => new Promise(() => {})
export const photo = (size_bytes) => ({
  type: 'file',
  mediaType: 'image/png',
  url: `data:image/png;base64,${Buffer.alloc(size_bytes).toString('base64')}`,
})
export const callIn = (message) => message.parts.find((part) => part.toolCallId)
export const decide = (page, approved) =>
  page.addToolApprovalResponse({ id: callIn(page.messages.findLast(callIn)).approval.id, approved })

/** Its model calls the tool that a question names, and then repeats the question. Tests replace the methods. */
export class App {
  executions = 0
  prompts = []
  /** The bytes that pages and the route have exchanged. */
  traffic = 0
  /** For the next worker. Without a wait, a failure takes no time. */
  outage_ms = 0

  constructor(t, hf, options = { task: { backoff_ms: 1 } }, { chatHandler } = current) {
    this.hf = hf
    this.id = hf.newId()
    this.route = chatHandler(hf, { agent_id: this.id, user: () => 'ann', ...options })
    this.connection = { api: 'http://127.0.0.1/chat', fetch: (url, init) => this.fetch(url, init) }
    this.startWorker()
    t.after(() => this.worker.close())
  }

  startWorker(grace_ms = 0) {
    const handler = current.answerWith((context) => this.generate(context))
    this.worker = this.hf.worker(this.id, handler, { grace_ms, outage_ms: this.outage_ms })
  }

  generate(context, options) {
    const execute = async () => ++this.executions && this.execute(context)
    const tools = { look: toolOf(execute), pay: toolOf(execute, { needsApproval: true }) }
    const reply = ({ question, results, prompt }) => {
      this.prompts.push(prompt)
      return question in tools && results.length === 0 ? this.call(question, context) : this.say(question, context)
    }
    return this.answer(context, reply, tools, options)
  }

  answer(context, reply, tools, options) {
    return answer(context, reply, tools, options)
  }

  call = (name, { task }) => calls(`${name}/${task.id}`)
  execute = () => 'receipt'
  say = (question) => text(`${question}!`)

  async fetch(url, init) {
    this.traffic += init.body?.length ?? 0
    const response = await this.route(new Request(url, init))
    const reader = response.body.getReader()
    const cancel = () => reader.cancel()
    init.signal?.addEventListener('abort', cancel)
    const pull = async (controller) => {
      const { done, value } = await reader.read()
      if (done) return controller.close()
      this.traffic += value.length
      controller.enqueue(value)
    }
    return new Response(new ReadableStream({ pull, cancel }), response)
  }

  /** A tab that has loaded the chat, and has sent these questions. */
  async open(questions = [], init = {}) {
    const page = new Page({ id: this.id, transport: this.connection, sendAutomaticallyWhen: hasApprovals, ...init })
    await page.resumeStream()
    for (const text of questions) await page.sendMessage({ text })
    return page
  }

  /** The task with this number, from 1, when the condition holds for it. */
  task(number, condition = ({ status }) => !['queued', 'running'].includes(status)) {
    return until(async () => {
      const task = (await this.hf.tasks.list({ session_id: this.id, order: 'asc' }).toArray())[number - 1]
      return task && condition(task) && task
    })
  }
}
