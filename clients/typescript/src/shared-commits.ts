// Lets the commits of one turn of the event loop share a transaction, because a request costs more than a few writes.
import { HoldfastError } from './errors.js'
import type { Step } from './transaction.js'

const MOST_OPERATIONS = 256
// Of paths and bodies. This stays below a transaction's limits on bytes and on new tasks.
const MOST_CHARACTERS = 256 * 1024

/** A commit that uses a resource exclusively shares no transaction with another that uses it. */
export interface Use {
  name: string
  exclusive: boolean
}

export interface Rules {
  /** Executes the steps atomically. */
  send(steps: readonly Step[]): Promise<unknown>
  nextTurn(): Promise<void>
  useOf(step: Step): Use
  /** Whether the commits are sent again after this error of a shared transaction. If not, all fail with it. */
  mayResend(error: unknown): boolean
}

interface Member {
  steps: readonly Step[]
  resolve(outcome?: Promise<void>): void
  reject(error: unknown): void
}

class Group {
  readonly members: Member[] = []
  /** Whether a member uses the resource exclusively. */
  readonly #resources = new Map<string, boolean>()
  #operations = 0
  #characters = 0

  /** Returns false if the member does not fit. The first one always does. */
  add(member: Member, uses: readonly Use[]): boolean {
    const { steps } = member
    const operations = this.#operations + steps.length
    const characters = steps.reduce((sum, { path, body }) => sum + path.length + (body?.length ?? 0), this.#characters)
    if (this.members.length > 0 && (operations > MOST_OPERATIONS || characters > MOST_CHARACTERS)) return false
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

export class SharedCommits {
  readonly #rules: Rules
  #open: Group | undefined

  constructor(rules: Rules) {
    this.#rules = rules
  }

  /** Executes the steps atomically. If a shared transaction is refused, each commit gets its own outcome. */
  send(steps: readonly Step[]): Promise<void> {
    return new Promise((resolve, reject) => {
      const member = { steps, resolve, reject }
      const uses = steps.map((step) => this.#rules.useOf(step))
      if (this.#open?.add(member, uses)) return
      const group = (this.#open = new Group())
      group.add(member, uses)
      void this.#rules.nextTurn().then(() => {
        if (this.#open === group) this.#open = undefined
        return this.#sendTogether(group.members, true)
      })
    })
  }

  async #sendAlone({ steps }: Member): Promise<void> {
    await this.#rules.send(steps)
  }

  /** Never rejects. */
  async #sendTogether(members: readonly Member[], mayRegroup: boolean): Promise<void> {
    let culprit: Member | undefined
    if (members.length > 1) {
      try {
        await this.#rules.send(members.flatMap(({ steps }) => steps))
        for (const member of members) member.resolve()
        return
      } catch (error) {
        if (!this.#rules.mayResend(error)) return members.forEach((member) => member.reject(error))
        if (mayRegroup && error instanceof HoldfastError && error.op !== undefined) culprit = ownerOf(members, error.op)
      }
    }
    for (const member of culprit ? [culprit] : members) member.resolve(this.#sendAlone(member))
    if (culprit === undefined) return
    const others = members.filter((member) => member !== culprit)
    await this.#sendTogether(others, false)
  }
}
