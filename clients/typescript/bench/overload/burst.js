// One run of "tools/bench-compare overload": a low load, a burst, and the low load again, on throttled nodes.
// Prints one line with the figures that tools/compare/modes/overload.sh names.
//
// usage: node burst.js NODE_PIDS SHARE_OF_A_CORE HOLDFAST_PROGRAM CAPACITY MULTIPLE SETTLING BEFORE BURST AFTER
// The last four are seconds. SETTLING is the first part of AFTER, in which questions need not get a timely answer.
import { execFile } from 'node:child_process'
import { loadavg } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

import { now } from '../clock.js'
import { WEB_SERVERS, startApplication, sum, throttle } from './processes.js'

const LOW_LOAD = 1 / 3
const PAUSE_MS = 200
const TIMELY_MS = 10_000
const COMMAND_INTERVAL_MS = 3000
const PREPARATION_MS = 500
const STEP_MS = 5000
const ERRORS = ['quota-exceeded', 'Unavailable', 'OutcomeUnknown', 'other']

const [pids, share, holdfast, ...numbers] = process.argv.slice(2)
const [capacity, multiple, settling, ...seconds] = numbers.map(Number)

function planPhases(began) {
  let end = began
  return [LOW_LOAD, multiple, LOW_LOAD].map((load, i) => {
    const start = end
    const interval_ms = 1000 / (load * capacity)
    end += 1000 * seconds[i]
    const length = Math.max(Math.round((end - start) / interval_ms), 1)
    return { start, end, schedule: Array.from({ length }, (_, k) => start + k * interval_ms) }
  })
}

/** Returns whether each command has failed. A slow one does not delay the next. */
async function runCommands(start, end) {
  const failures = []
  for (let due = start; due < end; due += COMMAND_INTERVAL_MS) {
    await sleep(due - now())
    failures.push(new Promise((resolve) => execFile(holdfast, ['agent', 'list'], (error) => resolve(error !== null))))
  }
  return Promise.all(failures)
}

const isAnswered = (turn) => turn.answered_at !== undefined
const isTimely = (turn) => turn.answered_at - turn.due <= TIMELY_MS
const count = (turns, condition) => turns.filter(condition).length
const percent = (turns, condition) => (100 * count(turns, condition)) / Math.max(turns.length, 1)
const highest = (values) => values.reduce((most, value) => Math.max(most, value), 0)

function printProgress(turns, began) {
  const steps = turns.filter(isAnswered).map(({ answered_at }) => Math.floor((answered_at - began) / STEP_MS))
  const rates = Array.from(
    { length: highest(steps) + 1 },
    (_, i) => (1000 * count(steps, (step) => step === i)) / STEP_MS,
  )
  console.error(`answers per second, in steps of ${STEP_MS / 1000} s: ${rates.map(Math.round).join(' ')}`)
}

const application = await startApplication('web.js')
const limiter = throttle(share, pids)
await limiter.receive()
const phases = planPhases(now() + PREPARATION_MS)
const [before, burst, after] = phases
const schedule = phases.flatMap((phase) => phase.schedule)
const [replies, commands] = await Promise.all([
  application.ask((i) => ({ schedule: schedule.filter((_, k) => k % WEB_SERVERS === i), pause_ms: PAUSE_MS })),
  runCommands(before.start, after.end),
])
const collect = await application.finish()
await limiter.finish()

const turns = replies.flat()
const turnsOf = ({ start, end }) => turns.filter(({ due }) => due >= start && due < end)
const modelCalls = collect('model_calls')
printProgress(turns, before.start)
const figures = [
  highest(turns.map(({ late_ms }) => late_ms)),
  loadavg()[0],
  capacity,
  ...phases
    .map(turnsOf)
    .flatMap((some) => [
      some.length,
      count(some, (turn) => turn.is_stored),
      count(some, isAnswered),
      count(some, isTimely),
    ]),
  percent(turnsOf({ start: after.start + 1000 * settling, end: after.end }), isTimely),
  highest(turns.filter((turn) => !isTimely(turn)).map(({ due }) => due - burst.end)) / 1000,
  ...ERRORS.map((name) => count(turns, ({ error }) => error === name)),
  percent(turnsOf(burst), ({ error }) => error === 'OutcomeUnknown'),
  sum(collect('timeouts')) / turns.length,
  sum(collect('connections')) / turns.length,
  sum(collect('locks_lost')),
  new Set(collect('tasks_lost')).size,
  modelCalls.length - new Set(modelCalls).size,
  commands.length,
  count(commands, Boolean),
]
console.log(figures.map((figure) => Number(figure.toFixed(2))).join(' '))
