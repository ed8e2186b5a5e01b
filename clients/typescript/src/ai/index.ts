// For the AI SDK: the page's transport, the application's route, and the worker's handler. docs/ai.md describes them.
/// <reference lib="es2023.array" />
export { HoldfastChats } from '../chat/chat-list.js'
export type { NodeRequest, NodeResponse } from '../chat/express.js'
export type { ChatContext } from '../chat/options.js'
export { ChatRequestFailed } from '../chat/route.js'
export type { ChatHit } from '../chat/search.js'
export type { ChatSummary } from '../chat/titles.js'
export { answerWith, type AnswerContext, type Generate } from './answer.js'
export { durable, type DurableOptions, type DurableSettings } from './durable.js'
export { chatHandler, expressChatHandler, type ChatHandlerOptions, type ChatRouteOptions } from './handler.js'
export { stepOf } from './tool-steps.js'
export { HoldfastChatTransport, type AttachedChat, type ChatTransportOptions } from './transport.js'
