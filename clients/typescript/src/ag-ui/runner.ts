// CopilotKit's AgentRunner. It stores requests and follows threads; workers run the agents.
import type { BaseEvent, RunAgentInput } from '@ag-ui/core'
import { Observable } from 'rxjs'

import * as is from '../arguments.js'
import { CHAT_OPTIONS, settingsOf, type RouteSettings } from '../chat/options.js'
import { ChatRefused } from '../chat/requests.js'
import type { Client } from '../client.js'
import { InvalidArgument } from '../errors.js'
import { follow, withErrors } from './follow.js'
import type { Event } from './snapshots.js'
import { Thread, inputIn, userIdOf } from './thread.js'

interface ThreadRequest {
  threadId: string
  ownerId?: string
}

/** What the runner uses of CopilotKit's request for a run. */
export interface RunRequest extends ThreadRequest {
  agent: { agentId?: string }
  input: RunAgentInput
}

export interface RunnerOptions extends Pick<RouteSettings<RunRequest>, 'session' | 'task'> {
  /** Accept requests without a user. They share their threads with every visitor who knows a thread's id. */
  anonymous?: boolean
}

const NO_USER =
  'names no user, so every visitor could read this thread: give CopilotRuntime the option identifyUser. ' +
  'If the application has no users, give HoldfastRunner the option anonymous: true'

const isDenial = (error: unknown): boolean => error instanceof ChatRefused && error.status === 403

/** Another user's thread is unknown. */
const unlessDenied = <Value>(promise: Promise<Value>): Promise<Value | undefined> =>
  promise.catch((error: unknown) => (isDenial(error) ? undefined : Promise.reject(error as Error)))

export class HoldfastRunner {
  readonly #hf: Client
  readonly #options: RunnerOptions
  #hasReportedMiddleware = false

  constructor(hf: Client, options: RunnerOptions = {}) {
    is.client(hf, 'hf')
    is.object({ ...CHAT_OPTIONS, anonymous: is.boolean })(options, 'options')
    this.#hf = hf
    this.#options = { ...options }
  }

  /** The run starts even if nobody subscribes, and continues when the subscribers leave. */
  run(request: RunRequest): Observable<BaseEvent> {
    const thread = this.#thread(request, request.agent.agentId)
    const sending = this.#send(thread, request)
    sending.catch(() => undefined) // Each subscriber gets the error.
    return this.#observe(async function* (signal) {
      yield* follow(thread, request.input, await sending, signal)
    })
  }

  connect(request: ThreadRequest): Observable<BaseEvent> {
    const thread = this.#thread(request)
    return this.#observe(async function* (signal) {
      if (await unlessDenied(thread.session())) yield* follow(thread, {}, false, signal)
    })
  }

  async isRunning(request: ThreadRequest): Promise<boolean> {
    return (await unlessDenied(this.#thread(request).read()))?.status === 'busy'
  }

  async stop(request: ThreadRequest & { runId?: string }): Promise<boolean> {
    return (await unlessDenied(this.#thread(request).stop(request.runId))) ?? false
  }

  async isThreadAccessible(threadId: string, { ownerId }: { ownerId: string }): Promise<boolean> {
    return (
      (await unlessDenied(
        this.#thread({ threadId, ownerId })
          .session()
          .then(() => true),
      )) ?? false
    )
  }

  #thread(request: ThreadRequest, agent_id = ''): Thread {
    if (!request.ownerId && !this.#options.anonymous) throw new InvalidArgument('request.ownerId', NO_USER)
    const context = { request: request as RunRequest, user_id: userIdOf(request.ownerId), chat_id: request.threadId }
    return new Thread(this.#hf, context.chat_id, context.user_id, settingsOf({ ...this.#options, agent_id }, context))
  }

  async #send(thread: Thread, { agent, input }: RunRequest): Promise<boolean> {
    is.id(agent.agentId, 'agent.agentId')
    if (!this.#hasReportedMiddleware && (agent as { middlewares?: unknown[] }).middlewares?.length) {
      this.#hasReportedMiddleware = true
      this.#hf.report(
        new Error(`the middleware of the agent "${agent.agentId}" never runs: add it in runWith() instead`),
      )
    }
    return thread.send(inputIn({ ...input, threadId: thread.chat_id })).catch((error: unknown) => {
      throw isDenial(error) ? new ChatRefused(404, 'there is no such thread', 'THREAD_ACCESS_DENIED') : error
    })
  }

  #observe(open: (signal: AbortSignal) => AsyncIterable<Event>): Observable<BaseEvent> {
    return new Observable((observer) => {
      const closer = new AbortController()
      const copy = async (): Promise<void> => {
        for await (const event of withErrors(this.#hf, open(closer.signal))) observer.next(event)
        observer.complete()
      }
      copy().catch((error: unknown) => observer.error(error))
      return () => closer.abort()
    })
  }
}
