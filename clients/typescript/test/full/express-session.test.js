// The store for express-session, in a real application.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { promisify } from 'node:util'

import express from 'express'
import session from 'express-session'
import { InvalidArgument, NotFound } from 'holdfast-client'
import { HoldfastStore } from 'holdfast-client/express-session'

import { Cluster, KEEP_IDLE, rounds, stopServer, takePort, until } from '../lib/cluster.js'
import { ODD_NAMES, emptyClient, erase, gate, recordInto } from '../lib/integrations.js'
import { startPage } from '../lib/page.js'

const HOUR_MS = 3_600_000
const cluster = await Cluster.start()

/** Keeps its cookie, and returns the text of each response. */
function browserFor(port) {
  const browser = async (path, method = 'GET') => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method,
      headers: { cookie: browser.cookie ?? '' },
    })
    browser.setCookie = response.headers.get('set-cookie')
    browser.cookie = browser.setCookie?.split(';')[0] ?? browser.cookie
    browser.status = response.status
    return response.text()
  }
  return browser
}

async function start(t, { hf, options, ...settings } = {}) {
  hf ??= await emptyClient(cluster)
  const store = new HoldfastStore(hf, { userIdOf: (session) => session.user, ...options })
  const slow = { arrived: gate(), goesOn: gate() }
  const app = express().set('env', 'test')
  app.use(session({ store, secret: 'test', resave: false, saveUninitialized: false, ...settings }))
  app.get('/login/:user', (req, res) => res.send((req.session.user = req.params.user)))
  app.get('/me', (req, res) => res.send(req.session.user ?? 'nobody'))
  app.get('/count', (req, res) => res.send(String((req.session.count = (req.session.count ?? 0) + 1))))
  app.get('/lifetime/:ms', (req, res) => {
    req.session.cookie.maxAge = Number(req.params.ms)
    res.send('changed')
  })
  app.get('/logout', (req, res) => req.session.destroy(() => res.send('bye')))
  app.get('/slow', async (req, res) => {
    if ('reload' in req.query) await promisify((done) => req.session.reload(done))()
    if ('save' in req.query) await promisify((done) => req.session.save(done))()
    slow.arrived.open(req.sessionID)
    await slow.goesOn
    if ('change' in req.query) req.session.changed = true
    res.send('done')
  })
  const server = createServer(KEEP_IDLE, app).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => stopServer(server))
  const call = (method, ...values) => promisify(store[method]).apply(store, values)
  const rows = () => hf.items.list({ values: true }).toArray()
  return { hf, store, call, rows, slow, newBrowser: () => browserFor(server.address().port) }
}

test('the code of the page logs in and out', async (t) => {
  const port = await takePort()
  const server = startPage('express-session', cluster, { env: { PORT: port, SECRET: 'test' } })
  t.after(() => server.kill())
  const browser = browserFor(port)
  await until(() => browser('/me').catch((error) => assert.equal(server.exitCode, null, error)))
  assert.equal(await browser('/login/ada', 'POST'), 'welcome')
  assert.equal(await browser('/me'), 'ada')
  assert.equal(await browser('/logout', 'POST'), 'bye')
  assert.equal(await browser('/me'), 'nobody')
})

test('a guest signs in with the same session, also through a copy of it', async (t) => {
  const { newBrowser, rows, call } = await start(t)
  const browser = newBrowser()
  for (const user of ['guest', 'ada']) await browser(`/login/${user}`)
  const [{ user_id, value }] = await rows()
  await call('set', value.id, { ...value.session, user: 'bob' })
  assert.deepEqual([user_id, (await rows())[0].user_id, await browser('/me')], ['ada', 'bob', 'bob'])
})

test('a session without an end is kept for a day after its last use', async (t) => {
  const { newBrowser, rows, call } = await start(t)
  const browser = newBrowser()
  assert.equal(await browser('/me'), 'nobody')
  assert.deepEqual(await rows(), [])
  await browser('/login/ada')
  assert.equal(await browser('/me'), 'ada')
  const [{ key, ttl_ms, user_id, value }] = await rows()
  assert.deepEqual([key, ttl_ms, user_id], [`web/${value.id}`, 24 * HOUR_MS, 'ada'])
  const cookie = { originalMaxAge: null, expires: null, httpOnly: true, path: '/' }
  assert.deepEqual(await call('get', value.id), { cookie, user: 'ada' })
})

for (const [lifetime, settings, skipped_ms] of [
  ['an hour', { cookie: { maxAge: HOUR_MS } }, 36_000],
  ['a week', { cookie: { maxAge: 168 * HOUR_MS } }, 60_000],
  ['an hour without an end', { options: { ttl_ms: HOUR_MS } }, 36_000],
]) {
  test(`a session of ${lifetime} is renewed after ${skipped_ms} ms, without an idempotency key`, async (t) => {
    const requests = []
    const hf = await emptyClient(cluster, recordInto(requests))
    const { newBrowser, rows } = await start(t, { hf, rolling: true, ...settings })
    const browser = newBrowser()
    await browser('/login/ada')
    const [first] = await rows()
    const clock = t.mock.method(Date, 'now')
    const methodsAfter = async (elapsed_ms) => {
      clock.mock.mockImplementation(() => Date.parse(first.expires_at) - first.ttl_ms + elapsed_ms)
      requests.length = 0
      assert.equal(await browser('/me'), 'ada')
      return requests.map(({ method }) => method)
    }

    for (const elapsed_ms of [0, skipped_ms / 2, skipped_ms - 1000])
      assert.deepEqual(await methodsAfter(elapsed_ms), ['GET'])
    assert.deepEqual(await methodsAfter(skipped_ms + 1000), ['GET', 'PATCH'])
    assert.ok(requests.every(({ headers }) => !('idempotency-key' in headers)))
    const [second] = await rows()
    assert.ok(second.revision > first.revision && second.expires_at >= first.expires_at)
    assert.ok(Math.abs(second.ttl_ms - first.ttl_ms) < 1000)
    assert.equal(second.user_id, 'ada')
    if (settings.cookie) assert.ok(second.value.session.cookie.expires > first.value.session.cookie.expires)
  })
}

for (const lifetime_ms of [720 * HOUR_MS, HOUR_MS / 2]) {
  for (const query of ['', 'save']) {
    test(`a slow request (${query || 'no change'}) keeps a new lifetime of ${lifetime_ms} ms`, async (t) => {
      const { newBrowser, rows, slow } = await start(t, { rolling: true, cookie: { maxAge: HOUR_MS } })
      const browser = newBrowser()
      await browser('/login/ada')
      const request = browser(`/slow?${query}`)
      await slow.arrived
      await browser(`/lifetime/${lifetime_ms}`)
      const [changed] = await rows()
      assert.ok(changed.ttl_ms <= lifetime_ms && changed.ttl_ms > 0.9 * lifetime_ms)
      // The request is now late enough to renew the session. The clock ticks between any two readings.
      let now = Date.now() + 120_000
      t.mock.method(Date, 'now', () => now++)
      slow.goesOn.open()
      assert.equal(await request, 'done')
      assert.deepEqual(await rows(), [changed])
    })
  }
}

test("a change to a cookie's attribute is stored at once", async (t) => {
  const { store, call } = await start(t)
  await call('set', 's', { cookie: new session.Cookie({ maxAge: HOUR_MS }) })
  const loaded = store.createSession({ sessionID: 's' }, await call('get', 's'))
  loaded.cookie.sameSite = 'strict'
  await call('touch', 's', loaded)
  assert.equal((await call('get', 's')).cookie.sameSite, 'strict')
})

test('a session expires with its cookie, or after ttl_ms', async (t) => {
  for (const settings of [{ cookie: { maxAge: 300 } }, { options: { ttl_ms: 300 } }]) {
    const { hf, newBrowser, rows } = await start(t, settings)
    const browser = newBrowser()
    await browser('/login/ada')
    assert.ok(browser.cookie)
    await until(async () => (await rows()).length === 0)
    assert.equal(await browser('/me'), 'nobody')
    await until(async () => (await hf.request('GET', 'stats')).body.items === 0)
  }
})

test('a cookie that has ended deletes the session, and one that ends in centuries is accepted', async (t) => {
  const { call, rows } = await start(t)
  for (const method of ['set', 'touch']) {
    await call('set', 's', { cookie: { expires: new Date(Date.now() + 2e12) } })
    assert.equal((await rows())[0].ttl_ms, 1e12)
    await call(method, 's', { cookie: { expires: new Date(0).toISOString() } })
    assert.equal(await call('get', 's'), null)
  }
})

for (const query of ['', 'change', 'change&reload', 'change&save']) {
  test(`a slow request (${query || 'no change'}) does not undo a logout`, async (t) => {
    const { newBrowser, rows, slow } = await start(t)
    const browser = newBrowser()
    await browser('/login/ada')
    const request = browser(`/slow?${query}`)
    await slow.arrived
    await browser('/logout')
    const late = Date.now() + 120_000 // Late enough to renew the session.
    t.mock.method(Date, 'now', () => late)
    slow.goesOn.open()
    assert.equal(await request, 'done')
    assert.deepEqual(await rows(), [])
    assert.equal(await browser('/me'), 'nobody')
  })
}

test('a new session that was saved and destroyed is not saved again', async (t) => {
  const { newBrowser, rows, slow, call } = await start(t)
  const request = newBrowser()('/slow?save&change')
  await call('destroy', await slow.arrived)
  slow.goesOn.open()
  await request
  assert.deepEqual(await rows(), [])
})

test('a slow request without a change keeps the change of another', async (t) => {
  const { newBrowser, slow } = await start(t)
  const browser = newBrowser()
  await browser('/count')
  const request = browser('/slow')
  await slow.arrived
  await browser('/count')
  const late = Date.now() + 120_000
  t.mock.method(Date, 'now', () => late)
  slow.goesOn.open()
  await request
  assert.equal(await browser('/count'), '3')
})

test('any string is a session id', async (t) => {
  const ids = ODD_NAMES.filter((id) => id !== '' && !/\p{Cs}/u.test(id)) // These cannot be in a cookie.
  const unused = [...ids]
  const { newBrowser, call } = await start(t, { genid: () => unused.shift() })
  const browsers = ids.map(newBrowser)
  for (const [i, browser] of browsers.entries()) await browser(`/login/user${i}`)
  for (const [i, browser] of browsers.entries()) assert.equal(await browser('/me'), `user${i}`)

  const all = [...ODD_NAMES, '__proto__']
  for (const id of all) await call('set', id, { cookie: {}, name: id })
  const found = Object.entries(await call('all')).map(([id, { name }]) => [id, name])
  assert.deepEqual(new Map(found), new Map(all.map((id) => [id, id])))
})

test('all, length and clear go beyond one page, and keep to the prefix', async (t) => {
  const { hf, call, rows } = await start(t, { options: { prefix: 'shop/web/' } })
  await hf.items.put('shop/website', 1)
  for (let i = 0; i < 1001; i += 91) {
    await Promise.all(Array.from({ length: 91 }, (_, k) => call('set', `s${i + k}`, { cookie: {}, n: i + k })))
  }
  assert.equal(await call('length'), 1001)
  const all = await call('all')
  assert.deepEqual([Object.keys(all).length, all.s1000.n], [1001, 1000])
  assert.equal((await call('load', 's7')).n, 7)
  await call('clear')
  assert.equal(await call('length'), 0)
  assert.equal((await rows())[0].key, 'shop/website')
  await call('destroy', 's7')
  await call('touch', 's7', { cookie: {} })
  assert.equal(await call('get', 's7'), null)
})

test('a touch keeps nulls in the data, and removes what the cookie has lost', async (t) => {
  const { call } = await start(t)
  await call('set', 's', { cookie: new session.Cookie({ maxAge: HOUR_MS, domain: 'a.test' }), cart: { coupon: null } })
  await call('touch', 's', { cookie: new session.Cookie() })
  const cookie = { originalMaxAge: null, expires: null, httpOnly: true, path: '/' }
  assert.deepEqual(await call('get', 's'), { cookie, cart: { coupon: null } })
})

test("values that JSON lacks are stored as in express-session's own store", async (t) => {
  const { call } = await start(t)
  const odd = [
    NaN,
    -Infinity,
    new Set([1]),
    new Map(),
    Uint8Array.of(1),
    new Date(NaN),
    undefined,
    '\ud83d',
    '\0',
    1e300,
  ]
  const data = { cookie: new session.Cookie(), user: 'ada', views: NaN, odd }
  const own = new session.MemoryStore()
  own.set('s', data)
  await call('set', 's', data)
  await call('touch', 's', data)
  assert.deepEqual(await call('get', 's'), await promisify(own.get).call(own, 's'))
})

test('erasing a user ends the sessions of that user', async (t) => {
  const { hf, newBrowser, call } = await start(t)
  const users = ['auth0|1', 'auth0|1', 'bob']
  const browsers = users.map(newBrowser)
  for (const [i, browser] of browsers.entries()) await browser(`/login/${encodeURIComponent(users[i])}`)
  await browsers[0]('/me')
  await call('set', 's', { cookie: {}, user: 7 })
  await erase(hf, 'auth0|1')
  await erase(hf, '7')
  assert.deepEqual(await Promise.all(browsers.map((browser) => browser('/me'))), ['nobody', 'nobody', 'bob'])
  assert.equal(await call('length'), 1)
})

test('bad arguments are refused with their names', async (t) => {
  const { hf, call } = await start(t)
  assert.throws(() => new HoldfastStore({ client: hf }), { argument: 'hf' })
  for (const options of [{ prefix: 'web' }, { prefix: `${'p'.repeat(256)}/` }, { ttl_ms: 0 }, { ttl: 5 }]) {
    assert.throws(() => new HoldfastStore(hf, options), InvalidArgument)
  }
  assert.ok(new HoldfastStore(hf, { prefix: `${'p'.repeat(255)}/` }))
  await assert.rejects(call('set', 's', 'text'), { argument: 'session' })
  await assert.rejects(call('set', 's', { cookie: {}, user: {} }), /userIdOf/)
  await assert.rejects(call('get', 7), { argument: 'sid' })
})

test('an error of the cluster is a 500 for the browser, and goes to onError without a callback', async (t) => {
  const reported = gate()
  const working = await start(t)
  const broken = await start(t, { hf: cluster.client({ namespace: 'missing', onError: reported.open }) })
  const [first, second] = [working.newBrowser(), broken.newBrowser()]
  await first('/login/ada')
  second.cookie = first.cookie
  await second('/me')
  assert.equal(second.status, 500)
  broken.store.destroy('s')
  assert.ok((await reported).cause instanceof NotFound)
})

test('no change of a session is lost while the leader is killed', async (t) => {
  const { newBrowser } = await start(t, { rolling: true, cookie: { maxAge: HOUR_MS } })
  const browse = async (kills, user) => {
    const browser = newBrowser()
    await browser(`/login/${user}`)
    for (let count = 1; kills() < rounds(2, 10); count++) {
      assert.equal(await browser('/count'), String(count))
      assert.equal(await browser('/me'), user)
    }
    await browser('/logout')
    assert.equal(await browser('/me'), 'nobody')
  }
  await cluster.whileKillingLeaders(1500, (kills) => Promise.all(['ada', 'bob'].map((user) => browse(kills, user))))
})
