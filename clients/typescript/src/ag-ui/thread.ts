// What a runner or a route does with a thread in the cluster.
import type { Message, RunAgentInput } from '@ag-ui/core'
import { RunAgentInputSchema } from '@ag-ui/core/schemas'

import { OwnedChat, untilUndisturbed } from '../chat/owned-chat.js'
import { ChatRefused } from '../chat/requests.js'
import { lacksTitle, titleFrom } from '../chat/titles.js'
import { sizeOf, whyUnstorable } from '../chat/values.js'
import { hasEnded } from '../tasks.js'
import type { Session, Task } from '../types.js'
import { append, asJson, changes, fold, readEvents, type Contents, type RunPayload } from './log.js'
import { plan, type Situation } from './plan.js'
import { messagesSnapshot, type Event } from './snapshots.js'

const MAX_PAYLOAD_BYTES = 256 * 1024
/** The type of a run's task. */
const RUN = 'run'

export type Snapshot = Situation & { session?: Session; task?: Task }

/** A refusal that is streamed after these events, because only a stream can take messages off a page. */
export class Correction extends ChatRefused {
  constructor(
    message: string,
    readonly events: Event[],
  ) {
    super(413, message, 'TOO_LARGE')
  }
}

/** A page sends a refused message again with each later one, so it must lose that message. */
function refusalOf(reason: string, { threadId, runId }: RunAgentInput, log: Contents, next: Contents): ChatRefused {
  const known = new Set(log.messages.map(({ id }) => id))
  const sent = next.messages.filter(({ id, role }) => role === 'user' && !known.has(id))
  const fits = (messages: Message[]): boolean => !whyUnstorable([messages.map((data) => ({ type: 'message', data }))])
  let kept = sent.filter((message) => fits([message]))
  if (!fits(kept)) kept = kept.slice(-1)
  if (kept.length === sent.length || kept.at(-1) !== sent.at(-1))
    return new ChatRefused(413, `the request ${reason}`, 'TOO_LARGE')
  return new Correction(`an earlier message ${reason}, and was removed: send your message again`, [
    { type: 'RUN_STARTED', threadId, runId },
    messagesSnapshot([...log.messages, ...kept]),
  ])
}

/** CopilotKit has an anonymous owner (`''`), and one for the server (undefined). No user's id may become theirs. */
export function userIdOf(owner: string | undefined): string {
  if (!owner) return owner === '' ? '@anonymous' : '@server'
  return /^@+(anonymous|server)$/.test(owner) ? `@${owner}` : owner
}

export function inputIn(body: unknown): RunAgentInput {
  const { data, error } = RunAgentInputSchema.safeParse(body)
  const [issue] = error?.issues ?? []
  if (issue) throw new ChatRefused(400, `the request is not a RunAgentInput: ${issue.path.join('.')}: ${issue.message}`)
  if (!data?.threadId) throw new ChatRefused(400, 'the request is not a RunAgentInput: threadId is empty')
  return data as RunAgentInput
}

function titleOf(messages: Message[]): string | undefined {
  const content = messages.find((message) => message.role === 'user')?.content ?? ''
  if (typeof content === 'string') return titleFrom(content)
  return titleFrom(content.map((part) => (part.type === 'text' ? part.text : '')).join(' '))
}

export class Thread extends OwnedChat {
  async read(): Promise<Snapshot> {
    const session = await this.session()
    const events = session ? await readEvents(this.hf, this.id) : []
    for (;;) {
      const log = fold(events)
      if (log.run === undefined || log.run.end) return { session, events, log, status: 'over' }
      const task = await this.hf.tasks.get(log.run.task_id, { consistency: 'linearizable' })
      if (task && !hasEnded(task)) return { session, events, log, task, status: 'busy' }
      // The task may have ended after the log was read.
      const later = await readEvents(this.hf, this.id, log.last_seq)
      if (later.length === 0)
        return { session, events, log, task, status: task?.status === 'failed' ? 'failed' : 'over' }
      for (const event of later) events.push(event)
    }
  }

  /** Stores what is new, and creates the task, in one transaction. Returns false if the request starts no run. */
  async send(input: RunAgentInput): Promise<boolean> {
    const fields = await this.settings.task()
    return untilUndisturbed(async (wasBusy) => {
      const snapshot = await this.read()
      const { session, log } = snapshot
      const next = plan(snapshot, input)
      if (next === undefined) return false
      const task_id = this.hf.newId()
      const events = [...changes(log, next), { type: 'run_started', data: { run_id: input.runId, task_id } }]
      const { threadId, runId, tools, context, forwardedProps } = input
      const payload: RunPayload = { threadId, runId, tools, context, forwardedProps, resume: next.resume }
      const reason = whyUnstorable([events, payload])
      if (reason) throw refusalOf(reason, input, log, next)
      if (sizeOf(payload) > MAX_PAYLOAD_BYTES) {
        throw new ChatRefused(413, 'tools, context, forwardedProps and resume exceed the limit of 256 KiB', 'TOO_LARGE')
      }
      const title = titleOf(next.messages)
      const document = session ? undefined : await this.settings.session()
      const unfinished = wasBusy ? this.unfinishedIn(await this.moment(), RUN) : []
      await this.hf.transaction((tx) => {
        if (session === undefined) this.createSession(tx, title, document)
        append(tx, this.id, asJson(events), { expected_seq: log.last_seq })
        this.createTask(tx, { ...fields, id: task_id, type: RUN, payload: asJson(payload) }, unfinished)
        if (session && title && lacksTitle(session)) tx.sessions.patch(this.id, { metadata: { title } })
      })
      return true
    })
  }

  /** Cancels the run, and other tasks that keep the thread busy. Returns when they have ended; false without any. */
  async stop(runId?: string): Promise<boolean> {
    const { run } = await this.read().then(({ log, status }) => (status === 'busy' ? log : { run: undefined }))
    if (runId !== undefined && runId !== run?.run_id) return false
    const tasks = (await this.dueTasks(RUN)).filter(({ id, type }) => type !== RUN || id === run?.task_id)
    await this.cancelAll(tasks)
    return run !== undefined || tasks.length > 0
  }

  async delete(): Promise<void> {
    await this.deleteSession(RUN)
  }
}
