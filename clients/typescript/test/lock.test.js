import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Aborted, LockLost, PreconditionFailed } from 'holdfast-client'

import { Fake, problem, watch } from './lib/fake.js'

const TAKE = /^PUT items\/l\?ttl_ms=3000$/
const RENEW = /^POST items\/l\?touch=true&ttl_ms=3000$/
const RELEASE = /^DELETE items\/l$/
const taken = (revision) => ({ status: 201, json: { revision } })
const BUSY = problem(412, 'precondition-failed')
const DONE = { status: 204 }

/** A holder that keeps the lock until `finish()`. */
function hold(fake, options) {
  const holder = {}
  const work = (lock) => new Promise((finish, fail) => Object.assign(holder, { lock, finish, fail }))
  holder.outcome = watch(fake.hf.lock('l', { ttl_ms: 3000, ...options }, work))
  return holder
}

test('rule 29: a lock is taken in new calls, renewed after each third, and deleted', async (t) => {
  const fake = new Fake(t)
  const holder = hold(fake)
  const first = await fake.answer(TAKE, BUSY)
  await fake.tick(10)
  await fake.answer(TAKE, BUSY)
  await fake.tick(20)
  const third = await fake.answer(TAKE, taken(8))
  assert.deepEqual([third.at_ms, third.headers['if-none-match']], [30, '*'])
  assert.notEqual(third.headers['idempotency-key'], first.headers['idempotency-key'])
  assert.equal(holder.lock.token, 8)

  for (let i = 1; i <= 5; i++) {
    await fake.tick(1000)
    const { at_ms, headers } = await fake.answer(RENEW, DONE)
    assert.deepEqual([at_ms, headers['if-match'], headers['idempotency-key']], [30 + 1000 * i, '"8"', undefined])
  }
  const checking = fake.hf.transaction((tx) => tx.check(holder.lock))
  const { body } = await fake.answer(/transactions/, { status: 200, json: { results: [] } })
  await checking
  assert.deepEqual(body.ops, [{ method: 'CHECK', path: 'items/l', headers: { 'If-Match': '"8"' } }])

  holder.finish('result')
  assert.equal((await fake.answer(RELEASE, problem(500, 'internal'))).headers['if-match'], '"8"')
  assert.deepEqual([holder.outcome.value, holder.lock.signal.aborted, fake.clock.countTimers()], ['result', false, 0])
})

test('rule 29: the caller limits the wait', async (t) => {
  const fake = new Fake(t)
  fake.onRequest = (request) => request.answer(BUSY)
  const canceller = new AbortController()
  const [once, usual, cancelled] = [{ wait_ms: 0 }, {}, { wait_ms: Infinity, signal: canceller.signal }].map(
    (options) => hold(fake, options),
  )
  await fake.tick()
  assert(once.outcome.error instanceof PreconditionFailed)
  await fake.tick(29_999)
  assert(!usual.outcome.isOver)
  await fake.tick(1)
  assert(usual.outcome.error instanceof PreconditionFailed)
  assert(!cancelled.outcome.isOver)
  canceller.abort()
  await fake.tick()
  assert(cancelled.outcome.error instanceof Aborted)
})

test('rule 29: the lock is released when the holder throws', async (t) => {
  const fake = new Fake(t)
  const holder = hold(fake)
  await fake.answer(TAKE, taken(8))
  holder.fail(new RangeError())
  await fake.answer(RELEASE, DONE)
  assert(holder.outcome.error instanceof RangeError)
})

test('rule 30: a lock that took long to get is renewed first, and taken again if it has expired', async (t) => {
  const fake = new Fake(t)
  const holder = hold(fake)
  await fake.answer(TAKE, 'stall')
  await fake.tick(2000)
  await fake.answer(TAKE, taken(8))
  assert.equal(holder.lock, undefined)
  await fake.answer(RENEW, problem(404, 'not-found'))
  await fake.tick(10)
  await fake.answer(TAKE, { ...taken(9), wait_ms: 1001 })
  await fake.tick(1001)
  assert.equal(holder.lock, undefined)
  await fake.answer(RENEW, DONE)
  assert.equal(holder.lock.token, 9)
})

test('rule 30: the time counts from the first attempt of the last call that succeeded', async (t) => {
  const fake = new Fake(t)
  const holder = hold(fake)
  await fake.answer(TAKE, taken(8))
  await fake.tick(1000)
  await fake.answer(RENEW, { ...problem(503, 'no-leader'), wait_ms: 900 })
  await fake.tick(900)
  await fake.answer(RENEW, DONE)
  await fake.tick(2099)
  assert(!holder.lock.signal.aborted)
  await fake.tick(1)
  assert(holder.lock.signal.reason instanceof LockLost)
  await fake.tick(60_000)
  await fake.expectNo()
})

for (const refusal of [problem(404, 'not-found'), BUSY]) {
  test(`rule 30: after ${refusal.status} the signal fires, and the lock is not taken again`, async (t) => {
    const fake = new Fake(t)
    const holder = hold(fake)
    await fake.answer(TAKE, taken(8))
    await fake.tick(1000)
    await fake.answer(RENEW, refusal)
    assert(holder.lock.signal.reason instanceof LockLost)
    await fake.tick(60_000)
    assert.deepEqual(fake.requests, [])
    holder.finish()
    await fake.answer(RELEASE, refusal)
    assert.deepEqual([holder.outcome, fake.errors], [{ isOver: true, value: undefined }, []])
  })
}
