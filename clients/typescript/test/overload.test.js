// Rules 1, 2, 15 and 36 with calls that overlap, which conformance.json cannot express.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'

import { Holdfast } from 'holdfast-client'

import { KEEP_IDLE, stopServer, until } from './lib/cluster.js'
import { POLL, REGISTER, rows, start } from './lib/fake-worker.js'
import { Fake, problem, watch } from './lib/fake.js'

const PLACES = 256
const RENEW = /^POST items\/l\?touch/
const written = (wait_ms, status = 200) => ({ status, json: { revision: 1 }, wait_ms })
const range = (length) => Array.from({ length }, (_, i) => i)
const putMany = (hf, count, options) => range(count).map((i) => watch(hf.items.put(`k${i}`, i, options)))

function countOutcomes(calls) {
  const counts = {}
  for (const { isOver, error } of calls) {
    const name = isOver ? (error?.name ?? 'ok') : 'pending'
    counts[name] = (counts[name] ?? 0) + 1
  }
  return counts
}

/** Each request is answered with what `answerTo` returns. Returns the list of requests, which keeps growing. */
function serve(fake, answerTo) {
  const requests = []
  fake.onRequest = (request) => requests.push(request) && request.answer(answerTo(request))
  return requests
}

/** Three responses take this long, and arrive together. */
async function slowDown(fake, response_ms) {
  serve(fake, () => written(response_ms))
  const calls = putMany(fake.hf, 3, { deadline_ms: Infinity })
  while (!calls[2].isOver) await fake.clock.nextAsync().then(() => fake.tick())
  fake.onRequest = (request) => fake.requests.push(request)
}

test('rule 2: a cluster that serves 60 requests per second gets each of 1200 writes about once', async (t) => {
  const fake = new Fake(t)
  let free_at = 0 // Like a node, it also serves a request whose client has left.
  const requests = serve(fake, ({ at_ms }) => written((free_at = Math.max(free_at, at_ms) + 1000 / 60) - at_ms))
  const calls = putMany(fake.hf, 1200, { deadline_ms: 60_000 })
  await fake.tick(60_000)
  assert.deepEqual([countOutcomes(calls), requests.length], [{ ok: 1200 }, 1200])
})

for (const [response_ms, patience_ms] of [
  [7999, 15_998],
  [8001, 16_000],
]) {
  test(`rule 2: after responses of ${response_ms} ms, a frozen node costs ${patience_ms} ms`, async (t) => {
    const fake = new Fake(t)
    await slowDown(fake, response_ms)
    const requests = serve(fake, () => 'stall')
    putMany(fake.hf, 1, { deadline_ms: Infinity })
    await fake.tick(patience_ms)
    assert.deepEqual(
      requests.map(({ at_ms }) => at_ms - requests[0].at_ms),
      [0, patience_ms],
    )
  })
}

test('rule 2: an attempt and a stream continue to wait if responses have become slower meanwhile', async (t) => {
  const fake = new Fake(t)
  const stream = { status: 200, headers: { 'content-type': 'text/event-stream' }, pieces: [':heartbeat 1000\n'] }
  const requests = serve(fake, ({ line }) =>
    line.includes('events') ? { ...stream, finally: 'stall' } : written(line.includes('slow') ? 3500 : 1999),
  )
  const frames = fake.hf.sessions.follow('s', { heartbeat_ms: 1000 })[Symbol.asyncIterator]()
  await frames.next()
  watch(frames.next())
  const calls = [watch(fake.hf.items.put('slow', 1)), ...putMany(fake.hf, 3)]
  await fake.tick(3500)
  assert.deepEqual([countOutcomes(calls), requests.length], [{ ok: 4 }, 5])
  await fake.tick(500)
  assert.equal(requests.length, 6)
})

test('rule 2: behind a balancer, fast responses do not extend the wait for a lost one', async (t) => {
  const fake = new Fake(t, { endpoints: 1, random: 0 })
  const requests = serve(fake, ({ line }) => (line.includes('lost') ? 'stall' : written(50)))
  watch(fake.hf.items.put('lost', 1))
  for (let i = 0; i < 10; i++) await fake.tick(200).then(() => putMany(fake.hf, 1))
  assert.deepEqual(
    requests.filter(({ line }) => line.includes('lost')).map(({ at_ms }) => at_ms),
    [0, 2000],
  )
})

test('rule 36: after a timeout, a call goes before those that were never sent', async (t) => {
  const fake = new Fake(t)
  const requests = serve(fake, () => written(3000))
  const calls = putMany(fake.hf, 3 * PLACES)
  await fake.tick(11_000)
  assert.deepEqual([countOutcomes(calls), requests.length], [{ ok: 3 * PLACES }, 4 * PLACES])
})

test('rule 36: writes beyond what a slow cluster serves fail without being sent', async (t) => {
  const fake = new Fake(t)
  const requests = serve(fake, () => written(4000))
  const calls = []
  for (let i = 0; i < 10 * PLACES; i++) {
    calls.push(watch(fake.hf.items.put(`k${i}`, i, { deadline_ms: 12_000 })))
    if (i % 32 === 31) await fake.tick(200)
  }
  await fake.tick(12_000)
  const { ok, Unavailable, OutcomeUnknown = 0 } = countOutcomes(calls)
  // The last calls have none behind them, so they may be sent although it is too late.
  assert(
    ok >= 4 * PLACES && Unavailable >= 3 * PLACES && OutcomeUnknown <= PLACES,
    JSON.stringify(countOutcomes(calls)),
  )
  const sent = new Set(requests.map(({ line }) => line))
  assert(calls.every(({ error }, i) => error?.name !== 'Unavailable' || !sent.has(`PUT items/k${i}`)))
})

// The call's turn comes after 1500 ms, when its patience is half of its deadline.
for (const [name, deadline_ms, later_ms, isSent] of [
  ['too little time, and a later call behind it', 2998, 1001, false],
  ['enough time', 3000, 1001, true],
  ['too little time, in a batch', 2998, 1000, true],
]) {
  test(`rule 36: a queued call with ${name} is ${isSent ? '' : 'not '}sent`, async (t) => {
    const fake = new Fake(t)
    await slowDown(fake, 7000)
    const requests = serve(fake, () => written(1500))
    putMany(fake.hf, PLACES)
    const call = watch(fake.hf.items.put('queued', 1, { deadline_ms }))
    watch(fake.hf.items.put('last', 1, { deadline_ms: deadline_ms + later_ms }))
    await fake.tick(1500)
    const [{ node }] = requests
    const lines = requests.slice(PLACES).map((request) => [request.line, request.node])
    assert.deepEqual(lines, [...(isSent ? [['PUT items/queued', node]] : []), ['PUT items/last', node]])
    if (isSent) return
    assert.equal(call.error.name, 'Unavailable')
    assert.match(call.error.message, /was not sent, because the cluster is too slow.*the write was not executed$/)
  })
}

test('rule 36: a batch uses its whole deadline', async (t) => {
  const fake = new Fake(t)
  serve(fake, () => written(1500))
  const calls = putMany(fake.hf, 5 * PLACES, { deadline_ms: 5000 })
  await fake.tick(4999)
  assert.deepEqual(countOutcomes(calls), { ok: 3 * PLACES, pending: 2 * PLACES })
})

/** Takes the lock `l`, and keeps it until `finish()`. */
async function hold(fake, ttl_ms) {
  const holder = {}
  watch(fake.hf.lock('l', { ttl_ms }, (lock) => new Promise((finish) => Object.assign(holder, { lock, finish }))))
  await fake.answer(/^PUT items\/l/, written(0, 201))
  return holder
}

test("rule 36: a lock's renewal and release wait for neither calls, outcomes nor other locks' acquisitions", async (t) => {
  const { fake, poll, runs } = await start(t, { concurrency: 300 })
  const { finish } = await hold(fake, 3000)
  for (const part of ['a', 'b']) await poll(rows(150, part))
  for (const run of runs) run.fail(new Error('busy'))
  for (const i of range(300)) watch(fake.hf.lock(`other/${i}`, { ttl_ms: 3000 }, () => {}))
  await fake.tick(1000)
  await fake.answer(RENEW, { status: 204 })
  finish()
  await fake.answer(/^DELETE items\/l$/, { status: 204 })
  assert.equal(fake.requests.filter(({ line }) => !/instances/.test(line)).length, 2 * PLACES)
})

test('rule 2: a lock of 15 s survives if all responses suddenly take almost 5 s', async (t) => {
  const fake = new Fake(t)
  const { lock } = await hold(fake, 15_000)
  const requests = serve(fake, () => ({ status: 204, wait_ms: 4999 }))
  await fake.tick(31_000)
  assert.deepEqual([requests.length, lock.signal.aborted], [6, false])
})

for (const [ttl_ms, times] of [
  [9300, [3100, 5100, 9100]],
  [12_000, [4000, 7000, 11_000]],
  [15_000, [5000, 10_000, 14_000]],
  [18_000, [6000, 12_000, 16_000]],
]) {
  test(`rule 2: a lock of ${ttl_ms} ms survives two frozen nodes`, async (t) => {
    const fake = new Fake(t)
    const { lock } = await hold(fake, ttl_ms)
    await fake.tick(times[2])
    const attempts = [await fake.take(RENEW), await fake.take(RENEW), await fake.answer(RENEW, { status: 204 })]
    await fake.tick(ttl_ms + 1 - times[2])
    assert.deepEqual([attempts.map(({ at_ms }) => at_ms), lock.signal.aborted], [times, false])
  })
}

test('rule 2: after slow responses, a lock leaves a frozen node after half of its TTL', async (t) => {
  const fake = new Fake(t)
  await slowDown(fake, 7000)
  const { lock } = await hold(fake, 12_000)
  await fake.tick(10_000)
  const [first, second] = [await fake.take(RENEW), await fake.answer(RENEW, { status: 204 })]
  await fake.tick(3000)
  assert.deepEqual([second.at_ms - first.at_ms, lock.signal.aborted], [6000, false])
})

test('rule 2: after slow responses, a poll leaves a frozen node after its wait and a quarter of its TTL', async (t) => {
  const fake = new Fake(t)
  await slowDown(fake, 7000)
  fake.hf.worker('a', () => {})
  await fake.answer(REGISTER, { status: 201, json: { epoch: 5 } })
  await fake.tick(6000)
  const [first, second] = [await fake.take(POLL), await fake.take(POLL)]
  assert.equal(second.at_ms - first.at_ms, 2000 + 15_000 / 4)
})

/** Makes the client's calls start at the next endpoint. */
async function failOver(fake) {
  putMany(fake.hf, 1)
  await fake.answer(/k0/, 'cut')
  await fake.answer(/k0/, written(0))
}

for (const [name, answer, node] of [
  ['a response within half of its TTL', { status: 204, wait_ms: 1500 }, 0],
  ['a slower response', { status: 204, wait_ms: 1501 }, 1],
  ['an error', problem(500, 'internal'), 1],
]) {
  test(`rule 1: after ${name}, a lock ${node === 0 ? 'keeps its endpoint' : 'follows the calls'}`, async (t) => {
    const fake = new Fake(t)
    await hold(fake, 3000)
    await failOver(fake)
    await fake.tick(1000)
    assert.equal((await fake.answer(RENEW, answer)).node, 0)
    await fake.tick(1600)
    assert.equal((await fake.take(RENEW)).node, node)
  })
}

test('rule 1: an instance keeps its endpoint until a poll fails there', async (t) => {
  const { fake, poll } = await start(t)
  await failOver(fake)
  await poll()
  assert.equal((await fake.answer(POLL, 'cut')).node, 0)
  await poll()
  assert.equal((await fake.take(POLL)).node, 1)
})

test('rule 36: streams do not take the connection of a lock', async (t) => {
  const requests = []
  const server = createServer(KEEP_IDLE, ({ method, url, socket }, response) => {
    requests.push({ method, socket, isOfLock: url.includes('items/l') })
    const type = method === 'GET' ? 'text/event-stream' : 'application/json'
    response.writeHead(method === 'PUT' ? 201 : 200, { 'holdfast-revision': '0', 'content-type': type })
    if (method === 'GET') response.flushHeaders()
    else response.end('{"revision":1}')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const streams = new AbortController()
  t.after(() => [streams.abort(), stopServer(server)])
  const hf = new Holdfast({ endpoints: `127.0.0.1:${server.address().port}` })
  await hf.lock('l', { ttl_ms: 600_000 }, async () => {
    for (const id of ['a', 'b'])
      watch(hf.sessions.follow(id, { signal: streams.signal })[Symbol.asyncIterator]().next())
    await until(() => requests.filter(({ method }) => method === 'GET').length >= 2)
  })
  const ofLock = requests.filter(({ isOfLock }) => isOfLock)
  const [taking, release] = [
    ofLock.findLast(({ method }) => method === 'PUT'),
    ofLock.find(({ method }) => method === 'DELETE'),
  ]
  assert.equal(release.socket, taking.socket)
})
