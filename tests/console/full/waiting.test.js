// A task in each state of waiting. The page names the reason, and the search for a user shows that user's errors.
import assert from 'node:assert/strict'
import { after, afterEach, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { apiRequests, shows } from '../lib/page.js'
import { registerWorker, times } from '../lib/shop.js'
import { createTasks, failTasks } from '../lib/tasks.js'

const HOUR_MS = 3_600_000
const NS = '/v1/namespaces/default'
const WAITING = 'Waiting for its provider'
const OUTAGE = { type: 'outage', message: '529 Overloaded' }

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster()])
const page = await openPage(browser, cluster.nodes[0].url)
after(() => browser.close())
afterEach(() => assertClean(page))

/** Each reason has an agent of that name. The task that waits has the same id. */
function stepsFor(agent_id) {
  return {
    create: (fields, ...others) => createTasks(cluster, 'default', [{ id: agent_id, agent_id, ...fields }, ...others]),
    set: (fields) => cluster.api('PUT', `/v1/namespaces/default/agents/${agent_id}`, fields),
    worker: () => registerWorker(cluster, 'default', agent_id, 'w'),
    async runAnother(fields) {
      await this.create({ id: `before-${agent_id}`, ...fields })
      assert.equal((await (await this.worker()).take(1)).length, 1)
    },
  }
}

/** The reason, its name and its explanation on the page, and how a task gets there. */
const REASONS = [
  [
    'blocked',
    'Blocked',
    'It waits for approval',
    (it) => it.create({}, { id: 'approval', agent_id: 'people', blocks: 'blocked' }),
  ],
  [
    'lane',
    'Behind another task',
    'It waits for before-lane',
    (it) => it.runAnother({ lane: 'a' }).then(() => it.create({ lane: 'a' })),
  ],
  [
    'backoff',
    'Between attempts',
    'Attempt 2 of 3 is due in',
    (it) =>
      it
        .create()
        .then(async () =>
          failTasks(cluster, 'default', await it.worker(), 1, { type: 'Timeout' }, { delay_ms: HOUR_MS }),
        ),
  ],
  ['scheduled', 'Not due yet', 'It can start in', (it) => it.create({ delay_ms: HOUR_MS })],
  ['paused', 'Paused', 'The agent is paused', (it) => it.set({ pause_ms: HOUR_MS }).then(() => it.create())],
  ['no-worker', 'No worker', 'No worker of this agent is alive', (it) => it.create()],
  [
    'max-running',
    'At the limit',
    'running as many tasks as',
    (it) =>
      it
        .set({ max_running: 1 })
        .then(() => it.runAnother())
        .then(() => it.create()),
  ],
  [
    'rate',
    'At the rate limit',
    'no more starts',
    (it) =>
      it
        .set({ max_starts_per_minute: 1 })
        .then(() => it.runAnother())
        .then(() => it.create()),
  ],
  ['busy', 'Workers are busy', 'No worker has asked', (it) => it.runAnother().then(() => it.create())],
]

for (const [reason, name, explanation, prepare] of REASONS) {
  test(`the page names the reason ${reason}`, async () => {
    await prepare(stepsFor(reason))
    assert.equal((await cluster.api('GET', `/v1/namespaces/default/tasks/${reason}`)).waiting.reason, reason)

    await visit(page, `agents?ns=default&id=${reason}`)
    await page.getByRole('link', { name, exact: true }).click()
    const panel = page.getByRole('complementary', { name: reason })
    await shows(panel, explanation)
    assert.equal(await panel.locator('.callout > b').textContent(), name)
  })
}

const search = (q) => visit(page, `find?${new URLSearchParams({ ns: 'default', q })}`)
const create = (user_id, ...ids) =>
  createTasks(
    cluster,
    'default',
    ids.map((id) => ({ id, agent_id: 'bot', user_id })),
  )

/** Creates a task of that user, fails its first attempt, and returns the task. */
async function fail(user_id, id, error, fields = { retry: false }) {
  const steps = stepsFor(id)
  await steps.create({ user_id })
  const [{ epoch }] = await (await steps.worker()).take(1)
  return cluster.api('POST', `${NS}/tasks/${id}/fail`, { epoch, error, ...fields })
}

/** Each row has the task's id, its state, and the type and the message of its error. */
const rows = () =>
  page
    .locator('tbody tr')
    .evaluateAll((all) =>
      all.map((row) => Array.from(row.querySelectorAll('a, .badge, .fault, pre'), (it) => it.textContent)),
    )

test('the unsuccessful tasks of a user are listed with their messages and links', async () => {
  await fail('ann', 'refused', { type: 'AuthError', message: 'Incorrect API key' })
  await fail('ann', 'waiting', OUTAGE, { delay_ms: HOUR_MS })
  await fail('bob', 'foreign', OUTAGE)
  const { epoch } = await fail('ann', 'recovered', OUTAGE, { delay_ms: 0 })
  await cluster.api('POST', `${NS}/tasks/recovered/complete`, { epoch })
  await create('ann', 'fresh')

  await visit(page, 'agents?ns=default')
  await page.keyboard.press('/')
  await page.keyboard.type('ann\n')
  await page.getByRole('link', { name: 'The sessions of this user' }).waitFor()
  await page.locator('tbody').waitFor()
  assert.deepEqual(await rows(), [
    ['fresh', 'Waiting'],
    ['waiting', WAITING, 'outage', '529 Overloaded'],
    ['refused', 'Failed', 'AuthError', 'Incorrect API key'],
  ])
  await page.getByRole('link', { name: 'refused' }).click()
  await shows(page.getByRole('complementary'), 'Incorrect API key')
})

test('only a task in its backoff after an outage is waiting for its provider', async () => {
  await fail('cleo', 'in-backoff', OUTAGE, { delay_ms: HOUR_MS })
  await fail('cleo', 'due', OUTAGE, { delay_ms: 0 })
  await fail('cleo', 'given-up', OUTAGE)
  await fail('cleo', 'other-error', { type: 'ToolError' }, { delay_ms: HOUR_MS })

  await search('cleo')
  assert.deepEqual(
    (await rows()).map(([, state]) => state),
    ['Waiting', 'Failed', 'Waiting', WAITING],
  )
  await visit(page, 'agents?ns=default&id=in-backoff&tab=queued&task=in-backoff')
  await shows(page.getByRole('row', { name: 'in-backoff' }), `${WAITING}529 Overloaded`)
  assert.match(await page.locator('.callout').textContent(), /^Waiting for its provider.*529 Overloaded$/)
  await visit(page, 'agents?ns=default&id=other-error&tab=queued')
  await shows(page.getByRole('row', { name: 'other-error' }), 'Between attempts')
})

test('a cancelled task that has committed its effects offers no retry', async () => {
  const steps = stepsFor('refund')
  await steps.create({})
  const [{ epoch }] = await (await steps.worker()).take(1)
  await cluster.api('POST', `${NS}/tasks/refund/cancel`)
  await cluster.api('POST', `${NS}/tasks/refund/fail`, { epoch, error: { type: 'effects-kept' } })

  await visit(page, 'agents?ns=default&id=refund&task=refund')
  await shows(page.getByRole('complementary'), 'It committed its effects after it was cancelled')
  assert.equal(await page.getByRole('button', { name: 'Retry', exact: true }).count(), 0)
})

test('a failed task is listed although 21 newer ones have succeeded', async () => {
  await fail('dan', 'old', OUTAGE)
  const ids = times(21, (i) => `dan-${i}`)
  await create('dan', ...ids)
  for (const id of ids) await cluster.api('POST', `${NS}/tasks/${id}/complete`, { epoch: 0 })
  await search('dan')
  assert.deepEqual(
    (await rows()).map(([id]) => id),
    ['old'],
  )
  assert.equal(await page.getByText('There may be more').count(), 0)
})

test('the look-up lists 20 tasks of each status, and says if there are more', async () => {
  await fail('gil', 'of-gil', OUTAGE)
  await create('gil', ...times(21, (i) => `gil-${i}`))
  await search('gil')
  assert.deepEqual(
    (await rows()).map(([id]) => id),
    [...times(20, (i) => `gil-${20 - i}`), 'of-gil'],
  )
  await shows(page, 'There may be more')
  await shows(page, /holdfast .*task list --user gil --all/)
})

test("a task without user_id is found in the user's newest 50 sessions, and beyond those nothing is claimed", async () => {
  const open = (ids) =>
    cluster.api('POST', `${NS}/transactions`, {
      ops: ids.map((id) => ({ method: 'PUT', path: `sessions/${id}`, body: { user_id: 'hal' } })),
    })
  await open(['hal-first'])
  await createTasks(cluster, 'default', [{ id: 'unowned', agent_id: 'bot', session_id: 'hal-first' }])
  await cluster.api('POST', `${NS}/tasks/unowned/fail`, { epoch: 0, retry: false })
  await open(times(49, (i) => `hal-${i}`))
  await search('hal')
  assert.deepEqual(
    (await rows()).map((row) => row.slice(0, 2)),
    [['unowned', 'Failed']],
  )

  await open(['hal-last'])
  await page.reload()
  await shows(page, 'Only a part was examined')
})

test('a message is cut after 400 characters', async () => {
  await fail('eve', 'fits', { message: 'x'.repeat(400) })
  await fail('eve', 'long', { message: 'x'.repeat(401) })
  await search('eve')
  assert.deepEqual(
    (await rows()).map((row) => row.at(-1)),
    [`${'x'.repeat(400)}…`, 'x'.repeat(400)],
  )
})

test('a session does not hide the user with the same id', async () => {
  await cluster.api('PUT', `${NS}/sessions/fay`, {})
  await fail('fay', 'of-fay', OUTAGE)
  await search('fay')
  await page.getByRole('link', { name: 'A session', exact: true }).waitFor()
  await shows(page, '529 Overloaded')
})

test('only a valid user_id is looked up as a user', async () => {
  const longest = `a|b &${'é'.repeat(61)}c` // 128 bytes.
  await fail(longest, 'of-longest', OUTAGE)
  await search(longest)
  await shows(page, 'of-longest')

  for (const text of [`${longest}d`, 'a\tb', 'a\u0085b']) {
    await search(text)
    await shows(page, 'has no session, task, item or user with this id')
    assert.deepEqual(await page.getByRole('alert').allTextContents(), [])
    assert.ok(apiRequests(page).every((it) => new URL(it.url()).searchParams.get('user_id') !== text))
  }
})
