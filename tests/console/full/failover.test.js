// The console while nodes die or are cut off. Most tests share one cluster, and follow each other.
import assert from 'node:assert/strict'
import { after, afterEach, test } from 'node:test'

import { assertClean, findingsOfAxe, launchBrowser, openPage, signIn, visit } from '../lib/browser.js'
import { PATIENCE_MS, startCluster, until } from '../lib/cluster.js'
import { apiRequests, buttonOf, eventNumbers, isStream, shows, showsEvent, skipAhead } from '../lib/page.js'
import { startDivisibleCluster } from '../lib/proxies.js'
import { VIEWS, fillShop, registerWorker, times } from '../lib/shop.js'
import { createTasks, failTasks } from '../lib/tasks.js'

const NS = '/v1/namespaces/default'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ secure: true })])
const { api, nodes } = cluster
let page

after(() => browser.close())
afterEach(() => assertClean(page))

async function openOn(node, view, options) {
  await page?.close()
  page = await openPage(browser, `${node.url}/ui/#/${view}`, { ignoreHTTPSErrors: true, ...options })
  await signIn(page, cluster.token)
}

for (const place of ['a follower', 'the leader']) {
  test(`on ${place}, each event shows once when the leader is killed during a draft`, async () => {
    const leader = await cluster.leader()
    const session = place.replace(' ', '-')
    const append = (id, data) =>
      api('POST', `${NS}/sessions/${session}/events`, { create: {}, events: [{ id, type: 'message', data }] })
    const draft = (...parts) => api('POST', `${NS}/sessions/${session}/drafts/answer`, { from: 0, parts })
    await append('first', 'one')
    await openOn(
      nodes.find((it) => (it === leader) === (place === 'the leader')),
      `sessions?ns=default&id=${session}`,
    )
    await showsEvent(page, 1)
    await append('second', 'two')
    await draft('th')
    await shows(page.locator('.draft'), /^th$/)

    await cluster.stopNode(leader)
    await append('third', 'meanwhile')
    await cluster.startNode(leader)
    await draft('th', 're')
    await shows(page.locator('.draft'), /^thre$/)
    await append('answer', 'three')
    await showsEvent(page, 4)
    assert.deepEqual(await page.locator('.events pre').allTextContents(), ['one', 'two', 'meanwhile', 'three'])
    assert.deepEqual(await eventNumbers(page), [1, 2, 3, 4])
  })
}

test('each of 2001 tasks starts over once when the leader is killed during their retry', async () => {
  // A retry takes 1000 tasks at a time, so this needs three steps.
  const worker = await registerWorker(cluster, 'default', 'bot', 'w')
  await createTasks(
    cluster,
    'default',
    times(2001, (i) => ({ id: `t${i}`, agent_id: 'bot' })),
  )
  await failTasks(cluster, 'default', worker, 2001, { type: 'First' })
  const leader = await cluster.leader()
  await openOn(
    nodes.find((it) => it !== leader),
    'agents?ns=default&id=bot',
    { usesRoutes: true },
  )

  // The second step is executed, but its answer is lost. Some tasks have failed again by then, and must stay failed.
  let steps = 0
  await page.route('**/agents/bot/retry', async (route) => {
    if (++steps === 1) {
      const response = await route.fetch()
      await failTasks(cluster, 'default', worker, 10, { type: 'Second' })
      return route.fulfill({ response })
    }
    if (steps > 2) return route.continue()
    await route.fetch()
    await cluster.stopNode(leader)
    await route.abort()
  })
  await page.getByRole('button', { name: 'Retry all' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click()
  assert.match(await page.locator('.notice').textContent(), /^Retried 2\s001 tasks\.$/)

  const { queued, failed } = await api('GET', `${NS}/agents/bot`)
  assert.deepEqual({ queued, failed }, { queued: 1991, failed: 10 })
  await cluster.startNode(leader)
})

test('with two nodes dead, sign-in and all screens work, and actions are disabled', async () => {
  await fillShop(cluster)
  await cluster.client({ endpoints: nodes[0].url }).request('GET', '/v1/namespaces/shop') // The node has all data after this.
  await Promise.all(nodes.slice(1).map((it) => cluster.stopNode(it)))
  await openOn(nodes[0], 'overview')
  await shows(page, 'n1 has no leader')
  await page.getByRole('button', { name: 'May be out of date' }).waitFor()
  assert.deepEqual(await findingsOfAxe(page), [])

  page.record.requests.length = 0
  // A node that is down sends no list of its requests.
  for (const [view, text] of Object.entries({
    ...VIEWS,
    'requests?kind=audit': 'The requests of n2, n3 are missing',
  })) {
    await visit(page, view)
    await shows(page, text)
    assert.deepEqual(await page.getByRole('alert').allTextContents(), [], view)
  }
  assert.ok(await buttonOf(page, 'Delete…').isDisabled())
  const reads = apiRequests(page).filter((it) => it.url().includes('/v1/namespaces'))
  assert.deepEqual(
    reads.filter((it) => isStream(it) || !it.url().includes('consistency=stale')).map((it) => it.url()),
    [],
  )
})

test('without a leader, each dead node is listed once', async () => {
  const other = await openPage(browser, nodes[0].url, { ignoreHTTPSErrors: true })
  const local = cluster.client({ endpoints: nodes[0].url })
  await until(async () => (await local.request('GET', '/v1/cluster')).body.warnings.some((it) => it.startsWith('n2 ')))
  await signIn(other, cluster.token)
  await shows(other, 'n2 is unreachable')
  assert.equal(await other.locator('.concerns li', { hasText: /^n2 /i }).count(), 1)
  await other.close()
})

/** A page in the first seconds of an outage, in which it does not know yet that the node has no leader. */
async function openUnaware(t, view) {
  const unaware = await openPage(browser, 'about:blank', { ignoreHTTPSErrors: true })
  t.after(() => unaware.close())
  await unaware.route('**/readyz', (route) => route.fulfill({ json: {} }))
  await unaware.route('**/v1/namespaces?*', (route) =>
    route.continue({ url: `${route.request().url()}&consistency=stale` }),
  )
  await unaware.goto(`${nodes[0].url}/ui/#/${view}`)
  await signIn(unaware, cluster.token)
  return unaware
}

test('the headline does not call a cluster with one of three voters working', async (t) => {
  const unaware = await openUnaware(t, 'overview')
  await shows(unaware, '1 of 3 voters')
  assert.equal(await unaware.locator('h1').textContent(), 'Too few voters are healthy')
})

test('a write that finds no leader says so', async (t) => {
  const unaware = await openUnaware(t, 'namespaces')
  await buttonOf(unaware, 'Quotas of shop').click()
  await unaware.getByLabel('Writes per second').fill('100')
  const refusal = () => unaware.waitForResponse((it) => it.request().method() === 'PATCH')
  await Promise.all([refusal(), unaware.keyboard.press('Enter')])
  await skipAhead(unaware, 13_500)
  assert.match(await unaware.getByRole('dialog').getByRole('alert').textContent(), /majority.*Nothing was changed\.$/)
})

test('with a leader again, the page reads linearizably and enables actions', async () => {
  await cluster.startNode(nodes[1])
  await page.getByRole('button', { name: 'Live from n1' }).waitFor()
  assert.ok(await buttonOf(page, 'Delete…').isEnabled())
  page.record.requests.length = 0
  await skipAhead(page, 5000)
  await until(() => apiRequests(page).some((it) => it.url().includes('/items') && !it.url().includes('consistency')))
})

test('when its node is gone, the contents stay, with their age and links to the other members', async () => {
  await cluster.stopNode(nodes[0])
  await shows(page, 'n1 is not responding')
  await shows(page, /The contents are .* old/)
  await shows(page, '100000000000000000001')
  await buttonOf(page, 'Reload').waitFor()
  const links = await page.getByRole('link', { name: 'Try the console' }).evaluateAll((all) => all.map((it) => it.href))
  assert.deepEqual(
    links.sort(),
    nodes
      .slice(1)
      .map((it) => page.url().replace(nodes[0].url, it.url))
      .sort(),
  )
})

test('during a partition, each side says what it knows, and the isolated one catches up afterwards', async () => {
  const divided = await startDivisibleCluster()
  const alone = await divided.leader()
  const others = divided.nodes.filter((it) => it !== alone)
  const majority = divided.client({ endpoints: others.map((it) => it.url), deadline_ms: PATIENCE_MS })
  const append = (data) =>
    majority.request('POST', `${NS}/sessions/chat/events`, {
      body: { create: {}, events: [{ type: 'message', data }] },
    })
  await append('before')
  await page?.close()
  page = await openPage(browser, `${alone.url}/ui/#/sessions?ns=default&id=chat`)
  const dialog = page.getByRole('dialog')
  await showsEvent(page, 1)
  await buttonOf(page, 'Delete…').click()
  await dialog.getByLabel('To confirm').fill('chat')

  divided.isolate(alone)
  await append('meanwhile')
  await shows(page, `${alone.name} has no leader`)
  await page.keyboard.press('Enter')
  await shows(dialog, 'This node cannot accept writes at the moment')
  assert.deepEqual(await eventNumbers(page), [1])
  const other = await openPage(browser, others[0].url)
  await other.getByRole('row', { name: new RegExp(`${alone.name}.*Unreachable`) }).waitFor()
  await shows(other, 'The cluster is working, but not all members are healthy')
  await other.close()

  divided.heal()
  await showsEvent(page, 2)
  await page.getByText(`Live from ${alone.name}`).waitFor()
  assert.deepEqual(await page.locator('.events pre').allTextContents(), ['before', 'meanwhile'])
  assert.ok(apiRequests(page).every((it) => it.method() === 'GET'))
})
