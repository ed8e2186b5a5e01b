// examples/chat on three nodes with three workers, while its model's provider is down. Meanwhile, one worker and the
// leader are killed.
//
// OUTAGE_SECONDS and OUTAGE_QUESTIONS make this the measurement of docs/internals/benchmarks.md. From 480 seconds, a
// Prometheus evaluates the shipped alerts.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

import { takePort, until } from '../lib/cluster.js'
import { Example, inCheckout, launchBrowser } from '../lib/example.js'
import { faults, startProvider } from '../lib/provider.js'

const SECONDS = Number(process.env.OUTAGE_SECONDS ?? 0)
const QUESTIONS = Number(process.env.OUTAGE_QUESTIONS ?? 20)
const WAITING = 'The model is unavailable'

/** Returns a function that tells whether HoldfastProviderOutage is firing. */
async function startPrometheus(t, { directory, env }) {
  const job = {
    job_name: 'holdfast',
    authorization: { credentials_file: join(directory, 'admin.token') },
    static_configs: [{ targets: env.PAGE_ENDPOINTS.split(',').map((url) => new URL(url).host) }],
  }
  const config = {
    global: { scrape_interval: '15s', evaluation_interval: '15s' },
    rule_files: [inCheckout('deploy/prometheus/holdfast.rules.yml')],
    scrape_configs: [job],
  }
  writeFileSync(join(directory, 'prometheus.yml'), JSON.stringify(config))
  const address = `127.0.0.1:${await takePort()}`
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=prometheus', `--web.listen-address=${address}`]
  const server = spawn('setpriv', ['--pdeathsig', 'KILL', 'prometheus', ...flags], { cwd: directory, stdio: 'ignore' })
  t.after(() => server.kill())
  return async () => {
    const { data } = await (await fetch(`http://${address}/api/v1/alerts`)).json()
    return data.alerts.some(({ labels, state }) => labels.alertname === 'HoldfastProviderOutage' && state === 'firing')
  }
}

/** Returns when the page says that it is waiting. */
async function askInNewTab(browser, url, text) {
  const page = await browser.newPage()
  page.setDefaultTimeout(120_000)
  await page.goto(url)
  await page.getByRole('textbox').fill(text)
  await page.keyboard.press('Enter')
  await page.getByText(WAITING).waitFor()
  return page
}

test('every question of an outage is answered once', async (t) => {
  const provider = await startProvider(t, () => faults.status(529, 'Overloaded'))
  const example = new Example()
  await example.start({ PORT: await takePort(), MODEL_URL: provider.url, MODEL: 'mock' })
  const workers = [example.startWorker(), example.startWorker()]
  const browser = await launchBrowser()
  t.after(() => Promise.all([workers.map((worker) => worker.kill()), browser.close(), example.stop()]))
  const isFiring = SECONDS >= 480 ? await startPrometheus(t, example) : undefined
  const ann = await browser.newContext()
  async function post(path, data) {
    const response = await ann.request.post(`${example.url}/api/${path}`, { data, timeout: 120_000 })
    assert.equal(response.status(), 200, await response.text())
    return response.json()
  }
  await post('login', { name: 'ann', password: 'password of ann' })

  const began = performance.now()
  const chats = new Map()
  for (let i = 0; i < QUESTIONS; i++) {
    const text = `question ${i}`
    chats.set(text, (await post('chats', { id: example.hf.newId(), text })).id)
    await post(`chats/${chats.get(text)}/ask`, { id: example.hf.newId(), text })
  }
  const patient = await askInNewTab(ann, example.url, 'patient')
  await patient.reload()
  await patient.getByText(WAITING).waitFor()
  const stopping = await askInNewTab(ann, example.url, 'stopping')
  await stopping.getByRole('button', { name: 'Stop' }).click()
  await stopping.getByRole('button', { name: 'Regenerate' }).waitFor()
  assert.equal(await stopping.getByText(WAITING).count(), 0)
  const triesOfStopped = provider.requestsFor('stopping').length

  const untilShare = (share) => sleep(Math.max(began + 1000 * share * SECONDS - performance.now(), 0))
  await untilShare(1 / 3)
  await example.kill('worker')
  await untilShare(2 / 3)
  await example.kill('leader')
  await untilShare(1)
  await until(() => [...chats.keys()].every((text) => provider.requestsFor(text).length > 3)) // More than its attempts.
  if (isFiring) assert(await isFiring())
  provider.fault = () => undefined
  const returned = { at: performance.now(), date: Date.now(), requests: provider.requests.length }

  for (const id of chats.values()) await until(async () => (await example.hf.sessions.get(id)).event_count > 1)
  await patient.locator('.answer', { hasText: 're: patient' }).waitFor()
  assert.equal(await patient.getByText(WAITING).count(), 0)
  const delays_s = []
  for (const [text, id] of chats) {
    const events = await example.hf.sessions.events(id).toArray()
    assert.deepEqual(
      events.map(({ data }) => data.text),
      [text, `re: ${text}`],
    )
    delays_s.push((Date.parse(events[1].created_at) - returned.date) / 1000)
  }
  assert.equal(provider.requestsFor('stopping').length, triesOfStopped)
  t.diagnostic(
    `${QUESTIONS} questions and two pages, ${Math.round((returned.at - began) / 1000)} s of outage: ` +
      `${returned.requests} requests during it, ${provider.requests.length - returned.requests} afterwards; ` +
      `the first answer after ${Math.min(...delays_s)} s, the last after ${Math.max(...delays_s)} s`,
  )
  if (!isFiring) return
  await sleep(120_000) // The alert's window.
  await until(async () => !(await isFiring()))
})
