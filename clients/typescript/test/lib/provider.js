// A model provider over real HTTP, with the streaming APIs of OpenAI (chat completions) and Anthropic, that tests break.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'

import { KEEP_IDLE, stopServer } from './cluster.js'

const event = (value) => `${value.type ? `event: ${value.type}\n` : ''}data: ${JSON.stringify(value)}\n\n`
const openai = (delta, finish_reason = null) => event({ choices: [{ index: 0, delta, finish_reason }] })
const PAYMENT = { index: 0, id: 'call', type: 'function', function: { name: 'pay', arguments: '{}' } }

/** The first and the second half of a response. */
function halvesOf({ url, question, hasResult }) {
  const text = `re: ${question}`
  if (url.endsWith('/messages')) {
    const first = [
      { type: 'message_start', message: { id: 'm', usage: { input_tokens: 1 } } },
      { type: 'content_block_start', index: 0, content_block: { type: 'text', text: '' } },
      { type: 'content_block_delta', index: 0, delta: { type: 'text_delta', text } },
    ]
    const second = [
      { type: 'content_block_stop', index: 0 },
      { type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage: { output_tokens: 1 } },
      { type: 'message_stop' },
    ]
    return [first, second].map((events) => events.map(event).join(''))
  }
  const pays = question === 'pay' && !hasResult
  return [
    openai(pays ? { role: 'assistant', tool_calls: [PAYMENT] } : { role: 'assistant', content: text }),
    `${openai({}, pays ? 'tool_calls' : 'stop')}data: [DONE]\n\n`,
  ]
}

/** Each fault writes a response. `half` is the first half of the correct one. */
export const faults = {
  status:
    (status, message = 'Unavailable', headers = {}) =>
    (res) =>
      res.writeHead(status, headers).end(JSON.stringify({ type: 'error', error: { type: 'error', message } })),
  /** The connection is closed without the end of the chunked body. */
  cut: (res, half) => res.writeHead(200).write(half, () => res.socket.end()),
  reset: (res) => res.socket.resetAndDestroy(),
  inStream: (error) => (res, half) => res.writeHead(200).end(half + event({ type: 'error', error })),
  /** Comments satisfy every read timeout. */
  hang(res) {
    const timer = setInterval(() => res.write(': processing\n\n'), 100)
    res.writeHead(200).on('close', () => clearInterval(timer))
  },
}

/**
 * Answers "re: QUESTION", and first calls the tool `pay` if that is the question. `provider.fault` gets each request as
 * `{ question, hasResult, number }`, where `number` counts that question's requests from 1, and may return a fault.
 */
export async function startProvider(t, fault) {
  const server = createServer(KEEP_IDLE, async (req, res) => {
    const { messages } = await json(req)
    const { content } = messages.findLast(({ role }) => role === 'user')
    const question = content[0].text ?? content
    const hasResult = messages.some(({ role }) => role === 'tool')
    const number = provider.requestsFor(question).length + 1
    const request = { url: req.url, question, hasResult, number, at: performance.now() }
    provider.requests.push(request)
    request.fault = provider.fault(request)
    const halves = halvesOf(request)
    if (request.fault) request.fault(res, halves[0])
    else res.writeHead(200, { 'content-type': 'text/event-stream' }).end(halves.join(''))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => stopServer(server))
  const provider = {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    fault,
    requests: [],
    requestsFor: (question) => provider.requests.filter((request) => request.question === question),
  }
  return provider
}
