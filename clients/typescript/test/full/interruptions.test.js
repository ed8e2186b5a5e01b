// Each worker program of the manual, as it is printed and without options, is interrupted at each point between two of
// its requests. The test counts payments, approvals and stored answers, and compares them with docs/run-twice.md.
// A new integration needs a row in ../lib/interruptions/programs.js.
//
// By default, the programs take the interruptions in turn. With HOLDFAST_TEST_ROUNDS=1, each program gets all.
// PROGRAMS and INTERRUPTIONS are regular expressions that select some by name.
// With OUTAGE_SECONDS, the programs instead outlast a provider that is down, or cuts every response, for that long.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { PATIENCE_MS, rounds, until } from '../lib/cluster.js'
import { isAtNode } from '../lib/interruptions/gate.js'
import { PROGRAMS } from '../lib/interruptions/programs.js'
import { REMINDER } from '../lib/interruptions/provider.js'
import { Table } from '../lib/interruptions/table.js'
import { ChatUser } from '../lib/interruptions/users.js'
import { TOP } from '../lib/project.js'

process.setMaxListeners(0) // Each cluster has one for the exit.
const { env } = process
const OUTAGE_MS = 1000 * Number(env.OUTAGE_SECONDS ?? 0)
/** More than the tenth of the default grace period in which a closing worker still starts steps. */
const LEAVING_MS = 3000
/** Gives a worker the chance to react. A slower one only reaches another of the cases that must work. */
const REACTION_MS = 300

const releaseAll = (cells) => cells.forEach(({ gate }) => gate.release())
const failing =
  (...statuses) =>
  () =>
    statuses.shift()
const atModel = ({ name }) => name.startsWith('before model')

async function stop(cells) {
  await Promise.all(cells.map(async (cell) => cell.hf.tasks.cancel((await cell.lastTask()).id)))
  await sleep(REACTION_MS)
  releaseAll(cells)
}

/** Retries each task that has ended without success. */
async function retry(cells, assertEnd = () => {}) {
  await Promise.all(
    cells.map(async (cell) => {
      const task = await cell.resting()
      assertEnd(task)
      if (['failed', 'cancelled'].includes(task.status)) await cell.hf.tasks.retry(task.id)
    }),
  )
}

/** The new message cancels the answer. Its own answer calls each tool of which the prompt has no call. */
async function askWhileWaiting(cell) {
  await until(() => cell.lastTask().then(({ status, error }) => status === 'queued' && error?.type === 'outage'))
  await cell.user.ask(REMINDER)
  cell.gate.modelFault = () => {}
}

/**
 * `run` gets the cells when each is held at its point, and releases them. `at` selects the points. `column` is the
 * interruption's column in the manual's table. After one that `mayCancel`, a task can end as cancelled. `size` is the
 * number of nodes that it needs, if that is more than one. `isFor` selects the programs.
 */
const INTERRUPTIONS = {
  'a deployment': {
    column: 'deployment',
    // The model is still writing when the grace period ends.
    async run(cells, table) {
      const exited = table.worker.end('SIGTERM')
      for (const { gate } of cells) gate.beforeModel = () => exited
      await sleep(LEAVING_MS)
      releaseAll(cells)
      await exited
      await table.replaceWorker()
    },
  },
  'a killed worker': {
    column: 'killed worker',
    async run(cells, table) {
      await table.worker.end()
      await sleep(REACTION_MS)
      releaseAll(cells)
      await table.replaceWorker()
    },
  },
  'a killed leader': {
    column: 'killed leader',
    size: 3,
    async run(cells, { cluster }) {
      const leader = await cluster.leader()
      for (const { gate } of cells) gate.lostResponses = 1
      releaseAll(cells)
      await cluster.stopNode(leader)
      await cluster.startNode(leader)
    },
  },
  'a new message during an outage': {
    column: 'new message during an outage',
    at: atModel,
    isFor: ({ User }) => User === ChatUser,
    async run(cells) {
      for (const { gate } of cells) gate.modelFault = () => 503
      releaseAll(cells)
      await Promise.all(cells.map(askWhileWaiting))
    },
  },
  'a 503': {
    column: 'outage',
    at: (point) => atModel(point) || isAtNode(point.name),
    run(cells) {
      for (const { gate, point } of cells) {
        if (isAtNode(point)) gate.nodeErrors = 3
        else gate.modelFault = failing(503, 503, 503) // As many as a task has attempts.
      }
      releaseAll(cells)
    },
  },
  'a broken stream': {
    column: 'broken stream',
    at: ({ hasStreams }) => hasStreams,
    async run(cells) {
      for (const { gate } of cells) gate.breakStreams()
      await sleep(REACTION_MS)
      releaseAll(cells)
    },
  },
  'a stream that ends early': {
    column: 'broken stream',
    at: ({ hasStreams }) => hasStreams,
    async run(cells) {
      for (const { gate } of cells) gate.endStreams()
      await sleep(REACTION_MS)
      releaseAll(cells)
    },
  },
  'a stop': { mayCancel: true, run: stop },
  'a retry after a stop': {
    column: 'stop and retry',
    mayCancel: true,
    async run(cells) {
      const paid = cells.map(({ gate }) => gate.payments.length)
      await stop(cells)
      await Promise.all(cells.map((cell) => cell.resting()))
      // A slow worker learns of the stop later, when another tool may be running.
      for (const [i, cell] of cells.entries()) cell.unstoredTools.push(...cell.gate.payments.slice(paid[i]).slice(-1))
      await retry(cells)
    },
  },
  'a retry after a failure': {
    column: 'failure and retry',
    at: atModel,
    async run(cells) {
      for (const { gate } of cells) gate.modelFault = () => 401
      releaseAll(cells)
      await Promise.all(cells.map((cell) => cell.resting()))
      for (const { gate } of cells) gate.modelFault = () => {}
      await retry(cells, ({ status, error }) => assert.match(`${status}: ${error?.message}`, /^failed: .*401/s))
    },
  },
}

/** Whether the manual says that a running tool of this kind of program can run again. */
function mayRepeat(kind, column) {
  if (kind === undefined || column === undefined) return false
  const lines = readFileSync(join(TOP, 'docs/run-twice.md'), 'utf8').match(/^\|.*/gm)
  const rows = lines.map((line) =>
    line
      .replace(/\[(.*?)\]\(.*?\)/g, '$1')
      .split('|')
      .map((cell) => cell.trim()),
  )
  const cell = rows.find((row) => row[1] === kind)?.[rows[0].indexOf(column)]
  assert.match(String(cell), /^(once|again)$/, `the manual's table lacks "${kind}" or "${column}"`)
  return cell === 'again'
}

const repeatedIn = (payments) => payments.filter((tool, i) => payments.indexOf(tool) < i)

/** Lets the cell run to its end, and checks it. Returns the tools that have run again. */
async function check(cell, program, { column, mayCancel } = {}, patience_ms = undefined) {
  const task = await cell.approveAll(patience_ms)
  const answers = await cell.user.answers()
  const { payments, violations } = cell.gate
  const end = `the task has ended as ${task.status}: ${JSON.stringify(task.error)}`
  if (mayCancel && task.status === 'cancelled') {
    // A retry skips only a task that has committed its effects.
    assert(column === undefined || task.error?.type === 'effects-kept', end)
    assert(
      answers.every((text, i) => program.answers[i]?.startsWith(text)),
      `the stored answers are ${JSON.stringify(answers)}`,
    )
  } else {
    assert.equal(task.status, 'succeeded', end)
    assert.deepEqual(answers, program.answers)
  }

  const later = await cell.askAgain()
  assert.notEqual(later.task.status, 'failed', `the next question has failed: ${JSON.stringify(later.task.error)}`)
  assert.deepEqual(later.answers, program.later, 'the answer to the next question')
  assert.deepEqual(violations, [])
  const allowed = mayRepeat(program.kind, column) ? cell.unstoredTools : []
  const repeated = repeatedIn(payments)
  assert(
    repeatedIn(repeated).length === 0 && repeated.every((tool) => allowed.includes(tool)),
    `the payments are ${payments}`,
  )
  return repeated
}

/** Returns the points of a run without an interruption. */
async function pointsOf(table) {
  const [cell] = await table.cells([undefined])
  await cell.approveAll()
  const points = [...cell.gate.points]
  await check(cell, table.program)
  assert.deepEqual(cell.gate.payments, table.program.paid)
  return points
}

async function interrupt(t, table, points, interruption) {
  const cells = await table.cells(points.filter(interruption.at ?? Boolean).map(({ name }) => name))
  // The number of requests to the nodes varies a little, so a worker can finish without reaching its point.
  await Promise.all(cells.map((cell) => cell.approveAll()))
  const held = cells.filter(({ gate }) => gate.isHolding)
  assert(cells.every((cell) => held.includes(cell) || isAtNode(cell.point)))
  await sleep(REACTION_MS)
  for (const cell of held) cell.unstoredTools = cell.gate.unstoredTools
  releaseAll(cells.filter((cell) => !held.includes(cell)))
  await interruption.run(held, table)

  const outcomes = await Promise.allSettled(held.map((cell) => check(cell, table.program, interruption)))
  const faults = outcomes.flatMap(({ reason }, i) => (reason ? `${held[i].point}: ${reason.message}` : []))
  assert(faults.length === 0, faults.join('\n'))
  const repeats = outcomes.flatMap(({ value }, i) => value.map((tool) => `${tool} (${held[i].point})`))
  assert.equal(repeats.length > 0, mayRepeat(table.program.kind, interruption.column), 'the manual says otherwise')
  t.diagnostic(`${t.name}: ${held.length} points; paid again: ${repeats.join(', ') || 'nothing'}`)
}

const selected = (all, pattern) => Object.entries(all).filter(([name]) => new RegExp(pattern ?? '').test(name))

async function runRow(t, program, number) {
  const all = selected(INTERRUPTIONS, env.INTERRUPTIONS).filter(([, { isFor = Boolean }]) => isFor(program))
  const isWhole = rounds(0, 1) > 0 || env.INTERRUPTIONS !== undefined
  // If the program has no point for the interruption whose turn it is, it gets the next possible one.
  const inTurn = all.map((_, i) => all[(number + i) % all.length])
  const table = await Table.start(t, program, isWhole ? 3 : (inTurn[0][1].size ?? 1))
  const points = await pointsOf(table)
  const isPossible = ([, { at = Boolean }]) => points.some(at)
  for (const [name, interruption] of isWhole ? all.filter(isPossible) : [inTurn.find(isPossible)]) {
    await t.test(`${t.name}, ${name}`, (t) => interrupt(t, table, points, interruption))
  }
}

/** The outage begins after the first payment, if the program makes one before a model call. */
async function outlast(t, program) {
  const table = await Table.start(t, program, 1)
  const names = (await pointsOf(table)).map(({ name }) => name)
  const isAfterPayment = names.slice(names.indexOf('during charge 1')).some((name) => atModel({ name }))
  const faults = names.includes('before model 1') ? (program.outlasts ?? [503, 'cut']) : []
  const counts = new Map()
  const cells = await table.cells(
    faults.map(() => undefined),
    ({ gate }) => {
      const fault = faults[counts.size]
      let end
      counts.set(fault, 0)
      gate.modelFault = () => {
        if (isAfterPayment && gate.payments.length === 0) return undefined
        end ??= performance.now() + OUTAGE_MS
        if (performance.now() > end) return undefined
        counts.set(fault, counts.get(fault) + 1)
        return fault
      }
    },
  )
  await Promise.all(cells.map((cell) => check(cell, program, {}, 2 * OUTAGE_MS + PATIENCE_MS)))
  t.diagnostic(`${t.name}: ${counts.get(503) ?? 0} calls were refused, and ${counts.get('cut') ?? 0} were cut`)
}

describe('the table of interruptions', { concurrency: OUTAGE_MS > 0 || 4 }, () => {
  for (const [number, [name, program]] of selected(PROGRAMS, env.PROGRAMS).entries()) {
    test(name, { concurrency: 1 }, (t) => (OUTAGE_MS > 0 ? outlast(t, program) : runRow(t, program, number)))
  }
})

test('each page that prints a worker with a model call has a row', () => {
  const find = ['docs', 'clients', '-name', 'node_modules', '-prune', '-o', '-name', '*.md', '-print']
  const pages = execFileSync('find', find, { cwd: TOP, encoding: 'utf8' }).trimEnd().split('\n')
  const callsModel =
    /streamText\(|answer_chat\(|sendMessages\(|runWith\(|flag_?[oO]utage\(|durable\(task|prepare\(task|Session\.run\(task/
  const lacking = pages.filter((page) => {
    const code =
      readFileSync(join(TOP, page), 'utf8')
        .match(/^```\w+\n.*?^```/gms)
        ?.join() ?? ''
    return callsModel.test(code) && /\.worker\b/.test(code) && !Object.values(PROGRAMS).some((row) => row.page === page)
  })
  assert.deepEqual(lacking, [])
})
