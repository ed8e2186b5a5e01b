// What the tests of the integrations share.
import { until } from './cluster.js'

/** Strings that are not ids of the API, or that resemble each other once they are escaped. */
export const ODD_NAMES = [
  ...['', '.', '..', '/', 'a', 'a/', 'a/b', 'a/../b', 'a b', 'a%20b', 'auth0|123', '@auth0:7C123', '@', '\0', '\n'],
  ...['é', '😀', '\ud83d', '\ude00', '\ufffd', 'constructor', '?x#y'],
  ...[66, 67, 128, 129, 5000].map((length) => 'x'.repeat(length)),
]

let namespaces = 0

/** A client for a new namespace. */
export async function emptyClient(cluster, options) {
  const namespace = `test-${++namespaces}`
  await cluster.client().request('PUT', `/v1/namespaces/${namespace}`)
  return cluster.client({ namespace, ...options })
}

/** The option `fetch`, which adds each request to the list. */
export const recordInto = (requests) => ({
  fetch(url, init) {
    requests.push({ url, ...init, bytes: url.length + Buffer.byteLength(init.body ?? '') })
    return fetch(url, init)
  },
})

export async function erase(hf, user_id) {
  const { id } = (await hf.request('DELETE', `users/${encodeURIComponent(user_id)}`)).body
  await until(async () => (await hf.request('GET', `erasures/${id}`)).body.purged_at)
}

/** Runs one task with this handler, and returns its row when it has ended. */
export async function runTask(hf, fields, handler) {
  const worker = hf.worker('agent', handler)
  try {
    const id = fields.id ?? hf.newId()
    await hf.tasks.create({ id, agent_id: 'agent', backoff_ms: 1, ...fields })
    return await hf.tasks.wait(id)
  } finally {
    await worker.close()
  }
}

/** A promise with the function that resolves it. */
export function gate() {
  let open
  return Object.assign(new Promise((resolve) => (open = resolve)), { open })
}
