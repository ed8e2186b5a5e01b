// The ways to reach the console, each with an action.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'

import { assertClean, launchBrowser, openPage, signIn, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { buttonOf, shows } from '../lib/page.js'
import { startNginx } from '../lib/proxies.js'

// A node accepts any name from other machines, but from its own only with --proxies.
const [browser, open, secure] = await Promise.all([
  launchBrowser('--host-resolver-rules=MAP holdfast.test 127.0.0.1', '--no-proxy-server'),
  startCluster({ flags: ['--proxies', '127.0.0.1'] }),
  startCluster({ secure: true, flags: ['--proxies', '127.0.0.1'] }),
])
after(() => browser.close())

/** Follows a new session, and deletes it. */
async function act(page, { api }, ns) {
  const session = `/v1/namespaces/${ns}/sessions/chat`
  await api('PUT', `/v1/namespaces/${ns}`, {})
  await api('POST', `${session}/events`, { create: {}, events: [{ type: 'message', data: 'from the list' }] })
  await visit(page, `sessions?ns=${ns}&id=chat`)
  await shows(page, 'from the list')
  await api('POST', `${session}/events`, { events: [{ type: 'message', data: 'from the stream' }] })
  await shows(page, 'from the stream')
  await shows(page, '2 events') // The deletion is sent with the revision that is shown.

  await buttonOf(page, 'Delete…').click()
  await page.getByLabel('To confirm').fill('chat')
  await buttonOf(page, 'Delete session').click()
  await shows(page, 'This session was deleted')
  await assert.rejects(api('GET', session), { status: 410 })
  assertClean(page)
  await page.close()
}

test('an open cluster works over plain HTTP by a name other than localhost', async () => {
  const page = await openPage(browser, `http://holdfast.test:${open.nodes[0].api}/`)
  assert.equal(await page.evaluate(() => isSecureContext), false)
  await act(page, open, 'plain')
})

test('over plain HTTP by such a name, signing in leads to https://', async () => {
  const address = `holdfast.test:${open.nodes[0].api}/ui/#/items?ns=default`
  const page = await openPage(browser, `http://${address}`)
  await buttonOf(page, 'Sign in').click()
  assert.equal(await page.getByRole('link', { name: 'https://' }).getAttribute('href'), `https://${address}`)
  assert.equal(await page.getByLabel('Token').count(), 0)
  await page.close()
})

test("a closed cluster works once the browser's warning about its authority is accepted", async () => {
  const url = `https://holdfast.test:${secure.nodes[0].api}/ui/`
  const wary = await browser.newPage()
  await assert.rejects(wary.goto(url), /ERR_CERT_AUTHORITY_INVALID/)
  await wary.close()

  const page = await openPage(browser, url, { ignoreHTTPSErrors: true })
  assert.equal((await page.reload()).headers()['strict-transport-security'], undefined)
  await signIn(page, secure.token)
  await act(page, secure, 'authority')
})

test('a token with only write:NS opens at the agents of its namespace, and can act', async () => {
  await secure.api('PUT', '/v1/namespaces/tenant', {})
  const page = await openPage(browser, secure.nodes[0].url, { ignoreHTTPSErrors: true })
  const refused = []
  page.on('response', (it) => it.status() === 403 && refused.push(it.url()))
  await signIn(page, secure.newToken('tenant', 'write:tenant'))
  await shows(page, 'tenant has no agents yet')

  await page.getByRole('link', { name: 'Overview' }).click()
  await shows(page, 'This screen needs the right monitor')
  await page.getByRole('button', { name: 'Namespace:' }).click()
  await page.getByRole('dialog').getByRole('link', { name: 'tenant' }).waitFor()
  await page.keyboard.press('Escape')
  await act(page, secure, 'tenant')
  assert.deepEqual(refused, [])
})

test('the console works behind deploy/nginx.conf', async (t) => {
  const page = await openPage(browser, `https://holdfast.test:${await startNginx(t, secure)}/`, {
    ignoreHTTPSErrors: true,
  })
  await signIn(page, secure.token)
  await act(page, secure, 'nginx')
})
