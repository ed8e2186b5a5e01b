// What the processes of the application share: a client, a lock, counts, and lines of JSON to and from the parent.
// The environment has HOLDFAST_ENDPOINTS, and the client's directory in CLIENT.
// The arguments are the number of the process and the index of the endpoint that it uses first.
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'

const LOCK_TTL_MS = 15_000

const [number, firstEndpoint] = process.argv.slice(2).map(Number)
export const library = await import(`${process.env.CLIENT}/dist/esm/node.js`)
/** These are sent to the parent when it closes the standard input. */
export const counts = { connections: 0, timeouts: 0, locks_lost: 0 }

// Counts the connections with and without TLS.
const { connect } = Socket.prototype
Socket.prototype.connect = function (...parameters) {
  counts.connections++
  return connect.apply(this, parameters)
}

function onError({ message }) {
  if (/no (complete )?response within|nothing has arrived/.test(message)) counts.timeouts++
}

function createClient() {
  const { random } = Math
  // A client chooses its first endpoint at random.
  Math.random = () => (firstEndpoint + 0.5) / process.env.HOLDFAST_ENDPOINTS.split(',').length
  const client = new library.Holdfast({ onError })
  Math.random = random
  return client
}

export const hf = createClient()

const input = createInterface({ input: process.stdin })
const lines = input[Symbol.asyncIterator]()
const forever = new Promise(() => {})
input.on('close', () => process.stdout.write(`${JSON.stringify(counts)}\n`, () => process.exit()))

export const send = (message) => console.log(JSON.stringify(message))

export async function receive() {
  const { done, value } = await lines.next()
  return done ? forever : JSON.parse(value)
}

/** Resolves when the process has its lock, which it never releases. */
export const holdLock = () =>
  new Promise((resolve, reject) => {
    hf.lock(`locks/${number}`, { ttl_ms: LOCK_TTL_MS }, ({ signal }) => {
      signal.addEventListener('abort', () => {
        counts.locks_lost++
        console.error(signal.reason.message)
      })
      resolve()
      return forever
    }).catch(reject)
  })
