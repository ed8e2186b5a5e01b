// The server and the page of clients/python/docs/chat.md, as they are printed, in Chromium.
// interruptions.test.js runs that page's workers.
import assert from 'node:assert/strict'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { answerWith } from 'holdfast-client/ai'

import { launchBrowser, openPage } from '../../../../tests/console/lib/browser.js'
import { never } from '../lib/ai-app.js'
import { answer, calls, text, toolOf } from '../lib/ai-model.js'
import { bundle } from '../lib/ai-server.js'
import { Cluster, until } from '../lib/cluster.js'
import { blocksOf } from '../lib/interruptions/printed.js'
import { PACKAGE } from '../lib/project.js'
import { startUvicorn } from '../lib/uvicorn.js'

const FILES = { 'server.py': 'python', 'page.jsx': 'jsx', 'public/index.html': 'html' }

async function startServer(t, cluster) {
  const cwd = join(cluster.directory, 'app')
  for (const folder of ['node_modules', 'public']) mkdirSync(join(cwd, folder), { recursive: true })
  symlinkSync(PACKAGE, join(cwd, 'node_modules/holdfast-client'))
  for (const [name, language] of Object.entries(FILES)) {
    writeFileSync(join(cwd, name), blocksOf('clients/python/docs/chat.md', language, new RegExp(`^\\S+ ${name}`)))
  }
  await bundle(join(cwd, 'page.jsx'), join(cwd, 'public'))
  const server = await startUvicorn('server:app', { cwd, env: { HOLDFAST_ENDPOINTS: cluster.endpoints.join() } })
  t.after(() => server.kill('SIGKILL'))
  return server.url
}

test('the page reloads in mid-answer, stops, edits and approves', async (t) => {
  const cluster = await Cluster.start({ size: 1 })
  const hf = cluster.client()
  let payments = 0
  const tools = { pay: toolOf(() => ++payments, { needsApproval: true }) }
  const reply = ({ question, results }) =>
    question !== 'pay' ? text('Half', never) : results.length === 0 ? calls('pay') : text('Paid')
  const handler = answerWith((context) => answer(context, reply, tools))
  const worker = hf.worker('assistant', handler, { grace_ms: 0 })
  t.after(() => worker.close())
  const browser = await launchBrowser()
  t.after(() => browser.close())
  const page = await openPage(browser, await startServer(t, cluster))
  const click = (name) => page.getByRole('button', { name }).click()
  async function reloadAndSee(words) {
    await page.reload()
    await page.getByText(words).waitFor()
  }

  await page.getByLabel('Message').fill('Talk')
  await click('Send')
  await page.getByText('Half').waitFor()
  await reloadAndSee('Half')
  await click('Stop')
  await until(async () => (await hf.agents.get('assistant')).cancelled)
  await reloadAndSee('Half')
  page.once('dialog', (dialog) => dialog.accept('pay'))
  await click('Edit')
  await click('Approve')
  await page.getByText('Paid').waitFor()
  await reloadAndSee('Paid')

  const shown = (await page.locator('main p').allInnerTexts()).join(' ').replace(/\s+/g, ' ').trim()
  assert.match(shown, /^user: pay Edit assistant: tool-pay \S+ output-available Paid$/)
  assert.deepEqual([payments, page.record.errors], [1, []])
})
