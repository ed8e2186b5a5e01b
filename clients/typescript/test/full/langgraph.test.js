// The checkpointer with real graphs, and what it stores for them.
import assert from 'node:assert/strict'
import { Hash, createHash, randomBytes } from 'node:crypto'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { test } from 'node:test'

import { AIMessageChunk, RemoveMessage } from '@langchain/core/messages'
import {
  Annotation,
  Command,
  DeltaChannel,
  END,
  MessagesAnnotation,
  START,
  Send,
  StateGraph,
  interrupt,
} from '@langchain/langgraph'
import { BaseCheckpointSaver, emptyCheckpoint } from '@langchain/langgraph-checkpoint'
import { Fenced, flagOutage, safeId } from 'holdfast-client'
import { HoldfastSaver } from 'holdfast-client/langgraph'

import { Holdfast as WebHoldfast } from '../../dist/esm/index.js'
import { Cluster, rounds, until } from '../lib/cluster.js'
import { ODD_NAMES, emptyClient, erase, gate, recordInto, runTask } from '../lib/integrations.js'
import { all } from '../lib/langgraph.js'
import { evaluate, excerptOf, runPage } from '../lib/page.js'
import { DAY, suspended } from '../lib/steps.js'

const MiB = 2 ** 20
const cluster = await Cluster.start()

const threadOf = (thread_id, more) => ({ configurable: { thread_id, ...more }, recursionLimit: 10_000 })
const texts = ({ messages }) => messages.map(({ content }) => content)
const keysOf = async (hf, prefix) => (await hf.items.list({ prefix, limit: 500 }).toArray()).map(({ key }) => key)
const chainsOf = async (hf) => new Set((await keysOf(hf)).flatMap((key) => /\/p\/([^/]+)/.exec(key)?.[1] ?? [])).size
const bytesOf = (requests) => requests.reduce((sum, { bytes }) => sum + bytes, 0)

/** Its nodes run one after the other, and each returns one message. */
function chatGraph(checkpointer, ...nodes) {
  const steps = nodes.map((node, i) => [`node${i}`, async (state) => ({ messages: [await node(state)] })])
  return new StateGraph(MessagesAnnotation).addSequence(steps).addEdge(START, 'node0').compile({ checkpointer })
}

/** Its one node runs again and again, until the condition holds. */
function loopGraph(checkpointer, state, node, isDone) {
  return new StateGraph(state)
    .addNode('step', node)
    .addEdge(START, 'step')
    .addConditionalEdges('step', (values) => (isDone(values) ? END : 'step'))
    .compile({ checkpointer })
}

/** Writes a checkpoint with these values after the one of the config. */
function put(saver, config, channel_values, metadata = { source: 'loop', step: 0, parents: {} }) {
  const version = saver.getNextVersion(undefined)
  const channel_versions = Object.fromEntries(Object.keys(channel_values).map((channel) => [channel, version]))
  return saver.put(config, { ...emptyCheckpoint(), channel_values, channel_versions }, metadata, channel_versions)
}

const valuesOf = async (saver, config) => (await saver.get(config))?.channel_values

/** Counts each request once, however often a busy machine makes the client repeat it. */
async function measuredClient() {
  const attempts = []
  const hf = await emptyClient(cluster, recordInto(attempts))
  const nameOf = ({ url, headers, body }) => headers['idempotency-key'] ?? url.replace(/^.*?\/v1/, '') + body
  return { hf, takeRequests: () => [...new Map(attempts.splice(0).map((one) => [nameOf(one), one])).values()] }
}

test('the code of the page runs', async () => {
  const before = 'const model = { invoke: async (all) => ({ role: "ai", content: `I have read ${all.length}.` }) }'
  const [first, second, thread, ...more] = await runPage('langgraph', cluster, { before })
  assert.deepEqual([first, second, more], ['I have read 1.', 'I have read 3.', []])
  assert.match(thread, /^chat-7 ada 2\d{3}-/)
})

test("the page's worker outlasts a provider that is down and then hangs, and does not repeat a paid tool", async () => {
  const hf = await emptyClient(cluster, { onError() {} })
  const down = () => Promise.reject(Object.assign(new Error('Overloaded'), { status: 529 }))
  // As LangChain's models do, it does not throw the signal's reason.
  const hang = (signal) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('AbortError'))))
  const replies = [down, hang, down, async () => ({ role: 'ai', content: 'back' })]
  const model = { invoke: (_, { signal }) => replies.shift()(signal) }
  let payments = 0
  const pay = () => ({ messages: [`payment ${++payments}`] })
  const code = (
    excerptOf('langgraph', 'async function', 'const config') + excerptOf('langgraph', 'const worker', 'const turn')
  )
    .replace('300_000', 500)
    .replace(".addEdge(START, 'model')", ".addNode('pay', pay).addEdge(START, 'pay').addEdge('pay', 'model')")
  const names = { HoldfastSaver, MessagesAnnotation, START, StateGraph, flagOutage, model, pay }
  const worker = evaluate(code, 'worker', hf, names)
  await hf.tasks.create({ id: 't', agent_id: 'assistant', session_id: 'chat', payload: 'Hello', max_attempts: 2 })
  const { result } = await hf.tasks.wait('t')
  await worker.close()
  assert.deepEqual([result, payments], ['back', 1])
})

test('a message that is changed in place is saved', async () => {
  const hf = await emptyClient(cluster)
  const [saver, messages, expected] = [new HoldfastSaver(hf), [], new Map()]
  for (let step = 0, config = threadOf('t'); step < 6; step++) {
    messages.push({ role: 'ai', content: 'a'.repeat(2000) })
    if (step % 2) messages[step >> 1].content = `${'a'.repeat(1999)}b`
    config = await put(saver, config, { messages })
    expected.set(config, structuredClone({ messages }))
  }
  for (const [config, values] of expected) assert.deepEqual(await valuesOf(new HoldfastSaver(hf), config), values)
})

test('with Web Crypto, a value continues its chain if it shares bytes with the one before', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(new WebHoldfast({ endpoints: cluster.endpoints, namespace: hf.namespace }))
  const chains = []
  let config = threadOf('t')
  for (const log of ['a'.repeat(2000), 'a'.repeat(3000), 'a'.repeat(2500), 'b'.repeat(4000)]) {
    config = await put(saver, config, { log })
    assert.deepEqual(await valuesOf(new HoldfastSaver(hf), config), { log })
    chains.push(await chainsOf(hf))
  }
  assert.deepEqual(chains, [1, 1, 1, 2])
})

test('a serializer may reuse its buffer for the next value', async () => {
  const hf = await emptyClient(cluster)
  const [reader, buffer] = [new HoldfastSaver(hf), Buffer.alloc(2000)]
  const dumpsTyped = async (value) =>
    typeof value === 'string' ? ['bytes', buffer.fill(value)] : reader.serde.dumpsTyped(value)
  const saver = new HoldfastSaver(hf, { serde: { dumpsTyped } })
  const config = await put(saver, await put(saver, threadOf('t'), { log: 'a' }), { log: 'b' })
  assert.equal(Buffer.from((await valuesOf(reader, config)).log).toString(), 'b'.repeat(2000))
})

test('a value that grows is hashed once if it has at most 16 MiB', async (t) => {
  const update = t.mock.method(Hash.prototype, 'update')
  for (const length of [16 * MiB, 16 * MiB + 1]) {
    const hf = await emptyClient(cluster)
    const [saver, log] = [new HoldfastSaver(hf), new Uint8Array(length + 106)] // Six bytes are outside the chain.
    const config = await put(saver, threadOf('t'), { log: log.subarray(100) })
    update.mock.resetCalls()
    await put(saver, config, { log })
    const hashed = update.mock.calls.reduce((sum, call) => sum + call.arguments[0].length, 0)
    assert.deepEqual([hashed, await chainsOf(hf)], [length > 16 * MiB ? length + 100 : 100, 1])
  }
})

test('another saver resumes a graph at its interrupt, also in a subgraph', async () => {
  const hf = await emptyClient(cluster)
  const child = chatGraph(undefined, () => `you said ${interrupt('may I?')}`)
  const graph = () =>
    new StateGraph(MessagesAnnotation)
      .addNode('child', child)
      .addEdge(START, 'child')
      .compile({ checkpointer: new HoldfastSaver(hf) })
  await graph().invoke({ messages: ['hello'] }, threadOf('t'))
  const { tasks } = await graph().getState(threadOf('t'), { subgraphs: true })
  assert.deepEqual([tasks[0].interrupts[0].value, texts(tasks[0].state.values)], ['may I?', ['hello']])
  assert.deepEqual(texts(await graph().invoke(new Command({ resume: 'yes' }), threadOf('t'))), [
    'hello',
    'you said yes',
  ])
})

for (const durability of ['async', 'sync', 'exit']) {
  test(`a task that is tried again continues its run (durability ${durability})`, async () => {
    const hf = await emptyClient(cluster)
    const saver = new HoldfastSaver(hf)
    const calls = []
    const node = (name) => () => {
      calls.push(name)
      assert.notDeepEqual(calls, ['first', 'second'], 'the model fails')
      return name
    }
    const graph = chatGraph(saver, node('first'), node('second'))
    const handler = async (task) => {
      const run = await saver.prepare(
        task,
        { messages: [task.payload] },
        { ...threadOf('t', { user_id: 'ada' }), durability },
      )
      const result = await graph.invoke(...run)
      assert.notEqual(task.attempt, 2, 'the handler fails after the run')
      return texts(result)
    }
    const { result, attempt } = await runTask(hf, { id: 'turn', payload: 'hi', user_id: 'task-owner' }, handler)
    assert.deepEqual([result, attempt, calls], [['hi', 'first', 'second'], 3, ['first', 'second', 'second']])
    assert.equal((await graph.getState(threadOf('t'))).metadata.holdfast_task_id, 'turn')

    // A new task with the id of the old one is another turn.
    await erase(hf, 'task-owner')
    assert.equal((await runTask(hf, { id: 'turn', payload: 'again' }, handler)).result[3], 'again')
  })
}

test('a task that is tried again gives its answer to one interrupt only', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  let calls = 0
  const ask = () => {
    assert.notEqual(++calls, 2, 'the node fails before it gets the answer')
    return `${interrupt('read?')}, ${interrupt('delete?')}`
  }
  const graph = chatGraph(saver, ask)
  await graph.invoke({ messages: ['hello'] }, threadOf('t'))
  const answer = (resume) =>
    runTask(hf, {}, async (task) => {
      const result = await graph.invoke(...(await saver.prepare(task, new Command({ resume }), threadOf('t'))))
      assert.equal(task.attempt, 3, 'the handler fails after the run')
      return result.__interrupt__?.[0].value ?? texts(result)
    })
  assert.equal((await answer('yes')).result, 'delete?')
  assert.deepEqual((await answer('no')).result, ['hello', 'yes, no'])
})

for (const moment of ['before', 'after']) {
  for (const place of ['graph', 'subgraph']) {
    test(`a task that is tried again applies its command once (a ${place} fails ${moment} the answer)`, async () => {
      const hf = await emptyClient(cluster)
      const saver = new HoldfastSaver(hf)
      let fails = false
      function ask() {
        assert.ok(!fails || moment === 'after', 'the node fails before it gets the answer')
        const first = interrupt('read?')
        assert.ok(!fails, 'the node fails after it got the answer')
        return `${first}, ${interrupt('delete?')}`
      }
      const notes = Annotation({ reducer: (a, b) => a.concat(b), default: () => [] })
      const graph = new StateGraph(Annotation.Root({ ...MessagesAnnotation.spec, notes }))
        .addNode('ask', place === 'subgraph' ? chatGraph(undefined, ask) : () => ({ messages: [ask()] }))
        .addEdge(START, 'ask')
        .compile({ checkpointer: saver })
      async function handler(task) {
        fails = task.attempt === 1
        const command = new Command({ resume: task.payload, update: { notes: [task.payload] } })
        const state = await graph.invoke(...(await saver.prepare(task, command, threadOf('t'))))
        assert.equal(task.attempt, 3, 'the handler fails after the run')
        return [state.notes, texts(state), state.__interrupt__?.map(({ value }) => value) ?? []]
      }

      await graph.invoke({ messages: ['hello'] }, threadOf('t'))
      const answer = async (payload) => (await runTask(hf, { payload }, handler)).result
      assert.deepEqual(await answer('yes'), [['yes'], ['hello'], ['delete?']])
      // With any checkpointer, LangGraph.js replaces the update of an earlier command in the same step.
      assert.deepEqual(await answer('no'), [['no'], ['hello', 'yes, no'], []])
    })
  }
}

for (const durability of ['async', 'exit']) {
  test(`a task that is tried again keeps its answer while another node waits (durability ${durability})`, async () => {
    const hf = await emptyClient(cluster)
    const saver = new HoldfastSaver(hf)
    const config = { ...threadOf('t'), durability }
    const received = []
    let fails = false
    async function ask() {
      received.push(interrupt('read?'))
      if (fails) {
        // The other node has interrupted by then.
        await new Promise(setImmediate)
        assert.fail('the node fails after it got the answer')
      }
      return { messages: [interrupt('delete?')] }
    }
    const notes = Annotation({ reducer: (a, b) => a.concat(b), default: () => [] })
    const graph = new StateGraph(Annotation.Root({ ...MessagesAnnotation.spec, notes }))
      .addNode('other', () => ({ messages: [interrupt('send?')] }))
      .addNode('ask', ask)
      .addEdge(START, 'other')
      .addEdge(START, 'ask')
      .compile({ checkpointer: saver })
    const { __interrupt__ } = await graph.invoke({ messages: ['hello'] }, config)
    const { id } = __interrupt__.find(({ value }) => value === 'read?')
    const { result } = await runTask(hf, {}, async (task) => {
      fails = task.attempt === 1
      const command = new Command({ resume: { [id]: 'yes' }, update: { notes: ['once'] } })
      const state = await graph.invoke(...(await saver.prepare(task, command, config)))
      assert.equal(task.attempt, 3, 'the handler fails after the run')
      return [state.notes, state.__interrupt__.map(({ value }) => value).sort()]
    })
    assert.deepEqual(result, [['once'], ['delete?', 'send?']])
    assert.deepEqual(received, ['yes', 'yes', 'yes'])
  })
}

test('a run cannot write after its task was taken away', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  const outcome = gate()
  await runTask(hf, { user_id: 'ada' }, async (task) => {
    const end = () => hf.request('POST', `tasks/${task.id}/complete`, { body: { epoch: task.epoch } })
    const graph = chatGraph(saver, () => end().then(() => 'late'))
    const config = { ...threadOf('t'), durability: 'sync', signal: new AbortController().signal }
    const run = await saver.prepare(task, { messages: ['hello'] }, config)
    await graph.invoke(...run).then(outcome.open, outcome.open)
  })
  assert.ok((await outcome) instanceof Fenced)
  const { checkpoint, pendingWrites } = await saver.getTuple(threadOf('t'))
  assert.deepEqual([texts(checkpoint.channel_values), pendingWrites], [['hello'], []])
  assert.equal((await all(saver.threads()))[0].user_id, 'ada')
})

test('any user_id fails no run', async () => {
  for (const user_id of ['', 'x'.repeat(129), 'a\nb', { id: 7 }, 1.5, true]) {
    const hf = await emptyClient(cluster)
    const saver = new HoldfastSaver(hf)
    const graph = chatGraph(saver, () => 'answer')
    await graph.invoke({ messages: ['hello'] }, threadOf('plain', { user_id }))
    await runTask(hf, { user_id: 'ada' }, async (task) => {
      await graph.invoke(...(await saver.prepare(task, { messages: ['hello'] }, threadOf('task', { user_id }))))
    })
    const owners = (await all(saver.threads())).map((thread) => thread.user_id)
    assert.deepEqual(owners, [user_id.length > 0 ? safeId(user_id) : null, 'ada'])
  }
})

/** As a streaming model leaves it: with members that are undefined. */
const streamed = () => new AIMessageChunk('a'.repeat(500)).concat(new AIMessageChunk('b'.repeat(500)))

/** The number of different writes that Node's transport sends during the work. */
async function countWrites(work) {
  const keys = new Set()
  const note = ({ request }) => request.hasHeader('idempotency-key') && keys.add(request.getHeader('idempotency-key'))
  subscribe('http.client.request.start', note)
  await work().finally(() => unsubscribe('http.client.request.start', note))
  return keys.size
}

test('the writes of one turn of the event loop share a request, unless a hook or a token function needs its caller', async () => {
  const counts = []
  for (const options of [{}, { aroundRequest: (_, send) => send() }, { token: () => undefined }]) {
    const saver = new HoldfastSaver(await emptyClient(cluster, options))
    const config = await put(saver, threadOf('t'), {})
    const write = (task_id) => saver.putWrites(config, [['a', task_id]], task_id)
    counts.push(await countWrites(() => Promise.all([write('x'), write('y'), put(saver, config, { a: 1 })])))
    assert.equal((await saver.getTuple(config)).pendingWrites.length, 2)
    assert.deepEqual(await valuesOf(saver, threadOf('t')), { a: 1 })
    // The revisions of one task's writes decide which of them count.
    assert.equal(await countWrites(() => Promise.all([write('z'), write('z')])), 2)
  }
  assert.deepEqual(counts, [1, 3, 3])
})

test('a refusal of a shared request fails only its cause', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  const [ids, configs] = [['kept', 'transferred', 'also kept'], []]
  for (const id of ids) configs.push(await put(saver, threadOf(id, { user_id: 'ada' }), {}))
  const writeAll = (text) =>
    Promise.allSettled(configs.map((config) => saver.putWrites(config, [['__error__', text]], 'task')))
  await writeAll('old')
  await new HoldfastSaver(hf).transferThread('transferred', 'bob')
  assert.deepEqual(
    (await writeAll('new')).map(({ reason }) => reason?.type),
    [undefined, 'owner-differs', undefined],
  )
  const stored = await Promise.all(configs.map(async (config) => (await saver.getTuple(config)).pendingWrites[0][2]))
  assert.deepEqual(stored, ['new', 'old', 'new'])
})

test('step 290 sends at most 10 % more than step 10, in 2 requests', async (t) => {
  const { hf, takeRequests } = await measuredClient()
  const steps = []
  const step = () => (steps.push(takeRequests()), { messages: [streamed()] })
  const graph = loopGraph(new HoldfastSaver(hf), MessagesAnnotation, step, ({ messages }) => messages.length > 291)
  await graph.invoke({ messages: ['hello'] }, { ...threadOf('t'), durability: 'sync' })
  t.diagnostic(`step 10: ${bytesOf(steps[10])} bytes, step 290: ${bytesOf(steps[290])} bytes`)
  assert.deepEqual([steps[10].length, steps[290].length], [2, 2])
  assert.ok(bytesOf(steps[290]) <= 1.1 * bytesOf(steps[10]))
  assert.equal((await valuesOf(new HoldfastSaver(hf), threadOf('t'))).messages.length, 292)
})

test('turn 30 sends at most 10 % more than turn 3, with a new saver for each turn', async (t) => {
  const { hf, takeRequests } = await measuredClient()
  const turns = [[]]
  for (let turn = 1; turn <= 30; turn++) {
    const result = await chatGraph(new HoldfastSaver(hf), streamed).invoke(
      { messages: ['q'.repeat(1000)] },
      threadOf('t'),
    )
    assert.equal(result.messages.length, 2 * turn)
    turns.push(takeRequests())
  }
  t.diagnostic(`turn 3: ${bytesOf(turns[3])} bytes, turn 30: ${bytesOf(turns[30])} bytes, ${turns[30].length} requests`)
  assert.equal(turns[30].length, turns[3].length)
  assert.ok(bytesOf(turns[30]) <= 1.1 * bytesOf(turns[3]))
})

test('the history of a delta channel is read by the page', async (t) => {
  const { hf, takeRequests } = await measuredClient()
  const saver = new HoldfastSaver(hf)
  const append = (list, writes) => [...list, ...writes.flat()]
  const state = Annotation.Root({
    log: () => new DeltaChannel(append, { snapshotFrequency: 1000 }),
    short: () => new DeltaChannel(append, { snapshotFrequency: 70 }),
  })
  const step = ({ log }) => ({ log: [String(log.length).padEnd(1000)], short: [log.length] })
  const graph = loopGraph(saver, state, step, ({ log }) => log.length >= 300)
  const values = await graph.invoke({ log: [] }, threadOf('t'))
  const wanted = { config: threadOf('t'), channels: ['log', 'short', 'unused'] }
  takeRequests()
  await saver.getDeltaChannelHistory({ ...wanted, channels: ['log'] })
  const { length } = takeRequests()
  t.diagnostic(`${length} requests`)
  assert.ok(length <= 8)
  const history = await saver.getDeltaChannelHistory(wanted)
  assert.ok(history.log.writes.length >= 300 && 'seed' in history.short)
  assert.deepEqual(history, await BaseCheckpointSaver.prototype.getDeltaChannelHistory.call(saver, wanted))
  assert.deepEqual((await graph.getState(threadOf('t'))).values, values)
})

test('a state above 4 MiB is stored and grows', async () => {
  const { hf, takeRequests } = await measuredClient()
  const large = randomBytes(5 * MiB).toString('hex')
  await chatGraph(new HoldfastSaver(hf), () => large).invoke({ messages: ['hello'] }, threadOf('t'))
  takeRequests()
  const result = await chatGraph(new HoldfastSaver(hf), () => 'short').invoke({ messages: ['more'] }, threadOf('t'))
  assert.ok(bytesOf(takeRequests()) < 50_000)
  assert.deepEqual(
    texts(result).map((text) => text === large || text),
    ['hello', true, 'more', 'short'],
  )
})

test('a checkpoint or the writes of a task are not seen before their last transaction', async () => {
  let allowed = Infinity
  const refuseLater = (url, init) =>
    init.headers['idempotency-key'] && allowed-- <= 0 ? Response.json({}, { status: 400 }) : fetch(url, init)
  const hf = await emptyClient(cluster, { fetch: refuseLater })
  const saver = new HoldfastSaver(hf)
  const manyChannels = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`c${i}`, i]))
  const config = await put(saver, threadOf('t'), manyChannels)
  const bytes = new Uint8Array(randomBytes(5 * MiB))
  const writes = [...Object.entries(manyChannels), ['bytes', bytes]]
  for (const fails of [() => put(saver, config, { bytes }), () => saver.putWrites(config, writes, 'task')]) {
    allowed = 1
    await assert.rejects(fails, { status: 400 })
    const { checkpoint, pendingWrites } = await saver.getTuple(threadOf('t'))
    assert.deepEqual([checkpoint.channel_values, pendingWrites], [manyChannels, []])
  }
  allowed = Infinity
  await saver.putWrites(config, writes, 'task')
  assert.deepEqual(
    (await saver.getTuple(config)).pendingWrites,
    writes.map((write) => ['task', ...write]),
  )
})

test('the first ordinary write of an index stays, and the last special one', async () => {
  const saver = new HoldfastSaver(await emptyClient(cluster))
  const config = await put(saver, threadOf('t'), {})
  await saver.putWrites(
    config,
    [
      ['a', 1],
      ['__error__', 'old'],
    ],
    'task',
    'z',
  )
  await saver.putWrites(config, [['a', 2]], 'task', 'z')
  await saver.putWrites(
    config,
    [
      ['a', 3],
      ['constructor', 4],
      ['__error__', 'new'],
    ],
    'task',
    'z',
  )
  await saver.putWrites(config, [['a', 5]], 'zzz', 'a')
  const written = (await saver.getTuple(config)).pendingWrites.map(([, , value]) => value)
  assert.deepEqual(written, [5, 'new', 1, 4])
})

test('a graph sends to 600 nodes at once', async () => {
  const saver = new HoldfastSaver(await emptyClient(cluster))
  const numbers = Array.from({ length: 600 }, (_, i) => i)
  const state = Annotation.Root({ done: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) })
  const graph = new StateGraph(state)
    .addNode('work', ({ n }) => ({ done: [n] }))
    .addConditionalEdges(START, () => numbers.map((n) => new Send('work', { n })))
    .compile({ checkpointer: saver, interruptBefore: ['work'] })
  await graph.invoke({ done: [] }, threadOf('t'))
  await graph.invoke(null, { ...threadOf('t'), maxConcurrency: 8 })
  const [last, before] = await all(saver.list(threadOf('t'), { limit: 2 }))
  assert.deepEqual(last.checkpoint.channel_values.done, numbers)
  assert.deepEqual(
    before.pendingWrites.flatMap(([, , value]) => value),
    numbers,
  )
})

test('a thread has 16 requests under way, and holds up no other thread', async () => {
  const answers = gate()
  const started = new Set()
  async function holdBack(url, init) {
    if (init.body?.includes('wide')) await (started.add(init.headers['idempotency-key'] ?? init.body), answers)
    return fetch(url, init)
  }
  const saver = new HoldfastSaver(
    await emptyClient(cluster).then(({ namespace }) => cluster.client({ namespace, fetch: holdBack })),
  )
  const calls = Array.from({ length: 100 }, (_, i) => {
    const config = threadOf('wide', { checkpoint_ns: `child${i}`, user_id: 'ada' })
    return i % 2 === 0 ? put(saver, config, { i }) : saver.getTuple(config)
  })
  await put(saver, threadOf('other'), {})
  await until(() => started.size >= 16)
  assert.equal(started.size, 16)
  answers.open()
  await Promise.all(calls)
  assert.equal((await all(saver.list(threadOf('wide')))).length, 50)
})

test('the branches of a fork keep their own values', async () => {
  const hf = await emptyClient(cluster)
  const graph = () => chatGraph(new HoldfastSaver(hf), ({ messages }) => `re ${messages.at(-1).content}`.padEnd(2000))
  const shown = async (config) => texts((await graph().getState(config)).values).map((text) => text.trim())
  const turn = async (text, config) => {
    await graph().invoke({ messages: [text] }, config)
    return (await graph().getState(threadOf('t'))).config
  }
  const trunk = await turn('1', threadOf('t'))
  const [left, right] = [await turn('left', trunk), await turn('right', trunk)]
  const longer = await turn('2', left)
  assert.deepEqual(await shown(trunk), ['1', 're 1'])
  assert.deepEqual(await shown(right), ['1', 're 1', 'right', 're right'])
  assert.deepEqual(await shown(longer), ['1', 're 1', 'left', 're left', '2', 're 2'])
  assert.equal((await all(graph().getStateHistory(threadOf('t')))).length, 12)
})

test('a value is written whole if it shares nothing, after a deletion, or when it is forgotten', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf, { cache_size: 2 })
  const list = ['x'.repeat(2000)]
  async function step(chains, change = () => list.push('more')) {
    await change()
    const config = await put(saver, threadOf('t'), { list })
    assert.deepEqual(await valuesOf(new HoldfastSaver(hf), config), { list })
    assert.equal(await chainsOf(hf), chains)
    return config
  }
  const first = await step(1)
  await step(1)
  await step(1, () => saver.get(first)) // Neither this read nor a value that stays the same ends the chain.
  await step(1)
  await step(1, () => (list[1] = 'edit'))
  await step(1, () => list.pop())
  await step(2, () => (list[0] = 'y'.repeat(2000)))
  await step(1, () => new HoldfastSaver(hf).deleteThread('t'))
  await step(2, () => put(saver, threadOf('a'), { list }))
  await step(5, () => put(saver, threadOf('b'), { list, other: list }))
})

test('a value shares 256 bytes or more', async () => {
  const [a, b] = ['a'.repeat(2000), 'b'.repeat(900)]
  for (const same of ['s'.repeat(255), 's'.repeat(256)]) {
    for (const middles of [[same + a, same + b + b], [a + same, b + same + b]]) {
      const hf = await emptyClient(cluster)
      const [saver, logs] = [new HoldfastSaver(hf), middles.map((middle) => `head${middle}`)]
      const config = await put(saver, await put(saver, threadOf('t'), { log: logs[0] }), { log: logs[1] })
      assert.deepEqual(await valuesOf(new HoldfastSaver(hf), config), { log: logs[1] })
      assert.equal(await chainsOf(hf), same.length < 256 ? 2 : 1)
    }
  }
})

test('a new chain starts after a value with 17 spans', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  for (let i = 1, log = 'x'.repeat(2000); i <= 18; i++) {
    log = log.slice(0, -300) + randomBytes(300).toString('hex') // This adds one span.
    assert.deepEqual(await valuesOf(new HoldfastSaver(hf), await put(saver, threadOf('t'), { log })), { log })
    assert.equal(await chainsOf(hf), i < 18 ? 1 : 2)
  }
})

test('a trimmed thread stores each message once, and reads only its window', async () => {
  const hf = await emptyClient(cluster)
  const trim = ({ messages }) => ({ messages: messages.slice(0, -19).map(({ id }) => new RemoveMessage({ id })) })
  const tool = () => ({ messages: [randomBytes(5000).toString('hex')] })
  const builder = new StateGraph(MessagesAnnotation).addSequence({ trim, tool }).addEdge(START, 'trim')
  const [reader, ...workers] = [0, 1, 2].map(() => builder.compile({ checkpointer: new HoldfastSaver(hf) }))
  const states = []
  for (let turn = 0; turn < 30; turn++) {
    states.unshift(texts(await workers[turn % 2].invoke({ messages: ['hello'] }, threadOf('t'))))
  }
  const pieces = await hf.items.list({ prefix: 'lg-js/t/t/p/', limit: 500 }).toArray()
  assert.ok(pieces.reduce((sum, { size_bytes }) => sum + size_bytes, 0) < 1.5 * 30 * 10_000)
  const history = await all(reader.getStateHistory(threadOf('t')))
  assert.deepEqual(history.filter(({ next }) => next.length === 0).map(({ values }) => texts(values)), states)

  await hf.items.delete(pieces[0].key)
  assert.deepEqual(texts((await reader.getState(threadOf('t'))).values), states[0])
})

test('the last checkpoint is loaded in one request, with what others have changed', async () => {
  const { hf, takeRequests } = await measuredClient()
  const [ours, other, thread] = [new HoldfastSaver(hf), new HoldfastSaver(hf), threadOf('t')]
  async function loadIn(n_requests) {
    const wanted = await new HoldfastSaver(hf).getTuple(thread)
    takeRequests()
    assert.deepEqual([await ours.getTuple(thread), takeRequests().length], [wanted, n_requests])
  }
  const config = await put(ours, thread, { log: 'x'.repeat(2000), n: 1 })
  await loadIn(1)
  await other.putWrites(config, [['n', 2]], 'task')
  await loadIn(1)
  await put(other, config, { log: 'x'.repeat(3000), n: 2 })
  await loadIn(3)
  await loadIn(1)
  await other.deleteThread('t')
  await loadIn(1)
})

test('the items are as the page describes them', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  const sha256 = (data) => createHash('sha256').update(data).digest('hex')
  const [small, large] = [1024, 1025].map((length) => new Uint8Array(randomBytes(length)))
  const [kept, hashed] = ['k'.repeat(66), 'h'.repeat(67)]
  const checkpoint = {
    ...emptyCheckpoint(),
    id: 'c1',
    channel_values: { [kept]: small, [hashed]: large, two: new Uint8Array(512 * 1024 + 7) },
    channel_versions: { [kept]: 1, [hashed]: 1, two: 1, empty: 1 },
  }
  const config = await saver.put(threadOf('a|b', { user_id: 7 }), checkpoint, {}, checkpoint.channel_versions)
  await saver.putWrites(
    config,
    [
      ['x', new Uint8Array(65_536)],
      ['__interrupt__', new Uint8Array(65_537)],
    ],
    'task',
  )

  const rows = await hf.items.list({ values: true }).toArray()
  assert.ok(rows.every(({ user_id }) => user_id === '7'))
  const items = Object.fromEntries(rows.map(({ key, value }) => [key.replace('lg-js/t/@a:7Cb/', ''), value]))
  const base64 = (bytes) => Buffer.from(bytes).toString('base64')
  const { chain, ...pieced } = items[`v/@/~${sha256(hashed)}/1`]
  const middle = large.slice(5, -1)
  const [head, tail] = [base64(large.slice(0, 5)), base64(large.slice(-1))]
  assert.deepEqual(pieced, { type: 'bytes', head, tail, length: 1019, sha256: sha256(middle) })
  assert.deepEqual(items[`p/${chain}/000000000000`], middle)
  assert.equal(items[`p/${items['v/@/two/1'].chain}/000000524288`].length, 1)
  assert.deepEqual(items[`v/@/${kept}/1`], { type: 'bytes', base64: base64(small) })
  assert.deepEqual(items['lg-js/threads/@a:7Cb'], { thread_id: 'a|b' })
  const { checkpoint: body, ...record } = items['c/@/c1']
  const channels = [kept, hashed, 'two'].map((channel) => [channel, '1'])
  assert.deepEqual(record, { checkpoint_ns: '', parent_id: null, channels, metadata: { type: 'json', base64: 'e30=' } })
  assert.deepEqual(Object.keys(JSON.parse(atob(body.base64))), ['v', 'id', 'ts', 'channel_versions', 'versions_seen'])
  const data = { base64: base64(new Uint8Array(65_536)) }
  const writes = [[0, 'x', 'bytes', 65_536]]
  assert.deepEqual(items['w/@/c1/task/0_0'], { task_id: 'task', task_path: '', writes, data })
  assert.equal(items['w/@/c1/task/-3_-3'].data.length, 65_531)
  assert.equal(rows.length, 11)
})

test('a piece that was changed or deleted is an error', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  await put(saver, threadOf('t'), { text: 'x'.repeat(2000) })
  const [key] = await keysOf(hf, 'lg-js/t/t/p/')
  await hf.items.put(key, (await hf.items.get(key)).value.fill(0x79, 9, 10))
  await assert.rejects(new HoldfastSaver(hf).get(threadOf('t')), /changed or deleted/)
  await hf.items.delete(key)
  await assert.rejects(new HoldfastSaver(hf).get(threadOf('t')), /changed or deleted/)
})

test('a thread that is deleted while it is read is absent', async () => {
  for (const readsBefore of [1, 2]) {
    const hf = await emptyClient(cluster)
    await put(new HoldfastSaver(hf), threadOf('t'), { small: 1, large: 'x'.repeat(2000) })
    let reads = 0
    async function deleteFirst(url, init) {
      if (reads++ === readsBefore) await new HoldfastSaver(hf).deleteThread('t')
      return fetch(url, init)
    }
    const reader = new HoldfastSaver(cluster.client({ namespace: hf.namespace, fetch: deleteFirst }))
    assert.equal(await reader.getTuple(threadOf('t')), undefined)
  }
})

test('any string is a thread, a namespace, a channel or a task', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  const places = ODD_NAMES.flatMap((name) => [
    [name, name],
    ['shared', name],
  ])
  for (const [thread_id, name] of places) {
    const config = await put(saver, threadOf(thread_id, { checkpoint_ns: name }), { [name]: name.padEnd(2000) })
    await saver.putWrites(config, [[name, thread_id]], name, name)
  }
  for (const [thread_id, name] of places) {
    const [tuple, ...more] = await all(saver.list(threadOf(thread_id, { checkpoint_ns: name })))
    assert.deepEqual(await saver.getTuple(threadOf(thread_id, { checkpoint_ns: name })), tuple)
    assert.deepEqual(tuple.checkpoint.channel_values, { [name]: name.padEnd(2000) })
    assert.deepEqual([tuple.pendingWrites, more], [[[name, name, thread_id]], []])
  }
  const listed = (await all(saver.list({}))).map(({ config: { configurable: c } }) => [c.thread_id, c.checkpoint_ns])
  assert.deepEqual(new Set(listed), new Set(places))

  const ids = [...ODD_NAMES, 'shared']
  for (const prefix of [...ids, 'auth0', 'x', 'x'.repeat(124), 'x'.repeat(125)]) {
    const found = (await all(saver.threads(prefix))).map(({ thread_id }) => thread_id)
    assert.deepEqual(found.sort(), ids.filter((id) => id.startsWith(prefix)).sort(), JSON.stringify(prefix))
  }
  await saver.deleteThread('a')
  assert.equal((await all(saver.threads())).length, ids.length - 1)
  assert.ok(await saver.getTuple(threadOf('a/b', { checkpoint_ns: 'a/b' })))
})

test('list filters by nested and by large metadata, and by id', async () => {
  const saver = new HoldfastSaver(await emptyClient(cluster))
  const first = await put(saver, threadOf(7), {}, { tags: { a: [1], b: 2 }, note: 'x'.repeat(70_000) })
  await put(saver, first, {}, { tags: { a: [1] } })
  for (const listed of [saver.list(threadOf('7'), { filter: { tags: { b: 2, a: [1] } } }), saver.list(first)]) {
    assert.deepEqual(
      (await all(listed)).map(({ config }) => config),
      [first],
    )
  }
  assert.deepEqual(await all(saver.list(threadOf(7), { limit: 0 })), [])
})

test('erasing a user leaves nothing of the thread, also of runs that named no user', async () => {
  const hf = await emptyClient(cluster)
  const graph = () => chatGraph(new HoldfastSaver(hf), () => 'x'.repeat(100_000))
  await graph().invoke({ messages: ['hello'] }, threadOf('other', { user_id: 'bob' }))
  const others = await keysOf(hf)
  await graph().invoke({ messages: ['hello'] }, threadOf('t', { user_id: 'auth0|1' }))
  const edited = await graph().updateState((await graph().getState(threadOf('t'))).config, { messages: ['edit'] })
  await graph().invoke({ messages: ['more'] }, edited)
  await put(new HoldfastSaver(hf), threadOf('t'), {})
  await erase(hf, 'auth0|1')
  assert.deepEqual(await keysOf(hf), others)
})

test('deleteIdle deletes the old threads, and can be repeated after a failure', async () => {
  let deletions = 0
  const failSecond = (url, init) =>
    init.method === 'DELETE' && !String(url).includes('/clocks/') && ++deletions === 2
      ? Response.json({}, { status: 400 })
      : fetch(url, init)
  const hf = await emptyClient(cluster, { fetch: failSecond })
  const saver = new HoldfastSaver(hf)
  await put(saver, threadOf('old'), { text: 'x'.repeat(2000) })
  await saver.putWrites(threadOf('old|only writes', { checkpoint_id: 'lost' }), [['a', 1]], 'task')
  await put(saver, threadOf('used'), {})
  assert.equal(await saver.deleteIdle(3_600_000), 0)
  await assert.rejects(saver.deleteIdle(0, { signal: AbortSignal.abort() }), { name: 'AbortError' })

  const written = Math.max(...(await all(saver.threads())).map(({ updated_at }) => Date.parse(updated_at)))
  await until(() => Date.now() > written + 2000)
  await put(saver, threadOf('used'), {})
  const sinceThen = () => Date.now() - written - 1000
  await assert.rejects(saver.deleteIdle(sinceThen()), { status: 400 })
  assert.equal(await saver.deleteIdle(sinceThen()), 2)
  assert.ok((await keysOf(hf)).every((key) => key.includes('/used')))
  assert.equal((await all(saver.list({}))).length, 2)
})

test('bad arguments are refused with their names', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  assert.throws(() => new HoldfastSaver(), { argument: 'hf' })
  assert.throws(() => new HoldfastSaver(hf, { cache_size: 0 }), { argument: 'options.cache_size' })
  const graph = chatGraph(saver, () => 'answer')
  const refusals = [
    [() => graph.invoke({ messages: ['hello'] }), 'config.configurable.thread_id'],
    [() => graph.invoke({ messages: ['hello'] }, threadOf({})), 'config.configurable.thread_id'],
    [() => saver.put(threadOf('t'), { ...emptyCheckpoint(), id: 'a/b' }, {}, {}), 'checkpoint.id'],
    [() => saver.prepare({ id: 'task' }, null, threadOf('t')), 'task'],
    [() => saver.deleteThread(), 'threadId'],
    [() => saver.deleteIdle(), 'idle_ms'],
  ]
  for (const [call, argument] of refusals) await assert.rejects(call, { argument })
  const { error } = await runTask(cluster.client(), { max_attempts: 1 }, (task) => saver.prepare(task, null, {}))
  assert.match(error.message, /^task must be in the saver's namespace/)
  assert.deepEqual(await keysOf(hf), [])
})

test('no message is lost or doubled while the leader is killed', async () => {
  const hf = await emptyClient(cluster)
  const expected = []
  await cluster.whileKillingLeaders(1500, async (kills) => {
    while (kills() < rounds(2, 10)) {
      const saver = new HoldfastSaver(hf)
      const payload = `question ${expected.length}`.padEnd(500)
      const { result } = await runTask(hf, { payload, max_attempts: 10 }, async (task) => {
        const answer = () => (assert.notEqual(task.attempt, 1, 'the model fails'), 'answer')
        const run = await saver.prepare(task, { messages: [task.payload] }, threadOf('t'))
        return texts(await chatGraph(saver, answer).invoke(...run))
      })
      expected.push(payload, 'answer')
      assert.deepEqual(result, expected)
    }
  })
})

for (const layout of ['two nodes', 'one node']) {
  test(`one task answers the interrupts of ${layout} in steps, after waits and failures`, async () => {
    const hf = await emptyClient(cluster)
    const saver = new HoldfastSaver(hf)
    const nodes = [() => interrupt('first?'), () => interrupt('second?')]
    const graph = chatGraph(saver, ...(layout === 'two nodes' ? nodes : [() => nodes.map((node) => node()).join()]))
    const failed = new Set()
    const running = runTask(hf, { id: 'turn' }, async (task) => {
      const invoke = (name, input) =>
        task.step(name, async () => {
          const state = await graph.invoke(...(await saver.prepare(task, input, threadOf('t'))))
          if (!failed.has(name) && failed.add(name)) throw new Error('before the commit')
          return { question: state.__interrupt__?.[0].value, text: texts(state).join() }
        })
      let state = await invoke('start', { messages: ['hello'] })
      while (state.question) {
        const { value } = await task.waitFor(state.question, DAY)
        state = await invoke(`answer ${state.question}`, new Command({ resume: value }))
      }
      return state.text
    })
    await until(() => hf.tasks.get('turn'))
    for (const name of ['first', 'second']) {
      await suspended(hf, 'turn', `${name}?`)
      await hf.tasks.signal('turn', `${name}?`, name)
    }
    assert.equal((await running).result, 'hello,first,second')
  })
}
