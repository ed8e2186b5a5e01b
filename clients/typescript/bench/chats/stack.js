// The TypeScript route and worker of "tools/bench-compare chats". clients/python/bench/chats.py has the same commands.
//
// usage: node stack.js route PORT
//        node stack.js worker
//
// A question is "TOKENS MILLISECONDS": the length of its answer, and the pause between two tokens. When its standard
// input ends, the worker prints the CPU time in microseconds that the framework alone needs for the last such answer.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

import { convertToModelMessages, streamText } from 'ai'

import { answerWith, expressChatHandler } from '../../dist/esm/ai/index.js'
import { Holdfast } from '../../dist/esm/node.js'
import { cpuTime } from '../clock.js'

const ANSWERS_ALONE = 50
let tokens

async function* partsFor(question) {
  const [count, pause_ms] = question.split(' ').map(Number)
  tokens = count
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

async function work(hf) {
  const answer = answerWith(async ({ messages, signal, onError }) =>
    streamText({
      model,
      messages: await convertToModelMessages(messages),
      abortSignal: signal,
      onError,
    }).toUIMessageStream(),
  )
  const worker = hf.worker('assistant', answer, { concurrency: Number(process.env.CONCURRENCY) })
  await once(process.stdin.resume(), 'end')
  await worker.close()

  const before = cpuTime()
  const alone = () =>
    streamText({ model, prompt: `${tokens} 1` })
      .toUIMessageStream()
      .pipeTo(new WritableStream())
  await Promise.all(Array.from({ length: ANSWERS_ALONE }, alone))
  console.log((cpuTime() - before) / ANSWERS_ALONE)
}

const [command, port] = process.argv.slice(2)
const hf = new Holdfast({ onError: (error) => console.error(`${command}: ${error.message}`) })
if (command === 'route')
  createServer(expressChatHandler(hf, { agent_id: 'assistant', user: () => 'ada' })).listen(port, '127.0.0.1')
else await work(hf)
