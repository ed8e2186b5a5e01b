// Chooses among the addresses of a name. A node that is frozen, or cut off from its peers, still accepts connections,
// so a connection that opens says nothing about the node.
import dns from 'node:dns'
import type { LookupFunction } from 'node:net'

import { now } from './time.js'

/** The addresses of one endpoint. */
export class Addresses {
  /** When each has last failed, or -1. Empty unless the name has several. */
  #failed_at = new Map<string, number>()

  get areSeveral(): boolean {
    return this.#failed_at.size > 0
  }

  /** Puts the address that has failed last at the end. Those that never have keep the resolver's order. */
  readonly lookup: LookupFunction = (host, options, done) => {
    dns.lookup(host, { ...options, all: true }, (error, rows) => {
      if (error) return done(error, [])
      const timeOf = ({ address }: dns.LookupAddress): number => this.#failed_at.get(address) ?? -1
      const { address, family } = rows.sort((a, b) => timeOf(a) - timeOf(b))[0] as dns.LookupAddress
      this.#failed_at = new Map(rows.length > 1 ? rows.map((row) => [row.address, timeOf(row)]) : [])
      if (options.all) done(null, rows)
      else done(null, address, family)
    })
  }

  /** Returns whether there is another address. */
  readonly noteFailure = (address = ''): boolean => {
    if (this.#failed_at.has(address)) this.#failed_at.set(address, now())
    return this.#failed_at.has(address)
  }
}
