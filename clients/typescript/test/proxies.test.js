// The client and the command line behind proxies that change requests or responses.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

import { Holdfast } from 'holdfast-client'

import { Cluster, KEEP_IDLE, stopServer } from './lib/cluster.js'

const cluster = await Cluster.start({ size: 1 })
const direct = cluster.client()

/** `onRequest` and `onResponse` may change their argument. With `answer`, the proxy responds by itself. */
async function behind(t, { onRequest, onResponse, answer, buffers }) {
  const server = createServer(KEEP_IDLE, (incoming, outgoing) => {
    if (answer) return answer(outgoing)
    const sent = { method: incoming.method, path: incoming.url, headers: { ...incoming.headers } }
    onRequest?.(sent)
    const forwarded = request(cluster.endpoints[0], sent, (response) => {
      onResponse?.(response)
      if (buffers && response.headers['content-type'] === 'text/event-stream') return
      response.pipe(outgoing.writeHead(response.statusCode, response.headers))
    })
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()))
    outgoing.on('close', () => forwarded.destroy())
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => stopServer(server))
  const url = `http://127.0.0.1:${server.address().port}`
  const cli = (...words) =>
    new Promise((resolve) =>
      execFile(join(dirname(process.env.HOLDFASTD), 'holdfast'), ['-e', url, ...words], (error, out, err) =>
        resolve({ ok: !error, text: out + err }),
      ),
    )
  return { url, cli, hf: new Holdfast({ endpoints: [url] }) }
}

const without = (name) => ({ onRequest: ({ headers }) => delete headers[name.toLowerCase()] })
const rewriting = (change) => ({ onRequest: (sent) => (sent.path = change(sent.path)) })
const merging = rewriting((path) => path.replace(/\/+/g, '/'))

async function assertFails(running, cause) {
  const { ok, text } = await running
  assert.match(text, cause)
  assert.equal(ok, false)
}

for (const name of ['If-None-Match', 'If-Match', 'Task-Epoch', 'Session-Epoch', 'Idempotency-Key', 'Last-Event-ID'])
  test(`holdfast check names a removed ${name}`, async (t) => {
    const { cli } = await behind(t, without(name))
    await assertFails(cli('check'), new RegExp(`header ${name}`))
  })

test('holdfast check names a changed path and a buffered stream, and leaves nothing', async (t) => {
  await assertFails((await behind(t, merging)).cli('check'), /merges repeated slashes/)
  const decoding = rewriting((path) => path.replace(/%25/g, '%'))
  await assertFails((await behind(t, decoding)).cli('check'), /encoded characters/)
  await assertFails((await behind(t, { buffers: true })).cli('check', '-t', '4s'), /buffering/)
  assert.deepEqual((await direct.request('GET', 'items?prefix=holdfast-check-')).body.items, [])
})

for (const [type, body] of [
  ['text/plain', 'OK'],
  ['application/json', '{"status":"ok"}'],
  ['text/plain', ''],
])
  test(`a balancer's own ${body || 'empty response'} is no result`, async (t) => {
    const { cli, hf } = await behind(t, {
      answer: (outgoing) => outgoing.writeHead(200, { 'content-type': type }).end(body),
    })
    const foreign = /did not come from a Holdfast node/
    const soon = { deadline_ms: 1500 }
    await Promise.all([
      // Starting a process blocks this one, so that happens before the client's deadlines begin.
      ...[['put', 'k', '1'], ['get', 'k'], ['check']].map((words) => assertFails(cli(...words, '-t', '2s'), foreign)),
      assert.rejects(hf.items.put('k', 1, soon), { message: foreign, may_be_executed: true }),
      assert.rejects(hf.items.get('k', soon), foreign),
      assert.rejects(hf.items.delete('k', soon), foreign),
    ])
  })

test("the command line names a balancer's own response, even if its last attempt times out", async (t) => {
  let requests = 0
  const { cli } = await behind(t, { answer: (outgoing) => requests++ === 0 && outgoing.end('OK') })
  await assertFails(cli('put', 'k', '1', '-t', '3s'), /did not come from a Holdfast node/)
})

test('repeated slashes survive a proxy that merges them', async (t) => {
  const { hf, cli } = await behind(t, merging)
  await hf.items.put('pages/https://example.com', 1)
  assert.ok((await cli('put', '/pages//b', '2')).ok)
  assert.equal((await direct.items.get('pages/https://example.com')).value, 1)
  assert.equal((await direct.items.get('/pages//b')).value, 2)
})

test('a create-only write fails if the proxy has removed its condition', async (t) => {
  const { hf, cli } = await behind(t, without('If-None-Match'))
  await direct.items.put('taken', 1)
  await assert.rejects(hf.items.put('taken', 2, { if_none_match: '*' }), /If-None-Match/)
  await assertFails(cli('put', 'taken', '3', '--if-none-match'), /If-None-Match/)
})

test('everything works behind a proxy that removes unknown response headers', async (t) => {
  const known = /^(content-|etag$|location$|transfer-encoding$)/
  const onResponse = ({ headers }) => Object.keys(headers).forEach((name) => known.test(name) || delete headers[name])
  const { hf, cli } = await behind(t, { onResponse })
  await hf.items.put('plain/text', 'OK')
  await hf.items.put('plain/bytes', new Uint8Array(0))
  assert.equal((await hf.items.get('plain/text')).value, 'OK')
  assert.equal((await hf.items.get('plain/bytes')).value.length, 0)
  await hf.items.delete('plain/text')
  await hf.sessions.append('plain', [{ type: 't', data: 1 }], { create: {} })
  await hf.sessions.touch('plain')
  const worker = hf.worker('plain', async (task) => task.step('one', () => 1))
  const { id } = await hf.tasks.create({ agent_id: 'plain' })
  assert.equal((await hf.tasks.wait(id)).result, 1)
  await worker.close()
  for (const words of [
    'check',
    'status',
    'list',
    'get plain/bytes',
    'session list',
    'namespace list',
    'agent list',
    'task list',
  ])
    assert.equal((await cli(...words.split(' '))).ok, true, words)
})

const hiding = ({ headers }) => Object.keys(headers).forEach((name) => /^(etag|holdfast-)/.test(name) && delete headers[name])

test('get works behind a gateway that also hides ETag, and reports nothing', async (t) => {
  const errors = []
  const { url } = await behind(t, { onResponse: hiding })
  const hf = new Holdfast({ endpoints: [url], onError: (error) => errors.push(error.message) })
  for (const value of [{ items: [], missing: ['hidden'] }, null, new Uint8Array(0), Uint8Array.of(1)]) {
    await direct.items.put('hidden', value, { ttl_ms: 600_000 })
    assert.deepEqual(await hf.items.get('hidden'), { ...(await direct.items.get('hidden')), value })
  }
  assert.equal(await hf.items.get('hidden/none'), undefined)
  assert.doesNotMatch(errors.join(), /did not come from/)
})

test('after a bare value, only a response that names the key is believed', async (t) => {
  const responses = [
    [404, '{"type":"/problems/not-found","resource":"item"}'],
    [405, '{}'],
    [200, '{"items":[{"key":"other","value":1}],"missing":["other"]}'],
    [200, '{"items":[],"missing":["k"]}'],
  ]
  const answer = (outgoing) => {
    const [status, body] = outgoing.req.method === 'GET' ? [200, '{"status":"maintenance"}'] : responses.shift()
    outgoing.writeHead(status, { 'content-type': 'application/json', 'cache-control': 'no-store' }).end(body)
  }
  const { mock } = t.mock.method(console, 'warn', () => {})
  assert.equal(await (await behind(t, { answer })).hf.items.get('k'), undefined)
  assert.deepEqual(responses, [])
  assert.equal(mock.calls.length, 1)
  assert.match(mock.calls[0].arguments[0], /ETag and Holdfast-Revision/)
})

test('a replaced fetch needs no headers', async () => {
  const fetch = async (_, { method }) =>
    new Response(method === 'GET' ? '{"a":1}' : '{}', { headers: { 'content-type': 'application/json' } })
  const hf = new Holdfast({ endpoints: ['127.0.0.1:1'], fetch })
  await hf.items.put('k', 1, { if_none_match: '*' })
  assert.deepEqual((await hf.items.get('k')).value, { a: 1 })
})
