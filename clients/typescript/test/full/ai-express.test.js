// holdfast-client/ai behind Express, and a React page in Chromium.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import express from 'express'
import { answerWith, chatHandler, expressChatHandler } from 'holdfast-client/ai'

import { launchBrowser } from '../../../../tests/console/lib/browser.js'
import { App, never, photo } from '../lib/ai-app.js'
import { httpError, overloaded, text } from '../lib/ai-model.js'
import { documentedServer, listen } from '../lib/ai-server.js'
import { Cluster, PATIENCE_MS, until } from '../lib/cluster.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })

const everything = { type: '*/*', limit: '16mb' }

for (const [name, mount] of Object.entries({
  'in node:http': (handler) => handler,
  'without a body parser': (handler) => express().all('/chat', handler),
  'after express.json()': (handler) => express().use(express.json(everything)).use('/chat', handler),
  'after express.raw()': (handler) => express().use(express.raw(everything), express.Router().all('/chat', handler)),
})) {
  test(`the route streams and limits bodies ${name}`, async (t) => {
    const app = new App(t, hf)
    const handler = expressChatHandler(hf, { agent_id: app.id, user: (req) => req.headers.user, max_body_bytes: 1e6 })
    const transport = { api: `${await listen(t, mount(handler))}/chat`, headers: { user: 'ann' } }
    const page = await app.open([], { transport })
    await page.sendMessage({ files: [photo(8e6)] })
    assert.match(page.error.message, /limit of 1000000 bytes/)
    app.say = () => text('Grü', () => page.shows('Grü'), 'ße')
    await page.sendMessage({ text: '😀', files: [photo(5e5)] })
    await (await app.open([], { transport })).endsWith(hf, ['😀', 'Grüße'])
    assert.equal((await fetch(transport.api)).status, 401)
  })
}

test("exceptions reach Express's error handler, and chatHandler() names the adapter", async (t) => {
  const options = { agent_id: 'a', user: () => Promise.reject(new Error('no database')) }
  const app = express().all('/right', expressChatHandler(hf, options)).all('/wrong', chatHandler(hf, options))
  const url = await listen(
    t,
    app.use((error, _, res, next) => (res.headersSent ? next(error) : res.send(error.message))),
  )
  assert.equal(await (await fetch(`${url}/right`)).text(), 'no database')
  assert.match(await (await fetch(`${url}/wrong`)).text(), /expressChatHandler/)
})

test('a React page with useChat works in two tabs', async (t) => {
  const app = new App(t, hf)
  const worker = hf.worker(
    'assistant',
    answerWith((context) => app.generate(context)),
    { grace_ms: 0 },
  )
  const url = `${await listen(t, await documentedServer(cluster))}/#${app.id}`
  const browser = await launchBrowser()
  t.after(() => Promise.all([browser.close(), worker.close()]))
  const [first, second] = [await browser.newPage(), await browser.newPage()]
  const errors = []
  for (const tab of [first, second]) tab.on('pageerror', (error) => errors.push(error)).setDefaultTimeout(PATIENCE_MS)
  const send = (tab, text) => tab.fill('input', text).then(() => tab.press('input', 'Enter'))
  const click = (tab, name) => tab.getByRole('button', { name }).click()
  const shows = (tab, texts, selector = 'p, output') =>
    until(async () => `${await tab.locator(selector).allTextContents()}` === `${texts}`)

  app.say = (_, { task }) => (task.attempt === 1 ? text('Wrong', overloaded()) : text('Paid'))
  await first.goto(url)
  await send(first, 'pay')
  await shows(first, ['pay', 'approval-requested', 'ready'])
  await click(first, 'Approve')
  const texts = ['pay', 'output-available Paid']
  await shows(first, [...texts, 'ready'])
  assert.equal(app.executions, 1)

  app.say = () => text('Half', never)
  await second.goto(url)
  await send(second, 'Talk')
  texts.push('Talk', 'Half')
  await shows(second, [...texts, 'streaming'])
  await second.reload()
  await shows(second, [...texts, 'streaming'])
  await click(second, 'Stop')
  assert.equal((await app.task(3)).status, 'cancelled')
  await shows(second, [...texts, 'ready'])

  await click(first, 'Regenerate')
  await shows(first, [...texts, 'the chat has changed since this page loaded it'])

  app.say = () => Promise.reject(httpError(400))
  await send(first, 'Fail')
  await shows(first, [...texts, 'Fail', 'the answer failed'])
  await second.reload()
  await shows(second, [...texts, 'Fail', 'the answer failed'])
  app.say = () => text('Fine')
  await click(second, 'Regenerate')
  await shows(second, [...texts, 'Fail', 'Fine', 'ready'])

  await shows(first, ['pay'], 'h2')
  await click(first, 'Rename')
  await shows(first, ['Renamed'], 'h2')
  await click(first, 'Delete')
  await shows(first, [], 'h2')
  assert.deepEqual(errors, [])
})
