// A web server of the part "kill" of "tools/bench-compare overload". It follows sessions, and appends numbers to them.
// It replies to three messages: the number of streams to open, the time of the kill, and a request for its counts.
import { setTimeout as sleep } from 'node:timers/promises'

import { now } from '../clock.js'
import { hf, holdLock, library, receive, send } from './application.js'
import { sum } from './processes.js'

const STREAMS_PER_SESSION = 10
const APPEND_INTERVAL_MS = 1000
const RESUME_MS = 60_000
const CATCH_UP_MS = 15_000

const sessions = []
const streams = []
let isAppending = true
let failedAppends = 0

/** Opens one stream at a time, so that no timeout sends the client to another node. */
async function openStream(session) {
  const frames = hf.sessions.follow(session.id, { heartbeat_ms: 1000 })
  await frames.next()
  const stream = { session, reopened_at: [], received: [] }
  streams.push(stream)
  void read(frames, stream)
}

async function read(frames, { reopened_at, received }) {
  for await (const frame of frames) {
    if (frame.type === 'open') reopened_at.push(now())
    else if (frame.type === 'event') received.push(frame.event.data)
  }
}

async function append({ id, acknowledged }, index) {
  await sleep((index * APPEND_INTERVAL_MS) / sessions.length)
  for (let data = 0; isAppending; data++) {
    try {
      await hf.sessions.append(id, [{ type: 'number', data }])
      acknowledged.push(data)
    } catch (error) {
      if (!(error instanceof library.Unavailable || error instanceof library.OutcomeUnknown)) throw error
      failedAppends++
    }
    await sleep(APPEND_INTERVAL_MS)
  }
}

/** The counts show whether the condition has come true. */
async function waitAtMost(limit_ms, condition) {
  for (const end = now() + limit_ms; !condition() && now() < end;) await sleep(100)
}

function missingOf({ session, received }) {
  const numbers = new Set(received)
  return session.acknowledged.filter((number) => !numbers.has(number)).length
}

await holdLock()
send('ready')

for (const count = await receive(); streams.length < count;) {
  if (streams.length % STREAMS_PER_SESSION === 0)
    sessions.push({ id: (await hf.sessions.create({})).id, acknowledged: [] })
  await openStream(sessions.at(-1))
}
const appending = Promise.all(sessions.map(append))
send('open')

const killed_at = await receive()
const resumedAt = ({ reopened_at }) => reopened_at.find((time) => time > killed_at)
await waitAtMost(RESUME_MS, () => streams.every(resumedAt))
send(streams.filter(resumedAt).map((stream) => resumedAt(stream) - killed_at))

await receive()
isAppending = false
await appending
await waitAtMost(CATCH_UP_MS, () => !streams.some(missingOf))
send({
  missing: sum(streams.map(missingOf)),
  repeated: sum(streams.map(({ received }) => received.length - new Set(received).size)),
  delivered: sum(streams.map(({ received }) => received.length)),
  failed_appends: failedAppends,
})
