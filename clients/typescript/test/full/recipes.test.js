// Runs the recipes for tracing, React and Expo as they are printed.
import assert from 'node:assert/strict'
import { randomFillSync } from 'node:crypto'
import { join } from 'node:path'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'

import { build } from 'esbuild'
import { Holdfast } from 'holdfast-client'
import * as react from 'react'
import { renderToString } from 'react-dom/server'

import { Cluster, until } from '../lib/cluster.js'
import { runPage } from '../lib/page.js'
import { PACKAGE, codeOf } from '../lib/project.js'

const cluster = await Cluster.start({ size: 1 })
const [HOOK, EXPO] = codeOf(join(PACKAGE, 'docs/react.md'))

/** Returns the exports of the code, which runs with these modules and with only the globals that Expo has. */
async function load(contents, modules) {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: PACKAGE },
    external: Object.keys(modules),
    ...{ bundle: true, write: false, format: 'cjs', platform: 'neutral', conditions: ['react-native'] },
  })
  const module = {}
  const process = { env: { EXPO_PUBLIC_HOLDFAST_URL: cluster.endpoints[0] } }
  const web = { AbortController, TextDecoder, TextEncoder, URL, btoa, clearTimeout, performance, setTimeout }
  runInNewContext(outputFiles[0].text, { ...web, module, process, require: (name) => modules[name] })
  return module.exports
}

test("a trace continues from a task's creator to its handler", async () => {
  const before = `
    import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node'
    const onEnd = (span) =>
      console.log(JSON.stringify([span.spanContext().spanId, [span.name, span.parentSpanContext?.spanId]]))
    new NodeTracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] }).register()`
  const spans = new Map((await runPage('tracing', cluster, { before })).map((line) => JSON.parse(line)))
  const pathOf = ([name, parent]) => (parent ? `${pathOf(spans.get(parent))} > ${name}` : name)
  assert.deepEqual([...spans.values()].map(pathOf).sort(), [
    'checkout',
    'checkout > holdfast POST',
    'checkout > process mailer',
    'checkout > process mailer > holdfast PUT',
    'holdfast GET',
  ])
})

test('a server renders a page whose client has a path as its endpoint', async () => {
  const { useSession } = await load(HOOK, { react })
  const hf = new Holdfast({ endpoints: '/holdfast' })
  const Chat = () => `${useSession(hf, 'chat').events.length} events`
  assert.equal(renderToString(react.createElement(Chat)), '0 events')
})

// What the native HTTP clients do to a POST.
const SYSTEMS = {
  android: (init) => ({ ...init, body: init.body ?? Uint8Array.of(0) }),
  ios: (init) => ({ ...init, headers: { 'content-type': 'application/x-www-form-urlencoded', ...init.headers } }),
}
for (const [id, change] of Object.entries(SYSTEMS)) {
  test(`Expo on ${id} follows a session, and sends requests without a body`, async (t) => {
    const { connect } = await load(EXPO, {
      'expo-crypto': { getRandomValues: randomFillSync },
      'expo/fetch': { fetch: (url, init) => fetch(url, init.method === 'POST' ? change(init) : init) },
    })
    const hf = connect(() => undefined)
    const view = hf.sessions.view(id)
    t.after(view.subscribe(() => {}))
    await hf.sessions.append(id, [{ type: 'note', data: 'hello' }], { create: { ttl_ms: 600_000 } })
    await until(() => view.snapshot().events[0]?.data === 'hello')
    assert.equal(view.serverSnapshot().events.length, 0)

    await hf.sessions.touch(id)
    assert.equal(await hf.items.add(id, 2), 2)
    await hf.tasks.create({ id, agent_id: 'nobody' })
    assert.equal((await hf.tasks.cancel(id)).status, 'cancelled')
    assert.equal((await hf.tasks.retry(id)).status, 'queued')
  })
}
