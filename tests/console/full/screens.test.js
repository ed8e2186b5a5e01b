// Each screen in both themes, below a prefix and at 320 px.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'

import { assertClean, findingsOfAxe, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { shows } from '../lib/page.js'
import { serveBelow } from '../lib/proxies.js'
import { VIEWS, fillShop } from '../lib/shop.js'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster()])
after(() => browser.close())
await fillShop(cluster)

/** Opens each view, and checks it with `check(page)`. */
async function checkViews(t, root, options, check) {
  const page = await openPage(browser, `${root}/`, options)
  for (const [view, text] of Object.entries(VIEWS)) {
    await t.test(view, async () => {
      await visit(page, view)
      await shows(page, text)
      assert.deepEqual(await page.getByRole('alert').allTextContents(), [])
      await check(page)
    })
  }
  assertClean(page)
  const outside = page.record.requests.map((it) => it.url()).filter((url) => !url.startsWith(`${root}/`))
  assert.deepEqual(outside, [])
  await page.close()
}

const passesAxe = async (page) => assert.deepEqual(await findingsOfAxe(page), [])

test('axe finds nothing in the light theme', (t) =>
  checkViews(t, cluster.nodes[0].url, { colorScheme: 'light' }, passesAxe))

test('axe finds nothing in the dark theme, below a prefix', async (t) =>
  checkViews(t, await serveBelow('/tools/holdfast', cluster.nodes[1]), { colorScheme: 'dark' }, passesAxe))

test('no screen scrolls sideways at 320 px', (t) =>
  checkViews(t, cluster.nodes[2].url, { viewport: { width: 320, height: 640 } }, async (page) => {
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 320)
  }))
