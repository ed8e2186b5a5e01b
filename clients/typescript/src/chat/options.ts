// The application's options for a route.
import * as is from '../arguments.js'
import { TASK, sessionFields } from '../builders.js'
import type { ChatSessionFields, ChatSettings, ChatTaskFields } from './owned-chat.js'

/** What the functions among the route's options get. */
export interface ChatContext<Req = Request> {
  request: Req
  user_id: string
  chat_id: string
}

export type PerChat<Value, Req> =
  Value | ((context: ChatContext<Req>) => Value | undefined | PromiseLike<Value | undefined>)

export interface RouteSettings<Req> {
  /** Of the workers that answer. */
  agent_id: string
  /** The id of the user who sends the request, or nothing if nobody is signed in. */
  user(request: Req): string | null | undefined | Promise<string | null | undefined>
  /** Fields of a new chat's session. */
  session?: PerChat<ChatSessionFields, Req>
  /** Fields of each answer's task. */
  task?: PerChat<ChatTaskFields, Req>
  /** The limit for a request's body; 16 MiB by default. */
  max_body_bytes?: number
}

const only =
  (names: string[], check: is.Rule): is.Rule =>
  (value, name) => {
    is.object(Object.fromEntries(names.map((allowed) => [allowed, is.json])))(value, name)
    check(value, name)
  }
export const orFunction =
  (check: is.Rule): is.Rule =>
  (value, name) =>
    typeof value === 'function' ? undefined : check(value, name)

const checkSession = only(['metadata', 'state', 'ttl_ms', 'sliding'], sessionFields)
const { priority, max_attempts, backoff_ms, max_backoff_ms, timeout_ms, retention_ms } = TASK
const CHAT_TASK = { priority, max_attempts, backoff_ms, max_backoff_ms, timeout_ms, retention_ms }
const checkTask = is.object(CHAT_TASK satisfies is.ShapeOf<ChatTaskFields>)

export const CHAT_OPTIONS: is.Shape = { session: orFunction(checkSession), task: orFunction(checkTask) }

export async function resolveOption<Value, Req>(
  option: PerChat<Value, Req> | undefined,
  name: string,
  check: is.Rule,
  context: ChatContext<Req>,
): Promise<Value | undefined> {
  const value: unknown =
    typeof option === 'function' ? await (option as (context: unknown) => unknown)(context) : option
  if (value !== undefined) check(value, `options.${name}()`)
  return value as Value | undefined
}

export const settingsOf = <Req>(
  options: Omit<RouteSettings<Req>, 'user'>,
  context: ChatContext<Req>,
): ChatSettings => ({
  agent_id: options.agent_id,
  session: () => resolveOption(options.session, 'session', checkSession, context),
  task: () => resolveOption(options.task, 'task', checkTask, context),
})
