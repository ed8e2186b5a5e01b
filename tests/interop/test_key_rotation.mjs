// Nodes follow the key rotations of a real OpenID provider, and keep their keys while it misbehaves.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

import Provider from 'oidc-provider'

import { Cluster, KEEP_IDLE, stopServer, until } from '../../clients/typescript/test/lib/cluster.js'

const PAUSE_MS = 4000
const QUIET_MS = 60_000
const AUDIENCE = 'urn:shop'
const cluster = await Cluster.start()
const hf = cluster.client()
const cli = (...words) =>
  promisify(execFile)(join(dirname(process.env.HOLDFASTD), 'holdfast'), ['-e', cluster.endpoints.join(), ...words])

const [OLD, NEW] = ['old', 'new'].map((kid) => ({
  ...generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' }),
  kid,
}))
const NEW_PUBLIC = JSON.stringify(NEW, ['kty', 'n', 'e'])

let issuers = 0

/** A provider that is registered as an issuer. `onKeys` sees requests for keys, and returns true if it takes one. */
class Issuer {
  name = `users-${++issuers}`
  path = `/v1/issuers/${this.name}`
  fetches = 0

  static async start(t, onKeys) {
    const issuer = Object.assign(new Issuer(), { onKeys })
    const server = createServer(KEEP_IDLE, (request, response) => {
      if (request.url === '/jwks' && ++issuer.fetches && issuer.onKeys?.(response)) return
      issuer.serve(request, response)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    t.after(() => hf.request('DELETE', issuer.path).finally(() => stopServer(server)))
    issuer.url = `http://127.0.0.1:${server.address().port}`
    issuer.publish(OLD)
    const keys = `${issuer.url}/.well-known/openid-configuration`
    await cli('issuer', 'create', issuer.name, 'own:default', '--audience', AUDIENCE, '--keys', keys)
    await until(() => issuer.fetches > cluster.nodes.length)
    return issuer
  }

  /** It signs with the first key. */
  publish(...keys) {
    const client = { client_id: 'ann', client_secret: 'test', redirect_uris: [], response_types: [] }
    this.serve = new Provider(this.url, {
      jwks: { keys },
      clients: [{ ...client, grant_types: ['client_credentials'] }],
      ttl: { ClientCredentials: 600 },
      features: {
        devInteractions: { enabled: false },
        clientCredentials: { enabled: true },
        resourceIndicators: { getResourceServerInfo: () => ({ scope: '', accessTokenFormat: 'jwt' }) },
      },
    }).callback()
  }

  async token() {
    const body = new URLSearchParams({ grant_type: 'client_credentials', resource: AUDIENCE })
    const headers = { authorization: `Basic ${btoa('ann:test')}` }
    return (await (await fetch(`${this.url}/token`, { method: 'POST', headers, body })).json()).access_token
  }

  stored = async () => (await hf.request('GET', this.path)).body
}

async function accepts(token, node = 0) {
  const headers = { authorization: `Bearer ${token}` }
  const response = await fetch(`${cluster.endpoints[node]}/v1/whoami`, { headers })
  return (await response.text()).includes('"ann"') && response.ok
}

const allAccept = async (token) => (await Promise.all([0, 1, 2].map((node) => accepts(token, node)))).every(Boolean)

const withHeader = (token, header) =>
  token.replace(/^[^.]+/, Buffer.from(JSON.stringify({ alg: 'RS256', ...header })).toString('base64url'))

const logOf = (issuer) =>
  readFileSync(`${cluster.nodes[0].directory}.log`, 'utf8')
    .split('\n')
    .find((line) => line.includes(`refresh the keys of issuer ${issuer.name},`))

async function failingIssuers() {
  const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
  return Number(/^holdfast_issuer_keys_failing (\d+)/m.exec(metrics)[1])
}

/** Runs `send(i)` with 16 clients while the condition holds. */
async function load(continues, send) {
  let sent = 0
  const client = async () => {
    while (continues(sent)) await send(sent++)
  }
  await Promise.all(Array.from({ length: 16 }, client))
}

for (const wait_ms of [0, PAUSE_MS]) {
  test(`a key that appears ${wait_ms} ms after a fetch is accepted, and the old one all along`, async (t) => {
    const issuer = await Issuer.start(t)
    const old = await issuer.token()
    let isOver = false
    const rotate = async () => {
      await sleep(wait_ms)
      issuer.publish(NEW, OLD)
      const [start, token] = [performance.now(), await issuer.token()]
      await until(() => allAccept(token))
      t.diagnostic(`all nodes accept the new key after ${Math.round(performance.now() - start)} ms`)
    }
    const useOldKey = async (i) => assert.ok(await accepts(old, i % 3))
    await Promise.all([load(() => !isOver, useOldKey), rotate().finally(() => (isOver = true))])
    assert.equal((await issuer.stored()).keys.keys.length, 2)
  })
}

test('10 000 unknown key ids cause few fetches, no write, and none for an issuer without a URL', async (t) => {
  const [issuer, pinned] = await Promise.all([Issuer.start(t), Issuer.start(t)])
  await hf.request('PATCH', pinned.path, { body: { keys_url: null } })
  const [token, other, before] = await Promise.all([issuer.token(), pinned.token(), issuer.stored()])
  const start = performance.now()
  issuer.fetches = pinned.fetches = 0
  const send = async (i) => {
    const header = { kid: `unknown-${i}`, jku: `${pinned.url}/jwks` }
    assert.ok(!(await accepts(withHeader(i < 30 ? other : token, header), i % 3)))
  }
  await load((sent) => sent < 10_030, send)
  await until(() => issuer.fetches >= 3)
  const took_ms = Math.round(performance.now() - start)
  t.diagnostic(`${issuer.fetches} fetches by three nodes in ${took_ms} ms`)
  assert.ok(issuer.fetches <= 3 * (1 + Math.ceil(took_ms / QUIET_MS)))
  assert.deepEqual([pinned.fetches, await issuer.stored()], [0, before])

  issuer.publish(NEW)
  const [rotated, fresh] = [performance.now(), await issuer.token()]
  await until(() => allAccept(fresh))
  t.diagnostic(`a rotation right afterwards takes ${Math.round(performance.now() - rotated)} ms`)
})

test('a withdrawn key stops working without any request with the new one', async (t) => {
  const issuer = await Issuer.start(t, (response) => void response.setHeader('cache-control', 'public, Max-Age=1'))
  const old = await issuer.token()
  assert.ok(await allAccept(old))
  issuer.publish(NEW)
  await until(async () => !(await accepts(old)))
})

test('a failed fetch keeps the keys, names its cause, and is repeated', async (t) => {
  const padded = (size) => `{"keys":[${NEW_PUBLIC}],"x":"`.padEnd(size - 2, '-') + '"}'
  const faults = [
    [/HTTP status 503/, (response) => response.writeHead(503).end()],
    [/redirects/, (response) => response.writeHead(302, { location: '/other' }).end()],
    [/secret key/, (response) => response.end(JSON.stringify({ keys: [NEW] }))],
    [/JWK/, (response) => response.end('<html>')],
    [/UTF-8/, (response) => response.end(Buffer.from(padded(1000).replace('-"}', '\xff"}'), 'latin1'))],
    [/more than 65536 bytes/, (response) => response.end(padded(65_537))],
    [/longer than expected/, (response) => response.end(padded(2 ** 20 + 1))],
    [/timed out/, () => true],
  ]
  const breakOne = async ([cause, onKeys]) => {
    const issuer = await Issuer.start(t)
    const [token, before] = [await issuer.token(), await issuer.stored()]
    issuer.onKeys = onKeys
    await accepts(withHeader(token, { kid: 'unknown' }))
    assert.match(await until(() => logOf(issuer)), cause)
    assert.deepEqual([await allAccept(token), await issuer.stored()], [true, before])
    return issuer
  }
  const broken = await Promise.all(faults.map(breakOne))
  await until(async () => (await failingIssuers()) === faults.length)
  for (const issuer of broken) issuer.onKeys = (response) => response.end(padded(65_536))
  await until(async () => (await failingIssuers()) === 0)
})

test('a slow fetch overwrites no later change, and does not keep a node from stopping', async (t) => {
  const issuer = await Issuer.start(t)
  const held = []
  issuer.onKeys = (response) => held.push(response)
  await allAccept(withHeader(await issuer.token(), { kid: 'unknown' }))
  await until(() => held.length === 3)
  const { body } = await hf.request('PATCH', issuer.path, { body: { keys_url: null } })
  await cluster.stopNode(cluster.nodes[0], 'SIGTERM')
  assert.equal(cluster.nodes[0].process.exitCode, 0)
  for (const response of held) response.end(NEW_PUBLIC)
  await cluster.startNode(cluster.nodes[0])
  assert.deepEqual(await issuer.stored(), body)
})
