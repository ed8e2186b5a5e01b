// For the AI SDK: the page's transport, the application's route, and the worker's handler. docs/ai.md describes them.
/// <reference lib="es2023.array" />
export { answerWith, type AnswerContext, type Generate } from './answer.js'
export { HoldfastChats } from './chat-list.js'
export { durable, type DurableOptions, type DurableSettings } from './durable.js'
export { expressChatHandler, type NodeRequest, type NodeResponse } from './express.js'
export { chatHandler, type ChatContext, type ChatHandlerOptions, type ChatRouteOptions } from './handler.js'
export { ChatRequestFailed } from './route.js'
export type { ChatSummary } from './titles.js'
export { stepOf } from './tool-steps.js'
export { HoldfastChatTransport, type AttachedChat, type ChatTransportOptions } from './transport.js'
