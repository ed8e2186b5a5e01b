// Where the token goes, and what ends a sign-in. The tests share one page, and follow each other.
import assert from 'node:assert/strict'
import { after, afterEach, test } from 'node:test'

import { assertClean, findingsOfAxe, launchBrowser, openPage, signIn, visit } from '../lib/browser.js'
import { startCluster, until } from '../lib/cluster.js'
import { apiRequests, buttonOf, isStream, shows, skipAhead } from '../lib/page.js'

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ size: 1, secure: true })])
const [node] = cluster.nodes
const link = `${node.url}/ui/#/sessions?ns=default&id=chat`
const token = cluster.newToken('oncall', 'admin')
const page = await openPage(browser, link, { ignoreHTTPSErrors: true })
const stored = () => page.evaluate(() => ({ session: Object.values(sessionStorage), local: localStorage.length }))

after(() => browser.close())
afterEach(() => assertClean(page))

test('the first steps include the token, but not its secret', async () => {
  const first = await openPage(browser, node.url, { ignoreHTTPSErrors: true })
  await signIn(first, token)
  assert.match(await first.locator('.command').first().textContent(), /HOLDFAST_TOKEN=TOKEN$/)
  await first.close()
})

test('the form shows the command that makes a token, and refuses a wrong one', async () => {
  await shows(page, 'token create')
  await page.getByLabel('Token').fill('wrong')
  await page.keyboard.press('Enter')
  await page.getByRole('alert').waitFor()
  assert.deepEqual(await stored(), { session: [], local: 0 })
  assert.deepEqual(await findingsOfAxe(page), [])
})

test('the token is kept in sessionStorage, and sent only as Authorization', async () => {
  await cluster.api('POST', '/v1/namespaces/default/sessions/chat/events', {
    create: {},
    events: [{ type: 'message', data: 'a private word' }],
  })
  await signIn(page, token)
  await shows(page, 'a private word')
  const stream = await until(() => apiRequests(page).find(isStream))
  assert.equal(stream.headers().authorization, `Bearer ${token}`)
  await page.reload()
  await shows(page, 'a private word')

  assert.deepEqual(await stored(), { session: [token], local: 0 })
  assert.deepEqual(await page.context().cookies(), [])
  const sent = page.record.requests.map((it) => [it.url(), it.postData(), { ...it.headers(), authorization: null }])
  assert.ok(!JSON.stringify([sent, page.url(), await page.content()]).includes(token))
})

test('a 401 returns to the form, and keeps the link', async () => {
  cluster.cli('-e', node.directory, 'token', 'delete', 'oncall')
  await skipAhead(page, 5000)
  await page.getByLabel('Token').waitFor()
  assert.equal(await page.getByText('a private word').count(), 0)
  assert.equal(page.url(), link)

  await signIn(page, cluster.token)
  await shows(page, 'a private word')
})

test('signing out forgets the token', async () => {
  await visit(page, 'items?ns=default')
  await Promise.all([page.waitForEvent('load'), buttonOf(page, 'Sign out').click()])
  await page.getByLabel('Token').waitFor()
  assert.deepEqual(await stored(), { session: [], local: 0 })
})

test('an open tab notices that the rights of its token have changed', async () => {
  await signIn(page, cluster.newToken('changing', 'read'))
  await visit(page, 'sessions?ns=default&id=chat')
  assert.ok(await buttonOf(page, 'Delete…').isDisabled())
  await cluster.api('PATCH', '/v1/tokens/changing', { rights: ['write'] })
  await skipAhead(page, 5000)
  await shows(page.locator('.account'), '· write')
  assert.ok(await buttonOf(page, 'Delete…').isEnabled())
})

test('the form shows that it is waiting for the node', async () => {
  const slow = await openPage(browser, link, { ignoreHTTPSErrors: true, usesRoutes: true })
  const { promise, resolve } = Promise.withResolvers()
  await slow.getByLabel('Token').fill(cluster.token)
  await slow.route('**/v1/whoami', (route) => promise.then(() => route.continue()), { times: 1 })
  await slow.keyboard.press('Enter')
  await buttonOf(slow, 'Signing in…').waitFor()
  resolve()
  await buttonOf(slow, 'Sign out').waitFor()
  await slow.close()
})

test('after tls-required, the page links to itself with https://', async () => {
  const plain = await openPage(browser, link.replace('https:', 'http:'), { usesRoutes: true })
  await plain.getByLabel('Token').fill(cluster.token)
  // A node gives this answer only to other machines, as at the end of a tunnel.
  const json = { type: '/problems/tls-required', detail: 'the token was sent without encryption' }
  await plain.route('**/v1/whoami', (route) =>
    route.fulfill({ status: 403, contentType: 'application/problem+json', json }),
  )
  await plain.keyboard.press('Enter')
  assert.equal(await plain.getByRole('link', { name: 'https://' }).getAttribute('href'), link)
  assert.equal(await plain.getByLabel('Token').count(), 0)
})
