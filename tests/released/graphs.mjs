// usage: node graphs.mjs begin|finish PREFIX
// Leaves a LangGraph thread that drops its old messages, and a task that has lost its worker at a breakpoint, or continues
// them. Prints the name of each node that it executes in that task.
import assert from 'node:assert/strict'

import { RemoveMessage } from '@langchain/core/messages'
import { MessagesAnnotation, START, StateGraph } from '@langchain/langgraph'
import { Holdfast } from 'holdfast-client'
import { HoldfastSaver } from 'holdfast-client/langgraph'

const [phase, id] = process.argv.slice(2)
const hf = new Holdfast()
const saver = new HoldfastSaver(hf)
const KEPT = 3
// Long enough that a checkpoint refers to the bytes of the messages that remain.
const TEXTS = [...'ABCDEF'].map((letter) => `${letter} é😀 `.repeat(200))

const configOf = (name) => ({ configurable: { thread_id: `${id}-${name}`, user_id: 'ada' } })
const textsOf = ({ messages }) => messages.map(({ content }) => content)
const say = (name) => () => console.log(`${id} ${name}`)

const trim = ({ messages }) => ({ messages: messages.slice(0, -KEPT).map(({ id }) => new RemoveMessage({ id })) })
const chat = new StateGraph(MessagesAnnotation)
  .addNode('trim', trim)
  .addEdge(START, 'trim')
  .compile({ checkpointer: saver })
const order = new StateGraph(MessagesAnnotation)
  .addSequence({ plan: say('plan'), pay: say('pay') })
  .addEdge(START, 'plan')
  .compile({ checkpointer: saver, interruptAfter: ['plan'] })

for (const text of phase === 'begin' ? TEXTS.slice(0, -1) : TEXTS.slice(-1)) {
  await chat.invoke({ messages: [text] }, configOf('trimmed'))
}
const worker = hf.worker(id, async (task) => {
  const run = order.invoke(...(await saver.prepare(task, { messages: ['buy'] }, configOf('paused'))))
  await run.finally(() => phase === 'begin' && process.exit(0)) // After 0.9.0, the breakpoint throws.
})
if (phase === 'begin') await hf.tasks.create({ agent_id: id, id })
assert.match((await hf.tasks.wait(id)).error.message, /would pass the breakpoint/)
await worker.close()

const history = []
for await (const { values, next } of chat.getStateHistory(configOf('trimmed'))) {
  if (next.length === 0) history.unshift(textsOf(values))
}
assert.deepEqual(
  history,
  TEXTS.map((_, turn) => TEXTS.slice(0, turn + 1).slice(-KEPT)),
)
