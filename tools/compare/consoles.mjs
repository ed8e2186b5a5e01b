// For tools/bench-compare consoles: records the requests of five consoles in Chromium, and repeats them at their times.
// A browser on this machine would take a tenth of the processors away from the nodes.
// SIGUSR2 pauses the requests, or continues them. Each time, it prints "paused" or "updating". SIGTERM ends it.
// usage: NODE_EXTRA_CA_CERTS=CA_FILE node consoles.mjs TOKEN_FILE ENDPOINT,...
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { launchBrowser, openPage, signIn, visit } from '../../tests/console/lib/browser.js'

const VIEWS = ['overview', 'overview', 'overview', 'namespaces', 'agents?ns=default&id=bench-chat']
const RECORDED_MS = 10_000 // Two updates of each screen.

const token = readFileSync(process.argv[2], 'utf8').trim()
const endpoints = process.argv[3].split(',')
const browser = await launchBrowser()
const pages = []
for (const [i, view] of VIEWS.entries()) {
  const page = await openPage(browser, endpoints[i % endpoints.length], { ignoreHTTPSErrors: true })
  await signIn(page, token)
  await visit(page, view)
  pages.push(page)
}

const recorded = []
const start = performance.now()
for (const page of pages) {
  page.on('request', (it) => recorded.push({ at: performance.now() - start, url: it.url() }))
}
await sleep(RECORDED_MS)
const requests = [...recorded]
await browser.close()
if (!requests.some(({ url }) => url.includes('/v1/'))) throw new Error('the consoles did not update')
console.log(`${requests.length} requests in ${RECORDED_MS / 1000} s`)

let isPaused = false
process.on('SIGTERM', () => process.exit())
process.on('SIGUSR2', () => {
  isPaused = !isPaused
  console.log(isPaused ? 'paused' : 'updating')
})
console.log('updating')
await Promise.all(
  requests.map(async ({ at, url }) => {
    for (let due = performance.now() + at; ; due += RECORDED_MS) {
      await sleep(Math.max(0, due - performance.now()))
      if (isPaused) continue
      const response = await fetch(url, { headers: { Authorization: `Bearer ${token}` } })
      const body = await response.text()
      if (!response.ok) throw new Error(`${url}: ${body}`)
    }
  }),
)
