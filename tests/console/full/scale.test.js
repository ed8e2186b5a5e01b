// With 10 000 namespaces and 50 000 events, no screen loads all of anything.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, afterEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { apiRequests, buttonOf, eventNumbers, isStream, shows, showsEvent } from '../lib/page.js'
import { times } from '../lib/shop.js'
import { createTasks } from '../lib/tasks.js'

const NS = '/v1/namespaces/default'
const SESSION = 'sessions?ns=default&id=long'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ size: 1 })])
const { api } = cluster
const append = (first, n) =>
  api('POST', `${NS}/sessions/long/events`, {
    create: {},
    events: times(n, (i) => ({ type: 'message', data: `word ${first + i}` })),
  })
const putAll = (path) =>
  api('POST', `${NS}/transactions`, { ops: times(256, (i) => ({ method: 'PUT', path: `${path}${i}`, body: {} })) })

await Promise.all(
  times(50, async (i) => {
    for (let n = i; n < 10_000; n += 50) await api('PUT', `/v1/namespaces/tenant-${String(n).padStart(4, '0')}`, {})
  }),
)
for (let first = 1; first <= 50_000; first += 250) await append(first, 250)
await Promise.all([putAll('items/key-'), putAll('sessions/chat-')])
await createTasks(
  cluster,
  'default',
  times(1000, (i) => ({ id: `t${i}`, agent_id: i < 800 ? 'bot' : `bot-${i}` })),
)
// The node ranks its namespaces only every few seconds.
await until(async () => (await api('GET', '/v1/namespaces?sort=bytes&limit=1')).total === 10_001)

const page = await openPage(browser, 'about:blank')
// With this clock, no periodic update becomes due, however long a screen takes to open.
await page.addInitScript(() => (performance.now = () => 0))
after(() => browser.close())
afterEach(() => assertClean(page))

async function load(view) {
  await page.goto('about:blank')
  page.record.requests.length = 0
  await page.goto(`${cluster.nodes[0].url}/ui/#/${view}`)
  await visit(page, view)
}

const range = (first, last) => times(last - first + 1, (i) => first + i)

/** Each view, a text that it shows, and the number of its rows if it is a list. */
const VIEWS = [
  ['overview', /All 10\s001/],
  ['namespaces', 'tenant-0048', 50],
  ['namespaces?sort=bytes', 'default', 100],
  ['requests', 'Slow requests'],
  ['agents?ns=default', 'bot-800', 50],
  ['agents?ns=default&id=bot&task=t0', 'History'],
  ['agents?ns=default&id=bot&tab=queued', 't49', 50],
  ['sessions?ns=default', 'Next page', 50],
  [SESSION, 'word 50000'],
  ['items?ns=default&key=key-0', 'Revision', 50],
]

for (const [view, text, rows] of VIEWS) {
  test(`${view} opens with at most 8 API requests and 5000 elements`, async () => {
    await load(view)
    await shows(page, text)
    await until(async () => (await page.getByText('Loading…').count()) === 0)
    if (view === SESSION) await until(() => apiRequests(page).some(isStream))

    const urls = apiRequests(page).map((it) => it.url())
    assert.ok(urls.length <= 8, urls.join('\n'))
    assert.ok((await page.locator('*').count()) <= 5000)
    assert.equal(apiRequests(page).filter(isStream).length, view === SESSION ? 1 : 0)
    if (rows) assert.equal(await page.locator('tbody tr').count(), rows)
  })
}

test('the next page continues the list', async () => {
  await load('namespaces')
  await page.getByRole('link', { name: 'Next page' }).click()
  await shows(page, 'tenant-0098')
  await shows(page.locator('tbody tr').first(), 'tenant-0049')
})

test('the second page by size says that it has sorted only 10 000 namespaces', async () => {
  await load('namespaces?sort=bytes')
  await page.getByRole('link', { name: 'Next page' }).click()
  await shows(page, /Only the first 10\s000 by name were sorted/)
  assert.equal(await page.locator('tbody tr').count(), 100)
})

test('an empty page with a cursor offers to search on', async () => {
  for (const [i, agent_id] of [...times(50, () => 'other'), 'bot'].entries()) {
    await api('PUT', `${NS}/schedules/s${100 + i}`, { cron: '0 9 29 2 *', task: { agent_id } })
  }
  await load('agents?ns=default&id=bot&tab=schedules')
  await page.getByRole('link', { name: 'Keep searching' }).click()
  await shows(page, 's150')
})

test('the chooser asks by prefix', async () => {
  await load('items?ns=default')
  await page.getByRole('button', { name: 'Namespace:' }).click()
  await page.getByLabel('Name or prefix').fill('tenant-987')
  await page.getByRole('link', { name: 'tenant-9876' }).click()
  await shows(page, 'tenant-9876 has no items yet')
})

test('a session opens at its newest 50 events, loads earlier ones, and keeps at most 500', async () => {
  await load(SESSION)
  await showsEvent(page, 50_000)
  assert.deepEqual(await eventNumbers(page), range(49_951, 50_000))
  for (let first = 49_901; first >= 49_451; first -= 50) {
    await page.getByText('Show earlier events').click()
    await showsEvent(page, first)
  }
  assert.deepEqual(await eventNumbers(page), range(49_451, 49_950))
})

test('a session jumps to a number', async () => {
  await load(SESSION)
  await page.getByLabel('Go to event').fill('25000')
  await page.keyboard.press('Enter')
  await showsEvent(page, 25_000)
  assert.deepEqual(await eventNumbers(page), range(25_000, 25_049))
})

test('a value above 64 KiB is a download of the type application/octet-stream', async () => {
  const ofSize = (bytes) => 'x'.repeat(bytes - '""'.length)
  await api('PUT', `${NS}/items/fits`, ofSize(65_536))
  await api('PUT', `${NS}/items/large`, ofSize(65_537))
  await load('items?ns=default&key=fits')
  assert.equal((await page.locator('pre.json').textContent()).length, 65_536)

  await load('items?ns=default&key=large')
  await page.evaluate(() => {
    const create = URL.createObjectURL
    URL.createObjectURL = (blob) => create((globalThis.downloaded = blob))
  })
  const [download] = await Promise.all([page.waitForEvent('download'), buttonOf(page, 'Download 64\u00a0KiB').click()])
  assert.equal(JSON.parse(readFileSync(await download.path())), ofSize(65_537))
  assert.equal(await page.evaluate(() => globalThis.downloaded.type), 'application/octet-stream')
})
