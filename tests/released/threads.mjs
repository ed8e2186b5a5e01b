// usage: node threads.mjs begin|finish PREFIX RELEASE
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

const [phase, agent_id, release] = process.argv.slice(2)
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

const edit = (version) => [
  { type: 'STATE_SNAPSHOT', snapshot: { version } },
  ...call(`edit-${version}`),
  execute(`edit-${version}`),
]

/** The last message decides what the agent does. Its runs for "please look" and "please edit" never end. */
class Agent extends AbstractAgent {
  run({ threadId, runId, messages, state, resume }) {
    const started = { type: 'RUN_STARTED', threadId, runId }
    const run = (events, outcome) => from([started, ...events, { type: 'RUN_FINISHED', threadId, runId, outcome }])
    const last = messages.at(-1).content
    const interrupts = [{ id: 'approval', reason: 'tool_call', toolCallId: 'pay' }]
    if (resume?.[0].payload === true) return run([execute('pay'), ...say('paid')])
    if (last === 'please pay') return run(call('pay'), { type: 'interrupt', interrupts })
    if (last === 'please look') return concat(from([started, ...call('look'), execute('look')]), NEVER)
    if (last === 'please edit') return concat(from([started, ...edit(1), ...edit(2)]), NEVER)
    return run([{ type: 'STATE_SNAPSHOT', snapshot: { ...state, [last]: messages.length } }, ...say(`${last}!`)])
  }
}

const route = expressAguiHandler(hf, { agent_id, user: () => 'ada', task: { backoff_ms: 1 } })
const server = createServer({ keepAliveTimeout: 0 }, route).listen(0, '127.0.0.1')
await once(server, 'listening')
const worker = hf.worker(
  agent_id,
  runWith(() => new Agent()),
  { concurrency: 4, grace_ms: 0 },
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

/** Asks, and returns the thread's events once they include this result of a tool. The run continues. */
async function askUntilStored(page, content, result) {
  void ask(page, content)
  while (!textsOf(page.messages).includes(result)) await sleep(20)
  for (;;) {
    const events = await hf.sessions.events(page.threadId).toArray()
    if (events.some(({ data }) => data.content === result)) return events
    await sleep(20)
  }
}

const [answered, interrupted, half] = await Promise.all(['answered', 'interrupted', 'half'].map(open))
if (phase === 'begin') {
  await ask(answered, 'A')
  await ask(interrupted, 'please pay')
  await askUntilStored(half, 'please look', 'look is done')
  if (release >= 7) {
    const events = await askUntilStored(await open('edited'), 'please edit', 'edit-2 is done')
    assert.equal(events.filter(({ type }) => type === 'state').length, 1, 'the first state was not replaced')
  }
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
  if (release >= 7) {
    const { messages, state } = await open('edited')
    const texts = ['please edit', 'edit-1', 'edit-1 is done', 'edit-2', 'edit-2 is done', 'edit-2 is done!']
    assert.deepEqual([textsOf(messages), state], [texts, { version: 2, 'edit-2 is done': 5 }])
  }
}
await worker.close()
process.exit(0) // Some runs of the first phase never end.
