// Sends the ends of a worker's tasks, with their effects. A request costs the worker far more than a short handler
// does, so tasks that end in the same turn of the event loop share a transaction.
import { HoldfastError } from './errors.js'
import type { Operation } from './operation.js'
import { transactionOf, type Step } from './transaction.js'

const MOST_OPERATIONS = 256
// Of paths and bodies. This stays below a transaction's limits on bytes and on new tasks.
const MOST_CHARACTERS = 256 * 1024

interface Member {
  /** The effects, followed by the operation that ends the task. */
  steps: readonly Step[]
  resolve(outcome?: Promise<void>): void
}

/** The item, session or task in the path. */
const resourceOf = ({ path }: Step): string => /^items\/[^?]*|^\w+\/[^/?]*/.exec(path)?.[0] ?? path

/**
 * All writes of a transaction get the same revision, so tasks that use the same resource do not share one. The
 * exceptions do not depend on revisions: unconditional appends, additions, touches and new tasks.
 */
const isExclusive = ({ method, path, headers = {} }: Step): boolean =>
  method !== 'POST' || path.startsWith('tasks/') || Object.keys(headers).length > 0

class Group {
  readonly members: Member[] = []
  /** Whether a member uses the resource exclusively. */
  readonly #resources = new Map<string, boolean>()
  #operations = 0
  #characters = 0

  /** Returns false if the member does not fit. The first one always does. */
  add(member: Member): boolean {
    const { steps } = member
    const operations = this.#operations + steps.length
    const characters = steps.reduce((sum, { path, body }) => sum + path.length + (body?.length ?? 0), this.#characters)
    if (this.members.length > 0 && (operations > MOST_OPERATIONS || characters > MOST_CHARACTERS)) return false
    const uses = steps.map((step) => ({ name: resourceOf(step), exclusive: isExclusive(step) }))
    if (uses.some(({ name, exclusive }) => (exclusive ? this.#resources.has(name) : this.#resources.get(name))))
      return false

    for (const { name, exclusive } of uses) this.#resources.set(name, exclusive || this.#resources.get(name) === true)
    this.#operations = operations
    this.#characters = characters
    this.members.push(member)
    return true
  }
}

function ownerOf(members: readonly Member[], op: number): Member | undefined {
  let end = 0
  return members.find(({ steps }) => op < (end += steps.length))
}

export class Completions {
  readonly #send: (operation: Operation) => Promise<void>
  readonly #nextTurn: () => Promise<void>
  #open: Group | undefined

  constructor(send: (operation: Operation) => Promise<void>, nextTurn: () => Promise<void>) {
    this.#send = send
    this.#nextTurn = nextTurn
  }

  /** Executes the steps atomically. The last one ends the task. Rejects only with an error of this task's own request. */
  send(steps: readonly Step[]): Promise<void> {
    return new Promise((resolve) => {
      const member = { steps, resolve }
      if (this.#open?.add(member)) return
      const group = (this.#open = new Group())
      group.add(member)
      void this.#nextTurn().then(() => {
        if (this.#open === group) this.#open = undefined
        return this.#sendTogether(group.members, true)
      })
    })
  }

  async #sendAlone({ steps }: Member): Promise<void> {
    await this.#send(steps.length === 1 ? (steps[0] as Step) : transactionOf(steps))
  }

  /** Never rejects. */
  async #sendTogether(members: readonly Member[], mayRegroup: boolean): Promise<void> {
    let culprit: Member | undefined
    if (members.length > 1) {
      try {
        await this.#send(transactionOf(members.flatMap(({ steps }) => steps)))
        for (const member of members) member.resolve()
        return
      } catch (error) {
        // Sending the steps again is safe even if they were executed: the task's end is then fenced, with its effects.
        if (mayRegroup && error instanceof HoldfastError && error.op !== undefined) culprit = ownerOf(members, error.op)
      }
    }
    for (const member of culprit ? [culprit] : members) member.resolve(this.#sendAlone(member))
    if (culprit === undefined) return
    const others = members.filter((member) => member !== culprit)
    await this.#sendTogether(others, false)
  }
}
