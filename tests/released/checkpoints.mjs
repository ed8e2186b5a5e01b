// usage: node checkpoints.mjs begin|finish PREFIX RELEASE
// Leaves LangGraph threads answered, interrupted and half done, or continues them. Prints the name of each node that it executes.
import assert from 'node:assert/strict'

import { Command, MessagesAnnotation, START, StateGraph, interrupt } from '@langchain/langgraph'
import { Holdfast } from 'holdfast-client'
import * as langgraph from 'holdfast-client/langgraph'

const [phase, agent_id, release] = process.argv.slice(2)
const hf = new Holdfast()
const saver = new langgraph.HoldfastSaver(hf)
// Long enough that a later checkpoint stores only what it adds to the list.
const LONG = 'é😀 '.repeat(500)

const configOf = (name) => ({ configurable: { thread_id: `${agent_id}-${name}`, user_id: 'ada' } })
const textsOf = ({ messages }) => messages.map(({ content }) => content)

function say(name, content = name) {
  console.log(`${agent_id} ${name}`)
  return { messages: [{ role: 'ai', content }] }
}

const chat = new StateGraph(MessagesAnnotation)
  .addNode('model', ({ messages }) => say(`model/${messages.length}`, `read ${messages.length}`))
  .addEdge(START, 'model')
  .compile({ checkpointer: saver })

// The subgraph is interrupted after its first node. The result of `look` is then a pending write.
const payment = new StateGraph(MessagesAnnotation)
  .addNode('quote', () => say('quote'))
  .addNode('pay', () => say(`pay/${interrupt('approve?')}`))
  .addEdge(START, 'quote')
  .addEdge('quote', 'pay')
  .compile()
const order = new StateGraph(MessagesAnnotation)
  .addNode('look', () => say('look'))
  .addNode('payment', payment)
  .addNode('ship', () => say('ship'))
  .addEdge(START, 'look')
  .addEdge(START, 'payment')
  .addEdge(['look', 'payment'], 'ship')
  .compile({ checkpointer: saver })

let reportStuck
const stuck = new Promise((resolve) => (reportStuck = resolve))
const job = new StateGraph(MessagesAnnotation)
  .addNode('first', () => say('first'))
  .addNode('second', () => (phase === 'begin' ? new Promise(() => reportStuck()) : say('second')))
  .addNode('third', () => say('third'))
  .addEdge(START, 'first')
  .addEdge('first', 'second')
  .addEdge('second', 'third')
  .compile({ checkpointer: saver })

async function runJob(task) {
  const config = { ...configOf('half'), durability: 'sync' }
  return textsOf(await job.invoke(...(await saver.prepare(task, { messages: ['go'] }, config))))
}

const worker = hf.worker(agent_id, runJob, { grace_ms: 0 })
const store = release >= 4 && new langgraph.HoldfastStore(hf, { user: () => null })
const namespace = [agent_id, 'é/ü']
if (phase === 'begin') {
  for (const text of [LONG, 'B', 'C']) await chat.invoke({ messages: [text] }, configOf('answered'))
  await order.invoke({ messages: ['buy'] }, configOf('interrupted'))
  await hf.tasks.create({ agent_id, id: `${agent_id}-half` })
  await stuck
  if (store) await store.put(namespace, 'a/b', { likes: ['tea'] })
} else {
  const threads = []
  for await (const { thread_id, user_id } of saver.threads(`${agent_id}-`)) threads.push(`${thread_id} ${user_id}`)
  assert.deepEqual(
    threads.sort(),
    ['answered', 'half', 'interrupted'].map((name) => `${agent_id}-${name} ada`),
  )

  const texts = [LONG, 'read 1', 'B', 'read 3', 'C', 'read 5', 'D', 'read 7']
  assert.deepEqual(textsOf(await chat.invoke({ messages: ['D'] }, configOf('answered'))), texts)
  const history = []
  for await (const { values } of chat.getStateHistory(configOf('answered'))) history.unshift(textsOf(values))
  assert.deepEqual(
    history,
    [0, 1, 2, 2, 3, 4, 4, 5, 6, 6, 7, 8].map((length) => texts.slice(0, length)),
  )

  const { tasks } = await order.getState(configOf('interrupted'))
  assert.deepEqual(
    tasks.flatMap(({ interrupts }) => interrupts.map(({ value }) => value)),
    ['approve?'],
  )
  const ordered = await order.invoke(new Command({ resume: 'yes' }), configOf('interrupted'))
  assert.deepEqual(textsOf(ordered), ['buy', 'look', 'quote', 'pay/yes', 'ship'])

  const task = await hf.tasks.wait(`${agent_id}-half`)
  assert.deepEqual([task.error, task.result], [null, ['go', 'first', 'second', 'third']])
  if (store) {
    const found = await store.search([agent_id])
    assert.deepEqual(
      found.map((item) => [item.namespace, item.key, item.value]),
      [[namespace, 'a/b', { likes: ['tea'] }]],
    )
  }
}
await worker.close()
process.exit(0) // The first phase's handler never returns.
