// The finished rounds of tools of one run of an agent, which the task's next attempt continues from.
//
// Each round is an item. It is not a step, because a step resets the task's attempts, so `maxTurns` would end no task.
import type { AgentInputItem } from '@openai/agents-core'

import type { RunningTask } from '../run.js'

/** A day longer than a failed task is kept. */
export const TTL_MS = 15 * 86_400_000
/** Deletions fill the task's effects up to this number, and leave the rest of a transaction to the application. */
const MOST_EFFECTS = 100

type Fields = Partial<Record<'type' | 'callId' | 'id' | 'role', string>>

/** Unlike its contents, this is the same in the model's input and in the session. */
function identityOf({ type = 'message', callId, id, role }: Fields): string {
  return `${type} ${callId ?? (role === 'user' ? role : (id ?? role))}`
}

const isResult = ({ type = '' }: Fields): boolean => /_(result|output)$/.test(type)

export const isQuestion = (item: object): boolean => 'role' in item && item.role === 'user'

export function lastIndexOf(items: AgentInputItem[], isWanted: (item: Fields) => boolean): number {
  let index = items.length - 1
  while (index >= 0 && !isWanted(items[index] as Fields)) index--
  return index
}

const runsOfTasks = new WeakMap<object, number>()

export class Rounds {
  /** False once the model's input has lost the last stored item, as after a handoff's filter. */
  isIntact = true
  readonly #prefix: string
  readonly #keys: string[] = []
  /** Finds the last item that needs no storing. Undefined until the model's first input is known. */
  #isLastKnown: ((item: Fields) => boolean) | undefined
  /** That item's index in the model's previous input. */
  #knownIndex: number | undefined

  constructor(
    private readonly task: RunningTask<unknown>,
    private readonly user_id: string | undefined,
  ) {
    const run = runsOfTasks.get(task) ?? 0
    runsOfTasks.set(task, run + 1)
    this.#prefix = `agent-rounds/${task.id}/${Date.parse(task.created_at)}/${run}/`
  }

  /** The items that earlier attempts have stored. */
  async load(): Promise<AgentInputItem[]> {
    const options = { prefix: this.#prefix, values: true, limit: 500, consistency: 'linearizable' } as const
    const rows = await this.task.client.items.list(options).toArray()
    for (const { key } of rows) this.#keys.push(key)
    return rows.flatMap(({ value }) => value as AgentInputItem[])
  }

  /** For a resumed run, whose first model call already follows tools. `last` is the session's last item. */
  resumeAfter(last: AgentInputItem | undefined): void {
    const identity = last && identityOf(last as Fields)
    this.#isLastKnown = (item) => identityOf(item) === identity || isQuestion(item)
  }

  /** Stores what the model's input has gained since its previous call. */
  async storeInput(input: AgentInputItem[]): Promise<void> {
    if (this.#isLastKnown !== undefined && this.isIntact) {
      const index = this.#indexOfKnown(input, this.#isLastKnown)
      // The runner omits everything before a compaction.
      this.isIntact = index >= 0 || (input[0] as Fields | undefined)?.type === 'compaction'
      if (this.isIntact) await this.#put(input.slice(index + 1))
    }
    this.#noteLast(input)
    this.#knownIndex = input.length - 1
  }

  /** Stores a round that no model call has followed, without its answer and its open calls. */
  async storeEnd(items: AgentInputItem[]): Promise<void> {
    const index = this.#isLastKnown !== undefined && this.isIntact ? lastIndexOf(items, this.#isLastKnown) : -1
    if (index < 0) return
    const round = items.slice(index + 1, lastIndexOf(items, isResult) + 1)
    const answered = new Set((round as Fields[]).filter(isResult).map(({ callId }) => callId))
    await this.#put(round.filter((item) => item.type !== 'function_call' || answered.has(item.callId)))
    this.#noteLast(round)
  }

  /** Deletes the rounds when the task completes. Those for which the effects have no room expire. */
  deleteAtEnd(): void {
    for (const key of this.#keys) if (this.task.effects.items.delete(key, { else: 'skip' }) + 1 >= MOST_EFFECTS) break
  }

  /** Messages that arrive during a run follow its tools, and look like its question. */
  #indexOfKnown(input: AgentInputItem[], isKnown: (item: Fields) => boolean): number {
    const index = this.#knownIndex
    if (index !== undefined && index in input && isKnown(input[index] as Fields)) return index
    const end = index === undefined ? lastIndexOf(input, ({ role }) => role === undefined) + 1 : input.length
    return lastIndexOf(input.slice(0, end), isKnown)
  }

  #noteLast(items: AgentInputItem[]): void {
    if (items.length === 0) return
    const identity = identityOf(items.at(-1) as Fields)
    this.#isLastKnown = (item) => identityOf(item) === identity
  }

  async #put(items: AgentInputItem[]): Promise<void> {
    if (items.length === 0) return
    const number = Number(this.#keys.at(-1)?.slice(this.#prefix.length) ?? 0) + 1
    const key = this.#prefix + String(number).padStart(6, '0')
    await this.task.client.items.put(key, items, { ttl_ms: TTL_MS, user_id: this.user_id })
    this.#keys.push(key)
  }
}
