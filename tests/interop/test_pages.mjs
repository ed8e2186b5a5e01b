// An application's pages use nodes from a real browser: origins, users' tokens, and streams while nodes restart.
import assert from 'node:assert/strict'
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { test } from 'node:test'

import { launchBrowser, openPage } from '../console/lib/browser.js'
import { KEEP_IDLE, rounds, startCluster, until } from '../console/lib/cluster.js'

const NS = '/v1/namespaces/default'
const ENDS_SOON_S = -40 // Nodes accept a token for a minute longer.
const MANUAL = readFileSync(new URL('../../docs/stream-libraries.md', import.meta.url), 'utf8')
const [, FOLLOW] = MANUAL.match(/```js\n(async function follow\(.*?)```/s)
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })

const originOf = (page) => new URL(page.url()).origin

/** Opens pages that each have an origin of their own, and the manual's follow(). */
async function openSites(t, count) {
  const browser = await launchBrowser('--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE 127.0.0.1')
  t.after(() => browser.close())
  const html = `<!doctype html><title>Shop</title><script>${FOLLOW}</script>`
  const open = async () => {
    const server = createServer(KEEP_IDLE, (_, response) => response.setHeader('Content-Type', 'text/html').end(html))
    await once(server.listen(0, '127.0.0.1').unref(), 'listening')
    return openPage(browser, `http://127.0.0.1:${server.address().port}`)
  }
  return Promise.all(Array.from({ length: count }, open))
}

function createIssuer(cluster, page, ...rights) {
  const keys = join(cluster.directory, 'keys')
  writeFileSync(keys, JSON.stringify(publicKey.export({ format: 'jwk' })))
  const flags = ['--issuer', 'login', '--audience', 'shop', '--keys', keys, '--origins', originOf(page)]
  cluster.cli('-e', cluster.nodes[0].url, 'issuer', 'create', 'users', ...rights, ...flags)
}

function userToken(endsInS = 600) {
  const now = Math.floor(Date.now() / 1000)
  const claims = { iss: 'login', aud: ['shop'], sub: 'ann', nbf: now + 2 * ENDS_SOON_S, exp: now + endsInS }
  const text = [{ alg: 'ES256' }, claims].map((it) => Buffer.from(JSON.stringify(it)).toString('base64url')).join('.')
  const signature = sign('sha256', Buffer.from(text), { key: privateKey, dsaEncoding: 'ieee-p1363' })
  return `${text}.${signature.toString('base64url')}`
}

/** Writes an item from the page, which requires a preflight. Returns the status and the headers that the page sees. */
function put(page, node, key, token) {
  const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${token}`, 'If-None-Match': '*' }
  return page.evaluate(
    async ([url, headers]) => {
      const response = await fetch(url, { method: 'PUT', body: '1', headers })
      return { status: response.status, ...Object.fromEntries(response.headers) }
    },
    [`${node.url}${NS}/items/${key}`, headers],
  )
}

test('a page writes only if an issuer names its origin', async (t) => {
  const [known, foreign] = await openSites(t, 2)
  const cluster = await startCluster()
  createIssuer(cluster, known, 'none')

  await assert.rejects(put(foreign, cluster.nodes[0], 'foreign', 'of-somebody-else'), /Failed to fetch/)
  const response = await put(known, cluster.nodes[0], 'known', 'of-somebody-else')
  assert.equal(response.status, 201)
  assert.ok(Number(response['holdfast-revision']) > 0)

  const other = cluster.client({ endpoints: cluster.nodes[1].url })
  assert.equal((await other.request('GET', `${NS}/items/known`)).status, 200)
  await assert.rejects(other.request('GET', `${NS}/items/foreign`), { status: 404 })
})

test("a page writes and follows as its user past a token's expiry, and a page of another origin cannot", async (t) => {
  const [known, foreign] = await openSites(t, 2)
  const cluster = await startCluster()
  const node = cluster.nodes[1]
  createIssuer(cluster, known, 'own:default', 'write:default/items/cart/{sub}/')
  const admin = cluster.client({ token: cluster.newToken('admin', 'admin') })
  await admin.request('PUT', '/v1/tokens/anonymous', { body: { rights: [] } })
  for (const url of cluster.endpoints) await until(async () => (await fetch(`${url}/v1/namespaces`)).status === 401)

  const path = `${NS}/sessions/s/events`
  const body = { events: [{ type: 't', data: 1 }], create: { user_id: 'ann' } }
  const append = async () => assert.equal((await admin.request('POST', path, { body })).status, 201)
  async function follow(page) {
    const frames = []
    const lifetimes = [ENDS_SOON_S]
    await page.exposeFunction('getToken', () => userToken(lifetimes.shift()))
    await page.exposeFunction('onFrame', (type, data) => frames.push(data ? `${type} ${data.seq}` : type))
    await page.evaluate((url) => void window.follow(url, window.getToken, window.onFrame), node.url + path)
    return async (...expected) => {
      await until(() => frames.length >= expected.length)
      assert.deepEqual(frames, expected)
    }
  }
  await append()

  await assert.rejects(put(foreign, node, 'cart/ann/foreign', userToken()), /Failed to fetch/)
  const response = await put(known, node, 'cart/ann/known', userToken())
  assert.equal(response.status, 201)
  assert.ok(response.etag)

  const [expectForeign, expectKnown] = [await follow(foreign), await follow(known)]
  await expectKnown('open', 'message 1', 'open')
  await append()
  await expectKnown('open', 'message 1', 'open', 'message 2')
  await expectForeign()
  assert.equal((await admin.request('GET', `${NS}/items/cart/ann/known`)).status, 200)
  await assert.rejects(admin.request('GET', `${NS}/items/cart/ann/foreign`), { status: 404 })
})

/** Runs in the page: records in `streams[url]` what an EventSource for each path reports. */
function listen([url, paths]) {
  window.streams ??= {}
  window.streams[url] = paths.map((path) => {
    const stream = { opened: 0, errors: 0, hasGivenUp: false, surprises: [], ids: [] }
    const source = new EventSource(url + path)
    source.onopen = () => stream.opened++
    source.onerror = () => {
      stream.errors++
      stream.hasGivenUp = source.readyState === EventSource.CLOSED
    }
    source.onmessage = (message) => stream.ids.push(Number(message.lastEventId))
    for (const type of ['rewind', 'reset']) source.addEventListener(type, () => stream.surprises.push(type))
    return stream
  })
}

test('EventSource gets everything once and in order from each node while nodes restart', async (t) => {
  const [page] = await openSites(t, 1)
  const cluster = await startCluster({ flags: ['--cors-origin', originOf(page)] })
  const { nodes } = cluster
  const created = await cluster.client().request('PUT', `${NS}/sessions/s`, { body: {} })
  assert.equal(created.status, 201)
  const paths = [`${NS}/sessions/s/events`, `${NS}/changes?prefix=sessions/s&after=${created.body.revision}`]
  for (const node of nodes) await page.evaluate(listen, [node.url, paths])

  const written = []
  async function write() {
    for (let i = 0; i < 20; i++) {
      await cluster.api('POST', paths[0], { events: [{ id: `e${written.length}`, type: 't', data: 1 }] })
      written.push(written.length + 1)
    }
  }
  /** Waits until both streams of the node meet the condition, and returns them. */
  const streamsOf = (node, condition) =>
    until(async () => {
      const streams = await page.evaluate((url) => window.streams[url], node.url)
      assert.ok(!streams.some((it) => it.hasGivenUp), `the browser gave up on ${node.name}`)
      return streams.every(condition) && streams
    })
  /** Stops the node once the page has reached it, and counts its connections from 0. */
  async function stop(node, signal) {
    await streamsOf(node, (it) => it.opened >= 1)
    await page.evaluate((url) => window.streams[url].forEach((it) => (it.opened = it.errors = 0)), node.url)
    await cluster.stopNode(node, signal)
  }

  for (let round = 0; round < rounds(3, 20); round++) {
    const leader = await cluster.leader()
    await stop(leader, round % 2 ? 'SIGTERM' : 'SIGKILL')
    await write()
    if (round % 7 === 0) await streamsOf(leader, (it) => it.errors >= 2) // The browser has tried in vain.
    await cluster.startNode(leader)
    await write()
  }

  for (const node of nodes) await streamsOf(node, (it) => it.opened >= 1)
  await Promise.all(nodes.map((node) => stop(node, 'SIGKILL')))
  const first = cluster.startNode(nodes[0])
  await streamsOf(nodes[0], (it) => it.opened >= 2) // The browser keeps returning to a node without a leader.
  await Promise.all([first, ...nodes.slice(1).map((node) => cluster.startNode(node))])
  await write()

  for (const node of nodes) {
    const [events, changes] = await streamsOf(node, (it) => it.opened >= 1 && it.ids.length >= written.length)
    assert.deepEqual([...events.surprises, ...changes.surprises], [])
    assert.deepEqual(events.ids, written)
    assert.equal(changes.ids.length, written.length)
    for (let i = 1; i < written.length; i++) assert.ok(changes.ids[i] > changes.ids[i - 1], `${changes.ids}`)
  }
})
