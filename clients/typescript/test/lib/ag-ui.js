// An application on holdfast-client/ag-ui: two routes, a worker, and a scripted agent that is reached over HTTP.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'

import { HttpAgent } from '@ag-ui/client'
import { expressAguiHandler, runWith } from 'holdfast-client/ag-ui'

import { KEEP_IDLE, stopServer, until } from './cluster.js'
import { emptyClient } from './integrations.js'

export const BREAK = Symbol('closes the connection')
export const END = Symbol('ends the response')
export const never = () => new Promise(() => {})
export const fail = (message) => ({ type: 'RUN_ERROR', message })
export const result = (toolCallId, content) => ({
  type: 'TOOL_CALL_RESULT',
  messageId: randomUUID(),
  toolCallId,
  content,
})
export const interrupt = (id, toolCallId) => ({
  type: 'RUN_FINISHED',
  outcome: { type: 'interrupt', interrupts: [{ id, reason: 'tool_call', toolCallId }] },
})

/** Strings become deltas. Other pieces, such as functions to wait for, stay as they are. */
export function say(...pieces) {
  const messageId = randomUUID()
  const delta = (piece) =>
    typeof piece === 'string' ? { type: 'TEXT_MESSAGE_CONTENT', messageId, delta: piece } : piece
  return [
    { type: 'TEXT_MESSAGE_START', messageId, role: 'assistant' },
    ...pieces.map(delta),
    { type: 'TEXT_MESSAGE_END', messageId },
  ]
}

export const call = (toolCallId) => [
  { type: 'TOOL_CALL_START', toolCallId, toolCallName: toolCallId, parentMessageId: randomUUID() },
  { type: 'TOOL_CALL_ARGS', toolCallId, delta: '{}' },
  { type: 'TOOL_CALL_END', toolCallId },
]

export const textsOf = (messages) =>
  messages.map(({ content, toolCalls }) => (toolCalls?.[0] ? `${toolCalls[0].function.name}()` : content))

/** A stock client. `events` are those of its latest request. */
export class Page extends HttpAgent {
  async send(parameters) {
    this.events = []
    await this.runAgent(parameters, { onEvent: ({ event }) => void this.events.push(event) })
    return this.events.at(-1)
  }

  ask(content, parameters) {
    this.addMessage({ id: randomUUID(), role: 'user', content })
    return this.send(parameters)
  }

  answer(payload) {
    return this.send({
      resume: this.pendingInterrupts.map(({ id }) => ({ interruptId: id, status: 'resolved', payload })),
    })
  }

  shows = (text) => until(() => textsOf(this.messages).some((each) => each?.includes(text)))
}

export class App {
  /** What the agent was sent. */
  inputs = []
  /** Returns the events of a run after `RUN_STARTED`. A function among them is awaited. */
  script = ({ messages }) => say(messages.at(-1).content, '!')

  static async start(t, cluster, { options, hasWorker = true } = {}) {
    const app = Object.assign(new App(), { t, cluster, hf: await emptyClient(cluster, { onError() {} }) })
    const settings = {
      agent_id: 'assistant',
      user: ({ headers }) => headers['x-user'],
      task: { backoff_ms: 1 },
      ...options,
    }
    app.routes = await Promise.all([0, 1].map(() => app.listen(expressAguiHandler(app.hf, settings))))
    app.url = await app.listen((request, response) => app.#run(request, response))
    if (hasWorker) app.work()
    return app
  }

  work() {
    const worker = this.hf.worker(
      'assistant',
      runWith(() => new HttpAgent({ url: this.url })),
      { grace_ms: 0, concurrency: 4 },
    )
    this.t.after(() => worker.close())
  }

  /** Starts a worker process. The returned function kills it, and starts a worker in this process. */
  spawnWorker() {
    const env = {
      ...process.env,
      HOLDFAST_ENDPOINTS: this.cluster.endpoints.join(),
      HOLDFAST_NAMESPACE: this.hf.namespace,
    }
    const worker = spawn(process.execPath, [fileURLToPath(new URL('ag-ui-worker.js', import.meta.url)), this.url], {
      env,
    })
    this.t.after(() => worker.kill('SIGKILL'))
    return () => {
      worker.kill('SIGKILL')
      this.work()
      return never()
    }
  }

  async listen(handler) {
    const server = createServer(KEEP_IDLE, handler).listen(0, '127.0.0.1')
    await once(server, 'listening')
    this.t.after(() => stopServer(server))
    return `http://127.0.0.1:${server.address().port}/`
  }

  async #run(request, response) {
    const input = await json(request)
    const names = { threadId: input.threadId, runId: input.runId }
    response.writeHead(200, { 'content-type': 'text/event-stream' })
    const events = this.script(input, this.inputs.push(input)).flat()
    for (const event of [{ type: 'RUN_STARTED' }, ...events, { type: 'RUN_FINISHED' }]) {
      if (event === BREAK) return response.destroy()
      if (event === END) return response.end()
      if (typeof event === 'function') await event()
      else
        response.write(
          `data: ${JSON.stringify(/^RUN_(STARTED|FINISHED)/.test(event.type) ? { ...event, ...names } : event)}\n\n`,
        )
      if (/^RUN_(FINISHED|ERROR)/.test(event.type)) return response.end()
    }
  }

  page = ({ route = 0, user = 'ada', threadId = 'chat' } = {}) =>
    new Page({ url: this.routes[route], threadId, headers: { 'x-user': user } })

  /** A page that has loaded the thread, and followed its run to the end. */
  async open(options) {
    const page = this.page(options)
    await page.send()
    return page
  }

  request = (method, query, { user = 'ada', body } = {}) =>
    fetch(`${this.routes[1]}${query}`, {
      method,
      headers: { 'x-user': user, 'content-type': 'application/json' },
      body,
    })

  log = () => this.hf.sessions.events('chat').toArray()
  hasStored = (text) => until(async () => (await this.log()).some(({ data }) => data.content === text))

  /** Checks the texts of the pages, and that a reloaded page equals each. */
  async assertTexts(pages, texts) {
    const reloaded = await this.open({ route: 1 })
    assert.deepEqual(textsOf(reloaded.messages), texts)
    for (const page of [pages].flat())
      assert.deepEqual([page.messages, page.state], [reloaded.messages, reloaded.state])
  }
}
