import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { Fake, problem, watch } from './lib/fake.js'

test('rule 31: one hook surrounds all attempts, adds headers, and never sees the token', async (t) => {
  const seen = []
  async function aroundRequest(request, next) {
    Object.assign(request.headers, { TraceParent: 'x', 'User-Agent': 'shop', 'Idempotency-Key': 'same' })
    const [{ status }] = await Promise.all([next(), next()])
    seen.push({ ...request, headers: Object.keys(request.headers).length, status })
  }
  const fake = new Fake(t, { aroundRequest, token: 'secret' })
  const putting = watch(fake.hf.items.put('k', 1, { ttl_ms: 5, idempotency_key: 'own' }))
  for (const answer of ['cut', { status: 201, json: { revision: 8 } }]) {
    const { headers } = await fake.answer(/^PUT/, answer)
    assert.deepEqual([headers.traceparent, headers['user-agent'], headers['idempotency-key']], ['x', 'shop', 'own'])
  }
  await fake.expectNo()
  assert.equal(putting.value.revision, 8)
  const path = '/v1/namespaces/default/items/k'
  assert.deepEqual(seen, [{ method: 'PUT', path, headers: 3, background: false, status: 201 }])
})

for (const [aroundRequest, message] of [
  [() => {}, /without calling next/],
  [() => assert.fail('broken'), /broken/],
  [({ headers }, next) => ((headers.a = 'b\r\nc: d'), next()), /request.headers must be/],
]) {
  test(`rule 31: a faulty hook sends nothing: ${message.source}`, async (t) => {
    const fake = new Fake(t, { aroundRequest })
    await assert.rejects(fake.hf.items.put('k', 1), message)
    await fake.expectNo()
  })
}

test('rule 31: a hook that does not await next() loses no error', async (t) => {
  const fake = new Fake(t, { aroundRequest: (_, next) => void next() })
  const putting = watch(fake.hf.items.put('k', 1))
  await fake.answer(/^PUT/, problem(403, 'forbidden'))
  assert.equal(putting.error.status, 403)
})

test('rule 32: calls and streams name the version of the package', async (t) => {
  const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url)))
  const fake = new Fake(t)
  watch(fake.hf.items.get('k'))
  watch(fake.hf.sessions.follow('s').next())
  for (const pattern of [/items/, /events/])
    assert.equal((await fake.take(pattern)).headers['user-agent'], `holdfast-client-js/${version}`)
})

test('rule 32: a browser keeps its own User-Agent', async (t) => {
  globalThis.document = {}
  t.after(() => delete globalThis.document)
  const fake = new Fake(t)
  watch(fake.hf.items.get('k'))
  assert.deepEqual((await fake.take(/items/)).headers, {})
})
