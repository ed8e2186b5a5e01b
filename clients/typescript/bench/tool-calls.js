// The TypeScript workers of clients/python/bench/tool_calls.py, which describes the protocol.
//
// usage: tool-calls.js answerWith|durable PACKAGE AGENT_ID
import { randomBytes } from 'node:crypto'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'

import { convertToModelMessages, jsonSchema, stepCountIs, streamText, tool } from 'ai'

const [kind, directory, agent_id] = process.argv.slice(2)
const load = (path) => import(pathToFileURL(`${directory}/dist/esm/${path}`))
const { Holdfast } = await load('node.js')
const { answerWith, durable } = await load('ai/index.js')

const finish = (unified) => ({ type: 'finish', finishReason: { unified }, usage: { inputTokens: {}, outputTokens: {} } })
const REPORT = [
  { type: 'text-start', id: 't' },
  ...Array.from({ length: 20 }, (_, i) => ({ type: 'text-delta', id: 't', delta: ` ${i}` })),
  { type: 'text-end', id: 't' },
  finish('stop'),
]

async function doStream({ prompt }) {
  const [calls, size, pause_ms] = prompt[0].content[0].text.split(' ').map(Number)
  const done = (prompt.length - 1) / 2
  const call = { type: 'tool-call', toolCallId: `call-${done}`, toolName: 'read', input: JSON.stringify({ size }) }
  await new Promise((resolve) => setTimeout(resolve, pause_ms))
  return { stream: ReadableStream.from(done < calls ? [call, finish('tool-calls')] : REPORT) }
}

const model = { specificationVersion: 'v3', provider: 'bench', modelId: 'bench', supportedUrls: {}, doStream }
const execute = ({ size }) => randomBytes(size / 2).toString('hex') // The nodes compress their log.
const tools = { read: tool({ inputSchema: jsonSchema({ type: 'object' }), execute }) }
globalThis.AI_SDK_LOG_WARNINGS = false

const chunksOf = async (messages, settings) =>
  streamText({
    ...settings,
    messages: await convertToModelMessages(messages),
    stopWhen: stepCountIs(Infinity),
  }).toUIMessageStream()

const answer = answerWith(({ task, messages }) =>
  chunksOf(messages, kind === 'durable' ? durable(task, { model, tools }) : { model, tools }),
)
const worker = new Holdfast().worker(agent_id, answer)
console.log()
for await (const text of createInterface(process.stdin)) {
  const chunks = await chunksOf([{ role: 'user', parts: [{ type: 'text', text }] }], { model, tools })
  await chunks.pipeTo(new WritableStream())
  console.log()
}
await worker.close()
