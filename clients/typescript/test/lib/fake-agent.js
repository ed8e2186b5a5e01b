// An agent of the OpenAI Agents SDK that needs no network.
import { Agent, Usage, setDefaultModelProvider, setTracingDisabled, tool } from '@openai/agents-core'

setTracingDisabled(true)
// Older versions of the SDK require a provider even if each agent has its own model.
setDefaultModelProvider({ getModel: (name) => Promise.reject(new Error(`unexpected model ${name}`)) })

export const said = (text) => ({
  type: 'message',
  role: 'assistant',
  status: 'completed',
  content: [{ type: 'output_text', text }],
})

/** It tells how many items it was given. To a question that begins with "look", it first calls its tool. */
export function fakeAgent({ onRequest = () => {}, found = 'found', needsApproval = false } = {}) {
  function outputFor({ input }) {
    onRequest(input)
    const { content } = input.at(-1)
    if (typeof content !== 'string' || !content.startsWith('look')) return [said(`I have read ${input.length}.`)]
    return [{ type: 'function_call', callId: `call-${input.length}`, name: 'look', arguments: '{}' }]
  }
  const model = {
    getResponse: async (request) => ({ usage: new Usage(), output: outputFor(request) }),
    async *getStreamedResponse(request) {
      const usage = { inputTokens: 0, outputTokens: 0, totalTokens: 0 }
      yield { type: 'response_done', response: { id: 'response', usage, output: outputFor(request) } }
    },
  }
  const parameters = { type: 'object', properties: {}, required: [], additionalProperties: false }
  const look = tool({ name: 'look', description: 'Looks.', parameters, needsApproval, execute: () => found })
  return new Agent({ name: 'fake', model, tools: [look] })
}
