// The model of the table of interruptions, with OpenAI's API for chat completions.
//
// For the question QUESTION, it calls each of the request's tools in turn until that tool has a result, and then says
// ANSWER. It does not repeat a call that has a result, even an error, so every repeated payment is the worker's.

export const QUESTION = 'Pay the bill'
/** The model treats it like QUESTION. */
export const REMINDER = 'Please pay it'
/** The model answers any other question at once. */
export const LATER_QUESTION = 'Are you there?'
export const ANSWER = 'That is all, from start to end.'
/** In the order of their calls. `pay` needs an approval if the program supports that. */
export const TOOLS = ['charge', 'pay']

const textOf = (content) => (Array.isArray(content) ? content.map(({ text }) => text).join('') : content)
const event = (value) => `data: ${JSON.stringify(value)}\n\n`

/** Why a real provider would reject these messages, or undefined. */
export function flawOf(messages) {
  const calls = messages.flatMap(({ tool_calls }) => tool_calls ?? []).map(({ id }) => id)
  const results = messages.filter(({ role }) => role === 'tool').map(({ tool_call_id }) => tool_call_id)
  if (String(calls.sort()) !== String(results.sort())) return `the calls are [${calls}], and the results [${results}]`
  const questions = messages.filter(({ role }) => role === 'user').map(({ content }) => textOf(content))
  if (new Set(questions).size < questions.length) return `a question is there twice: ${questions}`
}

function nextTool({ messages, tools = [] }) {
  const question = textOf(messages.findLast(({ role }) => role === 'user').content)
  if (question !== QUESTION && question !== REMINDER) return undefined
  const called = messages.flatMap(({ tool_calls }) => tool_calls ?? []).map((call) => call.function.name)
  return TOOLS.find((name) => tools.some((tool) => tool.function.name === name) && !called.includes(name))
}

let calls = 0

/** The response's type, and the two halves of its body. The first half of a stream has no finish reason. */
export function responseTo(request) {
  const name = nextTool(request)
  const head = { id: `response-${++calls}`, created: 1, model: 'mock' }
  const tool_calls = name && [{ index: 0, id: `call-${calls}`, type: 'function', function: { name, arguments: '{}' } }]
  const finish_reason = name ? 'tool_calls' : 'stop'
  const usage = { prompt_tokens: 1, completion_tokens: 1, total_tokens: 2 }
  if (!request.stream) {
    const message = { role: 'assistant', content: name ? null : ANSWER, tool_calls }
    const body = JSON.stringify({
      ...head,
      object: 'chat.completion',
      choices: [{ index: 0, message, finish_reason }],
      usage,
    })
    return { type: 'application/json', halves: [body.slice(0, body.length / 2), body.slice(body.length / 2)] }
  }
  const chunk = (delta, end) =>
    event({
      ...head,
      object: 'chat.completion.chunk',
      choices: [{ index: 0, delta, finish_reason: end ?? null }],
      usage: end && usage,
    })
  const first = chunk({ role: 'assistant', ...(name ? { tool_calls } : { content: ANSWER.slice(0, 12) }) })
  const rest = name ? '' : chunk({ content: ANSWER.slice(12) })
  return { type: 'text/event-stream', halves: [first, `${rest}${chunk({}, finish_reason)}data: [DONE]\n\n`] }
}
