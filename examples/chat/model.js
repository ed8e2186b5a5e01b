// Yields an answer piece by piece: from the OpenAI-compatible API at MODEL_URL, or else from a fake.
import { setTimeout as sleep } from 'node:timers/promises'
import { EventSourceParserStream } from 'eventsource-parser/stream'
import { Fail } from 'holdfast-client'

const { MODEL_URL, MODEL, MODEL_KEY } = process.env
export const model = MODEL_URL ? remote : fake

async function* remote(messages, stop) {
  const limit = new AbortController() // A provider that hangs counts as unavailable after five minutes.
  setTimeout(() => limit.abort(new DOMException('the model did not finish in time', 'TimeoutError')), 300_000).unref()
  const signal = AbortSignal.any([stop, limit.signal])
  const url = MODEL_URL.replace(/(\/chat\/completions)?\/?$/, '/chat/completions')
  const headers = { 'Content-Type': 'application/json', ...(MODEL_KEY && { Authorization: `Bearer ${MODEL_KEY}` }) }
  const body = JSON.stringify({ model: MODEL, messages, stream: true })
  const response = await fetch(url, { method: 'POST', headers, body, signal }).catch((cause) => {
    throw new Fail("the model's server cannot be reached", { cause })
  })
  if (!response.ok) {
    const cause = { status: response.status, headers: response.headers, message: await response.text() }
    console.error(cause.message) // The user sees the message of a Fail, so the details go only to the log.
    const retry = [408, 429].includes(cause.status) || cause.status >= 500
    throw new Fail(`the model's server returned status ${cause.status}`, { retry, cause })
  }
  const events = response.body.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream())
  for await (const { data } of events) {
    if (data === '[DONE]') return
    const { choices, error } = JSON.parse(data)
    if (error) throw new Fail('the model has reported an error', { cause: error })
    if (choices?.[0]?.delta?.content) yield choices[0].delta.content
    if (choices?.[0]?.finish_reason) return
  }
  throw new Fail('the model has not finished its answer')
}

async function* fake(messages, signal) {
  const text = [
    `You wrote: “${[...messages.at(-1).content].slice(0, 200).join('')}”`,
    ...messages[0].content.split('\n').slice(1),
    'I am the built-in fake model, and I write slowly so that you have time to break things. Reload this page, ' +
      'open it in a second tab, or kill the leader: this answer continues. Kill the worker, and the next one ' +
      'starts over. Either way, the chat ends up with exactly one answer. Set MODEL_URL to talk to a real model.',
  ]
  for (const word of text.join('\n\n').split(/(?<= )/)) yield await sleep(40 + Math.random() * 80, word, { signal })
}
