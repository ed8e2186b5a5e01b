// How the screens and dialogs are laid out on a phone, in a small window and on a laptop.
import assert from 'node:assert/strict'
import { after, afterEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { findingsOfLayout, useFont } from '../lib/layout.js'
import { buttonOf, shows, showsEvent } from '../lib/page.js'
import { times } from '../lib/shop.js'
import { createTasks } from '../lib/tasks.js'
import { STOPS, fillTour, goTo } from '../lib/tour.js'

// The console's first choice, and the widest of the usual system fonts.
const FONTS = ['Inter', 'DejaVu Sans']
const NS = '/v1/namespaces/tall'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ flags: ['--slow-request', '1ms'] })])
const { api } = cluster
await Promise.all([fillTour(cluster), api('PUT', NS, {})])
const page = await openPage(browser, cluster.nodes[0].url)
const resize = (width) => page.setViewportSize({ width, height: 800 })

after(() => browser.close())
afterEach(() => assertClean(page))

const isInView = (target) =>
  target.evaluate((it) => it.getBoundingClientRect().top >= 0 && it.getBoundingClientRect().bottom <= innerHeight)

test('no button or badge breaks within a word, and nothing overflows its card', async (t) => {
  for (const stop of STOPS) {
    await t.test([stop[0], stop[2]].join(' '), async () => {
      await resize(1280)
      await goTo(page, cluster, stop)
      const findings = []
      for (const width of [1280, 1100, 390]) {
        await resize(width)
        for (const font of FONTS) {
          assert.ok(await useFont(page, font), `${font} is missing: "tools/dev setup --full=clients" installs it`)
          findings.push(...(await findingsOfLayout(page)).map((it) => `${width} px, ${font}: ${it}`))
        }
      }
      assert.deepEqual(findings, [])
    })
  }
})

test("a step's button has one line", async () => {
  await resize(1280)
  await visit(page, 'agents?ns=lab&id=publisher&task=publish')
  const { width, height } = await buttonOf(page, 'Show value').boundingBox()
  assert.ok(width > 2 * height, `it has ${width} by ${height} px`)
})

test("the members' table fits its card at 1280 px in DejaVu Sans", async () => {
  await resize(1280)
  await visit(page, 'overview')
  await useFont(page, 'DejaVu Sans')
  await shows(page, 'Leader')
  assert.deepEqual(await findingsOfLayout(page), [])
})

test("the search field's placeholder fits at 1280 px", async () => {
  await resize(1280)
  await visit(page, 'overview')
  const search = page.locator('#search')
  await search.fill(await search.getAttribute('placeholder'))
  for (const font of FONTS) {
    await useFont(page, font)
    assert.ok(await search.evaluate((it) => it.scrollWidth <= it.clientWidth), font)
  }
})

test("a namespace of 63 characters does not break a token's name in the list of requests", async () => {
  const name = 'n'.repeat(63)
  const admin = cluster.client({ endpoints: cluster.nodes[0].url, token: cluster.newToken('admin', 'admin') })
  await admin.request('PUT', `/v1/namespaces/${name}`, { body: {} })
  await resize(1280)
  await visit(page, `requests?kind=audit&q=${name}`)
  await useFont(page, 'DejaVu Sans')
  const cells = page.locator('td[data-label=Token]', { hasText: 'admin' })
  const lines = await cells.first().evaluate((cell) => {
    const range = new Range()
    range.selectNodeContents(cell)
    return range.getClientRects().length
  })
  assert.equal(lines, 1)
})

test('in a narrow window, a link and a look-up show the panel, and closing it shows the list', async () => {
  await createTasks(
    cluster,
    'tall',
    times(50, (i) => ({ id: `task-${i}`, agent_id: 'bot' })),
  )
  await api('POST', `${NS}/transactions`, {
    ops: times(50, (i) => ({ method: 'PUT', path: `items/key-${i}`, body: 1 })),
  })
  for (const width of [1100, 390]) {
    for (const view of ['agents?ns=tall&id=bot&tab=queued&task=task-3', 'find?ns=tall&q=key-7']) {
      await resize(width)
      await page.goto('about:blank')
      await page.goto(`${cluster.nodes[0].url}/ui/#/${view}`)
      await page.locator('tbody tr').nth(49).waitFor({ state: 'attached' })
      await shows(page.getByRole('complementary'), 'On the command line')
      assert.ok(await isInView(page.locator('#panel-title')), `${view} at ${width} px`)
      await page.getByRole('link', { name: 'Close the panel' }).click()
      await page.locator('tbody tr').first().waitFor()
    }
  }
})

test('on a phone, the state of the connection stays in view', async () => {
  await resize(390)
  await visit(page, 'agents?ns=shop&id=support&tab=failed')
  await page.evaluate(() => scrollTo(0, 1500))
  assert.equal(await page.evaluate(() => scrollY), 1500)
  assert.ok(await isInView(page.locator('.connection')), 'it has scrolled away')
})

test("on a phone, the navigation's targets are 44 px high", async () => {
  await resize(390)
  await visit(page, 'agents?ns=shop&id=support')
  const heights = await page
    .locator('nav a, nav button:not(.skip)')
    .evaluateAll((all) => all.map((it) => it.offsetHeight))
  assert.ok(heights.length > 10)
  assert.deepEqual(
    heights.filter((it) => it < 44),
    [],
  )
})

test('stacked accents do not draw over the message above', async () => {
  const append = (data) =>
    api('POST', `${NS}/sessions/accents/events`, { create: {}, events: [{ type: 'message', data }] })
  await resize(1280)
  await append('An ordinary message\nof three\nlines')
  await visit(page, 'sessions?ns=tall&id=accents')
  await useFont(page, 'DejaVu Sans')
  const above = page.locator('.message pre').first()
  const before = await above.screenshot()
  await append(`a${'\u0301\u0302\u0308'.repeat(40)} `.repeat(20))
  await showsEvent(page, 2)
  assert.ok(before.equals(await above.screenshot()), 'the message above has changed')
})
