// usage: node threads.mjs begin|finish PREFIX
// Leaves AG-UI threads answered, interrupted and half done, or continues them. Prints the name of each tool that it executes.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

import { AbstractAgent, HttpAgent } from '@ag-ui/client'
import { Holdfast } from 'holdfast-client'
import { expressAguiHandler, runWith } from 'holdfast-client/ag-ui'
import { NEVER, concat, from } from 'rxjs'

const [phase, agent_id] = process.argv.slice(2)
const hf = new Holdfast()

const textsOf = (messages) => messages.map(({ content, toolCalls }) => toolCalls?.[0]?.function.name ?? content)

function say(delta) {
  const messageId = randomUUID()
  return [
    { type: 'TEXT_MESSAGE_START', messageId, role: 'assistant' },
    { type: 'TEXT_MESSAGE_CONTENT', messageId, delta },
    { type: 'TEXT_MESSAGE_END', messageId },
  ]
}

const call = (toolCallId) => [
  { type: 'TOOL_CALL_START', toolCallId, toolCallName: toolCallId, parentMessageId: randomUUID() },
  { type: 'TOOL_CALL_END', toolCallId },
]

function execute(toolCallId) {
  console.log(`${agent_id} ${toolCallId}`)
  return { type: 'TOOL_CALL_RESULT', messageId: randomUUID(), toolCallId, content: `${toolCallId} is done` }
}

/** The last message decides what it does. After the tool "look", it does not end in the first phase. */
class Agent extends AbstractAgent {
  run({ threadId, runId, messages, state, resume }) {
    const started = { type: 'RUN_STARTED', threadId, runId }
    const run = (events, outcome) => from([started, ...events, { type: 'RUN_FINISHED', threadId, runId, outcome }])
    const last = messages.at(-1).content
    const interrupts = [{ id: 'approval', reason: 'tool_call', toolCallId: 'pay' }]
    if (resume?.[0].payload === true) return run([execute('pay'), ...say('paid')])
    if (last === 'please pay') return run(call('pay'), { type: 'interrupt', interrupts })
    if (last === 'please look') return concat(from([started, ...call('look'), execute('look')]), NEVER)
    return run([{ type: 'STATE_SNAPSHOT', snapshot: { ...state, [last]: messages.length } }, ...say(`${last}!`)])
  }
}

const route = expressAguiHandler(hf, { agent_id, user: () => 'ada', task: { backoff_ms: 1 } })
const server = createServer({ keepAliveTimeout: 0 }, route).listen(0, '127.0.0.1')
await once(server, 'listening')
const worker = hf.worker(
  agent_id,
  runWith(() => new Agent()),
  { concurrency: 3, grace_ms: 0 },
)

/** A page that has loaded the thread, and followed its run to the end. */
async function open(name) {
  const page = new HttpAgent({ url: `http://127.0.0.1:${server.address().port}/`, threadId: `${agent_id}-${name}` })
  await page.runAgent()
  return page
}

function ask(page, content) {
  page.addMessage({ id: randomUUID(), role: 'user', content })
  return page.runAgent()
}

const [answered, interrupted, half] = await Promise.all(['answered', 'interrupted', 'half'].map(open))
if (phase === 'begin') {
  await ask(answered, 'A')
  await ask(interrupted, 'please pay')
  void ask(half, 'please look')
  while (!textsOf(half.messages).includes('look is done')) await sleep(20)
  const stored = () => hf.sessions.events(half.threadId).toArray()
  while (!(await stored()).some(({ data }) => data.content === 'look is done')) await sleep(20)
} else {
  await ask(answered, 'B')
  assert.deepEqual([textsOf(answered.messages), answered.state], [['A', 'A!', 'B', 'B!'], { A: 1, B: 3 }])
  assert.deepEqual(
    interrupted.pendingInterrupts.map(({ id }) => id),
    ['approval'],
  )
  await interrupted.runAgent({ resume: [{ interruptId: 'approval', status: 'resolved', payload: true }] })
  assert.deepEqual(textsOf(interrupted.messages), ['please pay', 'pay', 'pay is done', 'paid'])
  assert.deepEqual(textsOf(half.messages), ['please look', 'look', 'look is done', 'look is done!'])
}
await worker.close()
process.exit(0) // The first phase's last run never ends.
