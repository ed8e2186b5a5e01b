// Two tabs act at random on one chat, while the model fails, tools throw and workers stop. The rules:
//
// 1. No tab deletes what it has not seen.
// 2. A finished tool call runs again only after its worker was lost, and a payment runs only if it was approved.
// 3. The chat accepts every new message, and an answer fails only if the model does.
// 4. A tab that loads the chat shows the log.
//
// A seed fixes the choices, but not the timing. HOLDFAST_TEST_SEED runs one; HOLDFAST_TEST_ROUNDS=10 runs 1000.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { lastAssistantMessageIsCompleteWithApprovalResponses as hasApprovals } from 'ai'
import { answerWith, chatHandler } from 'holdfast-client/ai'

import { Page, plain, textOf } from '../lib/ai-chat.js'
import { answer, calls, httpError, overloaded, text, toolOf } from '../lib/ai-model.js'
import { Cluster, rounds, until } from '../lib/cluster.js'
import { picker } from '../lib/picker.js'

const ACTIONS_PER_SEED = 14
/** The tools that the model calls in each step of an answer. */
const SCRIPTS = [
  [],
  [['look']],
  [['pay']],
  [['pay']],
  [['look', 'pay']],
  [['pay', 'pay'], ['look']],
  [['look'], ['pay']],
]
const EXPECTED_ERROR = /^(the answer failed|response lost|the chat has changed|the approval request has expired)/

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })

/** Every question, text and tool output is a unique word. */
const wordsIn = (value) => JSON.stringify(value).match(/<\d+>/g) ?? []

class Tab {
  seenWords = new Set()
  /** The tab receives the answers of these tasks, so it may remove even their last words. */
  followedTasks = new Set()
  isOpen = true
  losesResponse = false

  constructor(world) {
    this.world = world
    const onError = (error) =>
      this.isOpen && world.check(EXPECTED_ERROR.test(error.message), `a tab got ${error.stack}`)
    this.page = new Page({
      id: world.id,
      transport: { api: 'http://127.0.0.1/chat', fetch: (url, init) => this.fetch(url, init), onError },
      sendAutomaticallyWhen: hasApprovals,
      onMessages: (messages) => wordsIn(messages).forEach((word) => this.seenWords.add(word)),
      onError,
    })
  }

  async fetch(url, init) {
    if (!this.isOpen) return new Response(null, { status: 410 })
    const { world } = this
    const route = chatHandler(this.watchedClient(), { agent_id: world.id, user: () => 'ann', task: { backoff_ms: 5 } })
    world.requests++
    const response = await route(new Request(url, init)).finally(() => world.requests--)
    if (url.includes('after_seq')) return response
    const body = await response.clone().json()
    if (init.method === 'POST') {
      const [word] = wordsIn(JSON.parse(init.body).messages.at(-1))
      world.check(!world.newWords.delete(word) || response.ok, `the new message ${word} got ${body.message}`)
      if (this.losesResponse) {
        this.losesResponse = false
        throw new Error('response lost')
      }
    }
    if (body?.task_id) this.followedTasks.add(body.task_id)
    return response
  }

  /** A client that checks what the transactions of one request remove. */
  watchedClient() {
    const { world } = this
    const [seen, followed] = [new Set(this.seenWords), new Set(this.followedTasks)]
    async function watch(url, init) {
      const { ops = [] } = url.endsWith('/transactions') ? JSON.parse(Buffer.from(init.body)) : {}
      const rewinds = ops.filter(({ method, path }) => method === 'DELETE' && path.includes('after_seq'))
      if (rewinds.length === 0) return fetch(url, init)
      const kept_seq = Math.min(...rewinds.map(({ path }) => /after_seq=(\d+)/.exec(path)[1]))
      const appended = wordsIn(ops.map(({ body }) => body?.events))
      const before = await world.events()
      const response = await fetch(url, init)
      for (const word of response.ok ? wordsIn(before.filter(({ seq }) => seq > kept_seq)) : []) {
        const isAllowed = appended.includes(word) || seen.has(word) || followed.has(world.authors.get(word))
        world.check(isAllowed, `a tab deleted ${word}, which it had not seen`)
      }
      return response
    }
    return cluster.client({ fetch: watch, onError() {} })
  }

  get isBusy() {
    return ['submitted', 'streaming'].includes(this.page.status)
  }
}

class World {
  id = hf.newId()
  history = []
  violations = []
  /** By word: the id of the task that wrote it. */
  authors = new Map()
  newWords = new Set()
  /** By call id: the attempt in which the call has finished. */
  finished = new Map()
  approved = new Set()
  requests = 0
  isHealthy = false

  constructor(seed) {
    this.seed = seed
    this.pick = picker(seed)
    this.pickFault = picker(`${seed} faults`)
    this.tabs = [new Tab(this), new Tab(this)]
    this.startWorker()
  }

  check(isTrue, violation) {
    if (!isTrue) this.violations.push(violation)
  }

  word(task) {
    const word = `<${this.authors.size}>`
    this.authors.set(word, task?.id)
    return word
  }

  async events() {
    return (await hf.sessions.get(this.id)) ? hf.sessions.events(this.id).toArray() : []
  }

  startWorker() {
    const generate = (context) => {
      const execute = (_, { toolCallId }) => this.execute(toolCallId, context.task)
      const tools = { look: toolOf(execute), pay: toolOf(execute, { needsApproval: true }) }
      return answer(context, (request) => this.reply(request, context), tools)
    }
    this.worker = hf.worker(this.id, answerWith(generate), { grace_ms: 0, concurrency: 2, outage_ms: 0 })
  }

  async execute(id, task) {
    const earlier = this.finished.get(id)
    this.check(!earlier || earlier.stop_reason === 'shutdown', `the finished call ${id} ran again`)
    this.check(!id.startsWith('pay') || this.approved.has(id), `${id} ran without an approval`)
    await sleep(this.pickFault([0, 0, 40]))
    this.finished.set(id, task)
    if (this.pickFault([false, false, false, true])) throw new Error('the tool is broken')
    return this.word(task)
  }

  /** Like a real model, it calls the tools whose results the prompt lacks. */
  reply({ question, results }, { messages, task }) {
    if (this.isHealthy) return text(`answer to ${question}`)
    const message_id = messages.at(-1).role === 'assistant' ? messages.at(-1).id : task.id
    const missing = picker(`${this.seed} ${question}`)(SCRIPTS)
      .map((names, step) => names.map((name, i) => `${name}/${message_id}/${step}/${i}`))
      .map((ids) => ids.filter((id) => !results.some(({ toolCallId }) => toolCallId === id)))
      .find((ids) => ids.length > 0)
    const pause = () => sleep(this.pickFault([0, 0, 70]))
    const parts = missing ? calls(...missing) : text(this.word(task), pause, this.word(task))
    const fault = this.pickFault([400, 503, 'chunk', 'chunk', 'reset', ...Array(10)])
    if (typeof fault === 'number') throw httpError(fault)
    const reset = () => Promise.reject(new Error('connection reset'))
    if (fault) parts.splice(this.pickFault([...parts.keys()]), 0, fault === 'chunk' ? overloaded() : reset)
    return parts
  }

  /** What a user can do in this tab now. Some actions are listed more than once, to make them likelier. */
  actionsOf(tab) {
    const { page } = tab
    const requestsIn = (messages) =>
      messages.flatMap(({ parts }) => parts).filter(({ state }) => state === 'approval-requested')
    const questions = page.messages.filter(({ role }) => role === 'user')
    const send = () => {
      const text = this.word()
      this.newWords.add(text)
      void page.sendMessage({ text })
    }
    const edit = () => void page.sendMessage({ text: this.word(), messageId: this.pick(questions).id })
    const regenerate = () => void page.regenerate({ messageId: this.pick([page.lastMessage, ...page.messages]).id })
    const decide = async (approved) => {
      const { toolCallId, approval } = this.pick(requestsIn(page.messages).slice(-2))
      if (approved) this.approved.add(toolCallId)
      await page.addToolApprovalResponse({ id: approval.id, approved })
    }
    const approve = () => decide(true)
    const deny = () => decide(false)
    const stop = () => void page.stop()
    const reload = () => {
      tab.isOpen = false
      void (this.tabs[this.tabs.indexOf(tab)] = new Tab(this)).page.resumeStream()
    }
    const loseResponse = () => (tab.losesResponse = true)
    const stopWorker = () => this.worker.close().then(() => this.startWorker())
    return [
      ...[send, send, send, reload, reload, this.pick([loseResponse, stopWorker])],
      ...(questions.length > 0 ? [edit, regenerate, regenerate] : []),
      ...(tab.isBusy ? [stop, stop, stop, stopWorker, stopWorker] : []),
      ...(requestsIn(page.messages).length > 0 ? [approve] : []),
      ...(requestsIn(page.messages.slice(-1)).length > 0 ? [...Array(12).fill(approve), ...Array(4).fill(deny)] : []),
    ]
  }

  /** Waits until two checks in a row find nothing happening. */
  async settle() {
    const isIdle = () => this.requests === 0 && !this.tabs.some((tab) => tab.isBusy)
    const hasEnded = ({ status }) => !['queued', 'running'].includes(status)
    let streak = 0
    await until(async () => {
      const isCalm = isIdle() && (await hf.tasks.list({ session_id: this.id }).toArray()).every(hasEnded) && isIdle()
      streak = isCalm ? streak + 1 : 0
      return streak === 2
    })
  }

  async checkAgainstLog({ page }) {
    await page.resumeStream()
    const versions = (await this.events()).map(({ data }) => [data.id, { ...data, finish_reason: undefined }])
    assert.deepEqual(plain(page.messages), plain([...new Map(versions).values()]))
    assert.doesNotMatch(JSON.stringify(page.messages), /approval-responded|input-available|streaming/)
  }

  async run() {
    for (let i = 0; i < ACTIONS_PER_SEED && this.violations.length === 0; i++) {
      const index = this.pick([0, 1])
      const action = this.pick(this.actionsOf(this.tabs[index]))
      const pause = this.pick([0, 10, 30, 80, 'settle', 'settle', 'settle'])
      this.history.push(`tab ${index}: ${action.name}, pause ${pause}`)
      await action()
      await (pause === 'settle' ? this.settle() : sleep(pause))
    }
    await this.settle()
    assert.deepEqual(this.violations, [])
    await this.checkAgainstLog(new Tab(this))

    this.isHealthy = true
    for (const tab of this.tabs) {
      const question = this.word()
      tab.losesResponse = false
      await tab.page.sendMessage({ text: question })
      await this.settle()
      assert.ifError(tab.page.error)
      assert.equal(textOf(tab.page.lastMessage), `answer to ${question}`)
    }
    for (const tab of this.tabs) await this.checkAgainstLog(tab)
    assert.deepEqual(this.violations, [])
  }
}

async function runSeed(seed, t) {
  const world = new World(seed)
  try {
    await world.run()
  } catch (error) {
    world.history.forEach((line) => t.diagnostic(line))
    throw error
  } finally {
    for (const tab of world.tabs) tab.isOpen = false
    await world.worker.close()
  }
}

test('two tabs keep the rules', { concurrency: 4 }, async (t) => {
  const given = process.env.HOLDFAST_TEST_SEED
  const seeds = given ? [given] : Array.from({ length: rounds(4, 100) }, () => randomInt(2 ** 31))
  await Promise.all(seeds.map((seed) => t.test(`HOLDFAST_TEST_SEED=${seed}`, (t) => runSeed(seed, t))))
})
