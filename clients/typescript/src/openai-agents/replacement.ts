// The change that `applyHistoryTransaction` makes, and the two reasons to refuse it.
import type { AgentInputItem } from '@openai/agents-core'

import { InvalidArgument } from '../errors.js'
import { hashedId } from '../ids.js'

/** The SDK's `SessionHistoryTransactionArgs`, which its oldest versions lack. */
export interface HistoryTransactionArgs {
  operationId: string
  transaction:
    | { type: 'append_items'; items: AgentInputItem[] }
    | { type: 'replace_suffix'; expectedSuffix: AgentInputItem[]; replacement: AgentInputItem[] }
}

/** JSON that does not depend on the order of keys. */
function canonical(value: unknown): string {
  return JSON.stringify(value, (_, member: unknown) =>
    typeof member === 'object' && member !== null && !Array.isArray(member)
      ? Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1)))
      : member,
  )
}

export class Replacement {
  readonly operation_id: string
  /** Of the whole transaction. */
  readonly digest: string
  /** How many items it removes. */
  readonly count: number
  /** A copy of the items that it adds. */
  readonly items: AgentInputItem[]
  readonly #suffix: string

  constructor({ operationId, transaction }: HistoryTransactionArgs) {
    const [suffix, items] =
      transaction.type === 'append_items'
        ? [[], transaction.items]
        : [transaction.expectedSuffix, transaction.replacement]
    this.operation_id = operationId
    this.digest = hashedId(canonical(transaction))
    this.count = suffix.length
    this.items = JSON.parse(JSON.stringify(items)) as AgentInputItem[]
    this.#suffix = canonical(suffix)
  }

  /** `digest` is what is recorded for this operation's id, if anything. Throws if that was another transaction. */
  isRepetitionOf(digest: unknown): boolean {
    if (digest === undefined || digest === this.digest) return digest !== undefined
    throw new InvalidArgument('args.operationId', 'was already used for another transaction')
  }

  /** Throws unless these last items of the history are the expected ones. */
  checkSuffix(items: AgentInputItem[]): void {
    if (canonical(items) === this.#suffix) return
    throw new InvalidArgument('args.transaction.expectedSuffix', 'is not the end of the history')
  }
}
