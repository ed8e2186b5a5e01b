// HoldfastSession.run, and the handlers of its page, with a tool that pays.
import assert from 'node:assert/strict'
import { copyFileSync, mkdtempDisposableSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

import * as sdk from '@openai/agents-core'
import { HoldfastSession } from 'holdfast-client/openai-agents'

import { Cluster, until } from '../lib/cluster.js'
import { said } from '../lib/fake-agent.js'
import { emptyClient, gate, recordInto, runTask } from '../lib/integrations.js'
import { evaluate, excerptOf } from '../lib/page.js'
import { PACKAGE } from '../lib/project.js'
import { startProvider } from '../lib/provider.js'

const cluster = await Cluster.start({ size: 1 })
// The oldest versions of the SDK store nothing of a run that a guardrail or a signal ends, and have no compaction.
const recentTest = (name, body) =>
  test(name, { skip: !sdk.MemorySession.prototype.applyHistoryTransaction && 'the SDK is too old' }, body)

const down = () => Object.assign(new Error('down'), { status: 503 })
const resultsIn = (input) => input.filter(({ type }) => type === 'function_call_result').length
const TURN = ['message', 'function_call', 'function_call_result', 'message']

/** Its model calls `pay` until it sees `rounds` results. `onRequest` may throw, or return another output. */
function payer({ rounds = 1, onRequest = () => {}, onPay = () => 'paid', toolOptions, ...options } = {}) {
  const counts = { payments: 0, requests: 0 }
  const call = (name) => ({ type: 'function_call', callId: `call-${counts.requests}-${name}`, name, arguments: '{}' })
  async function getResponse({ input }) {
    counts.requests++
    const usual = resultsIn(input) < rounds ? call('pay') : said('Paid.')
    return { usage: new sdk.Usage(), output: (await onRequest(input, call)) ?? [usual] }
  }
  const parameters = { type: 'object', properties: {}, required: [], additionalProperties: false }
  const execute = () => onPay(++counts.payments)
  const tools = [
    sdk.tool({ name: 'pay', description: 'Pays.', parameters, execute, ...toolOptions }),
    sdk.tool({ name: 'ask', description: 'Asks.', parameters, execute: () => 'asked', needsApproval: true }),
  ]
  return { counts, agent: new sdk.Agent({ name: 'payer', model: { getResponse }, tools, ...options }) }
}

/** An `onRequest` that fails this often after a tool's result. */
function failing(count, makeError = () => new Error('a bug')) {
  return (input) => {
    if (resultsIn(input) > 0 && count-- > 0) throw makeError()
  }
}

async function setUp(agent, options) {
  const hf = await emptyClient(cluster, { onError() {}, ...options })
  const code = excerptOf('openai-agents', 'const runner', 'const worker')
  const more = excerptOf('openai-agents', 'async function answerOrAsk', '\n}')
  const { OutputGuardrailTripwireTriggered, RunState, Runner } = sdk
  const names = { HoldfastSession, OutputGuardrailTripwireTriggered, RunState, Runner, agent }
  return {
    hf,
    ...evaluate(`${code}${more}}`, '{ answer, answerOrAsk }', hf, names),
    ask: (handler, fields) => runTask(hf, { session_id: 'chat', user_id: 'ada', payload: 'Pay.', ...fields }, handler),
    history: async () => (await new HoldfastSession(hf, 'chat').getItems()).map(({ type }) => type),
    rounds: () => hf.items.list({ prefix: 'agent-rounds/', limit: 500 }).toArray(),
  }
}

const runWith = (agent, more) => (task) =>
  HoldfastSession.run(task, task.payload, (input, options) => sdk.run(agent, input, { ...options, ...more }), {
    runConfig: {},
  }).then(
    ({ finalOutput }) => finalOutput,
  )
const typesOf = ({ attempts }) => attempts.map(({ error }) => error.type)

test('a task waits for its provider after a payment, and neither pays nor asks again', async () => {
  const image = { type: 'image', image: { data: Uint8Array.of(1, 2, 3), mediaType: 'image/png' } }
  const { agent, counts } = payer({ onRequest: failing(2, down), onPay: () => image })
  const { ask, answer, history, rounds } = await setUp(agent)
  const task = await ask(answer, { max_attempts: 2 })
  assert.deepEqual([task.result, typesOf(task), counts.payments], ['Paid.', ['outage'], 1])
  assert.deepEqual([await history(), await rounds()], [TURN, []])
})

test("a failed task keeps its rounds as its user's, and a manual retry continues them", async () => {
  const { agent, counts } = payer({ rounds: 2, onRequest: failing(3) })
  const { hf, ask, answer, rounds } = await setUp(agent)
  assert.equal((await ask(answer, { id: 't' })).status, 'failed')
  const [{ user_id, expires_at }, ...more] = await rounds()
  assert.deepEqual([user_id, expires_at !== null, more], ['ada', true, []])
  await hf.tasks.retry('t')
  assert.deepEqual([(await ask(answer, { id: 't' })).result, counts.payments], ['Paid.', 2])
})

test('a round that no model call follows is not repeated', async () => {
  const callsBoth = (input, call) => (resultsIn(input) === 0 ? [call('pay'), call('ask')] : undefined)
  const cases = [[{ toolUseBehavior: 'stop_on_first_tool' }], [{}, { maxTurns: 1 }], [{ onRequest: callsBoth }]]
  for (const [options, more] of cases) {
    const { agent, counts } = payer(options)
    const { ask, history } = await setUp(agent)
    const task = await ask(async (task) => {
      await runWith(agent, more)(task)
      assert.notEqual(task.attempt, 1, 'the handler fails after the run')
    })
    assert.deepEqual([task.status, task.attempt, counts.payments, await history()], ['succeeded', 2, 1, TURN])
  }
})

test('an error is no outage if each try would repeat a tool or a handoff', async () => {
  const throwing = payer({ onPay: () => Promise.reject(down()), toolOptions: { errorFunction: null } })
  const second = payer({ name: 'second', onRequest: () => Promise.reject(down()) })
  const first = payer({ handoffs: [second.agent], onRequest: (_, call) => [call('transfer_to_second')] })
  for (const { agent } of [throwing, first]) {
    const { ask, answer } = await setUp(agent)
    const task = await ask(answer)
    assert.deepEqual([task.status, typesOf(task).includes('outage')], ['failed', false])
  }
})

test("nothing is stored once a handoff's filter has removed a stored round", async () => {
  const second = payer({ name: 'second', onRequest: failing(1) })
  const inputFilter = (data) => ({ ...data, preHandoffItems: [], newItems: [] })
  const onRequest = (input, call) => (resultsIn(input) > 0 ? [call('transfer_to_second')] : undefined)
  const { ask, answer, rounds } = await setUp(
    payer({ handoffs: [sdk.handoff(second.agent, { inputFilter })], onRequest }).agent,
  )
  assert.equal((await ask(answer, { max_attempts: 1 })).status, 'failed')
  assert.deepEqual([second.counts.payments, (await rounds()).length], [1, 1])
})

recentTest('a round that begins with a compaction is stored', async () => {
  const fail = failing(1)
  const compaction = { type: 'compaction', encrypted_content: 'summary' }
  const onRequest = (input, call) => (resultsIn(input) === 0 ? [compaction, call('pay')] : fail(input))
  const { agent, counts } = payer({ onRequest })
  const { ask, answer } = await setUp(agent)
  assert.deepEqual([(await ask(answer)).result, counts.payments], ['Paid.', 1])
})

test("the runner's own filter is called, and each run of a handler has its own rounds", async () => {
  const inputs = []
  const { agent, counts } = payer({ onRequest: (input) => void inputs.push(input.length) })
  const callModelInputFilter = ({ modelData: { input } }) => ({
    input: input.slice(input.findLastIndex(({ role }) => role === 'user')),
  })
  const runner = new sdk.Runner({ callModelInputFilter })
  const { ask } = await setUp(agent)
  const { status } = await ask(async (task) => {
    const runAgent = (input, options) => runner.run(agent, input, options)
    for (const text of ['One.', 'Two.']) await HoldfastSession.run(task, text, runAgent, { runConfig: runner.config })
    assert.notEqual(task.attempt, 1, 'the handler fails after both runs')
  })
  assert.deepEqual([status, counts.payments, inputs], ['succeeded', 2, [1, 3, 1, 3, 3, 3]])
})

test('an approved tool pays once, whatever fails afterwards and however often it is approved', async () => {
  const { agent, counts } = payer({ toolOptions: { needsApproval: true }, onRequest: failing(3) })
  const { hf, ask, answerOrAsk, history } = await setUp(agent)
  const { result } = await ask(answerOrAsk, { id: 'question' })
  assert.deepEqual([result.calls.map(({ name }) => name), counts.payments], [['pay'], 0])
  const decide = (id) => ask(answerOrAsk, { id, type: 'decision', payload: { task_id: 'question', approved: true } })
  assert.equal((await decide('first')).status, 'failed')
  assert.match((await decide('second')).result.text, /no longer open/)
  await hf.tasks.retry('first')
  assert.deepEqual([(await decide('first')).result, counts.payments, await history()], [{ text: 'Paid.' }, 1, TURN])
})

recentTest('the history keeps a payment whose answer a guardrail has blocked', async () => {
  const outputGuardrails = [{ name: 'blocks', execute: async () => ({ tripwireTriggered: true, outputInfo: null }) }]
  const { agent } = payer({ outputGuardrails })
  const { hf, ask, answer, history } = await setUp(agent)
  assert.equal((await ask(answer)).result, 'I cannot answer that.')
  assert.deepEqual(await history(), TURN.slice(0, 3))

  const histories = []
  for (const session of [new sdk.MemorySession(), new HoldfastSession(hf, 'direct')]) {
    await assert.rejects(sdk.run(payer({ outputGuardrails }).agent, 'Pay.', { session }), /guardrail/)
    histories.push(JSON.stringify(await session.getItems()))
  }
  assert.equal(histories[1], histories[0])
})

recentTest('a tool that finishes after a stop is not repeated by a manual retry', async () => {
  let running
  async function onPay() {
    await hf.tasks.cancel('t')
    await until(() => running.signal.aborted)
    return 'paid'
  }
  const { agent, counts } = payer({ onPay })
  const { hf, ask, answer, history } = await setUp(agent)
  assert.equal((await ask((task) => answer((running = task)), { id: 't' })).status, 'cancelled')
  await hf.tasks.retry('t')
  assert.deepEqual([(await ask(answer, { id: 't' })).result, counts.payments, await history()], ['Paid.', 1, TURN])
})

recentTest('an approved tool that finishes after a stop is not repeated by a manual retry', async () => {
  let running
  async function onPay() {
    await hf.tasks.cancel('t')
    await until(() => running.signal.aborted)
    return 'paid'
  }
  const { agent, counts } = payer({ onPay, toolOptions: { needsApproval: true } })
  const { hf, ask, answerOrAsk, history } = await setUp(agent)
  await ask(answerOrAsk, { id: 'question' })
  const fields = { id: 't', type: 'decision', payload: { task_id: 'question', approved: true } }
  const decide = () => ask((task) => answerOrAsk((running = task)), fields)
  assert.equal((await decide()).status, 'cancelled')
  await hf.tasks.retry('t')
  assert.deepEqual([(await decide()).result, counts.payments, await history()], [{ text: 'Paid.' }, 1, TURN])
})

test('a closing worker begins no further model call, even if the handler catches every error', async () => {
  const closed = gate()
  const { agent, counts } = payer({ rounds: 1e9, onPay: () => (closed.open(), 'paid') })
  const { hf, rounds } = await setUp(agent)
  const worker = hf.worker('agent', (task) => runWith(agent, { maxTurns: 1e9 })(task).catch(() => 'Sorry.'), {
    grace_ms: 5000,
  })
  await hf.tasks.create({ id: 't', agent_id: 'agent', session_id: 'chat', payload: 'Pay.', max_attempts: 1 })
  await closed
  await worker.close()
  assert.equal((await hf.tasks.get('t')).status, 'queued')
  assert.deepEqual([counts.requests, (await rounds()).length], [counts.payments, counts.payments])
})

test('the bytes that a run writes grow in proportion to its results', async (t) => {
  for (const count of [5, 50, 101]) {
    const requests = []
    const { agent } = payer({ rounds: count, onPay: () => 'x'.repeat(10_000) })
    const { ask, rounds } = await setUp(agent, recordInto(requests))
    assert.equal((await ask(runWith(agent, { maxTurns: count + 1 }))).result, 'Paid.')
    // A busy machine makes the client repeat requests.
    const writes = new Map(requests.map(({ headers, bytes }) => [headers['idempotency-key'], bytes]))
    const bytes = [...writes.values()].reduce((sum, each) => sum + each)
    t.diagnostic(`${count} results: ${bytes} bytes`)
    assert(bytes < count * 22_000)
    assert.equal((await rounds()).length, Math.max(0, count + 1 - 100))
  }
})

const USAGE = { usage: { prompt_tokens: 1, completion_tokens: 4, total_tokens: 5 } }
const textChunk = (content, finish_reason) => ({ choices: [{ index: 0, delta: { content }, finish_reason }] })
const FORMATS = {
  esm: { load: (name) => import(name), extension: 'mjs', end: textChunk('', 'stop') },
  cjs: { load: createRequire(import.meta.url), extension: 'cjs', end: { choices: [], ...USAGE } },
}

for (const [format, { load, extension, end }] of Object.entries(FORMATS)) {
  test(`a stream that ends early fails the attempt, but only inside a run (${format})`, async (t) => {
    const half = [{ choices: [] }, { ...textChunk('It is'), ...USAGE }]
    const streams = [half, [...half, textChunk(' not safe.'), end], half]
    const bodyOf = (chunks) => chunks.map((each) => `data: ${JSON.stringify(each)}\n\n`).join('')
    const provider = await startProvider(t, () => (res) => res.end(bodyOf(streams.shift())))
    const { Agent, Runner } = await load('@openai/agents-core')
    const { OpenAIProvider } = await load('@openai/agents-openai')
    const { HoldfastSession } = await load('holdfast-client/openai-agents')
    const modelProvider = new OpenAIProvider({ baseURL: provider.url, apiKey: 'none', useResponses: false })
    const runner = new Runner({ modelProvider, tracingDisabled: true })
    async function runAgent(input, options) {
      const result = await runner.run(new Agent({ name: 'a', model: 'mock' }), input, { ...options, stream: true })
      await Array.fromAsync(result)
      await result.completed
      return result.finalOutput
    }
    const { ask, history } = await setUp()
    const task = await ask(async (task) => [
      await HoldfastSession.run(task, 'Safe?', runAgent, { runConfig: runner.config }),
      await runAgent('Safe?'),
    ])
    const hint = 'cut-streams.ts needs the raw chunks among the events of OpenAIChatCompletionsModel.getStreamedResponse'
    assert.deepEqual([task.result, typesOf(task)], [['It is not safe.', 'It is'], ['Error']], hint)
    assert.deepEqual(await history(), ['message', 'message'])
  })

  test(`a run needs no provider's package (${format})`, async (t) => {
    const folder = mkdtempDisposableSync(join(tmpdir(), 'holdfast-'))
    t.after(() => folder.remove())
    const copy = join(folder.path, `cut-streams.${extension}`)
    copyFileSync(join(PACKAGE, `dist/${format}/openai-agents/cut-streams.js`), copy)
    assert.equal(await (await load(copy)).checkingStreams(async () => 'done'), 'done')
  })
}

test('bad arguments are refused with their names', async () => {
  const { ask } = await setUp()
  const { error } = await ask(async (task) => {
    await assert.rejects(HoldfastSession.run(task, { text: 'Hi' }, sdk.run), { argument: 'input' })
    await assert.rejects(HoldfastSession.run(task, 'Hi'), { argument: 'runAgent' })
    await assert.rejects(HoldfastSession.run(task, 'Hi', sdk.run, { runConfig: 1 }), { argument: 'options.runConfig' })
    await assert.rejects(HoldfastSession.run(task, 'Hi', sdk.run, {}), { argument: 'options.runConfig' })
    await assert.rejects(HoldfastSession.run({}, 'Hi', sdk.run, { runConfig: {} }), { argument: 'task' })
  })
  assert.equal(error, null)
})

test('a run above 4 MiB stores every call, its answer and its newest outputs, and warns', async () => {
  const errors = []
  const { agent, counts } = payer({ rounds: 3, onPay: () => 'x'.repeat(1_400_000) })
  const { hf, ask, history } = await setUp(agent, { onError: ({ message }) => errors.push(message) })
  const task = await ask(runWith(agent), { id: 't' })
  assert.deepEqual([task.result, counts.payments, (await history()).length], ['Paid.', 3, 8])
  const outputs = (await new HoldfastSession(hf, 'chat').getItems()).flatMap(({ output }) => output?.text ?? [])
  assert.deepEqual([outputs[0].slice(0, 17), outputs[1].length, outputs[2].length], ['The tool has run.', 1_400_000, 1_400_000])
  assert.deepEqual(errors, ['the answer of task t exceeds 4 MiB, so 1 of its tool outputs are not stored'])
})

test('a run with more additions than a transaction has operations stores them in order', async () => {
  const { hf, ask } = await setUp(payer().agent)
  const items = Array.from({ length: 257 }, (_, i) => ({ role: 'user', content: `${i}` }))
  async function addEach(_, { session }) {
    for (const item of items) await session.addItems([item])
  }
  const task = await ask((task) => HoldfastSession.run(task, 'Go', addEach, { runConfig: {} }))
  assert.deepEqual([task.status, await new HoldfastSession(hf, 'chat').getItems()], ['succeeded', items])
})
