// Debian's Chromium, and pages that record what must not happen in them.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'

import axe from 'axe-core'
import { chromium } from 'playwright-core'

import { PATIENCE_MS } from './cluster.js'

const RULES = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice']

export function launchBrowser(...flags) {
  const executablePath = ['chromium', 'google-chrome', 'chromium-browser']
    .flatMap((name) => process.env.PATH.split(':').map((folder) => join(folder, name)))
    .find(existsSync)
  assert.ok(executablePath, 'Chromium is missing: "tools/dev setup --full=default" installs it')
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', ...flags] })
}

/**
 * Opens the URL in a context of its own, with Playwright's `options` such as `colorScheme` and `ignoreHTTPSErrors`.
 * `page.record` has the `errors` of scripts, the `violations` of the policy, and all `requests`.
 *
 * Set `usesRoutes` if the test calls `page.route()` without reloading. Chromium starts to intercept the requests of an open
 * page some time after that call has returned, so this option starts the interception before the page loads.
 */
export async function openPage(browser, url, { usesRoutes, ...options } = {}) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options })
  const record = { errors: [], violations: [], requests: [] }
  page.record = record
  page.setDefaultTimeout(PATIENCE_MS)
  page.on('pageerror', (error) => record.errors.push(error.stack))
  page.on('request', (request) => record.requests.push(request))
  page.on('console', (message) => {
    // Chromium logs each answer of 400 and above, which is no error of the page.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      record.errors.push(message.text())
  })
  await page.exposeFunction('recordViolation', (text) => record.violations.push(text))
  await page.addInitScript(() =>
    addEventListener('securitypolicyviolation', (it) =>
      globalThis.recordViolation(`${it.violatedDirective} ${it.blockedURI}`),
    ),
  )
  if (usesRoutes) await page.route('**', (route) => route.fallback())
  await page.goto(url)
  return page
}

/** Goes to a view, such as `agents?ns=shop&id=support`, and waits until it has loaded. */
export async function visit(page, view) {
  await page.evaluate((view) => {
    const changed =
      location.hash === `#/${view}` || new Promise((resolve) => addEventListener('hashchange', resolve, { once: true }))
    location.hash = `#/${view}`
    return Promise.resolve(changed).then(() => new Promise((resolve) => setTimeout(resolve)))
  }, view)
  await page.locator('.screen').waitFor({ state: 'attached' })
  await page.getByText('Loading…', { exact: true }).first().waitFor({ state: 'detached' })
}

export async function signIn(page, token) {
  await page.getByLabel('Token').fill(token)
  await page.keyboard.press('Enter')
  await page.getByRole('button', { name: 'Sign out' }).waitFor()
}

/** What axe finds on the page as it is now, one line for each element. */
export async function findingsOfAxe(page) {
  if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(axe.source)
  const options = { runOnly: RULES, resultTypes: ['violations'], preload: false }
  const violations = await page.evaluate(async (options) => (await globalThis.axe.run(options)).violations, options)
  return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`))
}

/** No error, no violation of the policy, and no request to another origin so far. */
export function assertClean(page) {
  const { errors, violations, requests } = page.record
  const { origin } = new URL(page.url())
  const foreign = requests.map((it) => it.url()).filter((url) => new URL(url).origin !== origin)
  assert.deepEqual({ errors, violations, foreign }, { errors: [], violations: [], foreign: [] })
}
