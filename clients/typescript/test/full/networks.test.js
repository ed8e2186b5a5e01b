// The library and the command line behind failing proxies and on slow links, and the library under Bun.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

import { Holdfast } from 'holdfast-client'

import { Cluster, KEEP_IDLE, PATIENCE_MS, stopServer, takePort } from '../lib/cluster.js'
import { PACKAGE, Project } from '../lib/project.js'

const run = promisify(execFile)
const cli = (...words) => run(join(dirname(process.env.HOLDFASTD), 'holdfast'), words)

async function serve(t, listener) {
  const server = createServer(KEEP_IDLE, (request, response) => listener(request, response, stop))
  server.listen(0, '127.0.0.1')
  const stop = () => stopServer(server)
  t.after(stop)
  await once(server, 'listening')
  return `http://127.0.0.1:${server.address().port}`
}

test("the command line does not take a proxy's error for a rejection", async (t) => {
  for (const [status, body, message] of [
    ...[500, 503, 507, 520].map((status) => [status, 'reset', /the outcome is unknown/]),
    [503, '{"type":"/problems/no-leader"}', /nothing was changed/],
  ]) {
    const url = await serve(t, (_, response) => response.writeHead(status, { 'retry-after': 60 }).end(body))
    await assert.rejects(cli('-e', url, 'put', 'k', '1'), message)
  }
})

for (const header of ['Set-Cookie: a=b\x01c', 'Content-Security-Policy: a;\r\n b']) {
  test(`a call succeeds if a proxy adds ${JSON.stringify(header)}`, async (t) => {
    const head = `HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n${header}\r\nHoldfast-Revision: 1\r\nContent-Length: 2\r\n\r\n`
    const endpoints = await serve(t, ({ socket }) => socket.end(`${head}{}`))
    assert.deepEqual((await new Holdfast({ endpoints }).request('GET', 'items/a')).body, {})
  })
}

test('a response that keeps arriving outlasts the longest limit of an attempt', async (t) => {
  const value = 'x'.repeat(170)
  const endpoints = await serve(t, async (_, response) => {
    response.writeHead(200, { 'content-type': 'application/json', etag: '"1"' })
    for (const character of JSON.stringify(value)) response.write(await sleep(100, character))
    response.end()
  })
  const get = async (options) => (await new Holdfast({ endpoints, ...options }).items.get('k', limit)).value
  const limit = { deadline_ms: PATIENCE_MS }
  const printed = cli('-e', endpoints, '-t', '2m', 'get', 'k').then(({ stdout }) => JSON.parse(stdout))
  assert.deepEqual(await Promise.all([get(), get({ fetch }), printed]), [value, value, value])
})

for (const version of ['1.3.14', '1.5.0']) {
  test(`Bun ${version} says "not executed" only of a write that was not sent`, async (t) => {
    const project = new Project()
    await project.run(`npm install --no-audit --no-fund bun@${version}`)
    async function outcomeAt(url, options) {
      const code = `
        import { Holdfast } from '${PACKAGE}/dist/esm/node.js'
        const hf = new Holdfast({ endpoints: '${url}', ${options} })
        await Promise.allSettled([hf.items.get('k', { deadline_ms: 1000 })]) // It leaves a connection to reuse.
        console.log(await hf.items.delete('k', { deadline_ms: 2000 }).then(() => 'done', (error) => error.name))`
      project.write('write.mjs', code)
      return (await project.run('DO_NOT_TRACK=1 node_modules/.bin/bun write.mjs')).trim()
    }
    const cluster = await Cluster.start({ size: 1 })
    for (const options of ['', 'fetch']) {
      assert.equal(await outcomeAt(cluster.endpoints[0], options), 'done')
      for (const fault of [() => {}, (request) => request.socket.destroy(), (_, stop) => stop()]) {
        const url = await serve(t, (request, response, stop) =>
          request.method === 'GET' ? response.end('1') : fault(request, stop),
        )
        assert.equal(await outcomeAt(url, options), 'OutcomeUnknown', `${options} ${fault}`)
      }
    }
    assert.equal(await outcomeAt(`http://127.0.0.1:${await takePort()}`, ''), 'Unavailable')
  })
}
