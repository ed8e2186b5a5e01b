// The entry for Node. Its types are those of index.ts.
import { Client } from './client.js'
import { Cluster } from './cluster.js'
import { platform } from './platform-node.js'
import type { HoldfastOptions } from './settings.js'

export * from './exports.js'

export class Holdfast extends Client {
  constructor(options: HoldfastOptions = {}) {
    super({ cluster: new Cluster(options, platform) })
  }
}
