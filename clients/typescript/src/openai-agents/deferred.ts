// The history that a task's handler sees: the stored items, with the changes that wait in the task's effects.
import type { AgentInputItem } from '@openai/agents-core'

import type { RunningTask } from '../run.js'
import type { History, Log } from './log.js'

/** As the items will be when they are read from the log. */
const copyOf = (items: AgentInputItem[]): AgentInputItem[] => JSON.parse(JSON.stringify(items)) as AgentInputItem[]

export class Deferred implements History {
  /** One for each `add`, with the indexes of its effects. */
  readonly #additions: { items: AgentInputItem[]; effects: number[] }[] = []
  /** The effect that removes the stored items from `seq` on. */
  #cut: { seq: number; last_seq: number; effect: number } | undefined
  #queue: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly task: RunningTask<unknown>,
    private readonly log: Log,
  ) {}

  read(limit: number): Promise<AgentInputItem[]> {
    return this.#inTurn(async () => {
      const added = copyOf(this.#additions.flatMap(({ items }) => items).slice(-limit))
      const { events } = await this.#stored(limit - added.length)
      return [...events.map(({ data }) => data), ...added]
    })
  }

  add(items: AgentInputItem[]): Promise<void> {
    const copy = copyOf(items)
    return this.#inTurn(() => this.#add(copy))
  }

  pop(): Promise<AgentInputItem | undefined> {
    return this.#inTurn(async () => {
      const newest = this.#additions.pop()
      if (newest !== undefined) {
        for (const effect of newest.effects) this.task.discardEffect(effect)
        this.#add(newest.items.slice(0, -1))
        return newest.items.at(-1)
      }
      const { events, last_seq: current } = await this.#stored(1)
      if (events[0] === undefined) return undefined
      const { seq, data } = events[0]
      const last_seq = this.#cut?.last_seq ?? current
      if (this.#cut !== undefined) this.task.discardEffect(this.#cut.effect)
      this.#cut = { seq, last_seq, effect: this.log.cutIn(this.task.effects, seq, last_seq) }
      return data
    })
  }

  replace(items: AgentInputItem[]): Promise<void> {
    const copy = copyOf(items)
    return this.#inTurn(async () => {
      await this.log.checkOwner()
      for (const effect of this.#additions.splice(0).flatMap(({ effects }) => effects)) this.task.discardEffect(effect)
      if (this.#cut !== undefined) this.task.discardEffect(this.#cut.effect)
      this.#cut = { seq: 0, last_seq: 0, effect: this.log.clearIn(this.task.effects) }
      this.#add(copy)
    })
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
