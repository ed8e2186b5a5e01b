// Each dialog says what its request does. The tests read the dialog, confirm it, and compare the outcome.
import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { buttonOf, shows } from '../lib/page.js'
import { registerWorker, times } from '../lib/shop.js'
import { createTasks, startParent, startTask } from '../lib/tasks.js'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster()])
const page = await openPage(browser, cluster.nodes[0].url)
const dialog = page.getByRole('dialog')
const call = (method, path, body) => cluster.api(method, `/v1/namespaces/${ns}${path}`, body)
const task = (id) => call('GET', `/tasks/${id}`)
let namespaces = 0
let ns

after(() => browser.close())
beforeEach(async () => {
  ns = `tenant-${++namespaces}-x`
  await call('PUT', '', {})
})
afterEach(() => assertClean(page))

/** Returns the text of the dialog. */
async function open(view, button) {
  await page.keyboard.press('Escape')
  await visit(page, view.replace('NS', ns))
  await page.getByRole('button', { name: button }).click()
  return dialog.innerText()
}

/** Returns the report. */
async function confirm(typed) {
  if (typed) await dialog.getByLabel('To confirm').fill(typed)
  await dialog.getByRole('button').last().click()
  await dialog.waitFor({ state: 'detached' })
  return (await page.locator('[aria-live] p').last().textContent()).replace(/\u202f/g, '')
}

/** The task "whole" of the agent "bot" waits for three running children of another agent. */
async function startFamily() {
  const children = times(3, (i) => ({ id: `part-${i}`, agent_id: 'parts' }))
  await startParent(cluster, ns, { id: 'whole', agent_id: 'bot' }, children)
  await (await registerWorker(cluster, ns, 'parts', 'w')).take(3)
}

const childrenAreCancelled = () =>
  until(async () => (await call('GET', '/tasks?parent=whole')).items.every((it) => it.cancelling))

test('a task that waits for its children offers no signal', async () => {
  await startFamily()
  await visit(page, `agents?ns=${ns}&id=bot&task=whole`)
  await shows(page, 'It waits for 3 child tasks')
  assert.deepEqual(await page.locator('.panel .tools button').allTextContents(), ['Cancel task…'])
})

test("a signal's name is trimmed, and the dialog says whether it ends the wait", async () => {
  await (
    await startTask(cluster, ns, { id: 't', agent_id: 'bot' })
  )('suspend', { name: 'approval', timeout_ms: 600_000 })
  await open('agents?ns=NS&id=bot&task=t', 'Send signal…')
  await dialog.getByLabel('Name').fill(' approval ')
  await confirm()
  assert.equal((await task('t')).suspended_on, null)

  await (
    await startTask(cluster, ns, { id: 'u', agent_id: 'other' })
  )('suspend', { name: 'approval', timeout_ms: 600_000 })
  assert.match(await open('agents?ns=NS&id=other&task=u', 'Send signal…'), /stops waiting/)
  await dialog.getByLabel('Name').fill('aproval')
  await shows(dialog, 'The task keeps waiting for approval')
  await confirm()
  assert.equal((await task('u')).suspended_on, 'approval')
})

test('cancelling a task names its children and its steps', async () => {
  await startFamily()
  const text = await open('agents?ns=NS&id=bot&task=whole', 'Cancel task…')
  assert.match(text, /also cancels its 3 unfinished children/)
  assert.match(text, /half finished/)
  await confirm()
  await childrenAreCancelled()
})

test('cancelling the waiting tasks names the suspended ones and their running children', async () => {
  await startFamily()
  await startTask(cluster, ns, { id: 'busy', agent_id: 'bot' })
  assert.match(await open('agents?ns=NS&id=bot', 'waiting task…'), /children are cancelled too, even running ones/)
  await shows(dialog, 'suspended (1 now)')
  assert.equal(await confirm('bot'), 'Cancelled 1 task.')
  await childrenAreCancelled()
  assert.equal((await task('busy')).cancelling, false)
})

test('the report counts the children that the node has cancelled between two steps', async (t) => {
  await startParent(
    cluster,
    ns,
    { id: 'whole', agent_id: 'bot' },
    times(1100, (i) => ({ id: `part-${i}`, agent_id: 'bot' })),
  )
  await page.route('**/agents/bot/cancel', async (route) => {
    const response = await route.fetch()
    await until(async () => (await call('GET', '/agents/bot')).queued === 0)
    await route.fulfill({ response })
  })
  t.after(() => page.unrouteAll())
  await page.reload()
  await open('agents?ns=NS&id=bot', 'waiting tasks…')
  assert.equal(await confirm('bot'), 'Cancelled 1101 tasks.')
})

test('a bulk retry continues after the stored steps', async () => {
  const post = await startTask(cluster, ns, { id: 't', agent_id: 'bot' })
  await post('steps', { name: 'pay' })
  await post('fail', { retry: false })
  assert.match(await open('agents?ns=NS&id=bot', 'Retry 1 task…'), /with stored steps continues after them/)
  await confirm()
  const { status, steps } = await task('t')
  assert.deepEqual({ status, steps }, { status: 'queued', steps: 1 })
})

test('deleting finished tasks keeps those that a parent needs, and says so', async () => {
  await startParent(cluster, ns, { id: 'whole', agent_id: 'bot' }, [{ id: 'part', agent_id: 'parts' }])
  await createTasks(cluster, ns, [{ id: 'single', agent_id: 'parts' }])
  for (const id of ['part', 'single']) await call('POST', `/tasks/${id}/cancel`)
  assert.match(await open('agents?ns=NS&id=parts&tab=cancelled', 'Delete all'), /kept while its parent exists/)
  assert.match(await confirm('parts'), /^Deleted 1 of 2 cancelled tasks\. .* still needed\.$/)
})

test('a size quota takes what the command line takes', async () => {
  for (const text of ['10GB', '10 GiB', '1.5G', ' 64\u00a0mi ', '2e6', 'none']) {
    await open('namespaces?prefix=NS', 'Quotas of')
    await dialog.getByLabel('Size').fill(text)
    assert.ok(await dialog.getByLabel('Size').evaluate((it) => it.checkValidity()), `${text} is refused`)
    await confirm()
    const size = ['--max-bytes', text.replace('\u00a0', ' ')]
    cluster.cli('-e', cluster.endpoints.join(), 'namespace', 'patch', 'default', ...size)
    const expected = (await cluster.api('GET', '/v1/namespaces/default')).quotas.max_bytes
    assert.equal((await call('GET', '')).quotas.max_bytes, expected, text)
  }
  for (const [label, text] of [
    ['Size', '10 GX'],
    ['Size', '0'],
    ['Unfinished tasks', '1.5'],
    ['Unfinished tasks', '1K'],
  ]) {
    await open('namespaces?prefix=NS', 'Quotas of')
    await dialog.getByLabel(label).fill(text)
    await buttonOf(dialog, 'Change quotas').click()
    await shows(dialog.getByRole('alert'), `${label} must be`)
  }
})

test('a quota below the current use needs a confirmation', async () => {
  await call('PUT', '/items/large', 'x'.repeat(100_000))
  await open('namespaces?prefix=NS', 'Quotas of')
  await dialog.getByLabel('Size').fill('10')
  await shows(dialog.locator('.command'), '--max-bytes 10')
  assert.match(await dialog.innerText(), /the limit is 10\sB, with 9\d\.\d\sKiB in use/)
  assert.ok(await buttonOf(dialog, 'Change quotas').isDisabled())
  await confirm(ns)
  await assert.rejects(call('PUT', '/items/more', 1), { status: 507 })
})

test('a deleted session leaves its tasks', async () => {
  await call('PUT', '/sessions/chat', {})
  await createTasks(cluster, ns, [{ id: 't', agent_id: 'bot', session_id: 'chat' }])
  assert.match(await open('sessions?ns=NS&id=chat', 'Delete…'), /tasks are neither cancelled nor deleted/)
  await confirm('chat')
  assert.equal((await task('t')).status, 'queued')
})

for (const [view, path, change, shown] of [
  ['items?ns=NS&key=it', '/items/it', () => call('PUT', '/items/it', 'longer'), /has 8\sB/],
  ['sessions?ns=NS&id=it', '/sessions/it', () => call('PUT', '/sessions/it', { state: { step: 2 } }), 'Its state'],
]) {
  test(`the deletion of ${path} is refused after a change, and works when it is confirmed again`, async () => {
    await call('PUT', path, {})
    await open(view, 'Delete…')
    await change()
    await dialog.getByLabel('To confirm').fill('it')
    await page.keyboard.press('Enter')
    assert.match(await dialog.getByRole('alert').textContent(), /^It has changed since it was shown/)
    await shows(dialog, shown)
    assert.equal(await confirm(), 'it is deleted.')
  })
}

test('a key is shown with all its spaces, and can be typed as it is shown', async () => {
  const keys = { ' a': '\\u0020a', 'a b': 'a b', 'a  b': 'a\\u0020\\u0020b', 'a ': 'a\\u0020', 'a\u00a0b': 'a\\u00a0b' }
  for (const key in keys) await call('PUT', `/items/${encodeURIComponent(key)}`, 1)
  await visit(page, `items?ns=${ns}`)
  assert.deepEqual((await page.locator('tbody a').allInnerTexts()).sort(), Object.values(keys).sort())

  await page.getByLabel('Key begins with').fill(keys['a  b'])
  await page.keyboard.press('Enter')
  await until(async () => (await page.locator('tbody a').count()) === 1)
  await page.locator('tbody a').click()
  await buttonOf(page, 'Delete…').click()
  await confirm(await dialog.locator('label code').innerText())
  await assert.rejects(call('GET', '/items/a%20%20b'), { status: 404 })
})

// The page's own node, whose list of requests cannot be missing.
const local = cluster.client({ endpoints: cluster.nodes[0].url })

/** A drain is refused while the other voters are slow to respond. */
const setDrained = (name, drained) =>
  until(() =>
    local
      .request('PATCH', `/v1/cluster/members/${name}`, { body: { drained } })
      .catch((error) => assert.equal(error.status, 409)),
  )

test('the dialog says that a drained member can still lead, and that the last one cannot be drained', async () => {
  assert.match(await open('overview', 'Drain n2'), /n2 leads only if no other voter can/)
  for (const name of ['n2', 'n3']) await setDrained(name, true)
  await page.reload()
  for (const name of ['n2', 'n3']) await buttonOf(page, `Undo drain ${name}`).waitFor()
  assert.match(await open('overview', 'Drain n1'), /the cluster will refuse this/)
  await buttonOf(dialog, 'Drain').click()
  await shows(dialog.getByRole('alert'), 'No other voter can become leader')
})

test('the list of requests names each administrative change', async () => {
  for (const drained of [false, true, false]) await setDrained('n3', drained)
  await local.request('PATCH', `/v1/namespaces/${ns}`, { body: { quotas: { max_tasks: 5 } } })
  await visit(page, 'requests?kind=audit')
  const actions = await page.locator('td[data-label=Action] b').allTextContents()
  for (const name of ['Drain', 'Undo drain', 'Change quotas'])
    assert.ok(actions.includes(name), `${name} is not in ${actions}`)
  await shows(page.getByRole('row', { name: ns }), 'max_tasks:5')
})
