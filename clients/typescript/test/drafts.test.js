// Many drafts of one client, with fake nodes. conformance.json has the rules for a single draft.
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { test } from 'node:test'

import { Fenced } from 'holdfast-client'

import { LongDraft } from '../dist/esm/chat/long-draft.js'
import { Merger } from '../dist/esm/chat/merger.js'
import { Fake, problem, watch } from './lib/fake.js'

const BATCH = /^POST drafts$/
const OK = { status: 200, parts: 1 }
const results = (...all) => ({ status: 200, json: { results: all.map((result) => result.json ?? result) } })
const contents = ({ body }) => body.drafts.map(({ session_id, from, parts }) => [session_id, from, ...parts])

function begin(t, count, { part = 'a', ...options } = {}) {
  const fake = new Fake(t, options)
  const drafts = Array.from({ length: count }, (_, i) => fake.hf.sessions.draft(`s${i}`, { session_epoch: i }))
  const add = (next) => drafts.forEach((draft) => draft.add(next))
  add(part)
  return { fake, drafts, add }
}

test('each draft of a batch has its own epoch and result', async (t) => {
  const { fake, drafts, add } = begin(t, 4)
  const refusals = [problem(409, 'fenced'), problem(409, 'draft-conflict', { parts: 0 }), problem(503, 'overloaded')]
  const first = await fake.answer(BATCH, results(OK, ...refusals))
  assert.deepEqual(first.body.drafts[1], {
    session_id: 's1',
    id: drafts[1].id,
    session_epoch: 1,
    from: 0,
    parts: ['a'],
  })
  assert.equal(first.headers['idempotency-key'], undefined)
  add('b')
  await fake.tick(49)
  await fake.expectNo()
  await fake.tick(1)
  assert.deepEqual(contents(await fake.take(BATCH)).sort(), [
    ['s0', 1, 'b'],
    ['s2', 0, 'a', 'b'],
    ['s3', 0, 'a', 'b'],
  ])
  assert.equal(fake.errors.length, 1)
  assert(fake.errors[0] instanceof Fenced)
  assert.match(fake.errors[0].path, /sessions\/s1\/drafts/)
})

test('16 requests of 256 drafts are in flight, and later drafts collect their parts', async (t) => {
  const { fake, add } = begin(t, 16 * 256 + 1)
  await fake.tick(100)
  assert.deepEqual(
    fake.requests.map(({ body }) => body.drafts.length),
    Array(16).fill(256),
  )
  add('b')
  await fake.answer(BATCH, results(...Array(256).fill(OK)))
  assert.equal(fake.requests.length, 16)
  assert.match(fake.requests.at(-1).line, /s4096\/drafts/)
  assert.deepEqual(fake.requests.at(-1).body, { from: 0, parts: ['a', 'b'] })
})

test('the first parts of a draft wait neither for a round nor behind other drafts', async (t) => {
  const { fake, add } = begin(t, 17 * 256)
  for (let i = 0; i < 17; i++) await fake.answer(BATCH, results(...Array(256).fill(OK)))
  add('b')
  await fake.tick(10)
  fake.hf.sessions.draft('early').add('a')
  await fake.answer(/early\/drafts/)
  await fake.expectNo()

  await fake.tick(40)
  fake.hf.sessions.draft('late').add('a')
  await fake.expectNo(/late/)
  await fake.answer(BATCH, results(...Array(256).fill(OK)))
  await fake.take(/late\/drafts/)
})

test('large parts are spread over several batches', async (t) => {
  const { fake } = begin(t, 4, { part: 'x'.repeat(128 * 1024) })
  await fake.tick()
  assert.deepEqual(
    fake.requests.map(({ body }) => body.drafts.length),
    [2, 2],
  )
})

for (const [cause, answer] of Object.entries({
  'a proxy': { status: 403, text: 'Forbidden' },
  'a response without results': { status: 200, json: {} },
})) {
  test(`because of ${cause}, drafts are sent alone for a minute`, async (t) => {
    const { fake, add } = begin(t, 2)
    await fake.answer(BATCH, answer)
    for (const wait_ms of [59_950, 50]) {
      await fake.answer(/s0\/drafts/)
      assert.equal((await fake.answer(/s1\/drafts/)).headers['session-epoch'], '1')
      await fake.tick(wait_ms)
      add('b')
    }
    assert.deepEqual(contents(await fake.take(BATCH))[0], ['s0', 2, 'b'])
    assert.deepEqual(fake.errors, [])
  })
}

test('a part that makes a batch invalid stops only its own draft', async (t) => {
  const { fake, add } = begin(t, 3)
  await fake.answer(BATCH, problem(400, 'malformed'))
  await fake.answer(/s0\/drafts/)
  await fake.answer(/s1\/drafts/, problem(400, 'malformed'))
  await fake.answer(/s2\/drafts/)
  add('b')
  await fake.tick(50)
  assert.deepEqual(contents(await fake.take(BATCH)), [
    ['s0', 1, 'b'],
    ['s2', 1, 'b'],
  ])
  assert.equal(fake.errors.length, 1)
})

/** Starts a draft as each user. `token` receives the current user. */
async function beginAs(t, users, token) {
  const current = new AsyncLocalStorage()
  const fake = new Fake(t, { token: (context) => token(current.getStore(), context), allow_plain_http: true })
  const drafts = users.map((user, i) => fake.hf.sessions.draft(`${user}${i}`))
  const add = (part) => drafts.forEach((draft, i) => current.run(users[i], () => draft.add(part)))
  add('a')
  await fake.tick(1)
  return { fake, add }
}

test("a draft is sent with its own caller's token, also after a refresh", async (t) => {
  const { fake, add } = await beginAs(
    t,
    ['eve', 'ann', 'bob', 'ann'],
    async (user, { refresh }) => user + (refresh ? '2' : ''),
  )
  for (const from of [0, 1]) {
    assert.equal((await fake.answer(/eve0\/drafts/)).headers.authorization, 'Bearer eve')
    assert.equal((await fake.answer(/bob2\/drafts/)).headers.authorization, 'Bearer bob')
    assert.equal((await fake.answer(BATCH, problem(401, 'unauthorized'))).headers.authorization, 'Bearer ann')
    const batch = await fake.answer(BATCH, results(OK, OK))
    assert.equal(batch.headers.authorization, 'Bearer ann2')
    assert.deepEqual(contents(batch), [
      ['ann1', from, 'a'],
      ['ann3', from, 'a'],
    ])
    add('a')
    await fake.tick(50)
  }
})

test("a token function that hangs or fails for one caller does not delay another's draft", async (t) => {
  const tokens = { eve: () => new Promise(() => {}), bob: () => assert.fail('no login'), ann: async () => 'ann' }
  const { fake } = await beginAs(t, Object.keys(tokens), (user) => tokens[user]())
  assert.equal((await fake.answer(/ann2\/drafts/)).headers.authorization, 'Bearer ann')
  await fake.expectNo()
  assert.match(fake.errors[0].message, /the token function failed: no login/)
})

test('1000 slow tokens hold up neither the drafts nor the calls of another', async (t) => {
  const users = [...Array.from({ length: 1000 }, (_, i) => `slow${i}-`), 'ann']
  const { fake } = await beginAs(t, users, (user) => (user?.startsWith('slow') ? new Promise(() => {}) : 'ann'))
  await fake.tick(1000)
  await fake.answer(/ann1000\/drafts/)
  fake.hf.sessions.draft('other').add('a')
  await fake.tick(1)
  await fake.answer(/other\/drafts/)
})

test('a token whose requests are retried has at most 16, and holds up no other', async (t) => {
  let token = 'eve'
  const { fake } = await beginAs(t, [], () => token)
  const limited = { ...problem(429, 'rate-limited'), headers: { 'retry-after': '20' } }
  for (let i = 0; i < 17; i++) {
    fake.hf.sessions.draft(`eve${i}`).add('a')
    await fake.tick(1)
    await (i < 16 ? fake.answer(/eve/, limited) : fake.expectNo())
  }
  token = 'ann'
  fake.hf.sessions.draft('ann').add('a')
  await fake.tick(1)
  assert.equal((await fake.take(/ann\/drafts/)).headers.authorization, 'Bearer ann')
})

test('a rejected token does not stop batches', async (t) => {
  const { fake, add } = begin(t, 2)
  await fake.answer(BATCH, problem(401, 'unauthorized'))
  await fake.answer(/s0\/drafts/)
  await fake.answer(/s1\/drafts/)
  add('b')
  await fake.tick(50)
  assert.equal(contents(await fake.take(BATCH)).length, 2)
})

test('an end is sent after the parts that are in flight, and only once', async (t) => {
  const { fake, drafts } = begin(t, 3)
  const batch = await fake.take(BATCH)
  drafts[0].end()
  drafts[1].end()
  drafts[2].stop()
  await fake.tick(100)
  await fake.expectNo()
  batch.answer(results(OK, OK, problem(409, 'event-id-reused')))
  assert.deepEqual(contents(await fake.answer(BATCH, results(OK, problem(409, 'fenced')))), [
    ['s0', 0],
    ['s1', 0],
  ])
  await fake.tick(100)
  await fake.expectNo()
  assert.deepEqual(fake.errors, [])
})

test('overloaded drafts are retried until the deadline, and again with their next part', async (t) => {
  const { fake, add } = begin(t, 2, { deadline_ms: 100 })
  for (let i = 0; i < 3; i++) {
    await fake.answer(BATCH, results(problem(503, 'overloaded'), problem(503, 'overloaded')))
    await fake.tick(50)
  }
  await fake.expectNo()
  assert.equal(fake.errors.length, 2)
  add('b')
  assert.deepEqual(contents(await fake.take(BATCH))[1], ['s1', 0, 'a', 'b'])
})

test('the window in which deltas are merged grows with the answer, up to 2 s', async (t) => {
  const fake = new Fake(t)
  const windows_ms = { 0: 50, 3898: 1999, 3900: 2000, 3902: 2000 }
  for (const [n_chunks, window_ms] of Object.entries(windows_ms)) {
    const added = []
    const draft = { parts: Array(Number(n_chunks)), add: (chunk) => added.push(chunk) }
    const merger = new Merger(draft, { keyOf: () => 'text', merge: (first, second) => first + second })
    merger.add('a')
    await fake.tick(window_ms - 1)
    merger.add('b')
    assert.deepEqual(added, [])
    await fake.tick(1)
    assert.deepEqual(added, ['ab'])
  }
})

test('an answer waits 2 s for a node to take its last chunks, and 100 ms more for the followers', async (t) => {
  const fake = new Fake(t)
  const draft = new LongDraft({ draft: () => fake.hf.sessions.draft('s') })
  draft.add('a')
  const delivery = watch(draft.deliver())
  await fake.take(/drafts/)
  await fake.tick(2099)
  assert.equal(delivery.isOver, false)
  await fake.tick(1)
  assert.deepEqual(delivery, { isOver: true, value: undefined })
})
