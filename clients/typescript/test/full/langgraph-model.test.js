// Random conversations through `prepare`, compared with a model of what the user has said.
//
// A seed selects a graph, a fault and the point of the conversation at which it happens, so that consecutive seeds try
// every combination. More faults and repeated answers are added at random.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'

import { HumanMessage, RemoveMessage } from '@langchain/core/messages'
import * as langgraph from '@langchain/langgraph'
import { Fail, Release } from 'holdfast-client'
import { HoldfastSaver } from 'holdfast-client/langgraph'

import { Cluster, rounds, until } from '../lib/cluster.js'
import '../lib/langgraph.js'

const { Command, MemorySaver, MessagesAnnotation, START, StateGraph, entrypoint, interrupt } = langgraph
const hf = (await Cluster.start({ size: 1 })).client()

/** The questions of each node. */
const NODES = [[], ['read?'], [], ['send?', 'delete?'], ['pay?']]
const FAULTS = {
  failure: () => new Error('the model fails'),
  release: () => new Release(),
  crash: () => new Error('the worker has crashed'), // The attempt stores nothing more.
  'new message': () => new Release({ delay_ms: 3_600_000 }),
  'sent again': () => new Fail('final', { retry: false }),
  'late retry': () => new Fail('final', { retry: false }),
}
/** A conversation without faults passes fewer. */
const POINTS = 36

const sequence = (nodes, checkpointer) =>
  new StateGraph(MessagesAnnotation)
    .addSequence(nodes.map((node, i) => [`step${i}`, node]))
    .addEdge(START, 'step0')
    .compile({ checkpointer })

const nested = (nodes, checkpointer) =>
  sequence([sequence([sequence(nodes.slice(0, 2)), sequence(nodes.slice(2, 4))]), nodes[4]], checkpointer)

const parallel = (nodes, checkpointer) =>
  new StateGraph(MessagesAnnotation)
    .addNode({ work: sequence(nodes), wait: () => ({ messages: interrupt('waiting') }) })
    .addEdge(START, 'work')
    .addEdge(START, 'wait')
    .compile({ checkpointer })

const functional = (nodes, checkpointer) =>
  entrypoint({ name: 'graph', checkpointer }, async (input) => {
    const results = [input]
    for (const node of nodes.slice(0, -1)) results.push(await langgraph.task('node', node)())
    return { messages: [...results, nodes.at(-1)()].flatMap(({ messages }) => messages) }
  })

const PLANS = Array.from({ length: POINTS }).flatMap((_, faultAt) =>
  Object.keys(FAULTS).flatMap((fault) =>
    [sequence, nested, parallel, functional].map((shape) => ({ faultAt, fault, shape })),
  ),
)

const withoutWaiting = (questions) => [...new Set(questions)].filter((question) => question !== 'waiting')

class Conversation {
  draws = 0
  points = 0
  turn = 0
  received = []

  constructor(seed) {
    Object.assign(this, PLANS[seed % PLANS.length], { id: `seed-${seed}`, saver: new HoldfastSaver(hf) })
    this.config = { configurable: { thread_id: this.id }, durability: this.pick(['async', 'sync', 'exit']) }
    for (const method of ['put', 'putWrites']) {
      const write = this.saver[method].bind(this.saver)
      this.saver[method] = async (config, ...rest) => {
        const { __worker } = config.configurable
        __worker.hasCrashed ||= this.fault === 'crash' && this.hasFault && this.random() < 0.02
        return __worker.hasCrashed ? config : write(config, ...rest)
      }
    }
    const nodes = NODES.map((questions) => () => this.ask(questions))
    this.graph = this.shape(nodes, this.saver)
  }

  random = () => createHash('sha256').update(`${this.id} ${this.draws++}`).digest().readUInt32BE() / 2 ** 32
  pick = (choices) => choices[Math.floor(this.random() * choices.length)]
  isSentAgain = (row) => row.status === 'failed' && this.fault === 'sent again'

  ask(questions) {
    const answers = []
    this.point()
    for (const question of questions) {
      answers.push(interrupt(question))
      this.received.push([answers.at(-1), `${this.turn} ${question}`])
      this.point()
    }
    return { messages: [answers.join()] }
  }

  point() {
    const isPlanned = this.points++ === this.faultAt
    if (!isPlanned && !(this.hasFault && this.random() < 0.05)) return
    const fault = isPlanned ? this.fault : this.pick(['failure', 'release', 'crash'])
    this.hasFault = true
    this.worker.hasCrashed ||= fault === 'crash'
    throw FAULTS[fault]()
  }

  async handle(task) {
    this.worker = { hasCrashed: false }
    this.point()
    const input = 'resume' in task.payload ? new Command(task.payload) : task.payload
    const config = { ...this.config, configurable: { thread_id: this.id, __worker: this.worker } }
    const state = await this.graph.invoke(...(await this.saver.prepare(task, input, config)))
    if (this.worker.hasCrashed) throw FAULTS.crash()
    this.point()
    return {
      texts: state?.messages?.map((message) => message.content ?? message),
      asked: Object.fromEntries(state?.__interrupt__?.map(({ value, id }) => [value, id]) ?? []),
    }
  }

  async send(payload, copies = 1, when_busy = 'queue') {
    const ids = Array.from({ length: copies }, () => hf.newId())
    const fields = { agent_id: this.id, lane: 'chat', backoff_ms: 1, max_backoff_ms: 1, max_attempts: 50 }
    await hf.transaction((tx) => ids.forEach((id) => tx.tasks.create({ ...fields, id, payload, when_busy })))
    return this.settle(ids.at(-1))
  }

  settle(id) {
    return until(async () => {
      const row = await hf.tasks.get(id)
      return (row.ended_at || Date.parse(row.run_at) - Date.parse(row.created_at) > 3_000_000) && row
    })
  }

  async retry({ id }) {
    await hf.tasks.retry(id)
    return this.settle(id)
  }

  async openQuestions() {
    const { tasks } = await this.graph.getState(this.config)
    return withoutWaiting(tasks.flatMap(({ interrupts }) => interrupts.map(({ value }) => value))).join()
  }

  async answer({ result }, question) {
    let resume = `${this.turn} ${question}`
    if (this.shape === parallel || this.random() < 0.3) resume = { [result.asked[question]]: resume }
    const isDoubleClick = this.hasFault && this.random() < 0.3
    const row = await this.send({ resume }, isDoubleClick ? 2 : 1)
    return this.isSentAgain(row) && (await this.openQuestions()) === question ? this.send({ resume }) : row
  }

  async run(abandoned) {
    const message = `message ${++this.turn}`
    let row = await this.send({ messages: [message] }, 1, 'interrupt')
    // A message of which nothing was stored is a new one when it is retried.
    if (abandoned?.status === 'failed' && this.faultAt > 0) {
      await this.retry(abandoned)
      assert.equal(await this.openQuestions(), 'read?')
    }
    for (const question of [...NODES.flat(), '']) {
      if (this.isSentAgain(row)) row = await this.retry(row)
      if (row.status !== 'succeeded') {
        assert.ok(['new message', 'late retry'].includes(this.fault) && !abandoned, row.error?.message)
        return this.run(row)
      }
      assert.equal(withoutWaiting(Object.keys(row.result.asked)).join(), question)
      if (question !== '') row = await this.answer(row, question)
    }

    for (const [answer, question] of this.received) assert.equal(answer, question)
    const said = row.result.texts
    const answers = NODES.map((node) => node.map((question) => `${this.turn} ${question}`).join())
    assert.deepEqual(said.slice(said.indexOf(message)), [message, ...answers])
    assert.equal(said.indexOf('message 1'), said.lastIndexOf('message 1'))
    assert.ok(this.faultAt < POINTS - 1 || !this.hasFault, 'POINTS is too low')
  }
}

const chosen = process.env.HOLDFAST_TEST_SEED
// 29 is coprime to the number of plans.
for (const seed of chosen ? [Number(chosen)] : Array.from({ length: rounds(24, 1000) }, (_, i) => i * 29)) {
  const { shape, fault, faultAt } = PLANS[seed % PLANS.length]
  test(`each input takes effect once (seed ${seed}: ${shape.name}, ${fault} at ${faultAt})`, async (t) => {
    const conversation = new Conversation(seed)
    const worker = hf.worker(conversation.id, (task) => conversation.handle(task))
    t.after(() => worker.close())
    await conversation.run()
  })
}

test('a trimmed thread reads as with the memory saver after edits, forks and restarts', async () => {
  let draws = 0
  const draw = () => createHash('sha256').update(`${chosen} ${draws++}`).digest()
  const below = (limit) => draw().readUInt32BE() % limit
  const pick = (choices) => choices[below(choices.length)]
  const text = () => pick(['x', draw().toString('hex', 0, 4)]).repeat(pick([1, 80, 800]))
  const message = (id) => new HumanMessage({ id, content: text() })
  const remove = (id) => new RemoveMessage({ id })
  /** Adds messages, and may trim the list or change some of it. */
  function randomEdit(ids, name) {
    const some = ids.filter(() => below(ids.length) === 0)
    const edits = [[], some.map(message), some.map(remove), ids.slice(below(2), -8 - below(12)).map(remove)]
    return [...pick(edits), ...Array.from({ length: below(4) }, (_, i) => message(`${name}.${i}`))]
  }
  const graphOf = (saver = new HoldfastSaver(hf)) => sequence([() => ({})], saver)
  const shown = ({ values }) => values.messages?.map(({ id, content }) => [id, content]) ?? []

  const [model, workers] = [graphOf(new MemorySaver()), [graphOf(), graphOf()]]
  const thread = { configurable: { thread_id: 'trimmed' } }
  const history = []
  for (let step = 0; step < rounds(60, 1000); step++) {
    if (below(10) === 0) workers[step % 2] = graphOf()
    const from = history[step > 0 && below(10) === 0 ? below(step) : 0] ?? { ours: thread, theirs: thread, wanted: [] }
    const update = { messages: randomEdit(from.wanted.map(([id]) => id), step) }
    const ours = await pick(workers).updateState(from.ours, update, 'step0')
    const theirs = await model.updateState(from.theirs, update, 'step0')
    history.unshift({ ours, theirs, wanted: shown(await model.getState(theirs)) })
  }

  const reader = graphOf()
  for (const { ours, wanted } of history) assert.deepEqual(shown(await reader.getState(ours)), wanted)
  for await (const state of reader.getStateHistory(thread)) assert.deepEqual(shown(state), history.shift().wanted)
  assert.equal(history.length, 0)
  const rows = await hf.items.list({ prefix: 'lg-js/t/trimmed/v/', values: true }).toArray()
  assert.ok(rows.some(({ value }) => 'spans' in value))
})
