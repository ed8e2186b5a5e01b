// The program of docs/langgraph-postgres.md, with a real PostgreSQL.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import {
  Annotation,
  Command,
  DeltaChannel,
  MessagesAnnotation,
  START,
  Send,
  StateGraph,
  interrupt,
} from '@langchain/langgraph'
import { PostgresSaver } from '@langchain/langgraph-checkpoint-postgres'
import { HoldfastSaver } from 'holdfast-client/langgraph'

import { Cluster } from '../lib/cluster.js'
import { erase } from '../lib/integrations.js'
import { all } from '../lib/langgraph.js'
import { startPostgres } from '../lib/moving.js'
import { runPage } from '../lib/page.js'

const cluster = await Cluster.start()

const T = { configurable: { thread_id: "it's/1" } }

/** Four nodes finish beside a subgraph that asks two questions. */
function graphOf(checkpointer, calls = []) {
  const subgraph = new StateGraph(Annotation.Root({ answers: Annotation() }))
    .addNode('ask', () => ({ answers: [interrupt('A'), interrupt('B')] }))
    .addEdge(START, 'ask')
    .compile()
  const log = () => new DeltaChannel((list, writes) => [...list, ...writes.flat()], { snapshotFrequency: 3 })
  function work({ n }) {
    calls.push(n)
    return { log: [n] }
  }
  return new StateGraph(Annotation.Root({ ...MessagesAnnotation.spec, log }))
    .addNode('work', work)
    .addNode('review', async () => ({ log: (await subgraph.invoke({ answers: [] })).answers }))
    .addConditionalEdges(START, () => ['review', ...[0, 1, 2, 3].map((n) => new Send('work', { n }))])
    .compile({ checkpointer })
}

const begin = (saver, config = T) => graphOf(saver).invoke({ messages: ['tea'.repeat(1000)], log: ['go'] }, config)
const asJson = (value) => JSON.parse(JSON.stringify(value))
const historyOf = async (saver) => new Map(asJson(await all(saver.list({}))).map((each) => [each.checkpoint.id, each]))

async function answer(saver, resume) {
  const calls = []
  const state = await graphOf(saver, calls).invoke(new Command({ resume }), T)
  assert.deepEqual(calls, [])
  return asJson(state)
}

/** Code that kills the program after this many calls that write. */
const killAfter = (count) => `
  let left = ${count}
  for (const name of ['put', 'putWrites']) {
    const original = HoldfastSaver.prototype[name]
    HoldfastSaver.prototype[name] = function (...given) {
      return left-- > 0 ? original.apply(this, given) : process.kill(process.pid, 'SIGKILL')
    }
  }`

test('an interrupted and repeated copy has the history, and continues at its interrupt', async (t) => {
  const { url: DATABASE_URL, stop } = await startPostgres()
  const hf = cluster.client()
  const [source, target] = [PostgresSaver.fromConnString(DATABASE_URL), new HoldfastSaver(hf)]
  t.after(() => source.end().finally(stop))
  const copy = async (before) =>
    (await runPage('langgraph-postgres', cluster, { before, env: { DATABASE_URL } })).map((line) => line.split(' ')[0])

  await source.setup()
  const ends = []
  while (ends.length < 2) {
    await begin(source)
    for (const each of 'ab') await answer(source, each)
    ends.push((await source.getTuple(T)).config)
  }
  await begin(source, ends[0]) // A fork.
  await source.pool.query(`UPDATE checkpoints SET metadata = metadata || '{"user_id": "ada"}'`)
  await begin(source, { configurable: { thread_id: 'other' } })

  for (const count of [1, 5]) await assert.rejects(copy(killAfter(count)), /ended with null/)
  await Promise.all([copy(), copy()])
  await answer(source, 'c') // This adds writes, but no checkpoint.
  assert.deepEqual(await copy(), ['copied', 'unchanged'])
  assert.deepEqual(await historyOf(target), await historyOf(source))

  const state = await answer(target, 'd')
  const continued = await historyOf(target)
  assert.deepEqual(await copy(), ['unchanged', 'unchanged'])
  assert.deepEqual(state, await answer(source, 'd'))
  await assert.rejects(copy(), /ended with 1 after printing: conflict/)
  assert.deepEqual(await historyOf(target), continued)

  await erase(hf, 'ada')
  const left = await hf.items.list({ prefix: 'lg-js/' }).toArray()
  assert.deepEqual(new Set(left.map(({ key }) => key.split('/')[2])), new Set(['other']))
})
