// Runs from `prepare` at breakpoints, in closing workers, in cancelled tasks and with streams that end early. These rely
// on details of LangGraph, so oldest-peers.test.js also runs them.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { BaseChatModel } from '@langchain/core/language_models/chat_models'
import { AIMessageChunk } from '@langchain/core/messages'
import { ChatGenerationChunk } from '@langchain/core/outputs'
import { tool } from '@langchain/core/tools'
import { FakeListChatModel } from '@langchain/core/utils/testing'
import { Command, MessagesAnnotation, RunControl, START, StateGraph } from '@langchain/langgraph'
import { entrypoint, interrupt, task as taskOf } from '@langchain/langgraph'
import installed from '@langchain/langgraph/package.json' with { type: 'json' }
import { HoldfastSaver } from 'holdfast-client/langgraph'

import { isLeaving } from '../../dist/esm/run.js'
import { Cluster, rounds, until } from '../lib/cluster.js'
import { emptyClient, gate, runTask } from '../lib/integrations.js'
import { all } from '../lib/langgraph.js'

const cluster = await Cluster.start({ size: 1 })

const THREAD = { configurable: { thread_id: 'chat' } }
const QUESTION = { messages: ['Pay.'] }

async function setUp(options) {
  const hf = await emptyClient(cluster, { onError() {}, ...options })
  const [saver, starts] = [new HoldfastSaver(hf), []]
  /** The nodes run in sequence. Each is a compiled graph, or a function whose starts are recorded. */
  function graphOf(nodes, options = { checkpointer: saver }) {
    const recorded = (name, node) => async () => (starts.push(name), await node(), { messages: [name] })
    const steps = Object.entries(nodes).map(([name, node]) => [name, node.invoke ? node : recorded(name, node)])
    return new StateGraph(MessagesAnnotation).addSequence(steps).addEdge(START, steps[0][0]).compile(options)
  }
  const invoke = async (graph, task, input, more) =>
    graph.invoke(...(await saver.prepare(task, input, { ...THREAD, ...more })))
  return { hf, saver, starts, graphOf, invoke }
}

const nothing = () => {}
const failOnce = (task) => assert.notEqual(task.attempt, 1, 'the first attempt fails')

for (const [breakpoint, node, status] of [
  ['interruptBefore', 'pay', 'succeeded'],
  ['interruptAfter', 'plan', 'failed'],
]) {
  for (const mode of ['sync', 'async', 'exit', 'command']) {
    test(`only an approval passes ${breakpoint} (${mode})`, async () => {
      const { hf, saver, starts, graphOf, invoke } = await setUp()
      const isCommand = mode === 'command'
      const plan = () => isCommand && interrupt('Which bill?')
      const pay = () => assert(starts.at(-2) === 'pay', 'the first payment fails')
      const graph = graphOf({ plan, pay }, { checkpointer: saver, [breakpoint]: [node] })
      const more = isCommand ? {} : { durability: mode }
      if (isCommand) await runTask(hf, {}, (task) => invoke(graph, task, QUESTION).then(nothing))
      const input = isCommand ? new Command({ resume: 'This one.', update: { messages: ['Chosen.'] } }) : QUESTION

      const asking = await runTask(hf, {}, (task) => invoke(graph, task, input, more).then(() => failOnce(task)))
      assert.deepEqual([asking.status, asking.attempt], [status, status === 'failed' ? 1 : 2])
      if (status === 'failed') {
        assert.match(asking.error.message, /a crash could pass.*interrupt\(\).*interruptBefore/)
        await hf.tasks.retry(asking.id)
        const retried = await runTask(hf, { id: asking.id }, (task) => invoke(graph, task, input, more))
        assert.match(retried.error.message, /would pass the breakpoint/)
      }
      assert(!starts.includes('pay'))

      const approval = await runTask(hf, {}, (task) => invoke(graph, task, null, more).then(nothing))
      assert.deepEqual([approval.status, starts.slice(-2)], ['succeeded', ['pay', 'pay']])
    })
  }

  test(`outside a task, ${breakpoint} stops the graph until its approval`, async () => {
    const { saver, starts, graphOf } = await setUp()
    const graph = graphOf({ plan: nothing, pay: nothing }, { checkpointer: saver, [breakpoint]: [node] })
    await graph.invoke(QUESTION, THREAD)
    assert.deepEqual(starts, ['plan'])
    await graph.invoke(null, THREAD)
    assert.deepEqual(starts, ['plan', 'pay'])
  })

  test(`each ${breakpoint} of a subgraph fails its task`, async () => {
    const { hf, starts, graphOf, invoke } = await setUp()
    const nodes = breakpoint === 'interruptBefore' ? ['plan', 'pay'] : ['look', 'plan']
    const graph = graphOf({ inner: graphOf({ look: nothing, plan: nothing, pay: nothing }, { [breakpoint]: nodes }) })
    for (const input of [QUESTION, null]) {
      const { error, attempt } = await runTask(hf, {}, (task) => invoke(graph, task, input))
      assert.deepEqual([/one in a subgraph/.test(error.message), attempt], [true, 1])
    }
    assert.deepEqual(starts, ['look', 'plan'])
  })
}

test('a handler may approve interruptBefore by itself', async () => {
  const { hf, saver, starts, graphOf, invoke } = await setUp()
  const graph = graphOf({ plan: nothing, pay: nothing }, { checkpointer: saver, interruptBefore: ['pay'] })
  await runTask(hf, {}, async (task) => {
    for (const input of [QUESTION, null]) await invoke(graph, task, input)
  })
  assert.deepEqual(starts, ['plan', 'pay'])
})

test('a retry continues a subgraph, and keeps the callbacks of the graph and the config', async () => {
  const { hf, starts, graphOf, invoke } = await setUp()
  const called = new Set()
  const callbacksOf = (name) => [{ awaitHandlers: true, handleChainStart: () => void called.add(name) }]
  const model = () => assert(starts.at(-2) === 'model', 'the first call fails')
  const inner = graphOf({ pay: nothing, model }, {})
  const graph = graphOf({ plan: nothing, inner }).withConfig({ callbacks: callbacksOf('graph') })
  await runTask(hf, {}, (task) => invoke(graph, task, QUESTION, { callbacks: callbacksOf('config') }).then(nothing))
  assert.deepEqual(starts, ['plan', 'pay', 'model', 'model'])
  await until(() => called.size === 2)
})

test('a node begins only when the previous step is stored', async () => {
  const { hf, saver, graphOf, invoke } = await setUp()
  const events = []
  const put = saver.put.bind(saver)
  saver.put = (...values) => put(...values).finally(() => events.push('stored'))
  const graph = graphOf({ plan: () => events.splice(0), pay: () => events.push('pay') })
  await runTask(hf, {}, (task) => invoke(graph, task, QUESTION).then(nothing))
  assert.deepEqual(events, ['stored', 'pay', 'stored'])
})

/** Runs a graph whose first node closes its worker, and then calls another graph. Returns the task. */
async function closeDuringFirstNode({ hf, graphOf }, innerOptions, handle) {
  const closing = gate()
  let running
  const inner = graphOf({ a: nothing, b: nothing }, innerOptions)
  async function first() {
    closing.open(worker.close())
    await until(() => isLeaving(running))
    await inner.invoke(QUESTION)
  }
  const graph = graphOf({ first, second: nothing })
  const worker = hf.worker('agent', (task) => handle(graph, (running = task)), { grace_ms: 5000 })
  await hf.tasks.create({ id: 't', agent_id: 'agent', max_attempts: 1 })
  await closing
  return { graph, task: await hf.tasks.get('t') }
}

for (const innerOptions of [{}, { checkpointer: false }]) {
  test(`a closing worker stops the graph, but not one with ${JSON.stringify(innerOptions)} in a node`, async () => {
    const context = await setUp()
    const { hf, starts, invoke } = context
    const { graph, task } = await closeDuringFirstNode(context, innerOptions, (graph, task) =>
      invoke(graph, task, QUESTION).catch(() => task.effects.items.put('apology', true)),
    )
    assert.deepEqual([task.status, starts, await hf.items.get('apology')], ['queued', ['first', 'a', 'b'], undefined])
    const { status } = await runTask(hf, { id: 't' }, (task) => invoke(graph, task, QUESTION).then(nothing))
    assert.deepEqual([status, starts], ['succeeded', ['first', 'a', 'b', 'second']])
  })
}

test('a closing worker stops no graph inside a step, or with its own control', async () => {
  const handlers = [
    (invoke, graph, task) => task.step('graph', () => invoke(graph, task, QUESTION).then(nothing)),
    (invoke, graph, task) => invoke(graph, task, QUESTION, { control: new RunControl() }).then(nothing),
  ]
  for (const handle of handlers) {
    const context = await setUp()
    const { task } = await closeDuringFirstNode(context, {}, (...values) => handle(context.invoke, ...values))
    assert.deepEqual([task.status, context.starts.at(-1)], ['succeeded', 'second'])
  }
})

test('a node whose result is being stored when its task is cancelled is not repeated by a manual retry', async () => {
  let running, hasHeld
  async function holdResult(url, init) {
    if (!hasHeld && starts.includes('pay') && String(init.body).includes('task_path')) {
      hasHeld = true
      await hf.tasks.cancel('t')
      await until(() => running.signal.aborted)
      await hf.tasks.wait('t', { wait_ms: 300 }) // Time for a worker that does not wait to end the task.
    }
    return fetch(url, init)
  }
  const { hf, starts, graphOf, invoke } = await setUp({ fetch: holdResult })
  const graph = graphOf({ pay: nothing, model: nothing })
  const run = () => runTask(hf, { id: 't' }, (task) => invoke(graph, (running = task), QUESTION).then(nothing))
  assert.equal((await run()).status, 'cancelled')
  await hf.tasks.retry('t')
  assert.deepEqual([(await run()).status, starts], ['succeeded', ['pay', 'model']])
})

const NODES_CHANGED = "Nodes no longer recognizes LangGraph's nodes by langgraph_checkpoint_ns"
/** For the tests that wait for a limit of 20 s, which run only with HOLDFAST_TEST_ROUNDS. */
const slowTest = (name, body) => rounds(0, 1) > 0 && test(name, body)

function parallel(nodes, options) {
  const builder = new StateGraph(MessagesAnnotation)
  for (const [name, node] of Object.entries(nodes)) builder.addNode(name, node, options).addEdge(START, name)
  return builder
}

// LangGraph.js 1.5 ignores the stored results of a subgraph's unfinished step.
for (const form of ['nodes', 'tasks', ...(installed.version.startsWith('1.5.') ? [] : ['subgraph'])]) {
  test(`a node that fails lets its sibling finish (${form})`, async () => {
    const { hf, saver, starts, graphOf, invoke } = await setUp()
    async function pay() {
      starts.push('pay')
      await until(() => starts.includes('look'))
      await hf.tasks.wait('t', { wait_ms: 200 }) // Time for LangGraph to abort this node.
      return {}
    }
    async function look() {
      await until(() => starts.includes('pay'))
      assert(starts.push('look') > 2, 'the first lookup fails')
      return {}
    }
    const both = () => Promise.all([taskOf('pay', pay)(), taskOf('look', look)()])
    const graph = {
      nodes: () => parallel({ pay, look }).compile({ checkpointer: saver }),
      subgraph: () => graphOf({ inner: parallel({ pay, look }).compile() }),
      tasks: () => entrypoint({ name: 'both', checkpointer: saver }, both),
    }[form]()
    const { status } = await runTask(hf, { id: 't' }, (task) => invoke(graph, task, QUESTION).then(nothing))
    assert.deepEqual([status, starts], ['succeeded', ['pay', 'look', 'look']], NODES_CHANGED)
  })
}

test('a task that fails does not wait for the node that has called it', async (t) => {
  const { hf, saver, invoke } = await setUp()
  const fail = taskOf('look', () => assert.fail('the lookup fails'))
  async function look() {
    const { mock } = t.mock.method(performance, 'now', () => 0) // A wait would never reach its limit.
    await fail().finally(() => mock.restore())
  }
  const graph = entrypoint({ name: 'agent', checkpointer: saver }, look)
  const { error } = await runTask(hf, { max_attempts: 1 }, (task) => invoke(graph, task, QUESTION))
  assert.equal(error.message, 'the lookup fails')
})

slowTest('a sibling can wait for the retry of a node that has failed', async () => {
  const { hf, saver, starts, invoke } = await setUp()
  const ready = gate()
  async function produce() {
    if (starts.push('produce') > 1) return ready.open({}), {}
    await hf.items.get('any') // The sibling begins.
    throw new Error('the first try fails')
  }
  const retryPolicy = { initialInterval: 1, jitter: false, logWarning: false }
  const graph = parallel({ produce, consume: () => ready }, { retryPolicy }).compile({ checkpointer: saver })
  const { status, attempt } = await runTask(hf, {}, (task) => invoke(graph, task, QUESTION).then(nothing))
  assert.deepEqual([status, attempt], ['succeeded', 1])
})

/**
 * Runs a graph in a task, which the graph's own code cancels once. `nodesOf` returns a list of functions for each node.
 * Returns the events before and after a retry.
 */
async function stopAndRetry(nodesOf, isParallel = false) {
  const { hf, saver, starts: events, graphOf, invoke } = await setUp()
  const tasks = []
  const first = (work) => async () => void (tasks.length === 1 && (await work()))
  const inTurn = (work) => async () => {
    for (const each of work) await each()
    return {}
  }
  const nodes = nodesOf({
    stop: first(() => hf.tasks.cancel('t').then(() => until(() => tasks[0].signal.aborted))),
    hang: first(gate),
    think: () => new FakeListChatModel({ responses: ['Done.'] }).invoke('?').then(() => events.push('model')),
    toolOf(name, ...work) {
      const made = tool(inTurn([() => events.push(name), ...work]), { name, schema: { type: 'object' } })
      return () => made.invoke({})
    },
  })
  const named = Object.fromEntries(nodes.map((work, i) => [`_${i}`, inTurn(work)]))
  const graph = isParallel ? parallel(named).compile({ checkpointer: saver }) : graphOf(named)
  async function run(expected) {
    const { status } = await runTask(hf, { id: 't' }, (task) => (tasks.push(task), invoke(graph, task, QUESTION).then(nothing)))
    assert.equal(status, expected)
    return events.splice(0).filter((name) => !(name in named))
  }
  const before = await run('cancelled')
  await hf.tasks.retry('t')
  return [before, await run('succeeded')]
}

test('a stop lets a tool finish, and begins no other work', async () => {
  const events = await stopAndRetry(({ toolOf, stop, think }) => [[toolOf('pay', stop, think)], [toolOf('ship')]])
  assert.deepEqual(events, [['pay', 'model'], ['ship']], NODES_CHANGED)
})

test('a stop waits for a tool, but not for the node beside it', async () => {
  assert.deepEqual(await stopAndRetry(({ toolOf, stop, hang }) => [[toolOf('pay', stop)], [hang]], true), [['pay'], []])
})

test('after a stop, a node begins no further tool or model call', async (t) => {
  t.mock.method(console, 'error', nothing) // LangChain logs a callback's error.
  for (const later of ['ship', 'model']) {
    const nodesOf = ({ toolOf, stop, think }) => [[toolOf('pay', stop), later === 'model' ? think : toolOf(later)]]
    assert.deepEqual(await stopAndRetry(nodesOf), [['pay'], ['pay', later]])
  }
})

slowTest('a stop abandons a tool after 20 s', async () => {
  assert.deepEqual(await stopAndRetry(({ toolOf, stop, hang }) => [[toolOf('pay', stop, hang)]]), [['pay'], ['pay']])
})

test('an answer without an id does not approve several interrupts', async () => {
  const { hf, saver, invoke } = await setUp()
  const paid = []
  const builder = new StateGraph(MessagesAnnotation)
  for (const bill of ['small', 'large']) {
    builder.addNode(bill, () => void (interrupt(bill) && paid.push(bill))).addEdge(START, bill)
  }
  const graph = builder.compile({ checkpointer: saver })
  const run = (input) => runTask(hf, {}, async (task) => (await invoke(graph, task, input)).__interrupt__)
  const { id } = (await run(QUESTION)).result.find(({ value }) => value === 'small')

  const refused = await run(new Command({ resume: true }))
  assert.deepEqual([refused.status, refused.attempt, paid], ['failed', 1, []])
  assert.match(refused.error.message, /2 open interrupts/)
  await run(new Command({ resume: { [id]: true } }))
  assert.deepEqual(paid, ['small'])
})

/** A model that streams one chunk with these fields. */
function modelOf(fields) {
  class Model extends BaseChatModel {
    _llmType() {
      return 'mock'
    }
    async *_streamResponseChunks(_messages, _options, run) {
      const chunk = new ChatGenerationChunk({ text: 'Half', message: new AIMessageChunk({ content: 'Half', ...fields }) })
      yield chunk
      await run?.handleLLMNewToken('Half', undefined, undefined, undefined, undefined, { chunk })
    }
  }
  return new Model({})
}

const usage_metadata = { input_tokens: 1, output_tokens: 1, total_tokens: 2 }
for (const [fields, isWhole] of [
  [{ response_metadata: { model_provider: 'openai' } }, false],
  [{ response_metadata: { model_provider: 'openai', finish_reason: 'stop' } }, true],
  [{ response_metadata: { model_provider: 'openai' }, usage_metadata }, true],
  [{ response_metadata: { model_provider: 'anthropic' }, usage_metadata }, false],
  [{ response_metadata: { model_provider: 'anthropic' }, additional_kwargs: { stop_reason: 'end_turn' } }, true],
  [{}, true],
]) {
  test(`a stream with ${JSON.stringify(fields)} ${isWhole ? 'is' : 'is not'} the answer`, async () => {
    const { hf, saver } = await setUp()
    const graph = new StateGraph(MessagesAnnotation)
      .addNode('model', async ({ messages }) => ({ messages: [await modelOf(fields).invoke(messages)] }))
      .addEdge(START, 'model')
      .compile({ checkpointer: saver })
    const { error } = await runTask(hf, {}, async (task) => {
      await all(await graph.stream(...(await saver.prepare(task, QUESTION, { ...THREAD, streamMode: 'messages' }))))
    })
    const { messages } = (await graph.getState(THREAD)).values
    assert.deepEqual(
      [messages.length, error?.message],
      isWhole ? [2, undefined] : [1, "the model's stream ended before its response was complete"],
    )
  })
}
