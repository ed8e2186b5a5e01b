// What the package's integrations use of a client besides its public methods.
import type { SendOptions } from './call.js'
import type { Operation } from './operation.js'
import type { Platform } from './settings.js'
import type { Step, TransactionResult } from './transaction.js'

export interface Internals {
  /** Executes operations that are already encoded, as one transaction. */
  commit: (steps: readonly Step[]) => Promise<TransactionResult>
  /** Waits for other commits of this turn of the event loop. Undefined if the client's callers share no requests. */
  sharingTurn: Platform['nextTurn'] | undefined
  /** Sends a read, and returns the response's body. */
  read<Body>(operation: Operation, options: SendOptions): Promise<Body>
  hashing: Platform['hashing']
}

/** It works across copies of the package. */
export const INTERNALS = Symbol.for('holdfast-client.internals')

export const internalsOf = (client: object): Internals => (client as { [INTERNALS]: Internals })[INTERNALS]
