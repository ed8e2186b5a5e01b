// The models and the paying tools for the JavaScript programs, at the current gate. tools.py has those for Python.
import OpenAI from 'openai'

export const modelSettings = () => ({ baseURL: `${process.env.GATE}/model`, apiKey: 'none' })

/** Like a real payment, it cannot be undone by a signal. */
export function paying(name) {
  const url = `${process.env.GATE}/payments/${name}`
  return async () => (await fetch(url, { method: 'POST' })).text()
}

/** Returns a function that makes one call with OpenAI's SDK. */
function caller() {
  const client = new OpenAI({ ...modelSettings(), maxRetries: 0 })
  return (body, signal) => client.chat.completions.create({ model: 'mock', ...body }, { signal })
}

/** Returns a function from a question to its answer. */
export function plainModel() {
  const call = caller()
  return async (content, signal) =>
    (await call({ messages: [{ role: 'user', content }] }, signal)).choices[0].message.content
}

/** Returns a generator of an answer's words. As the manual requires, it throws if the stream ends early. */
export function streamingModel() {
  const call = caller()
  return async function* (content, signal) {
    let finish_reason
    for await (const { choices } of await call({ messages: [{ role: 'user', content }], stream: true }, signal)) {
      finish_reason = choices[0].finish_reason
      if (choices[0].delta.content) yield choices[0].delta.content
    }
    if (!finish_reason) throw new Error("the model's stream has ended early")
  }
}

/** Has the method `invoke` of LangChain's chat models. */
export function langchainModel() {
  const call = caller()
  const convert = (message) => ({
    role: message.getType() === 'human' ? 'user' : 'assistant',
    content: message.content,
  })
  return {
    invoke: async (messages, { signal }) =>
      (await call({ messages: messages.map(convert) }, signal)).choices[0].message,
  }
}

function messageOf({ type, role, content, callId, name, output }) {
  if (type === 'function_call') return { role: 'assistant', tool_calls: [{ id: callId, function: { name } }] }
  return type === 'function_call_result'
    ? { role: 'tool', tool_call_id: callId, content: output.text }
    : { role, content }
}

/** A `Model` of the Agents SDK. */
export function agentsModel(Usage) {
  const call = caller()
  return {
    async getResponse({ input, tools, signal }) {
      const messages = [input].flat().map((item) => (item.trim ? { role: 'user', content: item } : messageOf(item)))
      const { choices } = await call({ messages, tools: tools.map(({ name }) => ({ function: { name } })) }, signal)
      const { content: text, tool_calls } = choices[0].message
      const item = tool_calls
        ? { type: 'function_call', callId: tool_calls[0].id, ...tool_calls[0].function }
        : { type: 'message', role: 'assistant', content: [{ type: 'output_text', text }] }
      return { usage: new Usage(), output: [{ ...item, status: 'completed' }] }
    },
  }
}
