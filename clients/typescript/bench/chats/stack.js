// The TypeScript programs of "tools/bench-compare chats". clients/python/bench/chats.py has the same commands.
//
// usage: node stack.js route PORT
//        node stack.js worker
//        node stack.js server PORT    what an application would deploy instead of these two and the nodes
//
// A question is "TOKENS MILLISECONDS": the length of its answer, and the pause between two tokens.
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

import { convertToModelMessages, streamText, validateUIMessages } from 'ai'

import { answerWith, expressChatHandler } from '../../dist/esm/ai/index.js'
import { Holdfast } from '../../dist/esm/node.js'

async function* partsFor(question) {
  const [count, pause_ms] = question.split(' ').map(Number)
  yield { type: 'text-start', id: 't' }
  for (let i = 0; i < count; i++) {
    if (i > 0) await sleep(pause_ms)
    yield { type: 'text-delta', id: 't', delta: ` ${i}` }
  }
  yield { type: 'text-end', id: 't' }
  yield { type: 'finish', finishReason: { unified: 'stop' }, usage: { inputTokens: {}, outputTokens: {} } }
}

async function doStream({ prompt }) {
  const parts = partsFor(prompt.at(-1).content[0].text)
  const pull = (controller) =>
    parts.next().then(({ done, value }) => (done ? controller.close() : controller.enqueue(value)))
  return { stream: new ReadableStream({ pull }) }
}
const model = { specificationVersion: 'v3', provider: 'bench', modelId: 'counter', supportedUrls: {}, doStream }

const generate = async ({ messages, signal, onError }) =>
  streamText({ model, messages: await convertToModelMessages(messages), abortSignal: signal, onError })

async function respond(request, response) {
  if (request.method !== 'POST') return response.writeHead(405).end()
  const result = await generate({ messages: await validateUIMessages(await json(request)) })
  result.pipeUIMessageStreamToResponse(response)
}

const [command, port] = process.argv.slice(2)
const connect = () => new Holdfast({ onError: (error) => console.error(`${command}: ${error.message}`) })
if (command === 'worker') {
  const answer = answerWith(async (chat) => (await generate(chat)).toUIMessageStream())
  connect().worker('assistant', answer, { concurrency: Number(process.env.CONCURRENCY) })
} else {
  const options = { agent_id: 'assistant', user: () => 'ada' }
  createServer(command === 'route' ? expressChatHandler(connect(), options) : respond).listen(port, '127.0.0.1')
}
