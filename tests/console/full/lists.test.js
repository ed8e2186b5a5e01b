// Lists and searches show what exists, and warnings are current.
import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { buttonOf, eventNumbers, shows, showsEvent, skipAhead } from '../lib/page.js'
import { registerWorker, times } from '../lib/shop.js'
import { createTasks, failTasks, startParent, startTask } from '../lib/tasks.js'

const NS = '/v1/namespaces/default'

const [browser, cluster] = await Promise.all([
  launchBrowser(),
  startCluster({ size: 1, flags: ['--slow-request', '1h'] }),
])
const { api } = cluster
const page = await openPage(browser, cluster.nodes[0].url, { usesRoutes: true })
const firstCells = () => page.locator('tbody td:first-child a').allTextContents()

after(() => browser.close())
beforeEach(() => page.keyboard.press('Escape'))
afterEach(() => assertClean(page))

/** Waits until the results have loaded. */
async function search(field, text) {
  const before = page.url()
  await field.fill(text)
  await page.keyboard.press('Enter')
  await until(() => page.url() !== before)
  await visit(page, await page.evaluate(() => location.hash.slice('#/'.length)))
}

/** The node renews its rankings only every few seconds. */
const refreshUntil = (condition) => until(() => skipAhead(page, 5000).then(condition))

const lookUp = (text) => search(page.locator('#search'), text)

async function nextPage() {
  const link = page.getByRole('link', { name: 'Next page' })
  await visit(page, (await link.getAttribute('href')).slice('#/'.length))
}

/** Returns the id of the request. */
async function deletePrefix(prefix) {
  const response = await fetch(`${cluster.nodes[0].url}${NS}/items?prefix=${prefix}`, { method: 'DELETE' })
  assert.equal(response.status, 200, await response.text())
  return response.headers.get('Holdfast-Request-Id')
}

test('the next page continues after the rows that are shown, while others are held back', async () => {
  await createTasks(
    cluster,
    'default',
    times(70, (i) => ({ id: `t${i}`, agent_id: 'paged' })),
  )
  await visit(page, 'agents?ns=default&id=paged&tab=queued')
  for (let i = 0; i < 10; i++) await api('POST', `${NS}/tasks/t${i}/cancel`)
  await skipAhead(page, 5000)
  await buttonOf(page, '10 new').waitFor()
  await nextPage()
  assert.deepEqual(
    await firstCells(),
    times(20, (i) => `t${50 + i}`),
  )
})

test('the next page of requests neither repeats nor skips a row', async () => {
  for (let i = 0; i < 52; i++) await deletePrefix(`paged-${i}.`)
  await visit(page, 'requests?kind=audit&q=paged-')
  await deletePrefix('paged-late')
  await skipAhead(page, 5000)
  await buttonOf(page, '1 new').waitFor()
  await nextPage()
  assert.deepEqual(await page.locator('td[data-label=Action] code').allTextContents(), ['paged-1.', 'paged-0.'])
})

test('warnings stay current under the pointer', async () => {
  await createTasks(cluster, 'default', [{ id: 'lonely', agent_id: 'lonely' }])
  await visit(page, 'overview')
  const solved = page.locator('.concerns li', { hasText: 'lonely has no worker' })
  await refreshUntil(() => solved.isVisible())
  await page.getByRole('heading', { name: 'Needs attention' }).hover()
  await failTasks(cluster, 'default', await registerWorker(cluster, 'default', 'lonely', 'w'), 1, { type: 'Broken' })
  await refreshUntil(() => page.getByText('lonely has 1 failed task').isVisible())
  await refreshUntil(() => solved.isHidden())
})

test('a failed child comes first among 120, and every child can be reached', async () => {
  const children = times(120, (i) => ({ id: `part-${i}`, agent_id: 'parts' }))
  await startParent(cluster, 'default', { id: 'whole', agent_id: 'wholes' }, children)
  await failTasks(cluster, 'default', await registerWorker(cluster, 'default', 'parts', 'w'), 1, { type: 'Broken' })
  await visit(page, 'agents?ns=default&id=wholes&task=whole')
  const shown = page.locator('.children')
  await shown.locator('li').first().filter({ hasText: 'part-0Failed' }).waitFor()
  for (const last of ['part-20', 'part-1']) {
    await buttonOf(page, 'Next page').click()
    await shown.getByRole('link', { name: last, exact: true }).waitFor()
  }
  await page.getByLabel('Status').selectOption('Failed')
  await until(async () => String(await shown.locator('a').allTextContents()) === 'part-0')
})

test("the URL keeps the filter of a task's children, until another task is opened", async () => {
  await startParent(
    cluster,
    'default',
    { id: 'many', agent_id: 'manies' },
    times(51, (i) => ({ id: `some-${i}`, agent_id: 'somes' })),
  )
  await api('POST', `${NS}/tasks/some-0/cancel`)
  await visit(page, 'agents?ns=default&id=manies&task=many')
  await page.getByLabel('Status').selectOption('Cancelled')
  await page.getByRole('link', { name: 'some-0' }).waitFor()
  await page.reload()
  assert.equal(await page.getByLabel('Status').inputValue(), 'cancelled')
  assert.equal(
    await page.getByRole('link', { name: 'some-0' }).getAttribute('href'),
    '#/agents?ns=default&id=manies&task=some-0',
  )
})

test('namespaces are searched by size and by quota', async () => {
  for (const [name, size, max_bytes] of [
    ['shop-a', 10, null],
    ['shop-b', 9000, 1 << 20],
    ['shop-c', 5000, 8192],
  ]) {
    await api('PUT', `/v1/namespaces/${name}`, { quotas: { max_bytes } })
    await api('PUT', `/v1/namespaces/${name}/items/data`, 'x'.repeat(size))
  }
  for (const [sort, expected] of Object.entries({ bytes: 'bca', quota: 'cba' })) {
    await visit(page, `namespaces?sort=${sort}`)
    await search(page.getByLabel('Name begins with'), 'shop')
    assert.deepEqual(await page.getByRole('alert').allTextContents(), [])
    assert.deepEqual(
      await firstCells(),
      [...expected].map((it) => `shop-${it}`),
    )
  }
})

test('searches ignore surrounding spaces, and the case of a namespace', async () => {
  await api('PUT', `${NS}/sessions/spaced`, { agent_id: 'Bot', user_id: 'Ann' })
  await api('PUT', `${NS}/items/Spaced`, 1)
  for (const [view, label, text, expected] of [
    ['sessions?ns=default', 'Agent', ' Bot ', 'spaced'],
    ['sessions?ns=default', 'User', 'Ann ', 'spaced'],
    ['items?ns=default', 'Key begins with', ' Spa ', 'Spaced'],
    ['namespaces', 'Name begins with', ' DEF ', 'default'],
  ]) {
    await visit(page, view)
    await search(page.getByLabel(label, { exact: true }), text)
    assert.deepEqual(await firstCells(), [expected], label)
  }
  await visit(page, 'agents?ns=default')
  await page.locator('#search').fill(' Spaced ')
  await page.keyboard.press('Enter')
  await page.getByRole('complementary', { name: 'Spaced' }).waitFor()
})

test('the look-up finds a user who has only sessions', async () => {
  await api('PUT', `${NS}/sessions/of-bea`, { user_id: 'bea' })
  await visit(page, 'agents?ns=default')
  await lookUp('bea')
  assert.deepEqual(await page.locator('.offers a').allTextContents(), ['The sessions of this user'])
  await shows(page, "There are none, also in this user's sessions.")
})

test("the look-up says why a user's task waits", async () => {
  await createTasks(cluster, 'default', [{ id: 'of-cal', agent_id: 'absent', user_id: 'cal' }])
  await visit(page, 'agents?ns=default')
  await lookUp('cal')
  assert.match(await page.locator('main').innerText(), /of-cal[^]*No worker of this agent is alive/)
})

test('a request is found from the other tab, also with a space', async () => {
  const id = await deletePrefix('wanted')
  await visit(page, 'requests')
  await search(page.getByLabel('Request id'), `${id.toUpperCase()} `)
  assert.deepEqual(await page.locator('td[data-label=Action] code').allTextContents(), ['wanted'])
})

test('the list of requests says what it lacks', async () => {
  await visit(page, 'requests')
  assert.match(await page.locator('main').innerText(), /429 and 507[^]*its log still has/)
})

test('the look-up finds a request', async () => {
  await visit(page, `find?ns=default&q=${await deletePrefix('looked-up')}`)
  await shows(page.locator('td[data-label=Action]'), 'looked-up')
  await lookUp('0'.repeat(24))
  await shows(page, 'No node lists a request with this id')
})

test('Enter in the chooser waits for the names, and opens no namespace that does not exist', async () => {
  await api('PUT', '/v1/namespaces/warehouse', {})
  await visit(page, 'items?ns=default')
  let release
  const isReleased = new Promise((resolve) => (release = resolve))
  await page.route('**/v1/namespaces?prefix=ware&*', (route) => isReleased.then(() => route.continue()))
  await page.getByRole('button', { name: 'Namespace:' }).click()
  await page.getByLabel('Name or prefix').fill('ware')
  await page.keyboard.press('Enter')
  release()
  await until(() => !page.url().endsWith('ns=default'))
  assert.match(page.url(), /ns=warehouse$/)

  await page.getByRole('button', { name: 'Namespace:' }).click()
  await page.getByLabel('Name or prefix').fill('nowhere')
  await page.keyboard.press('Enter')
  await shows(page.getByRole('dialog'), 'No match.')
  assert.match(page.url(), /ns=warehouse$/)
})

test('line breaks in errors and chats are shown as line breaks', async () => {
  const post = await startTask(cluster, 'default', {
    id: 'lines',
    agent_id: 'lines',
    user_id: 'dee',
    session_id: 'crlf',
  })
  await post('fail', { error: { type: 'Trace', message: 'first\nsecond\r\nthird' }, retry: false })
  await api('POST', `${NS}/sessions/crlf/events`, { create: {}, events: [{ type: 'message', data: 'one\r\ntwo' }] })
  for (const view of ['agents?id=lines', 'agents?id=lines&tab=failed&task=lines', 'find?q=dee', 'sessions?id=crlf']) {
    await visit(page, `${view}&ns=default`)
    const text = await page.locator('body').innerText()
    assert.doesNotMatch(text, /\\u000[ad]/, view)
    assert.match(text, /first\nsecond\nthird/, view)
  }
  assert.equal(await page.locator('.message pre').innerText(), 'one\ntwo')
})

test('a binary item has a size and a type', async () => {
  await page.request.put(`${cluster.nodes[0].url}${NS}/items/binary`, { data: Buffer.alloc(1000) })
  await visit(page, 'items?ns=default&key=binary')
  assert.match(await page.locator('.panel dl').innerText(), /^Size\s1000\sB\sType\sBinary/)
})

test('a read-only namespace is marked', async () => {
  await api('PUT', '/v1/namespaces/frozen', {})
  await api('PATCH', '/v1/namespaces/frozen', { mode: 'read-only' })
  await visit(page, 'namespaces')
  assert.deepEqual(await page.locator('td:has(.badge)').allTextContents(), ['frozen Read-only'])
})

test('a session shows its first 20 items, and links to all of them and to its LangGraph thread', async () => {
  for (const id of ['owner', 'owner2']) await api('PUT', `${NS}/sessions/${id}`, {})
  const put = (key) => api('PUT', `${NS}/items/${key}`, { text: 'a note' })
  await Promise.all(['@session/owner2/other', 'lg-py/t/ai-chat.owner2/last-run'].map(put))
  const section = page.locator('aside section', { has: page.getByRole('heading', { name: 'Items' }) })
  const links = () => section.getByRole('link').allTextContents()
  await visit(page, 'sessions?ns=default&id=owner')
  await shows(section, 'This session has no items.')

  const names = times(21, (i) => `note-${10 + i}`)
  await Promise.all(names.slice(0, 20).map((name) => put(`@session/owner/${name}`)))
  await refreshUntil(async () => (await links()).length >= 20)
  assert.deepEqual(await links(), names.slice(0, 20))
  await Promise.all([`@session/owner/${names[20]}`, 'lg-py/t/ai-chat.owner/last-run'].map(put))
  await refreshUntil(async () => (await links()).length === 22)
  assert.deepEqual(await links(), [...names.slice(0, 20), 'Show all', 'The LangGraph thread'])

  await section.getByRole('link', { name: names[0] }).click()
  await shows(page, '"a note"')
  await until(async () => (await firstCells()).length === 21)
})

test('the look-up claims nothing about a node that has not responded, or about a read that has failed', async (t) => {
  t.after(() => page.unroute('**/v1/requests?*').then(() => page.unroute('**/sessions/broken')))
  await page.route('**/v1/requests?*', (route) => route.fulfill({ json: { items: [], missing: ['n2'] } }))
  await page.route('**/sessions/broken', (route) => route.fulfill({ status: 500 }))
  for (const [id, gap] of [
    ['1'.repeat(24), 'n2 did not respond'],
    ['broken', 'Not everything could be read'],
  ]) {
    await visit(page, `find?ns=default&q=${id}`)
    await shows(page, gap)
    assert.doesNotMatch(await page.locator('main').innerText(), /No node lists|has no session/)
  }
})

test("a deleted session links to its own deletion, and not to a similar one's", async () => {
  await api('PUT', '/v1/namespaces/other', {})
  for (const path of [`${NS}/sessions/s1`, `${NS}/sessions/s10`, '/v1/namespaces/other/sessions/s1']) {
    await api('PUT', path, {})
    await api('DELETE', path)
  }
  await visit(page, 'sessions?ns=default&id=s1')
  await page.getByRole('link', { name: 'See the request' }).click()
  await page.locator('tbody').waitFor()
  const cells = page.locator('td[data-label=Action] code, td[data-label=Namespace]')
  assert.deepEqual(await cells.allTextContents(), ['s1', 'default'])
  await search(page.getByLabel('Request id'), 's10')
  assert.deepEqual(await cells.allTextContents(), ['s10', 'default'])
})

const appendAll = (id, all) =>
  api('POST', `${NS}/sessions/${id}/events`, { create: {}, events: all.map((data) => ({ type: 'message', data })) })

test('a message whose later version is not loaded does not claim to await approval', async () => {
  const version = (state) => ({ id: 'answer', role: 'assistant', parts: [{ type: 'tool-pay', state }] })
  await appendAll('approved', [...times(49, String), version('approval-requested'), version('output-available')])
  await visit(page, 'sessions?ns=default&id=approved&at=1')
  assert.deepEqual(await page.locator('.call .badge').allTextContents(), ['Approval requested'])
  await buttonOf(page, 'Show later events').click()
  await shows(page.locator('.call'), 'Completed')
})

test('the URL follows the earlier and later events that are shown', async () => {
  await appendAll('shared', times(170, String))
  await visit(page, 'sessions?ns=default&id=shared')
  for (const [label, first, shown] of [
    ['Show earlier events', 71, 100],
    ['Show later events', 121, 100],
  ]) {
    await buttonOf(page, label).click()
    await showsEvent(page, first)
    assert.equal((await eventNumbers(page)).length, shown)
    await page.reload()
    await page.locator('.events').waitFor()
    assert.equal((await eventNumbers(page))[0], first)
  }
})

test('an event with only error.message is shown as an error', async () => {
  await appendAll('failing', [{ error: { message: '529 Overloaded' } }])
  await visit(page, 'sessions?ns=default&id=failing')
  assert.deepEqual(await page.locator('.aside.bad pre').allTextContents(), ['529 Overloaded'])
})

test("a task's page says which failures and attempts it lacks", async () => {
  const post = await startTask(cluster, 'default', { id: 'flaky', agent_id: 'flaky', max_attempts: 9 })
  for (let i = 0; i < 101; i++) await post('steps', { name: `$holdfast/failure/${i}`, value: { step: 'ask' } })
  await post('fail', { delay_ms: 0 })
  await failTasks(cluster, 'default', await registerWorker(cluster, 'default', 'flaky', 'w'), 5, {}, { delay_ms: 0 })
  await visit(page, 'agents?ns=default&id=flaky&task=flaky')
  await shows(page, 'Only the newest 100 of 101 failures are shown')
  await shows(page, 'Only the last 5 unsuccessful attempts are kept')
})

// The following tests fill the node's rankings, so they come last.
test('the order by size covers all pages, with and without a search', async () => {
  const names = times(101, (i) => `many-${100 + i}`)
  await Promise.all(names.map((name) => api('PUT', `/v1/namespaces/${name}`, {})))
  await api('PUT', '/v1/namespaces/many-200/items/data', 'x'.repeat(100))
  const all = (await api('GET', '/v1/namespaces?limit=500')).items.map((it) => it.name)
  await until(async () => (await api('GET', '/v1/namespaces?sort=bytes')).total === all.length)
  for (const [search, expected] of [
    ['&prefix=many', names],
    ['', all],
  ]) {
    await visit(page, `namespaces?sort=bytes${search}`)
    const first = await firstCells()
    await nextPage()
    assert.ok(
      first.indexOf('many-200') >= 0 && first.slice(0, first.indexOf('many-200')).every((it) => !names.includes(it)),
    )
    assert.deepEqual([...first, ...(await firstCells())].sort(), expected.toSorted())
  }
})

test('the overview says so if it has examined only 100 of the agents with waiting tasks', async () => {
  await createTasks(
    cluster,
    'default',
    times(101, (i) => ({ agent_id: `idle-${i}` })),
  )
  await visit(page, 'overview')
  await refreshUntil(() => page.getByText('More than 100 agents have waiting tasks').isVisible())
})
