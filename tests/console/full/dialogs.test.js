// Each dialog says what its request does. The tests read the dialog, confirm it, and compare the outcome.
import assert from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { buttonOf, shows, skipAhead } from '../lib/page.js'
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

/** Confirms, and expects to be asked again. */
async function confirmInVain() {
  await dialog.getByRole('button').last().click()
  await shows(dialog.getByRole('alert'), 'It has changed since it was shown, so nothing was done')
}

/** Until the test ends, the screen stays as it is, so only an action's own reads can notice a change. */
async function pauseAt(t, view) {
  await page.keyboard.press('Escape')
  await visit(page, view.replace('NS', ns))
  await page.getByRole('button', { name: 'Pause updates' }).click()
  t.after(() => page.reload())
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
    ['Size', '1 5G'],
    ['Unfinished tasks', '1 5'],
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

test('a key with decomposed accents is shown as such, and is found and confirmed as it is typed', async () => {
  const [typed, stored] = ['caf\u00e9', 'cafe\u0301']
  await call('PUT', `/items/${encodeURIComponent(stored)}`, 1)
  await visit(page, `items?ns=${ns}&prefix=${encodeURIComponent(typed)}`)
  await shows(page.locator('tbody'), 'cafe\\u0301')
  await visit(page, `find?ns=${ns}&q=${encodeURIComponent(typed)}`)
  await page.getByRole('complementary', { name: 'cafe\\u0301' }).waitFor()

  await call('PUT', `/items/${encodeURIComponent(typed)}`, 2)
  await visit(page, `items?ns=${ns}&prefix=${encodeURIComponent(typed)}`)
  await page.locator('p', { hasText: 'has matches too' }).getByRole('link').click()
  await page.locator('tbody').getByRole('link', { name: 'cafe\\u0301' }).click()
  await buttonOf(page, 'Delete…').click()
  await confirm(typed)
  assert.deepEqual(
    (await call('GET', '/items')).items.map((it) => it.key),
    [typed],
  )
})

test('a cancellation names the children that were created after the dialog had opened', async (t) => {
  await createTasks(cluster, ns, [{ id: 'whole', agent_id: 'bot' }])
  await pauseAt(t, 'agents?ns=NS&id=bot&task=whole')
  assert.doesNotMatch(await open('agents?ns=NS&id=bot&task=whole', 'Cancel task…'), /child/)
  await startFamily()

  await confirmInVain()
  await shows(dialog, 'also cancels its 3 unfinished children')
  assert.equal((await task('whole')).status, 'queued')
  assert.equal(await confirm(), 'whole is cancelled.')
})

test('a cancellation spares a task that starts after the last check', async (t) => {
  await createTasks(cluster, ns, [{ id: 't', agent_id: 'bot' }])
  const worker = await registerWorker(cluster, ns, 'bot', 'w')
  await page.route('**/tasks/t/cancel', (route) => worker.take(1).then(() => route.continue()))
  t.after(() => page.unrouteAll())
  await page.reload()
  await open('agents?ns=NS&id=bot&task=t', 'Cancel task…')

  await confirmInVain()
  await shows(dialog, 'Its worker is asked to stop it')
  assert.equal((await task('t')).cancelling, false)
})

test('an open dialog follows its task, and offers nothing once that has ended', async () => {
  const post = await startTask(cluster, ns, { id: 't', agent_id: 'bot' })
  await open('agents?ns=NS&id=bot&task=t', 'Cancel task…')
  await post('complete')
  await skipAhead(page, 5000)
  await shows(dialog, 'This task has ended with the status succeeded')
  assert.ok(await buttonOf(dialog, 'Cancel task').isDisabled())
})

test('a signal is not sent unasked to a task that now waits for another', async () => {
  const post = await startTask(cluster, ns, { id: 't', agent_id: 'bot' })
  await open('agents?ns=NS&id=bot&task=t', 'Send signal…')
  await dialog.getByLabel('Name').fill('aproval')
  await post('suspend', { name: 'approval', timeout_ms: 600_000 })
  await confirmInVain()
  await shows(dialog, 'The task keeps waiting for approval')
})

test("a limit leaves a colleague's change to the other one, and asks before it replaces one", async () => {
  const limits = async () => {
    const { max_running, max_starts_per_minute } = await call('GET', '/agents/bot')
    return [max_running, max_starts_per_minute]
  }
  await call('PUT', '/agents/bot', { max_running: 2, max_starts_per_minute: 10 })
  await open('agents?ns=NS&id=bot', 'Limit…')
  await dialog.getByLabel('Tasks at a time').fill('3')
  await call('PATCH', '/agents/bot', { max_starts_per_minute: 20 })
  await confirm()
  assert.deepEqual(await limits(), [3, 20])

  await shows(page, 'at most 3 tasks')
  await open('agents?ns=NS&id=bot', 'Limit…')
  await dialog.getByLabel('Tasks at a time').fill('4')
  await call('PATCH', '/agents/bot', { max_running: 1, max_starts_per_minute: 30 })
  await confirmInVain()
  await shows(dialog, 'Tasks at a time · present limit: 1')
  assert.equal(await dialog.getByLabel('Starts per minute').inputValue(), '30')
  await confirm()
  assert.deepEqual(await limits(), [4, 30])
})

test("a pause does not silently shorten a colleague's", async () => {
  await call('PUT', '/agents/bot', {})
  await open('agents?ns=NS&id=bot', 'Pause…')
  const { paused_until } = await call('PATCH', '/agents/bot', { pause_ms: 86_400_000 })
  await confirmInVain()
  await shows(dialog, 'This replaces its present pause')
  assert.equal((await call('GET', '/agents/bot')).paused_until, paused_until)
})

test('a quota that the use has reached meanwhile needs the confirmation too', async (t) => {
  await pauseAt(t, 'namespaces?prefix=NS')
  await open('namespaces?prefix=NS', 'Quotas of')
  await dialog.getByLabel('Size').fill('50K')
  await call('PUT', '/items/large', 'x'.repeat(100_000))
  await dialog.getByLabel('Size').press('Enter')
  await shows(dialog, 'Writes will be rejected at once')
  assert.equal((await call('GET', '')).quotas.max_bytes, null)
})

test('a retry of a task that has succeeded meanwhile says that nothing was done', async (t) => {
  await (
    await startTask(cluster, ns, { id: 't', agent_id: 'bot' })
  )('fail', { retry: false })
  await pauseAt(t, 'agents?ns=NS&id=bot&task=t')
  const { epoch } = await call('POST', '/tasks/t/retry')
  await call('POST', '/tasks/t/complete', { epoch })
  await buttonOf(page, 'Retry').click()
  await shows(page.locator('.notice'), 'It has changed since it was shown, so nothing was done.')
  await shows(page.locator('.panel > header'), 'Succeeded')
})

test("a retry says when the parent has stored its children's outcomes", async () => {
  const post = await startTask(cluster, ns, { id: 'whole', agent_id: 'bot' })
  await (
    await startTask(cluster, ns, { id: 'key-7', agent_id: 'parts', parent: 'whole' })
  )('fail', { retry: false })
  await post('steps', { name: '$holdfast/children/key/0', value: [] })
  await post('fail', { retry: false })
  for (const id of ['whole', 'key-7']) {
    await visit(page, `agents?ns=${ns}&id=bot&task=${id}`)
    await shows(page.getByRole('complementary', { name: id }), 'a repaired child changes nothing')
  }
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
  // On a busy machine, the leader can change meanwhile, and the dialog then asks again.
  await until(async () => {
    await buttonOf(dialog, 'Drain').click()
    return (await dialog.getByRole('alert').textContent()).includes('No other voter can become leader')
  })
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

test('the list of requests tells the creation of a token from the steps of its rotation', async () => {
  const token = (...words) => cluster.cli('-e', cluster.nodes[0].url, 'token', ...words)
  token('create', 'web', 'read')
  for (const flags of [[], ['--undo'], [], ['--finish']]) token('rotate', 'web', ...flags)
  token('set', 'web', 'write')
  await visit(page, 'requests?kind=audit&q=web')
  await page.reload()
  await shows(page.locator('tbody'), 'web')
  assert.deepEqual((await page.locator('td[data-label=Action] b').allTextContents()).reverse(), [
    'Create token',
    'Rotate token',
    'Undo rotation',
    'Rotate token',
    'Finish rotation',
    'Change token',
  ])
})

// This test is the last, because it leaves a node dead.
test('the drain dialog notices a member that has died since it opened', async (t) => {
  await setDrained('n2', false)
  await until(async () => (await local.request('GET', '/v1/cluster')).body.members.every((it) => it.healthy))
  await page.reload()
  await pauseAt(t, 'overview')
  await open('overview', 'Drain n2')
  await cluster.stopNode(cluster.nodes[2])
  await until(async () =>
    (await local.request('GET', '/v1/cluster')).body.members.some(
      (it) => it.name === 'n3' && it.last_contact_ms > 2000,
    ),
  )

  await confirmInVain()
  assert.doesNotMatch(await dialog.innerText(), /n3/)
  await open('overview', 'Drain n3')
  await shows(dialog, 'n3 is unreachable')
  assert.doesNotMatch(await dialog.innerText(), /serves clients/)
})
