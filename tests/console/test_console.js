// Each screen of the console once, in Chromium, on an open cluster. The tests share one page, and follow each other.
import assert from 'node:assert/strict'
import { after, afterEach, test } from 'node:test'

import { assertClean, findingsOfAxe, launchBrowser, openPage, visit } from './lib/browser.js'
import { startCluster } from './lib/cluster.js'
import { VIEWS, fillShop } from './lib/shop.js'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster()])
const page = await openPage(browser, cluster.nodes[0].url)
const shows = (text) => page.getByText(text).first().waitFor()

after(() => browser.close())
afterEach(() => assertClean(page))

test('an empty cluster opens without sign-in, and shows what to do first', async () => {
  await shows('The cluster holds no data yet')
  assert.equal(page.url(), `${cluster.nodes[0].url}/ui/#/overview`)
})

test('each screen shows its data', async (t) => {
  await fillShop(cluster)
  await visit(page, 'items?ns=default')
  // The overview comes last, as the node keeps its rankings for a few seconds.
  for (const [view, text] of Object.entries(VIEWS).reverse()) {
    await t.test(view, async () => {
      await visit(page, view)
      await shows(text)
      assert.deepEqual(await page.getByRole('alert').allTextContents(), [])
    })
  }
})

test('the failures of one type are retried, three clicks from the overview', async () => {
  await page.getByRole('link', { name: 'See the failures' }).click()
  await page.getByRole('button', { name: 'Retry 6…' }).click()
  await shows('holdfast -n shop agent retry support --error ToolError')
  assert.deepEqual(await findingsOfAxe(page), [])
  await page.getByRole('button', { name: 'Retry 6 failed tasks' }).click()

  await shows('Retried 6 tasks.')
  assert.equal((await cluster.api('GET', '/v1/namespaces/shop/agents/support')).failed, 16)
})

test('a dialog opens although the close event of the one before comes late', async () => {
  await page.getByRole('button', { name: 'Pause…' }).click()
  await shows('No task starts during the pause')
  await page.getByRole('button', { name: 'Limit…', exact: true, includeHidden: true }).evaluate((opener) => {
    const dialog = document.querySelector('dialog')
    dialog.close()
    opener.click()
    dialog.dispatchEvent(new Event('close'))
  })

  await page.getByRole('dialog', { name: 'Limit support' }).waitFor()
  await page.keyboard.press('Escape')
  await page.locator('dialog').waitFor({ state: 'detached' })
})

test('a dead temporary member causes no warning, but a dead permanent one does', async () => {
  const other = await openPage(browser, cluster.nodes[0].url)
  const dead = {
    id: 'f'.repeat(16),
    name: 'r1',
    role: 'standby',
    healthy: false,
    last_contact_ms: 60_000,
    temporary: true,
  }
  await other.route('**/v1/cluster', async (route) => {
    const view = await cluster.api('GET', '/v1/cluster')
    await route.fulfill({
      json: { ...view, warnings: [], members: [...view.members, { ...view.members[0], ...dead }] },
    })
  })
  await other.reload()
  await other.getByRole('row', { name: /r1.*Temporary.*Unreachable/ }).waitFor()
  await other.getByText('The cluster is healthy').first().waitFor()

  dead.temporary = false
  await other.getByText('not all members are healthy').first().waitFor()
  await other.unrouteAll({ behavior: 'ignoreErrors' })
  await other.close()
})

test('the members table shows lag and round trip', async () => {
  const other = await openPage(browser, cluster.nodes[0].url)
  const far = { id: 'f'.repeat(16), name: 'far', role: 'standby', lag: 91, lag_ms: 160, round_trip_ms: 150 }
  await other.route('**/v1/cluster', async (route) => {
    const view = await cluster.api('GET', '/v1/cluster')
    await route.fulfill({ json: { ...view, members: [...view.members, { ...view.members[0], ...far }] } })
  })
  await other.reload()
  await other.getByRole('row', { name: /far.*Healthy.*160\sms.*91\sentries.*150\sms/ }).waitFor()

  Object.assign(far, { lag_ms: 10_000, round_trip_ms: null })
  await other.getByRole('row', { name: /far.*Lagging.*10\ss.*91\sentries.*–/ }).waitFor()
  await other.unrouteAll({ behavior: 'ignoreErrors' })
  await other.close()
})

test('a node with --console off serves no page', async () => {
  const { nodes } = await startCluster({ size: 1, flags: ['--console', 'off'] })
  assert.equal((await fetch(`${nodes[0].url}/ui/`)).status, 404)
})

test('a session shows a draft, and then its event as text', async () => {
  const session = '/v1/namespaces/shop/sessions/chat-4471d'
  await page.keyboard.press('/')
  await page.keyboard.type('chat-4471d\n')
  await cluster.api('POST', `${session}/drafts/answer`, { from: 0, parts: ['Good ', { delta: 'news' }] })
  await page.locator('.draft', { hasText: 'Good news' }).waitFor()
  await cluster.api('POST', `${session}/events`, {
    events: [{ id: 'answer', type: 'answer', data: '<b>Good</b> \u202enews' }],
  })

  await page.locator('.draft').waitFor({ state: 'detached' })
  assert.equal(await page.locator('.message pre').last().textContent(), '<b>Good</b> \\u202enews')
})

test("a task's page shows every field with which it was created", async () => {
  // The value that is sent, and the text that shows it.
  const fields = {
    id: ['all-fields', /all-fields/],
    agent_id: ['writer', /Agent\swriter/],
    type: ['report', /Type\sreport/],
    payload: ['quarterly', /quarterly/],
    session_id: ['s1', /Session\ss1/],
    user_id: ['ada', /User\sada/],
    lane: ['reports', /Lane\sreports/],
    parallel: [2, /Parallel\s2/],
    blocks: ['whole', /Blocks\swhole/],
    parent: [null, /all-fields/], // It excludes a lane, so children have their own test.
    priority: [7, /Priority\s7/],
    run_at: ['2100-01-01T00:00:00Z', /Attempt 1 is due/],
    max_attempts: [5, /Max attempts\s5/],
    backoff_ms: [0, /Backoff\s0\sms/],
    max_backoff_ms: [9000, /Max backoff\s9\ss/],
    timeout_ms: [300_000, /Timeout\s5\smin/],
    retention_ms: [7_200_000, /Retention\s2\sh/],
  }
  const { NewTask, Task } = (await cluster.api('GET', '/openapi.json')).components.schemas
  const kept = Object.keys(NewTask.properties).filter((name) => name in Task.properties)
  assert.deepEqual(Object.keys(fields).sort(), kept.sort())
  const task = Object.fromEntries(kept.map((name) => [name, fields[name][0]]))
  await cluster.api('POST', '/v1/namespaces/default/tasks', { tasks: [{ id: 'whole', agent_id: 'editor' }, task] })

  await visit(page, 'agents?ns=default&id=writer&task=all-fields')
  await shows('quarterly')

  const text = await page.locator('body').innerText()
  for (const [, shown] of Object.values(fields)) assert.match(text, shown)
})

test('a suspended task shows its steps in order, and takes a signal', async () => {
  const api = (method, path, body) => cluster.api(method, `/v1/namespaces/default/${path}`, body)
  await api('POST', 'tasks', { tasks: [{ id: 'refund', agent_id: 'refunds' }] })
  const instance = await api('PUT', 'agents/refunds/instances/i', {})
  const [{ epoch }] = (await api('POST', 'agents/refunds/instances/i/poll', { epoch: instance.epoch, take: 1 })).tasks
  for (const first of [0, 250]) {
    const step = (n) => ({ method: 'POST', path: 'tasks/refund/steps', body: { epoch, name: `<b>${first + n}` } })
    await api('POST', 'transactions', { ops: Array.from({ length: 250 }, (_, n) => step(n)) })
  }
  await api('POST', 'tasks/refund/suspend', { epoch, name: 'approval', timeout_ms: 86_400_000 })

  await visit(page, 'agents?ns=default&id=refunds&task=refund')
  await shows('Wait for approval: waiting')
  assert.deepEqual((await page.locator('.steps code').allTextContents()).slice(-3), ['<b>498', '<b>499', 'approval'])
  assert.equal(await page.locator('.callout.warn').count(), 0)
  await page.getByRole('button', { name: 'Show earlier steps' }).click()
  await shows('<b>301: done')

  await page.getByRole('button', { name: 'Send signal…' }).click()
  await page.getByLabel('Value (JSON)').fill('1,"name":"other"')
  await page.keyboard.press('Enter')
  await shows('The value must be JSON')
  await page.getByLabel('Value (JSON)').fill('12345678901234567891')
  await page.keyboard.press('Enter')
  await shows('Wait for approval: done')
  await page.getByRole('button', { name: 'Show value' }).last().click()
  await page.locator('.steps').getByText('12345678901234567891').waitFor()
})

test('a parent links its children, and failures stand under their step', async () => {
  const api = (method, path, body) => cluster.api(method, `/v1/namespaces/default/${path}`, body)
  await api('POST', 'tasks', { tasks: [{ id: 'sum', agent_id: 'sums' }] })
  const instance = await api('PUT', 'agents/sums/instances/i', {})
  const [{ epoch }] = (await api('POST', 'agents/sums/instances/i/poll', { epoch: instance.epoch, take: 1 })).tasks
  const failure = (step) => ({ step, error: { type: 'Busy', message: `<b>${step} was busy` } })
  const records = {
    '$holdfast/failure/1': failure('pay'),
    '$holdfast/failure/2': failure('ask'),
    '$holdfast/reset/1': 1,
    pay: 2,
  }
  for (const [name, value] of Object.entries(records)) await api('POST', 'tasks/sum/steps', { epoch, name, value })
  await api('POST', 'tasks', { tasks: ['part-1', 'part-2'].map((id) => ({ id, agent_id: 'parts', parent: 'sum' })) })
  await api('POST', 'tasks/part-1/cancel')
  await api('POST', 'tasks/sum/suspend', { epoch, name: 'parts', timeout_ms: 86_400_000, children: true })

  await visit(page, 'agents?ns=default&id=sums&task=sum')
  await shows('It waits for 1 child task,')
  await shows('1 unfinished')
  await shows('ask: no result')
  assert.deepEqual(await page.locator('.steps code').allTextContents(), ['ask', 'pay', 'parts'])
  assert.match(await page.locator('.steps li').nth(1).innerText(), /pay: done[^]*Failed: Busy\s+<b>pay was busy/)
  await page.getByRole('link', { name: 'part-2' }).click()
  await page.getByRole('link', { name: 'sum', exact: true }).click()
  await shows('It waits for 1 child task,')
})
