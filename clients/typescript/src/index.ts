// The entry for browsers, Expo and other platforms with fetch(). It imports nothing from Node.
import { Client } from './client.js'
import { Cluster } from './cluster.js'
import { InvalidArgument } from './errors.js'
import type { HoldfastOptions, Platform } from './settings.js'
import type { StepBody } from './step-body.js'
import { fetchTransport } from './transport.js'

export * from './exports.js'

let executing: StepBody | undefined

const platform: Platform = {
  transport(options) {
    if (options.ca !== undefined)
      throw new InvalidArgument('options.ca', 'works only in Node: fetch() trusts what the system trusts')
    if (typeof globalThis.crypto?.getRandomValues !== 'function') {
      throw new Error('crypto.getRandomValues() is missing; in Expo, provide that of expo-crypto (docs/react.md)')
    }
    return fetchTransport(options.fetch ?? ((url, init) => fetch(url, init)))
  },
  fillRandom: (bytes) => crypto.getRandomValues(bytes),
  hostname: () => 'web',
  nextTurn: () => new Promise((resolve) => setTimeout(resolve, 0)),
  mostRequests: Infinity, // Browsers and edge runtimes limit their connections themselves.
  // Without AsyncLocalStorage, a step's function is known only until its first `await`.
  stepContext: {
    run(body, work) {
      executing = body
      try {
        return work()
      } finally {
        executing = undefined
      }
    },
    getStore: () => executing,
  },
  withDefaults: (options) => options,
}

/** A client for one namespace of a cluster. Creating it sends nothing, and it needs no closing. */
export class Holdfast extends Client {
  constructor(options: HoldfastOptions = {}) {
    super({ cluster: new Cluster(options, platform) })
  }
}
