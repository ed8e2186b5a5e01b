// A process with the chat workers `plain` and `durable`. Their model and tools ask the test what to do: see script.js.
// workers.py does the same for Python.
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

import { convertToModelMessages, stepCountIs, streamText } from 'ai'
import { Holdfast } from 'holdfast-client'
import { answerWith, durable } from 'holdfast-client/ai'

import { calls, httpError, modelOf, text, toolOf } from '../ai-model.js'

const socket = connect({ host: '127.0.0.1', port: Number(process.argv[2]), noDelay: true })
const replies = new Map()
let count = 0

async function ask({ id: task_id, session_id }, signal, request) {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers()
  replies.set(++count, resolve)
  signal.addEventListener('abort', () => reject(signal.reason))
  socket.write(`${JSON.stringify({ id: count, task_id, session_id, ...request })}\n`)
  const reply = await promise
  if (reply.status) throw httpError(reply.status, reply.headers)
  if (reply.error) throw new Error(reply.error)
  return reply
}

function lineOf(role, { type, text, toolCallId, input, output }) {
  if (type === 'tool-call') return ['call', toolCallId, String(input.amount)]
  if (type === 'tool-result') return ['result', toolCallId, output.value ?? output.reason]
  return [role, text]
}

function partsOf(reply, pause) {
  const words = reply.words.length > 0 ? text(reply.words[0], pause, reply.words[1]) : []
  if (reply.calls.length === 0) return words
  const toPart = ({ id, name, input }) => ({ type: 'tool-call', toolCallId: id, toolName: name, input })
  return [...words.slice(0, -1), ...reply.calls.map(toPart), ...calls()]
}

const answerOf = (wrap) =>
  answerWith(async ({ task, messages, signal, onError }) => {
    const model = modelOf(async ({ prompt }) => {
      const lines = prompt.flatMap(({ role, content }) => content.map((part) => lineOf(role, part)))
      const reply = await ask(task, signal, { point: 'model', prompt: lines })
      return partsOf(reply, () => ask(task, signal, { point: 'text' }))
    })
    const execute = async ({ call, amount }) =>
      (await ask(task, signal, { point: 'tool', call, amount: String(amount) })).output
    const tools = { look: toolOf(execute), pay: toolOf(execute, { needsApproval: true }), locate: toolOf() }
    return streamText({
      ...wrap(task, { model, tools }),
      messages: await convertToModelMessages(messages, { tools, ignoreIncompleteToolCalls: true }),
      stopWhen: stepCountIs(25),
      maxRetries: 0,
      abortSignal: signal,
      onError,
    }).toUIMessageStream()
  })

const hf = new Holdfast({ onError() {} }) // Many tasks are meant to fail.
const options = { concurrency: 100, ttl_ms: 300_000 }
socket.write(`${process.pid}\n`)
hf.worker('plain', answerOf((_, agent) => agent), options)
hf.worker('durable', answerOf(durable), options)

for await (const line of createInterface(socket)) {
  const reply = JSON.parse(line)
  replies.get(reply.id)(reply)
  replies.delete(reply.id)
}
process.exit()
