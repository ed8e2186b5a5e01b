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
const usersOf = async (hf) => [...new Set((await rowsOf(hf)).map((row) => row.user_id))]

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
  assert.deepEqual(await usersOf(hf), ['bob'])
})

test('a transfer does not depend on the bytes of an item, and does not restore a deleted one', async () => {
  const hf = await emptyClient(cluster)
  await graphOf(hf).invoke(HELLO, ADA)
  const [spaced, deleted] = ['lg-js/t/t/i/spaced', 'lg-js/t/t/i/deleted']
  const url = `${cluster.endpoints[0]}/v1/namespaces/${hf.namespace}/items/${spaced}?user_id=ada`
  assert((await fetch(url, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '[ 1.0 ]' })).ok)
  await hf.items.put(deleted, {}, { user_id: 'ada' })
  async function deleteFirst(url, init) {
    if (String(init.body).includes('=bob')) await hf.items.delete(deleted)
    return fetch(url, init)
  }
  await new HoldfastSaver(cluster.client({ namespace: hf.namespace, fetch: deleteFirst })).transferThread('t', 'bob')
  assert.deepEqual(await usersOf(hf), ['bob'])
  assert.deepEqual([...(await hf.items.getMany([spaced, deleted])).keys()], [spaced])
})

/** Runs a task without a user in the session `t`, and returns the thread's last message. */
async function runInSession(hf, graph, input, config = threadOf()) {
  const { error, result } = await runTask(hf, { session_id: 't' }, async (task) => {
    const { messages } = await graph.invoke(...(await graph.checkpointer.prepare(task, input, config)))
    return messages.at(-1).content
  })
  assert.equal(error, null)
  return result
}

test("the thread of a task without a user follows the user of the task's session", async () => {
  const hf = await emptyClient(cluster)
  const graph = graphOf(hf)
  await runInSession(hf, graph, HELLO) // The session does not exist yet.
  await hf.sessions.put('t')
  for (const user_id of [null, 'guest', 'ada']) {
    await hf.sessions.patch('t', { user_id })
    await runInSession(hf, graph, HELLO)
    assert.deepEqual(await usersOf(hf), [user_id])
  }
  assert.equal((await graph.getState(ADA)).values.messages.length, 8)
  await erase(hf, 'ada')
  assert.deepEqual(await rowsOf(hf), [])
})

test("neither another thread nor a config with a user gets the session's user", async () => {
  const hf = await emptyClient(cluster)
  await hf.sessions.put('t', { user_id: 'ada' })
  for (const config of [threadOf(undefined, 'shared'), BOB]) await runInSession(hf, graphOf(hf), HELLO, config)
  assert.deepEqual(await usersOf(hf), [null, 'bob'])
})

test('the task that transfers a thread can answer its second interrupt', async () => {
  const hf = await emptyClient(cluster)
  const graph = graphOf(hf, () => interrupt('First?') + interrupt('Second?'))
  await hf.sessions.put('t', { user_id: 'guest' })
  for (const input of [HELLO, new Command({ resume: '1' })]) await runInSession(hf, graph, input)
  await hf.sessions.patch('t', { user_id: 'ada' })
  assert.equal(await runInSession(hf, graph, new Command({ resume: '2' })), '12')
})

test("an erasure removes a task without a user from the user's session, and the thread that it has written", async () => {
  const hf = await emptyClient(cluster)
  await hf.sessions.put('t', { user_id: 'ada' })
  await runInSession(hf, graphOf(hf), HELLO)
  await erase(hf, 'ada')
  assert.deepEqual([await rowsOf(hf), await hf.tasks.list().toArray()], [[], []])
})
