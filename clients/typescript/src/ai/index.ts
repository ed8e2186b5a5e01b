// For the AI SDK: the page's transport, the application's route, and the worker's handler. docs/ai.md describes them.
/// <reference lib="es2023.array" />
export { answerWith, type AnswerContext, type Generate } from './answer.js'
export { chatHandler, type ChatHandlerOptions } from './handler.js'
export { ChatRequestFailed } from './route.js'
export { HoldfastChatTransport, type AttachedChat, type ChatTransportOptions } from './transport.js'
