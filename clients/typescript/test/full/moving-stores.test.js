// The programs for memories and web sessions in docs/moving.md, with a real PostgresStore and a real Redis.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'

import { PostgresStore } from '@langchain/langgraph-checkpoint-postgres/store'
import { RedisStore } from 'connect-redis'
import express from 'express'
import session from 'express-session'
import { safeId } from 'holdfast-client'
import { HoldfastStore as SessionStore } from 'holdfast-client/express-session'
import { HoldfastStore } from 'holdfast-client/langgraph'

import { listen } from '../lib/ai-server.js'
import { Cluster } from '../lib/cluster.js'
import { emptyClient, erase } from '../lib/integrations.js'
import '../lib/langgraph.js'
import { outcomeOf, printed, startPostgres, startRedis } from '../lib/moving.js'
import { PACKAGE } from '../lib/project.js'

const cluster = await Cluster.start({ size: 1 })

const HOUR_MS = 3_600_000
const itemsOf = async (hf) =>
  (await hf.items.list({ limit: 500 }).toArray()).filter(({ key }) => !key.startsWith('copied/'))

function run(code, hf, variables) {
  const env = { ...process.env, ...variables, HOLDFAST_ENDPOINTS: cluster.endpoints, HOLDFAST_NAMESPACE: hf.namespace }
  return outcomeOf(spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd: PACKAGE, env }))
}

async function assertRefused(running, marker) {
  const { status, output } = await running
  assert.equal(status, 1)
  assert.ok(output.includes(`already copied: the item ${marker} exists`), output)
}

/** Code that kills the program when 20 calls of this object's `put` have returned. */
const killAfterPuts = (object) => `{
  const object = ${object}
  const { put } = object
  let left = 20
  object.put = async function (...given) {
    await put.apply(this, given)
    if (--left === 0) process.kill(process.pid, 'SIGKILL')
  }
}\n`

test('an interrupted and repeated copy has all memories of a PostgresStore', async (t) => {
  const { url: DATABASE_URL, stop } = await startPostgres()
  const source = PostgresStore.fromConnString(DATABASE_URL)
  t.after(() => source.stop().finally(stop))
  // One more than the default limits for namespaces and for results.
  for (let i = 0; i < 100; i++) await source.put(['users', 'ada', `${i}`], 'a/b', { text: `Grüße ${i}`, list: [null] })
  for (let i = 0; i < 11; i++) await source.put(['users', 'ada'], `${i}`, { i })
  const hf = await emptyClient(cluster)
  const program = printed('copy-memories.mjs')

  assert.equal((await run(killAfterPuts('HoldfastStore.prototype') + program, hf, { DATABASE_URL })).status, 'SIGKILL')
  const arrived = await itemsOf(hf)
  assert.equal(arrived.length, 20)
  assert.deepEqual(await run(program, hf, { DATABASE_URL }), { status: 0, output: '111 memories\n' })
  for (const { key, revision } of arrived) assert.equal((await hf.items.get(key)).revision, revision)
  const contentOf = async (store) =>
    new Map((await store.search(['users'], { limit: 500 })).map((it) => [`${it.namespace} ${it.key}`, it.value]))
  assert.deepEqual(await contentOf(new HoldfastStore(hf)), await contentOf(source))
  await erase(hf, 'ada')
  assert.deepEqual(await itemsOf(hf), [])

  await assertRefused(run(program, hf, { DATABASE_URL }), 'copied/memories')
  assert.deepEqual(await itemsOf(hf), [])
})

const siteWith = (store) =>
  express()
    .use(session({ store, secret: 'secret', rolling: true, resave: false, saveUninitialized: false }))
    .get('/me', (req, res) => res.send(req.session.user ?? 'nobody'))
    .get('/login/:user', (req, res) => {
      req.session.user = req.params.user
      if (req.params.user !== 'browser') req.session.cookie.maxAge = HOUR_MS
      res.send(req.sessionID)
    })

test('users of connect-redis stay signed in after an interrupted and repeated copy', async (t) => {
  const { redis, REDIS_URL } = await startRedis(t, cluster.directory)
  const hf = await emptyClient(cluster)
  const [source, target] = [new RedisStore({ client: redis }), new SessionStore(hf)]
  const [oldSite, newSite] = [await listen(t, siteWith(source)), await listen(t, siteWith(target))]
  const users = {}
  for (const name of ['hour', 'rolling', 'browser', 'forever']) {
    const response = await fetch(`${oldSite}/login/${name}`)
    users[name] = { cookie: response.headers.get('set-cookie').split(';')[0], key: `sess:${await response.text()}` }
  }
  // As after hours of requests, each of which has renewed only the TTL.
  const active = JSON.parse(await redis.get(users.rolling.key))
  active.cookie.expires = new Date(Date.now() - HOUR_MS)
  await redis.set(users.rolling.key, JSON.stringify(active), { expiration: 'KEEPTTL' })
  await redis.persist(users.forever.key)
  await redis.set('other', 'not a session')
  const cookie = { originalMaxAge: null, expires: null }
  for (let i = 0; i < 246; i++) await source.set(`a/b ${i}`, { cookie, user: i || undefined, cart: ['Grüße'] })

  const keys = await redis.keys('sess:*')
  const lifetimes = async () =>
    (await Promise.all(keys.map((key) => redis.pTTL(key)))).map((ms) => (ms === -1 ? 24 * HOUR_MS : ms))
  const before = await lifetimes()
  const program = printed('copy-sessions.mjs')
  const killed = await run(killAfterPuts('Object.getPrototypeOf(new Holdfast().items)') + program, hf, { REDIS_URL })
  assert.equal(killed.status, 'SIGKILL', killed.output)
  const { length } = await itemsOf(hf)
  assert.ok(length >= 20 && length < 250)
  assert.deepEqual(await run(program, hf, { REDIS_URL }), { status: 0, output: '250 sessions\n' })
  const after = await lifetimes()

  const copies = await promisify(target.all).call(target)
  const items = new Map((await itemsOf(hf)).map((item) => [item.key, item]))
  assert.equal(items.size, 250)
  for (const [i, id] of keys.map((key) => key.slice('sess:'.length)).entries()) {
    const original = await source.get(id)
    if (original.cookie.expires) {
      original.cookie.expires = copies[id].cookie.expires
      assert.ok(Date.parse(copies[id].cookie.expires) > Date.now())
    }
    assert.deepEqual(copies[id], original)
    const { ttl_ms, user_id } = items.get(`web/${safeId(id)}`)
    assert.equal(user_id, original.user?.toString() ?? null)
    assert.ok(after[i] <= ttl_ms && ttl_ms <= before[i], `${id} has ${ttl_ms} ms`)
  }
  for (const [name, { cookie }] of Object.entries(users)) {
    assert.equal(await (await fetch(`${newSite}/me`, { headers: { cookie } })).text(), name)
  }

  await promisify(target.clear).call(target)
  await assertRefused(run(program, hf, { REDIS_URL }), 'copied/sessions')
  assert.deepEqual(await itemsOf(hf), [])
  await hf.items.delete('copied/sessions')
  assert.deepEqual(await run(program, hf, { REDIS_URL }), { status: 0, output: '250 sessions\n' })
})
