// A web server of "tools/bench-compare overload". It runs the turns of each plan that it receives, and sends their outcomes.
// A plan has either the start times of all turns, or a number of users who ask again at once until a given time.
import { setTimeout as sleep } from 'node:timers/promises'

import { now } from '../clock.js'
import { hf, holdLock, library, receive, send } from './application.js'

const QUESTION = 'q'.repeat(200)
const USER_LEAVES_MS = 30_000

function classOf(error) {
  if (!(error instanceof library.HoldfastError)) throw error
  if (error.type === 'quota-exceeded') return error.type
  const name = ['Unavailable', 'OutcomeUnknown'].find((name) => error instanceof library[name])
  if (name === undefined) console.error(`web server: ${error.message}`)
  return name ?? 'other'
}

async function runTurn(due, pause_ms) {
  const turn = { due, late_ms: now() - due, is_stored: false }
  const id = hf.newId()
  const user = new AbortController()
  const timer = setTimeout(() => user.abort(), due + USER_LEAVES_MS - now())
  try {
    await hf.transaction((tx) => {
      tx.sessions.append(id, [{ type: 'question', data: QUESTION }], { create: {} })
      tx.tasks.create({ agent_id: 'assistant', session_id: id, payload: pause_ms, retention_ms: 0 })
    })
    turn.is_stored = true
    for await (const frame of hf.sessions.follow(id, { heartbeat_ms: 1000, signal: user.signal })) {
      if (frame.event?.type !== 'answer') continue
      turn.answered_at = now()
      break
    }
  } catch (error) {
    turn.error = classOf(error)
  }
  clearTimeout(timer)
  return turn
}

async function askOnSchedule({ schedule, pause_ms }) {
  const turns = []
  for (const due of schedule) {
    if (due > now()) await sleep(due - now())
    turns.push(runTurn(due, pause_ms))
  }
  return Promise.all(turns)
}

async function askAgainAtOnce({ users, end, pause_ms }) {
  const turns = []
  const ask = async () => {
    while (now() < end) turns.push(await runTurn(now(), pause_ms))
  }
  await Promise.all(Array.from({ length: users }, ask))
  return turns
}

await holdLock()
send('ready')
for (;;) {
  const plan = await receive()
  send(await (plan.schedule ? askOnSchedule(plan) : askAgainAtOnce(plan)))
}
