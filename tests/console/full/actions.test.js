// Each action by keyboard alone, by the command in its dialog, and with a token that may only read.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { after, test } from 'node:test'

import { assertClean, launchBrowser, openPage, signIn, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { apiRequests, buttonOf, shows, tabTo } from '../lib/page.js'
import { registerWorker } from '../lib/shop.js'
import { createTasks, failTasks } from '../lib/tasks.js'

// These need quoting in a shell.
const ERROR = `it's "$HOME" & more`
const KEY = `-it's a/$key *`

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ secure: true })])
const { api } = cluster
const [page, reader] = await Promise.all(
  [0, 1].map(() => openPage(browser, cluster.nodes[0].url, { ignoreHTTPSErrors: true })),
)
await signIn(page, cluster.token)
await signIn(reader, cluster.newToken('reader', 'read', 'monitor'))
after(() => browser.close())

const environment = {
  PATH: `${resolve(dirname(process.env.HOLDFASTD ?? './holdfastd'))}:${process.env.PATH}`,
  HOLDFAST_ENDPOINTS: cluster.endpoints.join(),
  HOLDFAST_CA: join(cluster.directory, 'ca.pem'),
  HOLDFAST_TOKEN: cluster.token,
}
writeFileSync(environment.HOLDFAST_CA, cluster.ca)

let namespaces = 0

/** A new namespace. Its agent has 3 failed and 2 waiting tasks. */
async function prepare({ before }) {
  const ns = `tenant-${++namespaces}-x`
  const call = (method, path, body) => api(method, `/v1/namespaces/${ns}${path}`, body)
  await call('PUT', '', {})
  const worker = await registerWorker(cluster, ns, 'bot', 'w')
  await createTasks(
    cluster,
    ns,
    ['f1', 'f2', 'f3', 'due'].map((id) => ({ id, agent_id: 'bot' })),
  )
  await failTasks(cluster, ns, worker, 2, { type: ERROR })
  await failTasks(cluster, ns, worker, 1, { type: 'Other' })
  await createTasks(cluster, ns, [{ id: 'later', agent_id: 'bot', delay_ms: 3_600_000 }])
  await before?.(call)
  return { ns, call }
}

/** Checks some members of a row. */
const has = (path, expected) => async (call) => {
  const row = await call('GET', path)
  assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, row[name]])), expected)
}
const agentHas = (expected) => has('/agents/bot', expected)
const isGone = (path, status) => (call) => assert.rejects(call('GET', path), { status })
const schedule = (paused) => (call) =>
  call('PUT', '/schedules/daily', { cron: '0 9 29 2 *', paused, task: { agent_id: 'bot' } })
const isDrained = (drained) => () =>
  until(async () => (await api('GET', '/v1/cluster')).members.find((it) => it.name === 'n3').drained === drained)
const drain = (drained) => () => api('PATCH', '/v1/cluster/members/n3', { drained }).then(isDrained(drained))

const AGENT = 'agents?ns=NS&id=bot'
const TYPE_AGENT = { 'To confirm': 'bot' }

// `verb` is the button of the dialog, if there is one, and `keys` are typed into its fields.
const ACTIONS = {
  'retry a task': { view: `${AGENT}&task=f1`, button: 'Retry', check: has('/tasks/f1', { status: 'queued' }) },
  'run a task now': {
    view: `${AGENT}&task=later`,
    button: 'Run now',
    check: async (call) => assert.equal((await call('GET', '/tasks/later')).waiting.reason, 'busy'),
  },
  'cancel a task': {
    view: `${AGENT}&task=due`,
    button: 'Cancel task…',
    verb: 'Cancel task',
    check: has('/tasks/due', { status: 'cancelled' }),
  },
  'pause an agent': {
    view: AGENT,
    button: 'Pause…',
    keys: { 'Pause for': '24' },
    verb: 'Pause',
    async check(call) {
      const { paused_until, created_at } = await call('GET', '/agents/bot')
      assert.equal(Math.round((Date.parse(paused_until) - Date.parse(created_at)) / 3_600_000), 24)
    },
  },
  'resume an agent': {
    before: (call) => call('PATCH', '/agents/bot', { pause_ms: 3_600_000 }),
    view: `${AGENT}&tab=running`,
    button: 'Resume',
    check: agentHas({ paused_until: null }),
  },
  'limit an agent': {
    before: (call) => call('PATCH', '/agents/bot', { metadata: { team: 'a' } }),
    view: AGENT,
    button: 'Limit…',
    keys: { 'Tasks at a time': '4', 'Starts per minute': '90' },
    verb: 'Set limits',
    check: agentHas({ max_running: 4, max_starts_per_minute: 90, metadata: { team: 'a' } }),
  },
  'pause a schedule': {
    before: schedule(false),
    view: `${AGENT}&tab=schedules`,
    button: 'Pause daily',
    check: has('/schedules/daily', { paused: true }),
  },
  'resume a schedule': {
    before: schedule(true),
    view: `${AGENT}&tab=schedules`,
    button: 'Resume daily',
    check: has('/schedules/daily', { paused: false }),
  },
  'retry all failed tasks': {
    view: AGENT,
    button: 'Retry all 3…',
    verb: 'Retry 3 failed tasks',
    check: agentHas({ failed: 0, queued: 5 }),
  },
  'retry the tasks of one error': {
    view: AGENT,
    button: 'Retry 2…',
    verb: 'Retry 2 failed tasks',
    check: agentHas({ failed: 1, queued: 4 }),
  },
  'cancel the waiting tasks': {
    view: AGENT,
    button: 'Cancel 2 waiting tasks…',
    keys: TYPE_AGENT,
    verb: 'Cancel 2 waiting tasks',
    check: agentHas({ queued: 0, cancelled: 2, failed: 3 }),
  },
  'delete the ended tasks': {
    view: `${AGENT}&tab=failed`,
    button: 'Delete all 3…',
    keys: TYPE_AGENT,
    verb: 'Delete 3 failed tasks',
    check: agentHas({ failed: 0, queued: 2 }),
  },
  'delete a session': {
    before: (call) => call('PUT', '/sessions/chat', {}),
    view: 'sessions?ns=NS&id=chat',
    button: 'Delete…',
    keys: { 'To confirm': 'chat' },
    verb: 'Delete session',
    check: isGone('/sessions/chat', 410),
  },
  'delete an item': {
    before: (call) => call('PUT', `/items/${encodeURIComponent(KEY)}`, 1),
    view: `items?ns=NS&${new URLSearchParams({ key: KEY })}`,
    button: 'Delete…',
    keys: { 'To confirm': KEY },
    verb: 'Delete item',
    check: isGone(`/items/${encodeURIComponent(KEY)}`, 404),
  },
  'change a quota': {
    right: 'admin',
    view: 'namespaces?prefix=NS',
    button: 'Quotas of NS',
    keys: { Size: '64M', 'Unfinished tasks': '500' },
    verb: 'Change quotas',
    async check(call) {
      const { quotas } = await call('GET', '')
      assert.deepEqual([quotas.max_bytes, quotas.max_tasks, quotas.writes_per_s], [64 << 20, 500, null])
    },
  },
  'drain a member': {
    right: 'admin',
    before: drain(false),
    view: 'overview',
    button: 'Drain n3',
    verb: 'Drain',
    check: isDrained(true),
  },
  'undo a drain': {
    right: 'admin',
    before: drain(true),
    view: 'overview',
    button: 'Undo drain n3',
    verb: 'Undo drain',
    check: isDrained(false),
  },
}

async function findButton(page, { view, button }, ns) {
  await visit(page, view.replace('NS', ns))
  if (view === 'overview') await page.reload() // Its members would follow only with the next update.
  return buttonOf(page, button.replace('NS', ns))
}

/** Quicker than tabTo, where the way there is not the subject. */
const focus = (target) => target.focus()

async function press(button, reach) {
  await reach(button)
  await button.page().keyboard.press('Enter')
}

/** Presses the action's button, and fills in its dialog. */
async function begin(action, ns, reach = focus) {
  const dialog = page.getByRole('dialog')
  await press(await findButton(page, action, ns), reach)
  for (const [label, text] of Object.entries(action.keys ?? {})) {
    await reach(dialog.getByLabel(label))
    await page.keyboard.type(text)
  }
  // The page draws in a task of its own.
  await page.evaluate(() => new Promise((resolve) => setTimeout(resolve)))
  return dialog
}

/** On a busy machine, a member's health or the leader can change while the dialog is open. */
const confirmAgainIfAsked = (dialog, verb) =>
  until(async () => {
    if (await dialog.getByText('confirm again').isVisible()) await press(buttonOf(dialog, verb), focus)
    return dialog.isHidden()
  })

for (const [name, action] of Object.entries(ACTIONS)) {
  test(name, async (t) => {
    const { ns, call } = await prepare(action)

    await t.test('is disabled for a token that reads, and names the right', async () => {
      const button = await findButton(reader, action, ns)
      await press(button, focus)
      assert.equal(await button.getAttribute('title'), `Needs the right ${action.right ?? `write:${ns}`}`)
      assert.ok(await button.isDisabled())
      assert.equal(await reader.getByRole('dialog').count(), 0)
      assert.deepEqual(
        apiRequests(reader).filter((it) => it.method() !== 'GET'),
        [],
      )
    })

    await t.test('works by keyboard', async () => {
      const written = page.waitForResponse((it) => it.request().method() !== 'GET' && it.ok())
      const dialog = await begin(action, ns, tabTo)
      if (action.verb && action.view !== 'overview') await shows(dialog, `In the namespace ${ns}`)
      if (action.verb) await press(buttonOf(dialog, action.verb), tabTo)
      if (action.view === 'overview') await confirmAgainIfAsked(dialog, action.verb)
      await written
      await dialog.waitFor({ state: 'detached' })
      await action.check(call)
      assertClean(page)
    })

    if (!action.verb) return
    await t.test('has a command with the same effect', async () => {
      const { ns, call } = await prepare(action)
      const command = await (await begin(action, ns)).locator('.command').textContent()
      await page.keyboard.press('Escape')
      execFileSync('bash', ['-c', command], { env: environment, stdio: 'pipe' })
      await action.check(call)
    })
  })
}

test('a deletion needs the right id, and spares an item that has changed', async () => {
  const action = { ...ACTIONS['delete an item'], keys: { 'To confirm': KEY.slice(0, -1) } }
  const { ns, call } = await prepare(action)
  const dialog = await begin(action, ns)
  assert.ok(await buttonOf(dialog, action.verb).isDisabled())

  await call('PUT', `/items/${encodeURIComponent(KEY)}`, 2)
  await page.keyboard.type(`${KEY.at(-1)}\n`)
  await shows(dialog.getByRole('alert'), 'so nothing was done')
  assert.equal(await call('GET', `/items/${encodeURIComponent(KEY)}`), 2)
})
