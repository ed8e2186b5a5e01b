// A language model that tests script, behind the SDK's own streamText().
import { APICallError, convertToModelMessages, jsonSchema, stepCountIs, streamText, tool } from 'ai'

globalThis.AI_SDK_LOG_WARNINGS = false

const finish = (unified) => ({
  type: 'finish',
  finishReason: { unified },
  usage: { inputTokens: {}, outputTokens: {} },
})

/** The model's parts for a text. A function among the pieces is awaited in its place. */
export const text = (...pieces) => [
  { type: 'text-start', id: 't' },
  ...pieces.map((delta) => (typeof delta === 'string' ? { type: 'text-delta', id: 't', delta } : delta)),
  { type: 'text-end', id: 't' },
  finish('stop'),
]

/** The model's parts for calls with these ids. An id is a tool's name, and optionally a slash and more. */
export const calls = (...ids) => [
  ...ids.map((id) => ({ type: 'tool-call', toolCallId: id, toolName: id.split('/')[0], input: '{}' })),
  finish('tool-calls'),
]

export const overloaded = () => ({ type: 'error', error: new Error('overloaded') })

export const httpError = (statusCode, responseHeaders) =>
  new APICallError({ message: `status ${statusCode}`, url: 'model', statusCode, responseHeaders })

export const toolOf = (execute, options) => tool({ inputSchema: jsonSchema({ type: 'object' }), execute, ...options })

/** `reply` gets the last question, the tool results since then and the whole prompt, and returns the model's parts. */
export function modelOf(reply) {
  async function doStream({ prompt }) {
    const asked = prompt.findLastIndex(({ role }) => role === 'user')
    const results = prompt.slice(asked).flatMap(({ content }) => content.filter(({ type }) => type === 'tool-result'))
    const parts = [...(await reply({ question: prompt[asked].content.at(-1).text, results, prompt }))]
    async function pull(controller) {
      while (typeof parts[0] === 'function') await parts.shift()()
      return parts.length > 0 ? controller.enqueue(parts.shift()) : controller.close()
    }
    return { stream: new ReadableStream({ pull }) }
  }
  return { specificationVersion: 'v3', provider: 'test', modelId: 'test', supportedUrls: {}, doStream }
}

/** A model for generateText(). `reply` gets the prompt, and returns the content. */
export function generatorOf(reply) {
  async function doGenerate({ prompt }) {
    const content = await reply(prompt)
    const { finishReason, usage } = finish(content.at(-1).type === 'tool-call' ? 'tool-calls' : 'stop')
    return { content, finishReason, usage, warnings: [] }
  }
  return { ...modelOf(), doGenerate }
}

/** A worker's code, without the SDK's own retries and logging. */
export async function answer({ messages, signal }, reply, tools, options) {
  return streamText({
    model: modelOf(reply),
    tools,
    messages: await convertToModelMessages(messages, { ignoreIncompleteToolCalls: true }),
    abortSignal: signal,
    stopWhen: stepCountIs(10),
    maxRetries: 0,
    onError() {},
    ...options,
  }).toUIMessageStream()
}
