// Three real nodes for the tests of the console, and requests to them.
import { Cluster, PATIENCE_MS } from '../../../clients/typescript/test/lib/cluster.js'

export {
  KEEP_IDLE,
  PATIENCE_MS,
  rounds,
  stopServer,
  takePort,
  until,
} from '../../../clients/typescript/test/lib/cluster.js'

/**
 * Starts an open cluster, or with `secure` a closed one with its own authority; `flags` go to each node.
 * The result is the Cluster of the TypeScript client's tests, with two more methods:
 * `api(method, path, body?)` returns the body of the answer, and `newToken(name, ...rights)` returns the secret.
 */
export async function startCluster(options) {
  const cluster = await Cluster.start(options)
  const client = cluster.client()
  cluster.api = async (method, path, body) =>
    (await client.request(method, path, { body, deadline_ms: PATIENCE_MS })).body
  cluster.newToken = (name, ...rights) =>
    cluster.cli('-e', cluster.nodes[0].directory, 'token', 'create', name, ...rights).trim()
  return cluster
}
