// For tools/bench-compare consoles: keeps five consoles open in Chromium until it gets SIGTERM.
// usage: node consoles.mjs TOKEN_FILE ENDPOINT,...
import { readFileSync } from 'node:fs'

import { launchBrowser, openPage, signIn, visit } from '../../tests/console/lib/browser.js'

const VIEWS = ['overview', 'overview', 'overview', 'namespaces', 'agents?ns=default&id=bench-chat']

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
const alerts = (await Promise.all(pages.map((page) => page.getByRole('alert').allTextContents()))).flat()
if (alerts.length > 0) throw new Error(`a console shows an error: ${alerts.join(' ')}`)
// Playwright closes the browser on SIGTERM, which ends this process.
console.log('open')
