// Each worker program of the manual stores a chat, which then ends in each way: after its answer, during it, and while it
// waits for an approval. Afterwards, neither an export nor the SQL mirror has a trace of it, apart from EXCEPTIONS.
//
// By default, the programs take the endings in turn. With HOLDFAST_TEST_ROUNDS=1, each program gets all.
// PROGRAMS is a regular expression that selects some by name.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import pg from 'pg'

import { rounds, until } from '../lib/cluster.js'
import { erase } from '../lib/integrations.js'
import { blocksOf, edited, python } from '../lib/interruptions/printed.js'
import { PROGRAMS } from '../lib/interruptions/programs.js'
import { QUESTION } from '../lib/interruptions/provider.js'
import { Table } from '../lib/interruptions/table.js'
import { CHAT, ChatUser, ThreadUser, USER } from '../lib/interruptions/users.js'
import { startPostgres } from '../lib/moving.js'
import { exportOf } from '../lib/two-users.js'

/** The question, and the beginning of each program's answer. */
const TEXT = new RegExp([QUESTION, ...Object.values(PROGRAMS).map(({ answers }) => answers[0].slice(0, 12))].join('|'))
const DELETION = `/api/chat?chat=${CHAT}&chat_action=delete`
const PYTHON_ROUTE = python(
  edited(blocksOf('clients/python/docs/chat.md', 'python', /^# server.py/), { 'request.state.hf': 'hf' }),
  { last: 'hf = AsyncHoldfast()' },
)

const hasRoute = ({ User }) => User === ChatUser || User === ThreadUser
const isUnfinished = ({ status }) => status === 'queued' || status === 'running'

/** A route cancels the answer, and waits for its end. */
async function deleteWith(send, cell) {
  const response = send({ method: 'DELETE' })
  await until(() => cell.lastTask().then((task) => task.cancelling || !isUnfinished(task)))
  cell.gate.release()
  assert.equal((await response).status, 200)
}

const ENDINGS = {
  "a deletion by Python's route": {
    suits: ({ User }) => User === ChatUser,
    run: (cell) => deleteWith((init) => fetch(cell.routeUrl + DELETION, init), cell),
    async prepare(cell, table) {
      const node = { url: table.cluster.endpoints[0] }
      cell.routeUrl = (await table.hostFor(PYTHON_ROUTE).run({ ...cell, gate: node }, PYTHON_ROUTE)).url
    },
  },
  "a deletion by TypeScript's route": {
    suits: hasRoute,
    run: (cell) => deleteWith((init) => cell.user.route(new Request(`http://127.0.0.1${DELETION}`, init)), cell),
  },
  'a deletion by the API': { run: ({ hf }) => hf.sessions.delete(CHAT) },
  'an expiry': {
    async run({ hf }) {
      await hf.sessions.patch(CHAT, { ttl_ms: 1, sliding: false })
      await until(async () => !(await hf.sessions.get(CHAT)))
    },
  },
  'an erasure': { erases: true, run: ({ hf }) => erase(hf, USER) },
  'a transfer and the erasure of the new user': {
    async run({ hf }) {
      await hf.sessions.patch(CHAT, { user_id: 'bob' })
      await erase(hf, 'bob')
    },
  },
}

/** What can outlast a chat. The erasure of the user who has asked the question removes all of it. */
const EXCEPTIONS = [
  {
    // A task keeps its payload, its steps and its result for its `retention_ms`, whatever happens to its session. It also
    // keeps its user after a transfer. The tasks of these two kinds of chat have no text.
    applies: ({ kind }) => kind !== 'AI SDK' && kind !== 'A chat with LangGraph',
    matches: ({ kind }) => kind === 'task' || kind === 'step',
  },
  {
    // The application names these threads, so the nodes cannot tell their session. It deletes and transfers them itself.
    applies: ({ kind = '' }) => kind === 'LangGraph' || kind.startsWith('A LangGraph node'),
    matches: ({ key = '' }) => /^lg-(js|py)\//.test(key),
  },
  {
    // A failed task needs its rounds for a retry, and its session need not exist yet. They expire a day after that task.
    applies: ({ kind }, { point }) => kind === 'Agents SDK' && point,
    matches: ({ key = '', expires_at }) => key.startsWith('agent-rounds/') && expires_at,
  },
  {
    // Adding to a history creates its session, and an expired id is free. So the running turn begins a new chat.
    applies: ({ kind }, { point, ending }) => kind === 'Agents SDK' && point && ending === ENDINGS['an expiry'],
    matches: ({ kind }) => kind === 'session' || kind === 'event',
  },
]

/** The rows that have the chat's text. Each session, event and item counts, because it may have the text encoded. */
const tracesIn = (rows) =>
  rows.filter((row) => ['session', 'event', 'item'].includes(row.kind) || TEXT.test(JSON.stringify(row)))

async function exported(table, { namespace }) {
  return (await exportOf({ endpoints: table.cluster.endpoints, namespace })).map((line) => JSON.parse(line))
}

async function mirrored(db, { namespace }) {
  const select = (kind) => `
    SELECT to_jsonb(t) || '{"kind": "${kind}"}' AS row FROM holdfast_mirror.${kind}s t WHERE namespace = $1`
  const query = ['session', 'event', 'item', 'agent', 'task'].map(select).join(' UNION ALL ')
  return (await db.query(query, [namespace])).rows.map(({ row }) => row)
}

/** Returns when the mirror has all earlier writes. */
async function catchUp(db, hf) {
  const { revision } = await hf.items.put('clock', 0)
  await hf.items.delete('clock')
  await until(async () => (await db.query('SELECT revision FROM holdfast_mirror.position')).rows[0]?.revision > revision)
}

/** Waits, because the nodes delete in the background. */
async function assertNoTrace(table, db, hf, exceptions) {
  const unexpected = (rows) => tracesIn(rows).filter((row) => !exceptions.some(({ matches }) => matches(row)))
  await catchUp(db, hf)
  let left
  await until(async () => (left = unexpected(await mirrored(db, hf))).length === 0).catch((cause) => {
    throw new Error(`the mirror has ${JSON.stringify(left)}`, { cause })
  })
  assert.deepEqual(unexpected(await exported(table, hf)), [])
}

/** During the answer, the worker is held at a `point`: in its last tool, or else in the model's response. */
function momentsOf({ paid, guarded }) {
  const point = `during ${paid.at(-1) ?? 'model'} 1`
  const moments = [{ name: 'after the answer' }, { name: 'during the answer', point }]
  return paid.includes(guarded[0]) ? [...moments, { name: 'before an approval', isAsking: true }] : moments
}

async function endChat(db, cell, { ending, point, isAsking }) {
  const { hf, gate, user } = cell
  const task = await (isAsking ? cell.resting() : cell.approveAll())
  if (isAsking) assert(await user.approve(task), 'the program asks for no approval')
  else assert.deepEqual([gate.isHolding, task.status], point ? [true, 'running'] : [false, 'succeeded'])
  await hf.items.put(`@session/${CHAT}/vote`, 'up')
  await catchUp(db, hf)
  if (!point && !isAsking) assert.match(JSON.stringify(await mirrored(db, hf)), TEXT)
  await ending.run(cell)
  gate.release()
  await until(async () => !(await hf.tasks.list().toArray()).some((each) => isUnfinished(each) && !each.suspended_on))
}

async function runRow(t, table, db, program, number) {
  const all = Object.entries(ENDINGS).filter(([, { suits = Boolean }]) => suits(program))
  const cases = (rounds(0, 1) > 0 ? all : [all[number % all.length]]).flatMap(([name, ending]) =>
    momentsOf(program).map((moment) => ({ ...moment, name: `${name} ${moment.name}`, ending })),
  )
  await table.switchTo(program)
  const cells = await table.cells(cases.map(({ point }) => point))
  for (const [i, { ending }] of cases.entries()) await ending.prepare?.(cells[i], table)
  await Promise.all(cases.map((each, i) => endChat(db, cells[i], each)))
  await table.closeWorkers()

  for (const [i, each] of cases.entries()) {
    await t.test(`${t.name}, ${each.name}`, async () => {
      const { hf } = cells[i]
      const exceptions = EXCEPTIONS.filter(({ applies }) => applies(program, each))
      if (!each.ending.erases) {
        await assertNoTrace(table, db, hf, exceptions)
        await erase(hf, USER)
      }
      await assertNoTrace(table, db, hf, [])
    })
  }
}

test('a chat that has ended leaves no trace', async (t) => {
  const programs = Object.entries(PROGRAMS).filter(([name]) => new RegExp(process.env.PROGRAMS ?? '').test(name))
  const postgres = await startPostgres()
  const table = await Table.start(t, programs[0][1], 1, ['--mirror', postgres.url])
  const db = new pg.Pool({ connectionString: postgres.url })
  t.after(() => db.end().finally(postgres.stop))
  await until(async () => (await db.query("SELECT to_regclass('holdfast_mirror.position') AS name")).rows[0].name)
  for (const [number, [name, program]] of programs.entries()) {
    await t.test(name, (t) => runRow(t, table, db, program, number))
  }
})
