// usage: node chats.mjs begin|finish PREFIX RELEASE
// Leaves chats of the AI SDK answered, waiting for an approval, half done and stopped, or continues them. Prints the name of
// each model call and tool that it executes, except in the chats with reasoning models.
import assert from 'node:assert/strict'

import {
  convertToModelMessages,
  lastAssistantMessageIsCompleteWithApprovalResponses as hasApprovals,
  stepCountIs,
  streamText,
} from 'ai'
import { Holdfast } from 'holdfast-client'
import { HoldfastChatTransport as Transport, answerWith, chatHandler } from 'holdfast-client/ai'

import { callIn, decide, never } from '../../clients/typescript/test/lib/ai-app.js'
import { Page, serve, textOf } from '../../clients/typescript/test/lib/ai-chat.js'
import { answer, calls, text, toolOf } from '../../clients/typescript/test/lib/ai-model.js'
import { until } from '../../clients/typescript/test/lib/cluster.js'
import { gate } from '../../clients/typescript/test/lib/integrations.js'
import { SERVICES, startService } from '../../clients/typescript/test/lib/reasoning-services.js'

const [phase, agent_id] = process.argv.slice(2)
const release = Number(process.argv[4])
const hf = new Holdfast({ onError() {} }) // Providers reject some stopped chats. The checks below see each failed task.

// From the second such result, an unfinished answer is stored in several parts.
const LARGE_RESULT = 'r'.repeat(30_000)

/** The chats with reasoning models, by id. */
const reasoning = new Map()
const { api } = await serve(chatHandler(hf, { agent_id, user: () => 'ada' }))
const handler = answerWith((context) => reasoning.get(context.task.session_id)?.generate(context) ?? generate(context))
const worker = hf.worker(agent_id, handler, { concurrency: 8, grace_ms: 0 })

function executed(name, value) {
  console.log(`${agent_id} ${name}`)
  return value
}

/** The first part of the long answer is an event after the question, and the others are items. */
async function countStoredParts() {
  const items = await hf.items.list({ prefix: `ai-answers/${long.id}/` }).toArray()
  return (await hf.sessions.get(long.id)).event_count - 1 + items.length
}

function generate(context) {
  const tools = {
    pay: toolOf(() => executed('pay', 'receipt'), { needsApproval: true }),
    read: toolOf((_, { toolCallId }) => executed(toolCallId, LARGE_RESULT)),
  }
  const reply = async ({ question, results, prompt }) => {
    // The worker would otherwise store several results in one write.
    if (question === 'long' && phase === 'begin') await until(async () => (await countStoredParts()) === results.length)
    if (question === 'long' && results.length < 3) {
      return executed(`model/long/${prompt.length}`, calls(`read/${results.length}`))
    }
    if (question === 'stop' || (['half', 'long'].includes(question) && phase === 'begin')) return text('Half', never)
    const parts = question === 'pay' && results.length === 0 ? calls('pay') : text(`${question} ${prompt.length}`)
    return executed(`model/${question}/${prompt.length}`, parts)
  }
  return answer(context, reply, tools)
}

async function open(name) {
  const id = `${agent_id}-${name}`
  const page = new Page({ id, Transport, transport: { api }, sendAutomaticallyWhen: hasApprovals })
  await page.resumeStream()
  return page
}

async function assertTexts(page, texts) {
  await until(() => page.error || (page.status === 'ready' && textOf(page.messages[texts.length - 1])))
  assert.ifError(page.error)
  assert.deepEqual([page.messages.map(textOf), (await page.log(hf)).map(textOf)], [texts, texts])
}

/** Waits for the end of the chat's newest task. */
async function lastStatus(page) {
  const [{ id }] = await hf.tasks.list({ session_id: page.id, order: 'desc' }).toArray()
  return (await hf.tasks.wait(id)).status
}

async function stop(page) {
  await page.stop()
  assert.equal(await lastStatus(page), 'cancelled')
}

/** A chat with its own mock of a provider. An item keeps the mock's state between the phases. */
class ReasoningChat {
  /** The numbers of the responses that the provider has stored. */
  stored = []
  /** The next answer pauses after this many chunks. */
  pauseAfter = Infinity
  paused = gate()

  static async start(name, number) {
    const service = await startService({ after() {} }, name) // It ends with the process.
    const chat = Object.assign(new ReasoningChat(), { service, name: `${name.replaceAll(' ', '-')}-${number}` })
    reasoning.set(`${agent_id}-${chat.name}`, chat)
    return chat
  }

  store(number) {
    this.stored.push(number)
    this.service.store(number)
  }

  async *generate({ messages, signal, onError = () => {} }) {
    const { settings, requests } = this.service
    const stepEnded = gate()
    const chunks = streamText({
      ...settings,
      tools: { ...settings.tools, look: toolOf(() => 'seen') },
      messages: await convertToModelMessages(messages, { ignoreIncompleteToolCalls: true }),
      // A tool loop sends its next request only after the provider has stored the last response.
      prepareStep: ({ stepNumber }) => (stepNumber > 0 ? stepEnded.then(() => undefined) : undefined),
      stopWhen: stepCountIs(3),
      maxRetries: 0,
      abortSignal: signal,
      onError,
    }).toUIMessageStream({ onError: (error) => error.message })
    let count = 0
    for await (const chunk of chunks) {
      // For a chat from before 0.8.0, the worker assumes that a response with a complete tool call has ended.
      const hasCall = release < 8 && chunk.type === 'tool-input-available' && !chunk.providerExecuted
      if (hasCall || chunk.type === 'finish-step') this.store(requests.length)
      yield chunk
      if (++count === this.pauseAfter) await never(this.paused.open(true))
      if (chunk.type === 'finish-step') stepEnded.open()
    }
  }
}

/** Stops one chat after each chunk of an answer, and sends another message, which the provider may reject. */
async function stopAtEachChunk(name) {
  const states = []
  for (;;) {
    const chat = await ReasoningChat.start(name, states.length)
    const page = await open(chat.name)
    chat.pauseAfter = states.length + 1
    if (!(await Promise.race([chat.paused, page.sendMessage({ text: 'look' })]))) {
      assert.ifError(page.error)
      return hf.items.put(`${agent_id}/${name}`, states)
    }
    chat.pauseAfter = Infinity
    await stop(page)
    const next = await open(chat.name)
    await next.sendMessage({ text: 'next' })
    const is_rejected = (await lastStatus(next)) === 'failed'
    states.push({ requests: chat.service.requests.length, stored: chat.stored, is_rejected })
  }
}

async function continueEachStop(name) {
  const { value: states } = await hf.items.get(`${agent_id}/${name}`)
  assert.ok(states.length >= 20, `${name}: ${states.length} chunks`)
  assert.equal(
    states.some(({ is_rejected }) => is_rejected),
    release < 8 && name !== 'google',
    `${name}: rejections in the first phase`,
  )
  for (const [number, { requests, stored, is_rejected }] of states.entries()) {
    const chat = await ReasoningChat.start(name, number)
    chat.service.requests.length = requests
    for (const response of stored) chat.store(response)
    const page = await open(chat.name)
    page.clearError()
    // Release 3 did not mark a stopped answer, so the worker cannot correct it. The manual says to regenerate it.
    if (release === 3 && is_rejected) await page.regenerate({ messageId: page.messages[1].id })
    await page.sendMessage({ text: 'again' })
    assert.equal(page.error?.message, undefined, `${chat.name}: ${page.error?.message}`)
    assert.deepEqual([page.messages[0], page.lastMessage].map(textOf), ['look', 'Fine.'])
  }
}

const [answered, approval, half, stopped] = await Promise.all(['answered', 'approval', 'half', 'stopped'].map(open))
const long = release >= 9 && (await open('long'))
// These chats are most of a fixture, so releases 4 to 6 omit them.
const services = (release === 3 || release >= 7) && !process.env.SKIP_REASONING_CHATS ? SERVICES : []
if (phase === 'begin') {
  for (const text of ['A', 'B']) await answered.sendMessage({ text })
  await approval.sendMessage({ text: 'pay' })
  void half.sendMessage({ text: 'half' })
  void stopped.sendMessage({ text: 'stop' })
  await Promise.all([half.shows('Half'), stopped.shows('Half')])
  await stop(stopped)
  if (long) {
    void long.sendMessage({ text: 'long' })
    await long.shows('Half')
  }
  await Promise.all(services.map(stopAtEachChunk))
} else {
  await answered.sendMessage({ text: 'b', messageId: answered.messages[2].id })
  await assertTexts(answered, ['A', 'A 1', 'b', 'b 3'])
  await decide(approval, true)
  await assertTexts(approval, ['pay', 'pay 3'])
  assert.equal(callIn(approval.lastMessage).output, 'receipt')
  await assertTexts(half, ['half', 'half 1'])
  if (long) {
    await assertTexts(long, ['long', 'long 7'])
    assert.deepEqual(
      long.lastMessage.parts.flatMap(({ output }) => output ?? []),
      Array(3).fill(LARGE_RESULT),
    )
  }
  await stopped.sendMessage({ text: 'C' })
  await assertTexts(stopped, ['stop', 'Half', 'C', 'C 3'])
  await Promise.all(services.map(continueEachStop))
}
// A worker that closes would store the long answer in one piece.
if (!long || phase === 'finish') await worker.close()
process.exit(0) // Some answers of the first phase never end.
