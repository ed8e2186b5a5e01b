// Rules 40 and 41 with what conformance.json cannot express: workers, locks, and real sockets.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import dns from 'node:dns'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { promisify } from 'node:util'

import { Holdfast } from 'holdfast-client'

import { KEEP_IDLE, PATIENCE_MS, stopServer, takePort, until } from './lib/cluster.js'
import { POLL, start } from './lib/fake-worker.js'
import { Fake, problem, watch } from './lib/fake.js'

const NAMED = { 'holdfast-request-id': '0a1b2c3d0000000000000001' }
const QUESTION = /^GET silence\/0a1b2c3d$/
const silentFor = (silent_ms) => ({ status: 200, json: { silent_ms } })
const range = (length) => Array.from({ length }, (_, i) => i)

test('rule 40: one question abandons all calls and polls at its endpoint, and passes no hook', async (t) => {
  const [tokens, hooked] = [[], []]
  const { fake } = await start(t, undefined, {
    token: () => `t${tokens.push(1)}`,
    aroundRequest: ({ path }, send) => hooked.push(path) && send(),
  })
  const { headers } = await fake.answer(POLL, { status: 200, headers: NAMED, json: { tasks: [], stop: {} } })
  for (const i of range(300)) watch(fake.hf.items.put(`k${i}`, i))
  await fake.tick(200)
  const stalled = fake.requests.filter(({ node }) => node === 0)
  const asked = [tokens.length, hooked.length]
  const question = await fake.take(QUESTION)
  assert.deepEqual([stalled.length, question.headers.authorization], [257, headers.authorization])
  assert.deepEqual([asked, fake.errors], [[259, 303], []])

  fake.requests.length = 0
  question.answer(silentFor(301))
  await fake.tick()
  assert(stalled.every(({ signal }) => signal.aborted))
  // The calls keep their places, so the 44 in the queue still wait.
  assert.deepEqual([fake.requests.length, new Set(fake.requests.map(({ node }) => node))], [257, new Set([1])])
})

test("rule 40: a lock's renewal does not wait for its own patience", async (t) => {
  const fake = new Fake(t)
  watch(fake.hf.lock('l', { ttl_ms: 30_000 }, () => new Promise(() => {})))
  await fake.answer(/^PUT items\/l/, { status: 201, headers: NAMED, json: { revision: 8 } })
  await fake.tick(10_200)
  await fake.take(/^POST items\/l\?touch/)
  await fake.answer(QUESTION, silentFor(301))
  const { at_ms, node } = await fake.take(/^POST items\/l\?touch/)
  assert.deepEqual([at_ms, node], [10_200, 1])
})

test('rule 40: nodes that often seem silent get no more writes from a patient client', async (t) => {
  const fake = new Fake(t)
  const sent = { writes: 0, questions: 0 }
  let free_at = 0
  fake.onRequest = ({ at_ms, line, answer }) => {
    if (QUESTION.test(line)) return ++sent.questions && answer({ ...silentFor(at_ms < 1000 ? 0 : 500), wait_ms: 500 })
    sent.writes++
    free_at = Math.max(free_at, at_ms) + 1000 / 60
    answer({ status: 200, headers: NAMED, json: { revision: 1 }, wait_ms: free_at - at_ms })
  }
  const calls = Promise.all(range(1200).map((i) => fake.hf.items.put(`k${i}`, i, { deadline_ms: 60_000 })))
  await fake.tick(60_000)
  await calls
  assert(sent.writes === 1200 && sent.questions > 2 && sent.questions < 20, JSON.stringify(sent))
})

test('rule 40: the pause after failed questions ends at 60 s, and a new token is asked with', async (t) => {
  let token = 'old'
  const fake = new Fake(t, { token: () => token })
  const questions = []
  const beats = range(40).flatMap(() => [{ wait_ms: 10_000 }, ':\n'])
  const stream = { status: 200, headers: { ...NAMED, 'content-type': 'text/event-stream' }, pieces: beats }
  fake.onRequest = ({ at_ms, line, headers, answer }) => {
    if (!QUESTION.test(line)) return answer(line.includes('events') ? stream : { status: 200, json: {} })
    questions.push([at_ms, headers.authorization])
    answer(questions.length === 11 ? problem(401, 'unauthenticated') : 'refuse')
  }
  const stopping = new AbortController()
  watch(Array.fromAsync(fake.hf.sessions.follow('s', { signal: stopping.signal })))
  await fake.tick(300_000)
  const pauses = questions.slice(1).map(([at_ms], i) => at_ms - questions[i][0])
  assert.deepEqual(pauses, [200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000])
  token = 'new'
  await fake.hf.request('GET', 'stats')
  await fake.tick()
  assert.deepEqual(questions.slice(11), [[300_000, 'Bearer new']])
  stopping.abort()
})

async function serve(t, listener, port = 0, host = '127.0.0.1') {
  const asNode = (request, response) => listener(request, response.setHeader('holdfast-revision', '0'))
  const server = createServer(KEEP_IDLE, asNode).listen(port, host)
  t.after(() => stopServer(server))
  await once(server, 'listening')
  return server
}

const urlOf = (server) => `http://127.0.0.1:${server.address().port}`

function connect(endpoints, options) {
  const { random } = Math
  Math.random = () => 0
  const hf = new Holdfast({ endpoints, deadline_ms: PATIENCE_MS, ...options })
  Math.random = random
  return hf
}

test('rule 40: an open question keeps no process alive', async (t) => {
  let questions = 0
  const witness = await serve(t, (_, response) => ++questions && response.flushHeaders())
  const node = await serve(t, async ({ url }, response) => {
    if (url.includes('tasks/')) await until(() => questions > 0)
    response.writeHead(200, { ...NAMED, 'content-type': 'application/json' }).end('{"id":"t","status":"succeeded"}')
  })
  const program = `
    import { Holdfast } from 'holdfast-client'
    Math.random = () => 0
    const hf = new Holdfast({ endpoints: ['${urlOf(node)}', '${urlOf(witness)}'] })
    await hf.request('GET', 'stats')
    console.log((await hf.tasks.wait('t')).status)
    setTimeout(() => console.log('still alive'), 20_000).unref()`
  const options = { cwd: new URL('..', import.meta.url) }
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], options)
  assert.equal(stdout, 'succeeded\n')
})

test('rule 40: a body without a length is not returned when it is abandoned, and fetch() asks nothing', async (t) => {
  const asked = []
  const head = `HTTP/1.1 200 OK\r\nHoldfast-Revision: 1\r\nHoldfast-Request-Id: ${NAMED['holdfast-request-id']}\r\n\r\n`
  const node = await serve(t, ({ socket }) => socket.write(`${head}half`))
  const other = await serve(t, ({ url }, response) => {
    asked.push(url.split('/').at(-1))
    response.end(url.includes('silence') ? '{"silent_ms":60000}' : 'whole')
  })
  const read = async (options) => (await connect([node, other].map(urlOf), options).request('GET', 'stats')).body
  assert.deepEqual([await read(), asked.splice(0)], ['whole', ['0a1b2c3d', 'stats']])
  assert.deepEqual([await read({ fetch }), asked], ['whole', ['stats']])
})

/** Three nodes behind one name, whose resolver rotates the addresses. Each responds with its status in `statuses`. */
async function behindName(t) {
  const port = await takePort()
  const addresses = ['127.0.0.1', '127.0.0.2', '127.0.0.3']
  const named = { statuses: [201, 201, 201], seen: [], connections: [0, 0, 0] }
  named.servers = await Promise.all(
    addresses.map(async (address, i) => {
      const respond = ({ method }, response) => {
        named.seen.push(i)
        response.writeHead(method === 'DELETE' ? 204 : named.statuses[i], { 'content-type': 'application/json' })
        response.end(method === 'DELETE' ? '' : '{"revision":1}')
        named.onResponse?.()
      }
      return (await serve(t, respond, port, address)).on('connection', () => named.connections[i]++)
    }),
  )
  t.mock.method(dns, 'lookup', (_host, _options, done) => {
    const rows = addresses.map((address) => ({ address, family: 4 }))
    if (named.isRotating) addresses.unshift(addresses.pop())
    setImmediate(done, null, rows)
  })
  named.hf = connect(`http://holdfast.test:${port}`)
  named.put = async () => {
    await named.hf.items.put('k', 1)
    return named.seen.splice(0)
  }
  return named
}

test('rule 41: the addresses of a name are tried in the order of their failures', async (t) => {
  const named = await behindName(t)
  await Promise.all(range(5).map(named.put)) // These connections stay idle.
  named.statuses = [503, 201, 201]
  assert.deepEqual(await named.put(), [0, 1])
  named.isRotating = true
  named.statuses = [201, 503, 503]
  assert.deepEqual(await named.put(), [1, 2, 0])
  named.statuses = [503, 201, 201]
  assert.deepEqual(await named.put(), [0, 1])
  stopServer(named.servers[1])
  assert.deepEqual(await named.put(), [2])
})

test("rule 41: a 429 is no failure of an address, and a call's failure closes no connection of a lock", async (t) => {
  const named = await behindName(t)
  await named.hf.lock('l', { ttl_ms: 3 * PATIENCE_MS }, async () => {
    named.seen.length = 0
    named.statuses = [429, 201, 201]
    named.onResponse = () => (named.statuses = [201, 201, 201])
    assert.deepEqual(await named.put(), [0, 0])
    named.statuses = [503, 201, 201]
    assert.deepEqual(await named.put(), [0, 1])
  })
  assert.deepEqual({ seen: named.seen, connections: named.connections }, { seen: [0], connections: [2, 1, 0] })
})
