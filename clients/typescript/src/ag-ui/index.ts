// For AG-UI: a runner for CopilotKit, a route for a stock HttpAgent, and the worker's handler. docs/ag-ui.md describes them.
/// <reference lib="es2023.array" />
export { HoldfastChats } from '../chat/chat-list.js'
export type { NodeRequest, NodeResponse } from '../chat/express.js'
export type { ChatContext, RouteSettings as AguiRouteOptions } from '../chat/options.js'
export { ChatRequestFailed } from '../chat/route.js'
export type { ChatHit } from '../chat/search.js'
export type { ChatSummary } from '../chat/titles.js'
export { aguiHandler, expressAguiHandler } from './handler.js'
export { HoldfastRunner, type RunRequest, type RunnerOptions } from './runner.js'
export { runWith, type AguiAgent } from './worker.js'
