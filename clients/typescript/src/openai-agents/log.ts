// The items of a conversation as the events of a session.
import type { AgentInputItem } from '@openai/agents-core'

import type { Client } from '../client.js'
import { Conflict, OWNER_DIFFERS, PreconditionFailed, isAbsence, unlessAbsent } from '../errors.js'
import { safeId } from '../ids.js'
import type { Transaction } from '../transaction.js'
import type { SessionEvent, SessionFields } from '../types.js'
import type { Replacement } from './replacement.js'
import { TTL_MS } from './rounds.js'

const EVENT_TYPE = 'agent_item'
const MOST_EVENTS = 256
const MOST_ROWS = 500

export type ItemEvent = SessionEvent<AgentInputItem>

/** What a `HoldfastSession` does with its items: at once, or at the end of a task. */
export interface History {
  /** The last `limit` items, the oldest first. */
  read(limit: number): Promise<AgentInputItem[]>
  add(items: AgentInputItem[]): Promise<void>
  pop(): Promise<AgentInputItem | undefined>
  /** Removes all items and adds these, in one step. */
  replace(items: AgentInputItem[]): Promise<void>
  /** Replaces the last items in one step, unless this operation was applied before. */
  replaceSuffix(replacement: Replacement): Promise<void>
}

/** Somebody else has changed the log since it was read. */
const isOvertaken = (error: unknown): boolean =>
  isAbsence(error) || (error instanceof Conflict && error.type === 'sequence-conflict')

export class Log implements History {
  #isOwnerChecked = false

  constructor(
    private readonly hf: Client,
    private readonly id: string,
    private readonly fields: SessionFields,
  ) {}

  async read(limit: number): Promise<AgentInputItem[]> {
    return (await this.readEvents(limit)).events.map(({ data }) => data)
  }

  async add(items: AgentInputItem[]): Promise<void> {
    await this.hf.transaction((tx) => this.addIn(tx, items))
  }

  async pop(): Promise<AgentInputItem | undefined> {
    for (;;) {
      const { events, last_seq } = await this.readEvents(1)
      if (events[0] === undefined) return undefined
      try {
        await this.hf.sessions.rewind(this.id, events[0].seq - 1, { expected_seq: last_seq })
        return events[0].data
      } catch (error) {
        if (!isOvertaken(error)) throw error
      }
    }
  }

  async replace(items: AgentInputItem[]): Promise<void> {
    await this.checkOwner()
    await this.hf.transaction((tx) => {
      this.clearIn(tx)
      this.addIn(tx, items)
    })
  }

  /** An item records the operation, because its events may be none, or may be removed later. */
  async replaceSuffix(replacement: Replacement): Promise<void> {
    const key = `agent-operations/${this.id}/${safeId(replacement.operation_id)}`
    const options = { if_none_match: '*', ttl_ms: TTL_MS, user_id: this.fields.user_id ?? undefined } as const
    for (;;) {
      // In this order, a suffix that the same operation has just replaced is not taken for a wrong one.
      const { events, last_seq } = await this.readEvents(replacement.count)
      const applied = await this.hf.items.get(key, { consistency: 'linearizable' })
      if (replacement.isRepetitionOf(applied?.value)) return
      replacement.checkSuffix(events.map(({ data }) => data))
      try {
        await this.hf.transaction((tx) => {
          tx.items.put(key, replacement.digest, options)
          if (events[0] !== undefined) this.cutIn(tx, events[0].seq, last_seq)
          this.addIn(tx, replacement.items)
        })
        return
      } catch (error) {
        if (!(error instanceof PreconditionFailed || (events.length > 0 && isOvertaken(error)))) throw error
      }
    }
  }

  /**
   * Throws if the session belongs to another user, because reads and rewinds name no user for the nodes to compare.
   * False if there is no session to check yet: another user may still create it.
   */
  async checkOwner(): Promise<boolean> {
    const { user_id } = this.fields
    if (this.#isOwnerChecked || !user_id) return true
    const session = await this.hf.sessions.get(this.id, { consistency: 'linearizable' })
    if (session === undefined) return false
    if ((session.user_id ?? user_id) !== user_id) {
      const detail = 'the session belongs to another user'
      const path = `/v1/namespaces/${this.hf.namespace}/sessions/${this.id}`
      const call = { method: 'GET', path, may_be_executed: false }
      throw new Conflict(detail, call, { status: 409, type: OWNER_DIFFERS, detail })
    }
    return (this.#isOwnerChecked = true)
  }

  /** The last `limit` items before a number, the oldest first, and the end of the log when the reading began. */
  async readEvents(limit: number, before_seq?: number): Promise<{ events: ItemEvent[]; last_seq: number }> {
    if (limit > 0 && !(await this.checkOwner())) return { events: [], last_seq: 0 }
    const events: ItemEvent[] = []
    let last_seq: number | undefined
    // Pages grow, because events of other types may lie between the items.
    for (let rows = limit, before = before_seq; events.length < limit; rows *= 2) {
      const options = { order: 'desc', before_seq: before, limit: Math.min(rows, MOST_ROWS) } as const
      const list = this.hf.sessions.events<AgentInputItem>(this.id, { ...options, consistency: 'linearizable' })
      const page = await unlessAbsent(list.page())
      if (page === undefined) return { events: [], last_seq: 0 }
      last_seq ??= page.last_seq
      events.push(...page.items.filter(({ type }) => type === EVENT_TYPE))
      if (page.next_cursor === null) break
      before = page.items.at(-1)?.seq
    }
    return { events: events.slice(0, limit).reverse(), last_seq: last_seq ?? 0 }
  }

  /** Returns the indexes of the operations. */
  addIn(tx: Transaction, items: AgentInputItem[]): number[] {
    const indexes = []
    for (let i = 0; i < items.length; i += MOST_EVENTS) {
      const events = items.slice(i, i + MOST_EVENTS).map((data) => ({ type: EVENT_TYPE, data }))
      indexes.push(tx.sessions.append(this.id, events, { create: this.fields }))
    }
    return indexes
  }

  /** The session stays, because the id of a deleted one is refused for a day. */
  clearIn(tx: Transaction): number {
    return tx.sessions.rewind(this.id, 0, { else: 'skip' })
  }

  /** Removes this event and those after it, provided that the log still ends at `last_seq`. */
  cutIn(tx: Transaction, seq: number, last_seq: number): number {
    return tx.sessions.rewind(this.id, seq - 1, { expected_seq: last_seq })
  }
}
