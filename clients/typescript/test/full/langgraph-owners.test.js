// A LangGraph thread belongs to one user.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Command, MessagesAnnotation, START, StateGraph, interrupt } from '@langchain/langgraph'
import { emptyCheckpoint } from '@langchain/langgraph-checkpoint'
import { HoldfastSaver } from 'holdfast-client/langgraph'

import { Cluster } from '../lib/cluster.js'
import { emptyClient, erase, runTask } from '../lib/integrations.js'
import { all } from '../lib/langgraph.js'

const cluster = await Cluster.start({ size: 1 })

const threadOf = (user_id, thread_id = 't') => ({ configurable: { thread_id, user_id } })
const [ADA, BOB] = [threadOf('ada'), threadOf('bob')]
const HELLO = { messages: ['hello'] }
const REFUSAL = { name: 'Conflict', type: 'owner-differs', message: /^(?!.*ada).*another user/ }

const graphOf = (hf, reply = () => 'secret') =>
  new StateGraph(MessagesAnnotation)
    .addNode('reply', () => ({ messages: [reply()] }))
    .addEdge(START, 'reply')
    .compile({ checkpointer: new HoldfastSaver(hf) })
const put = (saver, config) => saver.put(config, emptyCheckpoint(), { source: 'loop', step: 0, parents: {} }, {})
const rowsOf = (hf) => hf.items.list({ limit: 500 }).toArray()

test('another user can neither read nor write', async () => {
  const hf = await emptyClient(cluster)
  const own = graphOf(hf)
  await own.invoke(HELLO, ADA)
  const before = await rowsOf(hf)
  for (const use of [
    (graph) => graph.invoke(HELLO, BOB),
    (graph) => graph.getState(BOB),
    (graph) => all(graph.getStateHistory(BOB)),
    (graph) => graph.updateState(BOB, HELLO),
    (graph) => put(graph.checkpointer, BOB),
  ]) {
    for (const graph of [own, graphOf(hf)]) await assert.rejects(use(graph), REFUSAL)
  }
  assert.deepEqual(await rowsOf(hf), before)
})

test('a task of another user fails', async () => {
  const hf = await emptyClient(cluster, { onError() {} })
  const graph = graphOf(hf)
  await graph.invoke(HELLO, ADA)
  const answer = async (task) =>
    (await graph.invoke(...(await graph.checkpointer.prepare(task, HELLO, threadOf())))).messages.length
  assert.match((await runTask(hf, { user_id: 'bob' }, answer)).error.message, REFUSAL.message)
  assert.equal((await runTask(hf, { user_id: 'ada' }, answer)).result, 4)
})

test('a list of all threads leaves out those of other users', async () => {
  const saver = new HoldfastSaver(await emptyClient(cluster))
  for (const config of [threadOf('ada', 'a'), threadOf('bob', 'b'), threadOf(undefined, 'c')]) await put(saver, config)
  const listed = async (config) => (await all(saver.list(config))).map((each) => each.config.configurable.thread_id)
  assert.deepEqual(await listed({ configurable: { user_id: 'bob' } }), ['b', 'c'])
  assert.deepEqual(await listed({}), ['a', 'b', 'c'])
})

test('the id of a thread that was deleted elsewhere is free', async () => {
  const hf = await emptyClient(cluster)
  const saver = new HoldfastSaver(hf)
  await put(saver, ADA)
  await new HoldfastSaver(hf).deleteThread('t')
  await put(saver, BOB)
  assert.equal((await all(saver.threads()))[0].user_id, 'bob')
})

test('a transferred thread continues, and is erased with its new user', async () => {
  const hf = await emptyClient(cluster)
  const graph = graphOf(hf, () => interrupt('First?') + interrupt('Second?') + 'x'.repeat(100_000))
  const subgraph = { configurable: { ...ADA.configurable, checkpoint_ns: 'n' } }
  await Promise.all(Array.from({ length: 501 }, () => put(graph.checkpointer, subgraph))) // More than a page.
  await graph.invoke(HELLO, ADA)
  await graph.invoke(new Command({ resume: '1' }), ADA)
  const tuplesOf = (config) => all(graph.checkpointer.list(config))
  const tuples = await tuplesOf(ADA)

  await new HoldfastSaver(hf).transferThread('t', 'bob')
  await erase(hf, 'ada')
  assert.deepEqual(await tuplesOf(BOB), tuples)
  await assert.rejects(graph.getState(ADA), { type: 'owner-differs' })
  const { messages } = await graph.invoke(new Command({ resume: '2' }), BOB)
  assert.equal(messages.at(-1).content, '12' + 'x'.repeat(100_000))
  await erase(hf, 'bob')
  assert.deepEqual(await rowsOf(hf), [])
})

test('the new user is refused until a transfer that has failed is repeated', async () => {
  let writes = 0
  const failSecond = (url, init) =>
    String(init.body).includes('=bob') && ++writes === 2 ? Response.json({}, { status: 400 }) : fetch(url, init)
  const hf = await emptyClient(cluster, { fetch: failSecond })
  const graph = graphOf(hf)
  await graph.invoke(HELLO, ADA)
  await assert.rejects(graph.checkpointer.transferThread('t', 'bob'), { status: 400 })
  await assert.rejects(graph.getState(BOB), REFUSAL)
  await graph.checkpointer.transferThread('t', 'bob')
  assert.deepEqual(new Set((await rowsOf(hf)).map((row) => row.user_id)), new Set(['bob']))
})
