// Mocks of the streaming APIs of OpenAI (Responses), Anthropic and Google, for reasoning models.
// Their refusals follow public reports, and were not compared with the real services.
//
// A response reasons and writes a text. For the question "look", it then calls that tool, unless it has the result.
// For "think", it reaches the token limit while it reasons.
import { json } from 'node:stream/consumers'

import { createAnthropic } from '@ai-sdk/anthropic'
import { createGoogleGenerativeAI } from '@ai-sdk/google'
import { createOpenAI } from '@ai-sdk/openai'

import { listen } from './ai-server.js'

const openai = {
  turnOf({ input }) {
    const asked = input.findLastIndex(({ role }) => role === 'user')
    const hasResult = input.slice(asked).some(({ type }) => type === 'function_call_output')
    const { content } = input[asked]
    return { question: content[0].text ?? content, hasResult }
  },

  refusalOf({ input }, stored) {
    for (const [i, { type, id }] of input.entries()) {
      if (type === 'item_reference' && !stored.has(id.split('_')[1])) return `there is no item ${id}`
      const isReasoning = type === 'reasoning' || id?.startsWith('rs_')
      if (isReasoning && (input[i + 1] ?? { role: 'user' }).role === 'user') return 'nothing follows a reasoning item'
    }
    return undefined
  },

  *eventsOf(n, kind, { tools }) {
    function* item(output_index, begun, deltas, done) {
      yield { type: 'response.output_item.added', output_index, item: begun }
      for (const [type, fields] of deltas)
        yield { type: `response.${type}`, item_id: begun.id, output_index, ...fields }
      yield { type: 'response.output_item.done', output_index, item: { ...begun, status: 'completed', ...done } }
    }
    const response = { id: `resp_${n}`, created_at: 1, model: 'gpt-5' }
    const summary = [
      ['reasoning_summary_part.added', { summary_index: 0, part: { type: 'summary_text', text: '' } }],
      ['reasoning_summary_text.delta', { summary_index: 0, delta: 'Hm.' }],
      ['reasoning_summary_part.done', { summary_index: 0, part: { type: 'summary_text', text: 'Hm.' } }],
    ]
    yield { type: 'response.created', response }
    yield* item(0, { type: 'reasoning', id: `rs_${n}` }, summary, { encrypted_content: 'secret' })
    if (kind === 'call' && tools.some(({ type }) => type === 'web_search')) {
      const search = { type: 'web_search_call', id: `ws_${n}`, status: 'in_progress' }
      yield* item(1, search, [], { action: { type: 'search', query: 'q' } })
    }
    if (kind !== 'limit')
      yield* item(2, { type: 'message', id: `msg_${n}` }, [['output_text.delta', { delta: 'Fine.' }]])
    if (kind === 'call') {
      const call = { type: 'function_call', id: `fc_${n}`, call_id: `call_${n}`, name: 'look', arguments: '' }
      yield* item(3, call, [['function_call_arguments.delta', { delta: '{}' }]], { arguments: '{}' })
    }
    const usage = { input_tokens: 1, output_tokens: 1 }
    const incomplete_details = kind === 'limit' ? { reason: 'max_output_tokens' } : null
    const status = kind === 'limit' ? 'incomplete' : 'completed'
    yield { type: `response.${status}`, response: { ...response, status, output: [], usage, incomplete_details } }
  },
}

const anthropic = {
  turnOf({ messages }) {
    const blocks = messages.filter(({ role }) => role === 'user').flatMap(({ content }) => content)
    return { question: blocks.findLast(({ text }) => text).text, hasResult: blocks.at(-1).type === 'tool_result' }
  },

  refusalOf({ messages }) {
    for (const { content } of messages.filter(({ role }) => role === 'assistant')) {
      if (content.length === 0) return 'a message is empty'
      if (content.at(-1).type === 'thinking') return 'a message ends with thinking'
      if (content.at(-1).type === 'tool_use' && !content[0].signature) return 'a tool call lacks its thinking'
    }
    return undefined
  },

  *eventsOf(n, kind) {
    function* block(index, content_block, ...deltas) {
      yield { type: 'content_block_start', index, content_block }
      for (const delta of deltas) yield { type: 'content_block_delta', index, delta }
      yield { type: 'content_block_stop', index }
    }
    const thought = { type: 'thinking_delta', thinking: 'Hm.' }
    yield { type: 'message_start', message: { id: `m${n}`, usage: { input_tokens: 1 } } }
    yield* block(0, { type: 'thinking', thinking: '' }, thought, { type: 'signature_delta', signature: 'signed' })
    if (kind !== 'limit') yield* block(1, { type: 'text', text: '' }, { type: 'text_delta', text: 'Fine.' })
    if (kind === 'call')
      yield* block(2, { type: 'tool_use', id: `t${n}`, name: 'look' }, { type: 'input_json_delta', partial_json: '{}' })
    const stop_reason = { call: 'tool_use', limit: 'max_tokens', text: 'end_turn' }[kind]
    yield { type: 'message_delta', delta: { stop_reason }, usage: { output_tokens: 1 } }
    yield { type: 'message_stop' }
  },
}

const SIGNATURE = btoa('signed') // Google's SDK for Python decodes it.
const SIGNATURES = [SIGNATURE, 'signed'] // The chats in tests/golden/clients have the second.

const google = {
  turnOf({ contents }) {
    const parts = contents.filter(({ role }) => role === 'user').flatMap(({ parts }) => parts)
    return { question: parts.findLast(({ text }) => text).text, hasResult: 'functionResponse' in parts.at(-1) }
  },

  refusalOf({ contents }) {
    for (const [i, { parts }] of contents.entries()) {
      const call = parts.find(({ functionCall }) => functionCall)
      if (parts.length === 0) return 'a message is empty'
      if (call && !SIGNATURES.includes(call.thoughtSignature)) return 'a function call lacks its signature'
      if (call && !contents[i + 1]?.parts[0].functionResponse) return 'a function call lacks its response'
    }
    return undefined
  },

  *eventsOf(_, kind) {
    const event = (parts, finishReason) => ({ candidates: [{ content: { role: 'model', parts }, finishReason }] })
    yield event([{ text: 'Hm.', thought: true }])
    if (kind !== 'limit') yield event([{ text: 'Fine.' }])
    if (kind === 'call') yield event([{ functionCall: { name: 'look', args: {} }, thoughtSignature: SIGNATURE }])
    yield event([], kind === 'limit' ? 'MAX_TOKENS' : 'STOP')
  },
}

const SETTINGS = {
  openai(connection) {
    const provider = createOpenAI(connection)
    return [openai, { model: provider('gpt-5'), tools: { web_search: provider.tools.webSearch() } }]
  },
  'openai without store': (connection) => [
    openai,
    { model: createOpenAI(connection)('gpt-5'), providerOptions: { openai: { store: false } } },
  ],
  anthropic: (connection) => [anthropic, { model: createAnthropic(connection)('claude-sonnet-4-5') }],
  google: (connection) => [google, { model: createGoogleGenerativeAI(connection)('gemini-3-pro-preview') }],
}

const textOf = (event) => `${event.type ? `event: ${event.type}\n` : ''}data: ${JSON.stringify(event)}\n\n`

export const SERVICES = Object.keys(SETTINGS)

/**
 * Returns its `url`, the `settings` for streamText(), and the bodies of all `requests`. The service stores the items of a
 * response only when the test calls `store()` with the number of its request. The next responses end after
 * as many events as `lengths` says, and are then `truncated` and never stored.
 */
export async function startService(t, name) {
  const stored = new Set()
  const url = await listen(t, async (req, res) => {
    const body = await json(req)
    const number = service.requests.push(body)
    const message = api.refusalOf(body, stored)
    const error = { type: 'invalid_request_error', code: 400, status: 'INVALID_ARGUMENT', message }
    if (message) return res.writeHead(400).end(JSON.stringify({ type: 'error', error }))
    const { question, hasResult } = api.turnOf(body)
    const kind = { look: hasResult ? 'text' : 'call', think: 'limit' }[question] ?? 'text'
    const events = [...api.eventsOf(number, kind, body)].map(textOf)
    const length = service.lengths.shift() ?? Infinity
    if (length < events.length) service.truncated.add(number)
    res.writeHead(200, { 'content-type': 'text/event-stream' })
    return res.end(events.slice(0, length).join(''))
  })
  const [api, settings] = SETTINGS[name]({ baseURL: url, apiKey: 'none' })
  const store = (number) => service.truncated.has(number) || stored.add(`${number}`)
  const service = { url, settings, requests: [], lengths: [], truncated: new Set(), store }
  return service
}
