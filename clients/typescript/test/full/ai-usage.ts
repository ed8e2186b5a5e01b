// What a user writes with holdfast-client/ai. It is checked and run as ESM and as CommonJS.
import {
  convertToModelMessages,
  generateText,
  jsonSchema,
  streamText,
  tool,
  type AbstractChat,
  type ChatTransport,
  type UIMessage,
} from 'ai'
import type { Express, Request as ExpressRequest } from 'express'
import { Holdfast } from 'holdfast-client'
import { HoldfastChatTransport, answerWith, chatHandler, durable, expressChatHandler, stepOf } from 'holdfast-client/ai'
import { ChatRefused, ServerChat } from 'holdfast-client/ai'

type Message = UIMessage<{ model: string }>

const hf = new Holdfast()
const handler = chatHandler(hf, { agent_id: 'assistant', user: (request) => request.headers.get('user') })
const transport = new HoldfastChatTransport<Message>({ client: hf }) satisfies ChatTransport<Message>
const answer = answerWith<Message>(async ({ messages, signal, onError }) => {
  const model = messages[0].metadata?.model ?? 'default'
  return streamText({
    model,
    messages: await convertToModelMessages(messages),
    abortSignal: signal,
    onError,
  }).toUIMessageStream()
})

const tools = {
  pay: tool({ inputSchema: jsonSchema<{ sum: number }>({}), execute: (_, options) => stepOf(options).key }),
}
export const agent = answerWith(async ({ task }) => {
  const { staticToolResults } = await generateText({ ...durable(task, { model: 'default', tools }), prompt: 'Hi' })
  const prompt: string = staticToolResults[0].output
  return streamText({ ...durable(task, { model: 'default', name: 'reply' }), prompt }).toUIMessageStream()
})

export const attach = (chat: AbstractChat<Message>): Promise<void> => transport.attach(chat).sendMessage({ text: 'Hi' })
export const work = (): Promise<void> => hf.worker('assistant', answer).done
export const mount = (app: Express): unknown =>
  app.all('/chat', expressChatHandler(hf, { agent_id: 'assistant', user: (req: ExpressRequest) => req.get('user') }))
export const limited = expressChatHandler(hf, {
  agent_id: 'assistant',
  user: (req: ExpressRequest) => req.get('user'),
  async onSend({ request, changed, effects }) {
    if (changed.length > 1) throw new ChatRefused(429, 'No more today.')
    effects.items.add('used', 1)
    return { plan: request.get('plan') }
  },
})
export const shared = (session_id: string): Promise<UIMessage[]> =>
  new ServerChat(hf, { agent_id: 'assistant', user_id: 'ada', session_id }).messages()
// @ts-expect-error -- the function must return chunks
export const wrong = answerWith(() => streamText({ model: 'default', prompt: 'Hi' }))

void handler(new Request('http://app/api/chat')).then(({ status }) => console.log(status))
