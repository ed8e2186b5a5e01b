// Many reads of events at once, with fake nodes.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Aborted, NotFound, Unavailable } from 'holdfast-client'

import { Fake, problem, watch } from './lib/fake.js'

const BATCH = /^POST transactions/
const page = (session) => ({ items: [{ seq: 1, data: session }], next_cursor: null, last_seq: 1 })
const results = (...all) => ({ status: 200, json: { results: all } })
const found = (session) => ({ status: 200, body: page(session) })

/** Starts so many reads, after four that stay in flight. */
async function begin(t, count, { read, ...options } = {}) {
  const fake = new Fake(t, options)
  const start = (id, more) => watch(fake.hf.sessions.events(id, { order: 'desc', limit: 20, ...more }).page())
  for (let i = 0; i < 4; i++) start('first')
  const reads = Array.from({ length: count }, (_, i) => start(`s${i}`, read))
  for (let i = 0; i < 4; i++) await fake.take(/^GET sessions\/first\/events/)
  return { fake, reads, start }
}

test('beyond four in flight, up to 64 reads share a request, and each gets its own page', async (t) => {
  const { fake, reads } = await begin(t, 65, { consistency: 'stale' })
  const batch = await fake.answer(BATCH, results(...reads.slice(0, 64).map((_, i) => found(`s${i}`))))
  assert.equal(batch.line, 'POST transactions?consistency=stale')
  assert.deepEqual(batch.body.ops[63], { method: 'GET', path: 'sessions/s63/events?order=desc&limit=20' })
  await fake.answer(/^GET sessions\/s64\/events/, { status: 200, json: page('s64') })
  assert.deepEqual(
    reads.map(({ value }) => value),
    reads.map((_, i) => page(`s${i}`)),
  )
})

test('a batch is linearizable if one of its reads is', async (t) => {
  const { fake, start } = await begin(t, 0, { consistency: 'stale' })
  for (const consistency of [undefined, 'linearizable', undefined]) start('s', { consistency })
  const batch = await fake.take(BATCH)
  assert.deepEqual([batch.line, batch.body.ops.length], ['POST transactions', 3])
  for (let i = 0; i < 2; i++) start('s')
  assert.equal((await fake.take(BATCH)).line, 'POST transactions?consistency=stale')
})

test('a read that begins after a request was sent does not get its result', async (t) => {
  const { fake, start } = await begin(t, 2)
  const batch = await fake.take(BATCH)
  const late = start('s0')
  batch.answer(results(found('s0'), found('s1')))
  await fake.take(/^GET sessions\/s0\/events/)
  assert.equal(late.isOver, false)
})

test('a missing session has the error of its own request', async (t) => {
  const { fake, reads } = await begin(t, 2)
  await fake.answer(BATCH, results({ status: 404 }, found('s1')))
  assert.deepEqual(reads[1].value, page('s1'))
  await fake.answer(/^GET sessions\/s0\/events/, problem(404, 'not-found'))
  assert(reads[0].error instanceof NotFound)
})

for (const [cause, answer] of Object.entries({
  'large pages': problem(413, 'too-large', { op: 1 }),
  'a proxy': { status: 403, text: 'Forbidden' },
  'a response without results': { status: 200, json: {} },
})) {
  test(`because of ${cause}, reads are sent alone for a minute`, async (t) => {
    const { fake, reads, start } = await begin(t, 2)
    await fake.answer(BATCH, answer)
    for (const id of ['s0', 's1']) await fake.answer(new RegExp(`^GET sessions/${id}`), { status: 200, json: page(id) })
    assert.deepEqual(reads[1].value, page('s1'))
    await fake.tick(59_999)
    for (let i = 0; i < 6; i++) start('alone')
    await fake.expectNo(BATCH)
    await fake.tick(1)
    for (let i = 0; i < 2; i++) start('shared')
    await fake.take(BATCH)
  })
}

test('an aborted read ends immediately', async (t) => {
  const stop = new AbortController()
  const { fake, reads } = await begin(t, 2, { read: { signal: stop.signal } })
  await fake.take(BATCH)
  stop.abort()
  await fake.tick()
  assert(reads[0].error instanceof Aborted)
})

test('shared reads end at the deadline', async (t) => {
  const { fake, reads } = await begin(t, 2, { deadline_ms: 1000 })
  await fake.tick(1000)
  assert(reads[0].error instanceof Unavailable)
})

for (const [cause, options] of Object.entries({
  'a token function': { token: () => 'token', allow_plain_http: true },
  'a hook': { aroundRequest: (request, send) => send() },
  'a deadline of its own': { read: { deadline_ms: 5 } },
  'a weaker consistency': { read: { consistency: 'stale' } },
  'a least revision': { read: { min_revision: 7 } },
})) {
  test(`a read with ${cause} is not shared`, async (t) => {
    const { fake } = await begin(t, 2, options)
    await fake.take(/^GET sessions\/s0\/events/)
    await fake.expectNo(BATCH)
  })
}

test('a loop reads further pages with 500 rows, unless it has a limit, and page() keeps the default', async (t) => {
  const fake = new Fake(t)
  const reply = (next_cursor) => ({ status: 200, json: { items: [], next_cursor } })
  watch(fake.hf.sessions.events('s').toArray())
  await fake.answer(/events$/, reply('c'))
  await fake.answer(/events\?limit=500&cursor=c$/, reply(null))
  watch(fake.hf.sessions.events('s', { limit: 7 }).toArray())
  await fake.answer(/events\?limit=7$/, reply('c'))
  await fake.answer(/events\?limit=7&cursor=c$/, reply(null))
  watch(fake.hf.sessions.events('s').page('c'))
  await fake.answer(/events\?cursor=c$/, reply(null))
})
