// The history that a task's handler sees: the stored items, with the changes that wait in the task's effects.
import type { AgentInputItem } from '@openai/agents-core'

import { REMOVED, isLargeOutput, reportRemoved, withoutOldestOutputs } from '../chat/fitting.js'
import { MAX_MESSAGE_BYTES, sizeOf } from '../chat/values.js'
import type { RunningTask } from '../run.js'
import type { History, Log } from './log.js'
import type { Replacement } from './replacement.js'

/** The rest of a transaction's 256 operations is left to the application. */
const MOST_ADDITIONS = 200
/** Upper bounds of what an event adds to its item, and an append to its events. */
const EVENT_BYTES = 32
const APPEND_BYTES = 512
/** For the deletion of the rounds, and the end of the task. */
const RESERVED_BYTES = 32 * 1024

function withoutOutput(item: AgentInputItem): AgentInputItem | undefined {
  if (item.type !== 'function_call_result' || !isLargeOutput(item.output)) return undefined
  return { ...item, output: { type: 'text', text: REMOVED } }
}

/** As the items will be when they are read from the log. */
const copyOf = (items: AgentInputItem[]): AgentInputItem[] => JSON.parse(JSON.stringify(items)) as AgentInputItem[]

export class Deferred implements History {
  /** One for each `add`, with the indexes of its effects. */
  readonly #additions: { items: AgentInputItem[]; effects: number[] }[] = []
  /** The effect that removes the stored items from `seq` on. */
  #cut: { seq: number; last_seq: number; effect: number } | undefined
  /** The digests of the replacements, by their operations' ids. */
  readonly #operations = new Map<string, string>()
  #queue: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly task: RunningTask<unknown>,
    private readonly log: Log,
  ) {}

  /** The items that wait in the effects. */
  get added(): AgentInputItem[] {
    return this.#additions.flatMap(({ items }) => items)
  }

  read(limit: number): Promise<AgentInputItem[]> {
    return this.#inTurn(async () => (await this.#suffix(limit)).items)
  }

  add(items: AgentInputItem[]): Promise<void> {
    const copy = copyOf(items)
    return this.#inTurn(() => this.#add(copy))
  }

  pop(): Promise<AgentInputItem | undefined> {
    return this.#inTurn(async () => {
      const { items, remove } = await this.#suffix(1)
      remove()
      return items[0]
    })
  }

  replace(items: AgentInputItem[]): Promise<void> {
    const copy = copyOf(items)
    return this.#inTurn(async () => {
      await this.log.checkOwner()
      this.#takeBack(Infinity)
      if (this.#cut !== undefined) this.task.discardEffect(this.#cut.effect)
      this.#cut = { seq: 0, last_seq: 0, effect: this.log.clearIn(this.task.effects) }
      this.#add(copy)
    })
  }

  replaceSuffix(replacement: Replacement): Promise<void> {
    return this.#inTurn(async () => {
      if (replacement.isRepetitionOf(this.#operations.get(replacement.operation_id))) return
      const { items, remove } = await this.#suffix(replacement.count)
      replacement.checkSuffix(items)
      remove()
      this.#add(replacement.items)
      this.#operations.set(replacement.operation_id, replacement.digest)
    })
  }

  /** If the additions exceed one transaction, merges them, and then removes their oldest large outputs as needed. */
  fit(): Promise<void> {
    return this.#inTurn(() => {
      const { added } = this
      // A handler usually returns the run's answer, so the transaction has it twice.
      const size_bytes = sizeOf(added) + sizeOf(added.slice(-1)) + added.length * EVENT_BYTES
      const room_bytes = MAX_MESSAGE_BYTES - RESERVED_BYTES
      const { length } = this.#additions
      if (length <= MOST_ADDITIONS && size_bytes + length * APPEND_BYTES <= room_bytes) return
      const { values, removed } =
        size_bytes > room_bytes ? withoutOldestOutputs(added, size_bytes, withoutOutput) : { values: added, removed: 0 }
      this.#takeBack(Infinity)
      this.#add(values)
      reportRemoved(this.task, removed)
    })
  }

  /** The last `limit` items, and a function that removes them if it is called in the same turn. */
  async #suffix(limit: number): Promise<{ items: AgentInputItem[]; remove: () => void }> {
    const added = limit === 0 ? [] : copyOf(this.added.slice(-limit))
    const { events, last_seq: current } = await this.#stored(limit - added.length)
    const remove = (): void => {
      this.#takeBack(added.length)
      if (events[0] === undefined) return
      const { seq } = events[0]
      const last_seq = this.#cut?.last_seq ?? current
      if (this.#cut !== undefined) this.task.discardEffect(this.#cut.effect)
      this.#cut = { seq, last_seq, effect: this.log.cutIn(this.task.effects, seq, last_seq) }
    }
    return { items: [...events.map(({ data }) => data), ...added], remove }
  }

  /** Removes this many of the added items. */
  #takeBack(count: number): void {
    for (let left = count, newest; left > 0 && (newest = this.#additions.pop()); left -= newest.items.length) {
      for (const effect of newest.effects) this.task.discardEffect(effect)
      this.#add(newest.items.slice(0, -left))
    }
  }

  #add(items: AgentInputItem[]): void {
    if (items.length > 0) this.#additions.push({ items, effects: this.log.addIn(this.task.effects, items) })
  }

  #stored(limit: number): ReturnType<Log['readEvents']> {
    return this.log.readEvents(this.#cut?.seq === 0 ? 0 : limit, this.#cut?.seq)
  }

  /** Calls that overlap take effect in the order in which they were made. */
  #inTurn<T>(work: () => T | Promise<T>): Promise<T> {
    const result = this.#queue.then(work)
    this.#queue = Promise.allSettled([result])
    return result
  }
}
