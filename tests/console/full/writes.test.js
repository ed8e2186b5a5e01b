// How the console repeats a write, and what it says about the outcome. The browser replaces some answers of the node.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { after, afterEach, beforeEach, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { assertClean, launchBrowser, openPage } from '../lib/browser.js'
import { KEEP_IDLE, startCluster, stopServer, until } from '../lib/cluster.js'
import { apiRequests, buttonOf, shows, skipAhead } from '../lib/page.js'
import { times } from '../lib/shop.js'
import { createTasks } from '../lib/tasks.js'

const UUID_7 = /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/
const UNKNOWN = 'The outcome is unknown'
const NO_LEADER = {
  status: 503,
  contentType: 'application/problem+json',
  json: { type: '/problems/no-leader', detail: 'there is no leader', causes: ['no-leader'] },
}

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ size: 1 })])
await createTasks(
  cluster,
  'default',
  times(1001, (i) => ({ id: `t${i}`, agent_id: 'bot' })),
)
let page

after(() => browser.close())
beforeEach(async () => {
  page = await openPage(browser, `${cluster.nodes[0].url}/ui/#/agents?ns=default&id=bot&task=t0`, { usesRoutes: true })
})
afterEach(async () => {
  assertClean(page)
  await page.close()
})

const keys = () => apiRequests(page).flatMap((it) => it.headers()['idempotency-key'] ?? [])

for (const [cause, outcome, answer] of [
  ['no leader', 'Nothing was changed', (route) => route.fulfill(NO_LEADER)],
  ['a lost response', UNKNOWN, (route) => (keys().length === 1 ? route.abort() : route.fulfill(NO_LEADER))],
  ...[503, 520].map((status) => [`a proxy's ${status}`, UNKNOWN, (route) => route.fulfill({ status, body: 'reset' })]),
]) {
  test(`${cause}: a write is repeated with one key for 15 s, and then the page says "${outcome}"`, async () => {
    await page.route('**/tasks/t0/cancel', answer)
    await buttonOf(page, 'Cancel task…').click()
    await buttonOf(page, 'Cancel task').click()
    await until(() => keys().length >= 3)
    await skipAhead(page, 15_000)
    await shows(page.getByRole('alert'), outcome)
    assert.equal(new Set(keys()).size, 1)
    assert.match(keys()[0], UUID_7)
  })
}

test('a short election changes nothing on the page', async () => {
  await page.getByRole('button', { name: 'Live from' }).waitFor()
  await page.route('**/readyz', (route) => route.fulfill(NO_LEADER), { times: 1 })
  await page.waitForResponse((it) => it.status() === 503)
  await page.waitForResponse((it) => it.url().endsWith('/readyz') && it.ok())
  // An announcement would have stayed in the page.
  assert.equal(await page.getByText('May be out of date').count(), 0)
})

test('an action on many tasks can be stopped between its steps', async () => {
  await page.route('**/agents/bot/cancel', async (route) => {
    await buttonOf(page, 'Stop').click()
    await route.continue()
  })
  await page.getByRole('button', { name: 'waiting tasks…' }).click()
  await page.getByLabel('To confirm').fill('bot')
  await page.keyboard.press('Enter')
  await shows(page, /Stopped\. Cancelled 1\s000 of 1\s001/)
  assert.equal((await cluster.api('GET', '/v1/namespaces/default/agents/bot')).queued, 1)
})

test('a response that keeps arriving outlasts the limit of an attempt', async (t) => {
  const link = createServer(KEEP_IDLE, async (_, response) => {
    response.writeHead(200, { 'content-type': 'application/json' })
    for (let i = 0; i < 90; i++) response.write(await sleep(100, ' '))
    response.end('{"items":[],"next_cursor":null}')
  })
  await once(link.listen(0, '127.0.0.1'), 'listening')
  t.after(() => stopServer(link))
  // A page of its own, because its requests are diverted to another origin.
  const slow = await openPage(browser, page.url(), { usesRoutes: true })
  t.after(() => slow.close())
  const url = `http://127.0.0.1:${link.address().port}`
  await slow.route('**/default/sessions*', (route) => route.continue({ url }))
  await slow.getByRole('link', { name: 'Sessions' }).click()
  await shows(slow, 'default has no sessions yet')
})
