// Compares an agent in a chat with the same agent run by the AI SDK alone, on the messages of its earlier responses.
// `compare` asks two questions in both ways, and asserts that:
//
// 1. the model gets the same prompts and settings;
// 2. the reloaded chat has the same messages as the SDK's own chat, and the same tools have run;
// 3. the page receives nothing that has the row's secret.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'

import * as ai from 'ai'
import { Release } from 'holdfast-client'
import { durable } from 'holdfast-client/ai'

import { App } from './ai-app.js'
import { Page, plain } from './ai-chat.js'
import { calls, modelOf, text, toolOf } from './ai-model.js'

export const IS_VERSION_7 = 'toUIMessageStream' in ai
const MANUAL = new URL('../../../../docs/differences.md', import.meta.url)

/** Before the last response of the first answer, `approval` calls `pay`, and `replay` calls `look` and ends the run. */
export const VARIANTS = ['direct', 'approval', 'replay']
const INSERTED = { direct: [], approval: [calls('pay/inserted')], replay: [calls('look/inserted')] }

/** JSON with sorted keys, and without the values that differ in each run. */
const lineOf = (value) =>
  JSON.stringify(value, (key, member) => {
    if (key === 'signature' || (typeof member === 'string' && member.startsWith('aitxt-'))) return 'random'
    return member?.constructor === Object ? Object.fromEntries(Object.entries(member).sort()) : member
  })

const isContent = ({ type }) => type !== 'step-start'

/** One conversation's model and tools. */
class Agent {
  prompts = []
  ran = []
  #responses
  #releaseAt

  /** `worker` is "plain", "durable", or undefined for the SDK alone. */
  constructor(row, { worker, variant }) {
    const { responses = [text('One.')], later = [text('Two.')] } = row
    const first = [...responses.slice(0, -1), ...INSERTED[variant]]
    Object.assign(this, { row, worker })
    this.#responses = [...first, responses.at(-1), ...later]
    this.#releaseAt = worker && variant === 'replay' ? first.length : undefined
  }

  #modelOf(modelId) {
    const doStream = ({ abortSignal, prompt, ...settings }) => {
      const number = this.prompts.length
      if (number === this.#releaseAt) {
        this.#releaseAt = undefined
        throw new Release()
      }
      this.prompts.push([{ ...settings, modelId }, ...prompt].map(lineOf))
      const response = this.#responses[number] ?? assert.fail(`the row has no response ${number}`)
      const reply = () => (typeof response === 'function' ? response({ abortSignal, agent: this }) : response)
      return modelOf(reply).doStream({ prompt: [{ role: 'user', content: [{}] }] })
    }
    const specificationVersion = IS_VERSION_7 ? 'v4' : 'v3'
    return { ...modelOf(), specificationVersion, modelId, supportedUrls: { 'image/*': [/^https:/] }, doStream }
  }

  #toolOf(execute, options) {
    const { ran } = this
    const note = (input, { toolCallId }) => ran.push(`ran: ${toolCallId} ${lineOf(input)}`)
    async function* yielding(input, call) {
      note(input, call)
      yield* execute(input, call)
    }
    const returning = (input, call) => note(input, call) && execute(input, call)
    return toolOf(execute.constructor.name === 'AsyncGeneratorFunction' ? yielding : returning, options)
  }

  /** Returns the chunks of one request. `promptOf` gets the tools, and returns the model's messages. */
  async answer({ task, signal, messages }, promptOf) {
    const { row, worker } = this
    const wrap = (given) => (worker === 'durable' ? durable(task, given) : given)
    const kit = { agent: this, wrap, model: this.#modelOf('main'), other: this.#modelOf('other') }
    kit.tool = (execute, options) => this.#toolOf(execute, options)
    const common = { look: kit.tool(() => 'seen'), pay: kit.tool(() => 'paid', { needsApproval: true }) }
    const { model = kit.model, tools: own, ...options } = row.build?.(kit) ?? {}
    const tools = { ...common, ...own }
    this.responded = []
    const settings = {
      stopWhen: ai.stepCountIs(10),
      onError() {},
      onFinish: ({ responseMessages, response }) => this.responded.push(...(responseMessages ?? response.messages)),
      ...wrap({ model, tools }),
      ...options,
    }
    const call = { ...settings, messages: await promptOf(tools), abortSignal: signal }
    if (row.chunks) return row.chunks({ ...kit, settings, call, messages })
    return ai.streamText(call).toUIMessageStream(row.stream)
  }

  /** As the manual's workers convert a chat. */
  converted(messages, tools) {
    return ai.convertToModelMessages(messages, { tools, ignoreIncompleteToolCalls: true, ...this.row.conversion })
  }

  linesWith(messages) {
    const prompts = this.prompts.flatMap((lines, i) => lines.map((line) => `prompt ${i}: ${line}`))
    // The SDK's own chat shows a step only when its first part arrives.
    const stored = messages
      .map((message) => ({ ...message, parts: message.parts.slice(0, message.parts.findLastIndex(isContent) + 1) }))
      .flatMap(({ role, metadata, parts }) => (parts.length > 0 ? [{ role, metadata }, ...parts].map(lineOf) : []))
    return [...prompts, ...stored.map((line) => `chat: ${line}`), ...this.ran.toSorted()]
  }
}

/** Approves all calls but those of `refund`, and gives the page's tools an output. Returns that as tool parts. */
async function replyOn(page) {
  const replies = []
  for (const { state, type, approval, toolCallId, providerExecuted } of page.lastMessage.parts) {
    const tool = type.replace('tool-', '')
    if (state === 'approval-requested') {
      const decision = tool === 'refund' ? { approved: false, reason: 'Too much.' } : { approved: true }
      await page.addToolApprovalResponse({ id: approval.id, ...decision })
      replies.push({ type: 'tool-approval-response', approvalId: approval.id, ...decision, providerExecuted })
    } else if (state === 'input-available' && !providerExecuted) {
      await page.addToolOutput({ tool, toolCallId, output: 'Oslo' })
      replies.push({ type: 'tool-result', toolCallId, toolName: tool, output: { type: 'text', value: 'Oslo' } })
    }
  }
  return replies
}

/** `send` gets a question, or the replies that the page has. It returns the page that shows the answer. */
async function converse({ question = { text: 'First?' } }, send) {
  let page
  for (const next of [question, { text: 'Second?' }]) {
    page = await send(next)
    for (let replies; !page.error && (replies = await replyOn(page)).length > 0;) page = await send(undefined, replies)
    if (page.error) break
  }
  return page
}

/** With `convertsChat`, the history is the page's messages, as in the SDK's own route for `useChat`. */
async function linesAlone(row, variant, convertsChat) {
  const agent = new Agent(row, { variant })
  const history = []
  class Transport {
    attach() {}

    async sendMessages({ messages }) {
      const chunks = await agent.answer({ messages }, async (tools) => {
        if (convertsChat) return agent.converted(messages, tools)
        if (messages.at(-1).role === 'user') history.push(...(await agent.converted(messages.slice(-1), tools)))
        return [...history]
      })
      return chunks.pipeThrough(new TransformStream({ transform: (chunk, sent) => sent.enqueue(plain(chunk)) }))
    }
  }
  const page = new Page({ Transport })
  await converse(row, async (question, replies) => {
    if (replies) history.push({ role: 'tool', content: replies })
    await page.sendMessage(question)
    history.push(...agent.responded)
    return page
  })
  assert.ifError(page.error)
  return agent.linesWith(plain(page.messages))
}

async function runChat(t, hf, row, way) {
  const [agent, app] = [new Agent(row, way), new App(t, hf)]
  const [received, tasks] = [[], []]
  app.generate = (context) => agent.answer(context, (tools) => agent.converted(context.messages, tools))
  app.connection.fetch = async (url, init) => {
    const response = await app.fetch(url, init)
    const transform = (bytes, controller) => received.push(bytes) && controller.enqueue(bytes)
    return new Response(response.body.pipeThrough(new TransformStream({ transform })), response)
  }
  const reload = () => app.open([], { sendAutomaticallyWhen: undefined })
  let page = await reload()
  await converse(row, async (question) => {
    await page.sendMessage(question)
    tasks.push(await app.task(tasks.length + 1))
    if (tasks.at(-1).status === 'succeeded') assert.ifError(page.error)
    return (page = await reload())
  })
  const { error } = tasks.find(({ status }) => status !== 'succeeded') ?? {}
  return { lines: agent.linesWith(plain(page.messages)), received: String(Buffer.concat(received)), error }
}

function assertListed(subject, ours, theirs) {
  assert.ok(readFileSync(MANUAL, 'utf8').includes(`| ${subject} |`), `the manual must list "${subject}"`)
  if (IS_VERSION_7) assert.notDeepEqual(ours, theirs, `"${subject}" no longer differs: delete it, also from the manual`)
}

/**
 * `way` is `{ worker, variant }`. All members of a row are optional:
 *
 * - `build(kit)` returns options for `streamText`, and `stream` has those of `toUIMessageStream`. `chunks(kit)` replaces
 *   both calls. `conversion` has options for `convertToModelMessages`.
 * - `responses` and `later` are the model's parts for the two questions, and `question` replaces the first one.
 * - `secret` is a text that the page must not receive.
 * - `likeUseChat` is the manual's subject for a difference in the history that any route for `useChat` has.
 *   With `convertsChat`, the SDK alone also converts the chat, although the manual lists no difference.
 * - `differs(way)` returns the manual's subject for another difference, and a pattern for the lines that may differ.
 * - `refusal(way)` returns a pattern for the error with which the task must fail.
 */
export async function compare(t, hf, row, way) {
  let { lines: ours, received, error } = await runChat(t, hf, row, way)
  if (row.secret) assert.ok(!received.includes(row.secret), 'the page has received the secret')
  const refusal = row.refusal?.(way)
  if (refusal) return assert.match(error?.message ?? 'the task has succeeded', refusal)
  assert.equal(error, undefined)

  let theirs = await linesAlone(row, way.variant, row.convertsChat ?? row.likeUseChat !== undefined)
  if (row.likeUseChat) assertListed(row.likeUseChat, ours, await linesAlone(row, way.variant, false))
  const [subject, pattern] = row.differs?.(way) || []
  if (subject) {
    assertListed(subject, ours, theirs)
    ;[ours, theirs] = [ours, theirs].map((lines) => lines.filter((line) => !pattern.test(line)))
  }
  return assert.deepEqual(ours, theirs)
}
