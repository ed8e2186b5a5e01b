// When the page updates itself, and what an update leaves in place.
import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { buttonOf, isStream, shows, showsEvent, skipAhead } from '../lib/page.js'
import { times } from '../lib/shop.js'
import { createTasks } from '../lib/tasks.js'

const NS = '/v1/namespaces/default'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ size: 1 })])
const { api } = cluster
const append = (id, n) =>
  api('POST', `${NS}/sessions/${id}/events`, {
    create: {},
    events: times(n, () => ({ type: 'message', data: 'hello' })),
  })
/** The requests of the page that have not ended. */
const pending = new Set()
let page

after(() => browser.close())
beforeEach(async () => {
  page = await openPage(browser, 'about:blank')
  pending.clear()
  page.on('request', (it) => pending.add(it))
  for (const end of ['requestfinished', 'requestfailed']) page.on(end, (it) => pending.delete(it))
  await page.clock.install()
  await page.goto(`${cluster.nodes[0].url}/ui/`)
})
afterEach(async () => {
  assertClean(page)
  await page.close()
})

async function follow(id, n) {
  await append(id, n)
  await visit(page, `sessions?ns=default&id=${id}`)
  await showsEvent(page, n)
  await until(() => [...pending].some(isStream))
}

// A headless browser never hides a tab.
const setHidden = (value) =>
  page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true })
    document.dispatchEvent(new Event('visibilitychange'))
  }, value)

for (const [name, id, stop, resume] of [
  ['a hidden tab', 'hidden', () => setHidden(true), () => setHidden(false)],
  [
    'a paused page',
    'paused',
    () => page.getByText('Live from').click(),
    () => page.getByRole('button', { name: 'Resume updates' }).click(),
  ],
]) {
  test(`${name} holds no stream and asks nothing, and catches up afterwards`, async () => {
    await follow(id, 1)
    await stop()
    await until(() => pending.size === 0)
    await append(id, 1)
    await page.evaluate(() => {
      const { fetch } = globalThis
      globalThis.asked = []
      globalThis.fetch = (url, init) => (globalThis.asked.push(String(url)), fetch(url, init))
    })
    await page.clock.runFor(20_000)
    assert.deepEqual(await page.evaluate(() => globalThis.asked), [])

    await resume()
    await showsEvent(page, 2)
  })
}

test('leaving a session ends its stream', async () => {
  await follow('left', 1)
  await visit(page, 'sessions?ns=default')
  await until(() => ![...pending].some(isStream))
})

test('new rows wait behind a button, and an update keeps the focus and the selection', async () => {
  await api('PUT', `${NS}/items/old`, 1)
  await visit(page, 'items?ns=default')
  await page.getByRole('link', { name: 'old' }).focus()
  await page.evaluate(() => getSelection().selectAllChildren(document.activeElement))
  await api('POST', `${NS}/transactions`, {
    ops: times(12, (i) => ({ method: 'PUT', path: `items/new-${i}`, body: 1 })),
  })
  await skipAhead(page, 5000)
  await buttonOf(page, '12 new').waitFor()
  assert.equal(await page.locator('tbody tr').count(), 1)
  assert.deepEqual(await page.evaluate(() => [document.activeElement.textContent, String(getSelection())]), [
    'old',
    'old',
  ])

  await buttonOf(page, '12 new').click()
  await shows(page, 'new-11')
  assert.equal(await page.locator('tbody tr').count(), 13)
})

test('a session scrolls only while its end is in view', async () => {
  const isLastInView = () =>
    page
      .locator('.events li')
      .last()
      .evaluate((it) => it.getBoundingClientRect().bottom <= innerHeight)
  await follow('scrolled', 40)
  await append('scrolled', 10)
  await showsEvent(page, 50)
  assert.ok(await isLastInView())

  await page.evaluate(() => scrollTo(0, 100))
  await append('scrolled', 10)
  await showsEvent(page, 60)
  assert.equal(await page.evaluate(() => scrollY), 100)
})

/** A click by Playwright would first scroll to the link. */
async function followLink(name) {
  const href = await page.getByRole('link', { name, exact: true }).getAttribute('href')
  await visit(page, href.slice('#/'.length))
}

for (const width of [1280, 390]) {
  test(`at ${width} px, a session keeps the reader's place across a task's panel and the JSON view`, async () => {
    const id = `place-${width}`
    const bottomOf = (seq) =>
      page
        .locator('.events li')
        .nth(seq - 1)
        .evaluate((it) => it.getBoundingClientRect().bottom)
    const detours = [
      [id, 'Close the panel'],
      ['JSON', 'Conversation'],
    ]
    await page.setViewportSize({ width, height: 800 })
    await createTasks(cluster, 'default', [{ id, agent_id: 'bot', session_id: id }])
    await follow(id, 20)

    for (const [i, links] of detours.entries()) {
      for (const name of links) await followLink(name)
      await append(id, 1)
      await showsEvent(page, 21 + i)
      assert.ok((await bottomOf(21 + i)) <= 800, `it has stopped following after ${links}`)
    }
    await page
      .locator('.events li')
      .nth(9)
      .evaluate((it) => it.scrollIntoView())
    const before = await bottomOf(10)
    for (const links of detours) {
      for (const name of links) await followLink(name)
      assert.ok(Math.abs((await bottomOf(10)) - before) <= 1, `it has moved after ${links}`)
    }
  })
}

test('screen readers hear finished events, but no drafts', async () => {
  const heard = page.locator('[aria-live]')
  await follow('heard', 1)
  await api('POST', `${NS}/sessions/heard/drafts/answer`, { from: 0, parts: ['unfinished'] })
  await shows(page.locator('.draft'), 'unfinished')
  await api('POST', `${NS}/sessions/heard/events`, { events: [{ id: 'answer', type: 'message', data: 'complete' }] })
  await shows(heard, 'complete')
  assert.doesNotMatch(await heard.textContent(), /unfinished/)
})
