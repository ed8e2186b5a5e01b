// Rules 14, 38 and 39 on fake nodes. full/ai-outages.test.js has real nodes and providers.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { Fail, Unavailable, flagOutage } from 'holdfast-client'

import { flagBrokenStream, outageOf } from '../dist/esm/causes.js'
import { isLeaving, releaseAtEnd } from '../dist/esm/run.js'
import { OF_A_TASK, row, start } from './lib/fake-worker.js'
import { problem } from './lib/fake.js'

const READ = /^GET tasks\/t$/
const VECTORS = JSON.parse(readFileSync(new URL('../../outages.json', import.meta.url)))
const STARTED = Date.parse('2027-01-01T12:00:00Z')
const OUTAGE_MS = 900_000

const errorWith = (fields, message = 'Overloaded') => Object.assign(new Error(message), fields)
const status = (status, fields) => errorWith({ status, ...fields })
const causedBy = (cause, message = 'outer') => new Error(message, { cause })
const nested = (levels, error) => (levels === 0 ? error : nested(levels - 1, causedBy(error)))
const task = (fields) => ({ ...row('t'), agent_id: 'a', attempt: 1, max_attempts: 3, steps: 0, ...fields })
const ended = (type, ago_ms) => ({ error: { type }, ended_at: new Date(STARTED - ago_ms).toISOString() })

/** Runs one attempt whose handler throws the error. Returns the request that ends it, as `{ end, ...body }`. */
async function endOf(t, error, { attempts = [], random = 0, options = {}, run_ms, handler, ...fields } = {}) {
  handler ??= async () => {
    if (run_ms) await new Promise((resolve) => setTimeout(resolve, run_ms))
    throw flagOutage(error)
  }
  const { fake, poll } = await start(t, { ...options, handler }, { random })
  const given = task({ attempt: attempts.length + 1, started_at: new Date(STARTED).toISOString(), ...fields })
  await poll([given])
  if (options.outage_ms !== 0 && given.attempt > 1)
    await fake.answer(READ, Array.isArray(attempts) ? { status: 200, json: { attempts } } : attempts)
  await fake.tick(run_ms)
  const { line, body } = await fake.take(OF_A_TASK)
  await fake.expectNo(/^GET/)
  return { end: line.split('/').at(-1), ...body }
}

const FLAGGED = {
  ...Object.fromEntries([408, 429, 500, 502, 529, 599].map((code) => [`status ${code}`, status(code)])),
  'a Response as the cause': causedBy(new Response(null, { status: 503 })),
  "the AI SDK's last error": errorWith({ lastError: errorWith({ statusCode: 503 }) }),
  'a refused connection': causedBy({ code: 'ECONNREFUSED' }),
  'a cut response': errorWith({ statusCode: 200, cause: causedBy({ code: 'UND_ERR_SOCKET' }) }),
  'a silent name server': causedBy({ code: 'EAI_AGAIN' }),
  "a signal's timeout": new DOMException('late', 'TimeoutError'),
  'a timeout that only its class shows': new (class APIConnectionTimeoutError extends Error {})(),
  "Anthropic's overload in a stream": { type: 'error', error: { type: 'overloaded_error' } },
  "OpenAI's error in a stream": errorWith({ type: 'server_error' }),
  "a gateway's status in a stream": causedBy({ code: 502 }),
  'status 500 that quotes a prompt': status(500, { message: 'request too large' }),
  'the seventh cause': nested(7, status(503)),
}
const cycle = new Error('cycle')
const NOT_FLAGGED = {
  ...Object.fromEntries([399, 400, 401, 407, 409, 499, 501, 600].map((code) => [`status ${code}`, status(code)])),
  'an exhausted quota': status(429, { code: 'insufficient_quota' }),
  'an exhausted quota in the body': status(429, { responseBody: 'You exceeded your current quota' }),
  'an oversized request': causedBy(status(429, { message: 'Request too large for gpt' })),
  'an oversized request in a stream': errorWith({ code: 'rate_limit_exceeded' }, 'Request too large'),
  'an unknown host': causedBy({ code: 'ENOTFOUND' }),
  'a HoldfastError': causedBy(new Unavailable('down', { method: 'GET', path: '' }, { status: 503 })),
  'a stop': new DOMException('stopped', 'AbortError'),
  'a bug': new TypeError('undefined is not a function'),
  'the eighth cause': nested(8, status(503)),
  'a cycle': Object.assign(cycle, { cause: cycle }),
  'members of other types': errorWith({ code: Symbol(), type: Object.create(null), status: '503' }),
  'a frozen error': Object.freeze(status(503)),
  'a string': 'overloaded',
  undefined: undefined,
}
for (const [errors, isFlagged] of [
  [FLAGGED, true],
  [NOT_FLAGGED, false],
]) {
  for (const [name, error] of Object.entries(errors)) {
    test(`rule 38: ${name} is ${isFlagged ? 'an' : 'no'} outage`, async (t) => {
      assert.equal(flagOutage(error), error)
      const { end, error: stored } = await endOf(t, error)
      assert.deepEqual([end, stored.type === 'outage'], ['fail', isFlagged])
    })
  }
}

for (const [name, others, type] of [
  ['only flagged errors', status(503), 'outage'],
  ['another error', new Error('bug'), 'AggregateError'],
]) {
  test(`rule 38: an AggregateError with ${name} has the type ${type}`, async (t) => {
    const handler = () => Promise.reject(new AggregateError([status(503), others].map(flagOutage)))
    assert.equal((await endOf(t, null, { handler })).error.type, type)
  })
}

/** The errors in which a provider's own SDK and the AI SDK report a response of outages.json. */
function errorsFor({ provider, status, headers, body }) {
  const text = JSON.stringify(body)
  const refusal = status === 200 ? {} : { status, headers }
  const own = {
    openai: () => errorWith({ ...refusal, ...body.error, error: body.error }),
    anthropic: () => errorWith({ ...refusal, error: body }, text),
    google: () => (status === 200 ? body : errorWith({ status }, text)),
    bedrock: () => errorWith({ name: body.name, $metadata: { httpStatusCode: status } }, body.message),
  }[provider]()
  const ofAiSdk = errorWith({ statusCode: status, responseHeaders: headers, responseBody: text }, body.error?.message)
  return status === 200 ? [own] : [own, ofAiSdk]
}

for (const vector of VECTORS) {
  test(`rule 38: outages.json: ${vector.provider}: ${vector.name}`, () => {
    const expected = vector.outage && { retry_after_ms: vector.outage.retry_after_ms, isBroken: vector.outage.is_broken }
    for (const error of errorsFor(vector)) assert.deepEqual(outageOf(flagOutage(causedBy(error))) ?? null, expected)
  })
}

test('rule 38: a call is broken if it may have reached the model', () => {
  const isBroken = (error) => outageOf(flagOutage(error))?.isBroken
  const codes = ['ECONNREFUSED', 'UND_ERR_CONNECT_TIMEOUT', 'ECONNRESET', 'UND_ERR_SOCKET', 'UND_ERR_BODY_TIMEOUT']
  assert.deepEqual(
    codes.map((code) => isBroken(causedBy({ code }))),
    [false, false, true, true, true],
  )
  assert.equal(isBroken(new DOMException('late', 'TimeoutError')), true)
  assert.equal(isBroken(flagBrokenStream(status(503))), true)
  assert.equal(isBroken(flagBrokenStream(status(400))), undefined)
  assert.equal(isBroken(new AggregateError([flagOutage(status(503)), flagBrokenStream(status(503))])), true)
})

const CLOSED = '(UND_ERR_SOCKET: the other side closed the connection)'
for (const [message, code, stored] of [
  ['terminated', 'UND_ERR_SOCKET', `terminated ${CLOSED}`],
  ['Connection error.', 'UND_ERR_SOCKET', `Connection error. ${CLOSED}`],
  ['Failed to process successful response', 'UND_ERR_SOCKET', `Failed to process successful response ${CLOSED}`],
  ['fetch failed', 'ENOTFOUND', 'fetch failed (ENOTFOUND: the host name is unknown)'],
  ['terminated', 'constructor', 'terminated'],
  ['Please try again later.', 'UND_ERR_SOCKET', 'Please try again later.'],
]) {
  test(`rule 38: "${message}" with the code ${code} is stored as "${stored}"`, async (t) => {
    const error = new TypeError(message, { cause: errorWith({ code }, 'at 10.0.0.1') })
    assert.deepEqual((await endOf(t, error, { options: { outage_ms: 0 } })).error, { type: 'TypeError', message: stored })
  })
}

test('rule 38: describeError chooses the message of an outage', async (t) => {
  const options = { outage_ms: 1, describeError: ({ message }) => ({ type: 'own', message }) }
  const { error } = await endOf(t, causedBy({ code: 'ECONNRESET' }, 'terminated'), { options })
  assert.deepEqual(error, { type: 'outage', message: 'terminated' })
})

const BEGINS = (delay_ms = 1000) => ({ end: 'fail', error: { type: 'outage', message: 'Overloaded' }, delay_ms })
const WAITS = (delay_ms) => ({ end: 'release', delay_ms })
const AS_USUAL = { end: 'fail', error: { type: 'Error', message: 'Overloaded' } }
const waited = (ms) => ({ attempts: [ended('outage', ms)] })
const asking = (headers) => ({ error: status(429, { headers }) })
const lost = (ago_ms) => ended('worker-lost', ago_ms)
const lasting = (run_ms) => ({ run_ms, options: { outage_ms: 1000 } })
const CUT = { error: causedBy({ code: 'UND_ERR_SOCKET' }) }
const WAITING = {
  'the first error begins the wait': [{}, BEGINS()],
  'the random factor is below 2': [{ random: 0.9999 }, BEGINS(2000)],
  'the delay is at least 1 s': [waited(1998), WAITS(1000)],
  'the delay is half of the time waited': [waited(2002), WAITS(1001)],
  'the delay is at most 15 s': [waited(30_002), WAITS(15_000)],
  'Retry-After extends the delay': [asking(new Headers({ 'Retry-After': '3' })), BEGINS(3000)],
  'Retry-After does not shorten it': [{ ...waited(20_000), ...asking({ 'retry-after': '3' }) }, WAITS(10_000)],
  'retry-after-ms comes first': [asking({ 'retry-after': '3', 'retry-after-ms': '1500' }), BEGINS(1500)],
  'Retry-After counts up to a minute': [asking({ 'retry-after': '61' }), BEGINS(60_000)],
  'Retry-After can be a date': [asking({ 'retry-after': 'Fri, 01 Jan 2100 00:00:00 GMT' }), BEGINS(60_000)],
  'an invalid Retry-After is ignored': [asking({ 'retry-after': 'soon', 'retry-after-ms': '-1' }), BEGINS()],
  'the wait lasts for outage_ms': [waited(OUTAGE_MS - 1), WAITS(15_000)],
  'the wait ends after outage_ms': [waited(OUTAGE_MS), AS_USUAL],
  'a wait does not begin again': [{ attempts: [ended('outage', OUTAGE_MS), lost(1)], max_attempts: 9 }, AS_USUAL],
  'a lost worker does not end the wait': [{ attempts: [ended('outage', 8000), lost(1)] }, WAITS(4000)],
  'a wait can begin in a later attempt': [{ attempts: [lost(1)] }, BEGINS()],
  'the last attempt waits since the previous one': [{ attempts: [lost(9000), lost(6000)] }, WAITS(3000)],
  'an outage before a retry does not count': [{ attempts: [ended('outage', 9e9), lost(1)], attempt: 2 }, BEGINS()],
  'a task whose row cannot be read is not waiting': [{ attempts: problem(500, 'internal'), attempt: 2 }, BEGINS()],
  'a single attempt does not wait': [{ max_attempts: 1 }, AS_USUAL],
  'another error ends the wait': [{ ...waited(1), error: status(400) }, AS_USUAL],
  'Fail can forbid the wait': [
    { ...waited(1), error: new Fail('no', { retry: false, cause: status(503) }) },
    { end: 'fail', error: { type: 'Fail', message: 'no' }, retry: false },
  ],
  'with an outage_ms of 0, the task is not read, and fails': [{ ...waited(1), options: { outage_ms: 0 } }, AS_USUAL],
  'after a broken stream, the delay is the time waited': [{ ...waited(100_000), ...CUT }, WAITS(100_000)],
  'that delay is spread too': [{ ...waited(100_000), ...CUT, random: 0.5 }, WAITS(150_000)],
  'that delay ends with the wait': [{ ...waited(600_000), ...CUT }, WAITS(300_000)],
  'that delay is at least the usual one': [{ ...waited(OUTAGE_MS - 1), ...CUT }, WAITS(15_000)],
  'a run below half of outage_ms continues the wait': [{ ...waited(1), ...lasting(499) }, WAITS(1000)],
  'a longer run begins a new wait': [{ ...waited(5000), ...lasting(500) }, BEGINS()],
  'a longer run in the last attempt does not': [{ ...waited(5000), ...lasting(500), max_attempts: 2 }, AS_USUAL],
  'the newest wait counts': [{ attempts: [ended('outage', OUTAGE_MS), ended('outage', 4000)] }, WAITS(2000)],
}
for (const [name, [{ error = status(529), ...given }, expected]] of Object.entries(WAITING)) {
  test(`rule 39: ${name}`, async (t) => assert.deepEqual(await endOf(t, error, given), { epoch: 7, ...expected }))
}

test('rule 39: an error that is not flagged does not wait', async (t) => {
  const handler = () => Promise.reject(status(529))
  assert.deepEqual(await endOf(t, null, { handler }), { epoch: 7, ...AS_USUAL })
})

test('rule 39: a waiting step stores no failure, and the handler cannot catch it', async (t) => {
  const work = () => Promise.reject(flagOutage(status(529)))
  const handler = (task) => Promise.all([task.step('a', work), task.step('b', work)]).catch(() => 'fallback')
  const attempts = [ended('outage', 1), lost(1)]
  assert.deepEqual(await endOf(t, null, { handler, attempts }), { epoch: 7, ...WAITS(1000) })
})

for (const [name, stepsOf, expected] of [
  [
    'a stored step begins a new wait',
    (task, work) => task.step('a', () => 1).then(() => task.step('b', work)),
    BEGINS(),
  ],
  [
    'a step with retry options does not wait',
    (task, work) => task.step('a', work, { backoff_ms: 5 }),
    { ...AS_USUAL, delay_ms: 5 },
  ],
]) {
  test(`rule 39: ${name}`, async (t) => {
    const handler = (task) => stepsOf(task, () => Promise.reject(flagOutage(status(529))))
    const { fake, poll } = await start(t, { handler }, { random: 0 })
    await poll([task({ attempt: 2, started_at: new Date(STARTED).toISOString(), created_at: '2027-01-01T00:00:00Z' })])
    await fake.answer(READ, { status: 200, json: waited(8000) })
    await fake.answer(/^POST transactions/, { status: 200, json: { results: [{ body: { seq: 1 } }] } })
    for (let i = 0; i < 3; i++) await fake.tick()
    const { line, body } = await fake.take(OF_A_TASK)
    assert.deepEqual({ end: line.split('/').at(-1), ...body }, { epoch: 7, ...expected })
  })
}

test('rule 39: a task that is cancelled during its read is released, and frees its slot', async (t) => {
  const { fake, poll, runs } = await start(t)
  await poll([task({ attempt: 2 })])
  const read = await fake.take(READ)
  await poll([], { t: 'cancelled' })
  await fake.answer(/^POST tasks\/t\/release$/)
  await poll([row('next')])
  assert.deepEqual([read.signal.aborted, runs.map(({ task }) => task.id), fake.errors], [true, ['next'], []])
})

for (const [name, handle] of [
  ['returns', () => 'sorry'],
  ['throws', () => Promise.reject(new Fail('drained', { retry: false }))],
]) {
  test(`an integration can release the task of a closing worker whose handler ${name}`, async (t) => {
    const { fake, worker, poll, runs } = await start(t, { grace_ms: 10_000 })
    await poll([task()])
    const [{ task: running, finish }] = runs
    void worker.close()
    await fake.tick(999)
    assert.equal(isLeaving(running), false)
    await fake.tick(1)
    assert.equal(isLeaving(running), true)
    running.effects.items.put('discarded', 1)
    releaseAtEnd(running)
    finish(handle())
    const { line, body } = await fake.take(OF_A_TASK)
    assert.deepEqual([line, body, fake.errors], ['POST tasks/t/release', { epoch: 7 }, []])
  })
}

/** A worker without onError. `printed()` returns what it has written to standard error. */
async function startPrinting(t, handler) {
  const { mock } = t.mock.method(console, 'error', () => {})
  const started = await start(t, { handler, concurrency: 64 }, { onError: undefined })
  return { ...started, printed: () => mock.calls.map((call) => call.arguments.join(' ')) }
}

const SECRET = '\x1b[2Jsecret\n    at secret'
const HEAD = 'holdfast-client: attempt 1 of task t (agent a) failed, see "holdfast task get t": '
function throwFrom(depth, make) {
  if (depth === 0) throw make()
  return throwFrom(depth - 1, make) + 1
}

test('rule 14: a failure is printed with its causes and five frames, but without messages', async (t) => {
  class BadRequestError extends Error {}
  const cause = Object.assign(new BadRequestError(SECRET), { status: 400, code: 'bad_input', cause: { code: SECRET } })
  const { poll, printed } = await startPrinting(t, () => throwFrom(6, () => new TypeError(SECRET, { cause })))
  await poll([task()])
  const [head, ...frames] = printed()[0].split('\n')
  assert.equal(head, `${HEAD}TypeError, caused by BadRequestError 400 bad_input, caused by Object`)
  assert.equal(frames.length, 5)
  for (const frame of frames) assert.match(frame, /^ {4}at .*outages\.test\.js:\d+:\d+\)?$/)
})

const withLaterMessage = (error, message) => error.stack && Object.assign(error, { message })
for (const [name, error, summary] of [
  ['an error whose message was removed', withLaterMessage(new Error(SECRET), ''), 'Error'],
  ['a string', SECRET, 'a value of the type string'],
]) {
  test(`rule 14: ${name} is printed without its text`, async (t) => {
    const { poll, printed } = await startPrinting(t, () => Promise.reject(error))
    await poll([task()])
    assert.deepEqual(printed(), [HEAD + summary])
  })
}

test('rule 14: a step that fails for good is printed once', async (t) => {
  const work = () => Promise.reject(status(401))
  const { fake, poll, printed } = await startPrinting(t, (task) => task.step('a', work))
  await poll([task({ max_attempts: 1 })])
  await fake.tick()
  await fake.take(OF_A_TASK)
  assert.deepEqual(
    printed().map((text) => text.split('\n')[0]),
    [`${HEAD}Error 401`],
  )
})

for (const [refusal, heads] of [
  [problem(413, 'too-large'), [`${HEAD}HoldfastError 413`]],
  [problem(409, 'fenced', { reason: 'taken-over' }), []],
]) {
  test(`rule 14: a result that gets ${refusal.json.type} is printed ${heads.length} times`, async (t) => {
    const { fake, poll, printed } = await startPrinting(t, () => 'x'.repeat(5000))
    await poll([task()])
    await fake.answer(/complete$/, refusal)
    assert.deepEqual(
      printed().map((text) => text.split('\n')[0]),
      heads,
    )
  })
}

test('rule 14: at most 20 failures are printed in a minute', async (t) => {
  const { fake, poll, printed } = await startPrinting(t, () => Promise.reject(new Error('bug')))
  await poll(Array.from({ length: 21 }, (_, i) => task({ id: `t${i}` })))
  assert.equal(printed().length, 20)
  for (const [id, step_ms, count] of [
    ['early', 59_999, 20],
    ['late', 1, 21],
  ]) {
    for (let left_ms = step_ms; left_ms > 0; left_ms -= 1000)
      await fake.tick(Math.min(left_ms, 1000)).then(() => poll())
    await poll([task({ id })])
    assert.equal(printed().length, count)
  }
})

test('rule 14: with onError, nothing is printed', async (t) => {
  const { mock } = t.mock.method(console, 'error', () => {})
  const error = new Error('bug')
  const { fake, poll } = await start(t, { handler: () => Promise.reject(error) })
  await poll([task()])
  assert.deepEqual([fake.errors, mock.calls], [[error], []])
})
