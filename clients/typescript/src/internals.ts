// What the package's integrations use of a client besides its public methods.
import type { Platform } from './settings.js'
import type { Step } from './transaction.js'

export interface Internals {
  /** Executes operations that are already encoded, as one transaction. */
  commit(steps: readonly Step[]): Promise<unknown>
  hashing: Platform['hashing']
}

/** It works across copies of the package. */
export const INTERNALS = Symbol.for('holdfast-client.internals')

export const internalsOf = (client: object): Internals => (client as { [INTERNALS]: Internals })[INTERNALS]
