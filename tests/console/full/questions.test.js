// The everyday questions of an operator, each answered within three clicks from the overview.
import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, signIn, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { shows } from '../lib/page.js'
import { fillShop } from '../lib/shop.js'

const [browser, cluster] = await Promise.all([
  launchBrowser(),
  startCluster({ secure: true, flags: ['--slow-request', '1ms'] }),
])
await fillShop(cluster)
// The node ranks its namespaces only every few seconds.
await until(async () => (await cluster.api('GET', '/v1/namespaces?sort=bytes')).items[0]?.name === 'research')
const page = await openPage(browser, cluster.nodes[0].url, { ignoreHTTPSErrors: true })
const panel = page.getByRole('complementary')
await signIn(page, cluster.newToken('oncall', 'admin'))

after(() => browser.close())
beforeEach(() => visit(page, 'overview'))
afterEach(() => assertClean(page))

async function click(...links) {
  assert.ok(links.length <= 3)
  for (const name of links) await page.getByRole('link', { name, exact: true }).click()
}

test('why is this task not running?', async () => {
  await click('Open the agent', 'No worker')
  await shows(panel, 'mail-0')
  await shows(panel, 'No worker of this agent is alive')
})

test('what happened in earlier attempts?', async () => {
  await click('See the failures', 'Between attempts')
  for (const [i, worker] of ['b2kx', 'm4qz'].entries()) {
    const attempt = panel.getByRole('listitem').filter({ hasText: `Attempt ${i + 1} failed` })
    assert.match(
      await attempt.textContent(),
      new RegExp(`RateLimitError on support-7d9f-${worker}429 from the model provider`),
    )
  }
})

test('which tenant fills the disk?', async () => {
  await click('Namespaces', 'By size')
  await shows(page, 'Largest first')
  assert.match(await page.locator('tbody tr').first().textContent(), /^research912\sKiB of 1\sMiB/)
})

test('why was that request slow?', async () => {
  const answer = await page.request.put(`${cluster.nodes[0].url}/v1/namespaces/crawler/items/large`, {
    headers: { Authorization: `Bearer ${cluster.token}` },
    data: Buffer.alloc(1_000_000),
  })
  await click('Requests')
  const row = page.getByRole('row', { name: answer.headers()['holdfast-request-id'] })
  assert.match(await row.getByRole('cell').last().textContent(), /the (commit|execution|client) [\d.]+\sm?s/)
})

test('who deleted this session?', async () => {
  await click('Requests', 'Deletions and refusals')
  await page.getByRole('row', { name: 'chat-deleted' }).getByRole('cell', { name: 'tests', exact: true }).waitFor()

  await visit(page, 'find?ns=shop&q=chat-deleted')
  await shows(page, /This session was deleted at .* UTC by tests/)
})
