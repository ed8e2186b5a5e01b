// A bad argument is refused with its name, before anything is sent.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { test } from 'node:test'

import { Holdfast, InvalidArgument, safeId } from 'holdfast-client'

import { Fake, watch } from './lib/fake.js'

const event = { type: 't', data: 1 }
const nested = (depth) => (depth === 0 ? 1 : [nested(depth - 1)])
const circular = { list: [] }
circular.list.push(circular)

const REFUSED = [
  ['key', (hf) => hf.items.get(undefined)],
  ['key', (hf) => hf.items.get('ü'.repeat(192) + 'x')],
  ['key', (hf) => hf.items.get('half \ud83d')],
  ['keys[1]', (hf) => hf.items.getMany(['a', 7])],
  ['value', (hf) => hf.items.put('k', undefined)],
  ['value.a[1]', (hf) => hf.items.put('k', { a: [1, Infinity] })],
  ['value.a', (hf) => hf.items.put('k', { a: 1n })],
  ['value.a', (hf) => hf.items.put('k', { a: new Map() })],
  ['value.a', (hf) => hf.items.put('k', { a: new Uint8Array(1) })],
  ['value', (hf) => hf.items.put('k', Promise.resolve(1))],
  [/^value\.list\[0\]/, (hf) => hf.items.put('k', circular)],
  [/^value\[0\]/, (hf) => hf.items.put('k', nested(65))],
  ['options.ttl', (hf) => hf.items.put('k', 1, { ttl: 5 })],
  ['options.ttl_ms', (hf) => hf.items.put('k', 1, { ttl_ms: '5' })],
  ['options.if_match', (hf) => hf.items.put('k', 1, { if_match: '8' })],
  ['options.if_match', (hf) => hf.items.put('k', 1, { if_match: null })],
  ['options.idempotency_key', (hf) => hf.items.put('k', 1, { idempotency_key: 'x'.repeat(129) })],
  ['options.else', (hf) => hf.items.put('k', 1, { else: 'skip' })],
  ['options', (hf) => hf.items.put('k', 1, 5000)],
  ['amount', (hf) => hf.items.add('k', 0.5)],
  ['prefix', (hf) => hf.items.deletePrefix('')],
  ['options.limit', (hf) => hf.items.list({ limit: 501 })],
  ['options.user_id', (hf) => hf.sessions.list({ user_id: undefined })],
  ['options.user_id', (hf) => hf.sessions.list({ user_id: null })],
  ['options.user_id', (hf) => hf.tasks.list({ user_id: undefined, values: true })],
  ['options.session_id', (hf) => hf.tasks.list({ session_id: undefined })],
  ['options.user_id', (hf) => hf.changes({ user_id: undefined })],
  ['id', (hf) => hf.sessions.get(null)],
  ['id', (hf) => hf.sessions.get('x'.repeat(129))],
  ['fields.userId', (hf) => hf.sessions.create({ userId: 'u' })],
  ['fields.user_id', (hf) => hf.sessions.create({ user_id: 7 })],
  ['fields.metadata', (hf) => hf.sessions.create({ metadata: { count: 1 } })],
  ['events', (hf) => hf.sessions.append('s', event)],
  ['events', (hf) => hf.sessions.append('s', Array(257).fill(event))],
  ['events[1].data', (hf) => hf.sessions.append('s', [event, { type: 't' }])],
  ['events[0].type', (hf) => hf.sessions.append('s', [{ type: 'x'.repeat(129), data: 1 }])],
  ['options.create', (hf) => hf.sessions.append('s', [event], { create: true })],
  ['after_seq', (hf) => hf.sessions.rewind('s', -1)],
  ['options.after_seq', (hf) => hf.sessions.follow('s', { after_seq: '3' })],
  ['task.agent_id', (hf) => hf.tasks.create({})],
  ['task.priority', (hf) => hf.tasks.create({ agent_id: 'a', priority: 10 })],
  ['task.run_at', (hf) => hf.tasks.create({ agent_id: 'a', run_at: new Date('soon') })],
  ['tasks[0].delay_ms', (hf) => hf.tasks.create([{ agent_id: 'a', delay_ms: NaN }])],
  ['fields.task', (hf) => hf.schedules.put('s', { cron: '@daily' })],
  ['options.signal', (hf) => hf.transaction((tx) => tx.items.put('k', 1, { signal: new AbortController().signal }))],
  ['lock.token', (hf) => hf.transaction((tx) => tx.check('locks/a'))],
  ['options.ttl_ms', (hf) => hf.lock('l', {}, () => {})],
  ['agent_id', (hf) => hf.worker('my agent', () => {})],
  ['handler', (hf) => hf.worker('a', { concurrency: 2 })],
  ['options.concurrency', (hf) => hf.worker('a', () => {}, { concurrency: 10_001 })],
  ['options.prefetch', (hf) => hf.worker('a', () => {}, { prefetch: 10_001 })],
  ['options.ttl_ms', (hf) => hf.worker('a', () => {}, { ttl_ms: 999 })],
  ['path', (hf) => hf.request('GET', 'items/../stats')],
  ['path', (hf) => hf.request('GET', 'items/%2E%2e')],
  ['path', (hf) => hf.request('GET', 'items/a#b')],
  ['options.headers', (hf) => hf.request('GET', 'stats', { headers: { a: 'b\r\nc: d' } })],
  ['options.body', (hf) => hf.request('GET', 'stats', { body: 1 })],
  ['options.endpoint', () => new Holdfast({ endpoint: 'a' })],
  ['options.endpoints', () => new Holdfast({ endpoints: [] })],
  ['options.endpoints', () => new Holdfast({ endpoints: 'redis://a' })],
  ['options.endpoints', () => new Holdfast({ endpoints: 'a:port' })],
  ['options.endpoints', () => new Holdfast({ endpoints: '/holdfast' }).items.get('k')],
  ['options.endpoints', () => new Holdfast({ endpoints: '/holdfast' }).changes().next()],
  ['options.endpoints', () => new Holdfast({ endpoints: '/holdfast' }).worker('a', () => {})],
  ['status', (hf) => hf.agents.purge('a', 'queued')],
  ['options.error_type', (hf) => hf.agents.cancel('a', { error_type: 'x' })],
  ['id', (hf) => hf.schedules.get('x'.repeat(129))],
  ['options.namespace', () => new Holdfast({ namespace: 'My App' })],
  ['options.ca', () => new Holdfast({ ca: 'no-such-file.pem' })],
  ['options.ca', () => new Holdfast({ ca: '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----' })],
]

test('a bad argument is refused with its name', async (t) => {
  const fake = new Fake(t)
  for (const [argument, use] of REFUSED) {
    const outcome = watch((async () => use(fake.hf))())
    await fake.expectNo()
    assert(outcome.error instanceof InvalidArgument, `${use}: ${outcome.error}`)
    if (argument instanceof RegExp) assert.match(outcome.error.argument, argument)
    else assert.equal(outcome.error.argument, argument)
    assert(outcome.error.message.startsWith(outcome.error.argument))
  }
})

test('values at the limits are sent', async (t) => {
  const fake = new Fake(t)
  watch(fake.hf.items.put('ü'.repeat(192), nested(64), { idempotency_key: 'x'.repeat(128), ttl_ms: undefined }))
  watch(fake.hf.sessions.append('x'.repeat(128), Array(256).fill({ type: 'x'.repeat(128), data: new Date(0) })))
  await fake.take(/^PUT items\/(%C3%BC){192}$/)
  assert.equal((await fake.take(/events/)).body.events[255].data, '1970-01-01T00:00:00.000Z')
})

test('rule 9: safeId hashes long ids with SHA-256', () => {
  for (let length = 43; length < 300; length++) {
    const id = '|'.repeat(length)
    assert.equal(safeId(id), `@@${createHash('sha256').update(id).digest('hex')}`)
  }
})

test('the types against which the rules are compiled are those of openapi.json', () => {
  const options = { cwd: new URL('..', import.meta.url) }
  assert.doesNotThrow(() => execFileSync(process.execPath, ['scripts/generate-types.js', '--check'], options))
})
