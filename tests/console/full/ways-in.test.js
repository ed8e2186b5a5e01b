// The ways to reach the console, each with an action.
import assert from 'node:assert/strict'
import { X509Certificate, hash } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'

import { assertClean, launchBrowser, openPage, signIn, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { buttonOf, shows, showsEvent } from '../lib/page.js'
import { newCertificate, startNginx } from '../lib/proxies.js'

// The browser trusts the key of this certificate, as it would one from a public authority.
const certificate = newCertificate('public.test')
const trusted = hash(
  'sha256',
  new X509Certificate(certificate).publicKey.export({ type: 'spki', format: 'der' }),
  'base64',
)
const folder = mkdtempSync(join(tmpdir(), 'holdfast-console.'))
const pem = join(folder, 'public.pem')
writeFileSync(pem, certificate, { mode: 0o600 })
after(() => rmSync(folder, { recursive: true }))

// A node accepts any name from other machines, but from its own only with --proxies.
const [browser, open, secure] = await Promise.all([
  launchBrowser(
    '--host-resolver-rules=MAP *.test 127.0.0.1',
    '--no-proxy-server',
    `--ignore-certificate-errors-spki-list=${trusted}`,
  ),
  startCluster({ flags: ['--proxies', '127.0.0.1'] }),
  startCluster({ secure: true, flags: ['--proxies', '127.0.0.1', '--tls-cert', pem, '--tls-key', pem] }),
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

test('with --tls-cert, the browser needs no exception', async () => {
  const page = await openPage(browser, `https://public.test:${secure.nodes[0].api}/`)
  await signIn(page, secure.token)
  await act(page, secure, 'public')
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

test('behind a balancer with a path prefix, a live conversation outlasts the failure of each node', async (t) => {
  const root = `https://holdfast.test:${await startNginx(t, secure, '/tools/holdfast')}/tools/holdfast/`
  const page = await openPage(browser, root, { ignoreHTTPSErrors: true })
  const session = '/v1/namespaces/default/sessions/live'
  const append = (id) =>
    secure.api('POST', `${session}/events`, { create: {}, events: [{ id, type: 'message', data: id }] })
  const draft = (id, ...parts) => secure.api('POST', `${session}/drafts/${id}`, { from: 0, parts })
  await append('question')
  await signIn(page, secure.token)
  await visit(page, 'sessions?ns=default&id=live')

  for (const [i, node] of secure.nodes.entries()) {
    await draft(node.name, 'before')
    await shows(page.locator('.draft'), /^before$/)
    await secure.stopNode(node)
    await draft(node.name, 'before', ' and after')
    await shows(page.locator('.draft'), /^before and after$/)
    await append(node.name)
    await showsEvent(page, i + 2)
    await secure.startNode(node)
  }

  assert.deepEqual(await page.locator('.events pre').allTextContents(), ['question', 'n1', 'n2', 'n3'])
  await act(page, secure, 'prefix')
  assert.deepEqual(
    page.record.requests.map((it) => it.url()).filter((url) => !url.startsWith(root)),
    [],
  )
})
