// A chat with a reasoning model continues after a stop, with the real packages of three providers.
import assert from 'node:assert/strict'
import { describe } from 'node:test'

import { convertToModelMessages, stepCountIs, streamText } from 'ai'
import * as current from 'holdfast-client/ai'

import { App, never } from '../lib/ai-app.js'
import { textOf } from '../lib/ai-chat.js'
import { toolOf } from '../lib/ai-model.js'
import { Cluster, rounds, until } from '../lib/cluster.js'
import { gate } from '../lib/integrations.js'
import { SERVICES, startService } from '../lib/reasoning-services.js'
import { importRelease } from '../lib/releases.js'
import { testOf } from '../lib/variants.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })
const released = await importRelease(cluster.directory)
// The last release that stored a response which ended early as a complete answer. Such chats must still continue.
const storingEarlyEnds = await importRelease(cluster.directory, 'ai', '0.8.0')

/** A chat whose next answer can be interrupted after any chunk. A response counts as ended once its step has. */
class ReasoningApp extends App {
  needsApproval = false
  /** Gets the number of chunks so far, and the last one. Returns the errors to insert. */
  afterChunk = () => []

  static async start(t, name, version = current) {
    const app = Object.assign(new ReasoningApp(t, hf), { service: await startService(t, name) })
    if (version !== current) {
      await app.worker.close()
      const handler = version.answerWith((context) => app.generate(context))
      const client = new version.Holdfast({ endpoints: cluster.endpoints, onError() {} })
      app.worker = client.worker(app.id, handler, { grace_ms: 0 })
    }
    return app
  }

  async *generate({ messages, signal, onError }) {
    const { settings, requests, store } = this.service
    const chunks = streamText({
      ...settings,
      tools: { ...settings.tools, look: toolOf(() => 'seen', { needsApproval: this.needsApproval }) },
      messages: await convertToModelMessages(messages, { ignoreIncompleteToolCalls: true }),
      // A tool loop sends its next request only after the test has seen the end of the last response.
      prepareStep: ({ stepNumber }) => (stepNumber > 0 ? stepEnded.then(() => undefined) : undefined),
      stopWhen: stepCountIs(3),
      maxRetries: 0,
      abortSignal: signal,
      onError,
    }).toUIMessageStream({ onError: (error) => error.message })
    const stepEnded = gate()
    let count = 0
    let hasFailed = false
    for await (const chunk of chunks) {
      if (chunk.type === 'finish-step' && !hasFailed) store(requests.length)
      yield chunk
      const errors = await this.afterChunk(++count, chunk)
      hasFailed ||= errors.length > 0
      yield* errors
      if (chunk.type === 'finish-step') stepEnded.open()
    }
  }

  /** Returns the page, or undefined if the answer has fewer chunks. */
  async stopAfter(number) {
    const page = await this.open()
    const reached = gate()
    this.afterChunk = (count) => (count === number ? never(reached.open(true)) : [])
    const hasReached = await Promise.race([reached, page.sendMessage({ text: 'look' })])
    this.afterChunk = () => []
    if (!hasReached) return assert.ifError(page.error)
    await page.stop()
    assert.equal((await this.task(1)).status, 'cancelled')
    return this.open()
  }
}

async function assertAnswers(page, message = { text: 'next' }) {
  await page.sendMessage(message ?? undefined)
  assert.ifError(page.error)
  assert.match(textOf(page.lastMessage), /Fine\.$/)
}

/** Calls `check` in a subtest for each chunk of an answer, and returns their number. */
async function forEachStop(t, name, check) {
  for (let number = 1, isOver = false; ; number++) {
    await t.test(`after chunk ${number}`, async (t) => {
      const app = await ReasoningApp.start(t, name)
      const page = await app.stopAfter(number)
      if (page === undefined) isOver = true
      else await check(app, page)
    })
    if (isOver) return number - 1
  }
}

function testService(name) {
  const test = testOf(name, SERVICES)
  const testInFullRun = rounds(0, 1) > 0 ? test : () => {}

  test(`${name}: after a stop at each chunk, the next message is answered with the partial text`, async (t) => {
    const stops = await forEachStop(t, name, async (app, page) => {
      const kept = structuredClone(page.messages)
      await assertAnswers(page)
      await assertAnswers(page)
      assert.deepEqual(page.messages.slice(0, kept.length), kept)
      const prompt = JSON.stringify(app.service.requests.at(-2))
      if (textOf(kept[1])) assert.match(prompt, /Fine\.|"msg_1"/)
      if (JSON.stringify(kept).includes('"seen"')) assert.match(prompt, /seen/)
    })
    assert.ok(stops >= 20, `${stops} chunks`)
  })

  test(`${name}: after a stop at each chunk, the answer can be continued`, async (t) => {
    await forEachStop(t, name, async (_, page) => {
      await assertAnswers(page, null)
      await assertAnswers(page)
    })
  })

  testInFullRun(`${name}: after a stop at each chunk, a copy of the chat is answered`, async (t) => {
    await forEachStop(t, name, async (app) => {
      const chatOf = (session_id) => new current.ServerChat(hf, { agent_id: app.id, user_id: 'ann', session_id })
      const id = hf.newId()
      await chatOf(id).append(await chatOf(app.id).messages())
      await assertAnswers(await app.open([], { id }))
    })
  })

  test(`${name}: a response that fails after its tool call is continued`, async (t) => {
    const app = await ReasoningApp.start(t, name)
    app.afterChunk = (_, { output }) => (output === 'seen' ? [{ type: 'error', errorText: 'overloaded' }] : [])
    const page = await app.open(['look'])
    await until(() => page.error || (page.status === 'ready' && textOf(page.lastMessage) === 'Fine.Fine.'))
    await assertAnswers(page)
  })

  for (const [outcome, version] of Object.entries({ 'is repeated': current, 'was stored by 0.8.0': storingEarlyEnds })) {
    test(`${name}: a chat continues after a response that ended early ${outcome}`, async (t) => {
      const app = await ReasoningApp.start(t, name, version)
      const { lengths, truncated } = app.service
      const ids = []
      // The last of these responses is whole.
      for (let length = 1; truncated.size === length - 1; length++) {
        ids.push(hf.newId())
        lengths.push(length)
        const page = await app.open(['hello'], { id: ids.at(-1) })
        await until(async () => (await page.log(hf)).length === 2)
        if (version === current) assert.equal(textOf((await page.log(hf))[1]), 'Fine.')
      }
      await app.worker.close()
      app.startWorker()
      for (const id of ids) await assertAnswers(await app.open([], { id }))
      assert.ok(truncated.size >= 2)
    })
  }

  test(`${name}: a chat continues after the token limit was reached during reasoning`, async (t) => {
    await assertAnswers(await (await ReasoningApp.start(t, name)).open(['think']))
  })

  test(`${name}: without a stop, the provider gets the same requests as from the released worker`, async (t) => {
    const requests = []
    for (const version of [current, released]) {
      const app = await ReasoningApp.start(t, name, version)
      const page = await app.open(['hello', 'look'])
      app.needsApproval = true
      await page.sendMessage({ text: 'look' })
      await page.addToolApprovalResponse({ id: page.lastMessage.parts.at(-1).approval.id, approved: true })
      await until(() => page.error || (page.status === 'ready' && textOf(page.lastMessage) === 'Fine.Fine.'))
      await assertAnswers(page)
      // Google's package makes up the ids of calls.
      requests.push(JSON.stringify(app.service.requests).replace(/"id":"\w{16}"/g, ''))
    }
    assert.equal(requests[0], requests[1])
  })
}

// The tests mostly wait, so they run at the same time.
describe('reasoning models', { concurrency: 6 }, () => SERVICES.forEach(testService))
