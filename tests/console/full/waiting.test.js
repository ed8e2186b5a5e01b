// A task in each state of waiting. The page names the reason.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { shows } from '../lib/page.js'
import { registerWorker } from '../lib/shop.js'
import { createTasks, failTasks } from '../lib/tasks.js'

const HOUR_MS = 3_600_000

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster()])
const page = await openPage(browser, cluster.nodes[0].url)
after(() => browser.close())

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
    assertClean(page)
  })
}
