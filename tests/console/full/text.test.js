// What clients write is shown as written, and never becomes markup, a link or a rounded number.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'

import { assertClean, launchBrowser, openPage, visit } from '../lib/browser.js'
import { startCluster } from '../lib/cluster.js'
import { buttonOf, shows } from '../lib/page.js'

const NUMBER = '100000000000000000001'
const NS = '/v1/namespaces/default'

/** The text for one field, as it is written and as it must be shown. */
const written = (field) => `${field} <img src=x onerror=alert(1)> [a](javascript:alert(1)) \u202e\u2066 ${NUMBER}`
const shown = (field) => written(field).replace('\u202e\u2066', '\\u202e\\u2066')
const value = (field) => ({ [written(`${field}-name`)]: written(field), [`${field}-number`]: 'NUMBER' })
const shownValue = (field) => [shown(`${field}-name`), shown(field), `"${field}-number": ${NUMBER}`]
const metadata = (field) => ({ '<img src=x>\u202e': written(field) })

const [browser, cluster] = await Promise.all([launchBrowser(), startCluster({ size: 1 })])
const page = await openPage(browser, cluster.nodes[0].url)
after(() => browser.close())

/** JSON.stringify cannot write the number, so it replaces the string "NUMBER". */
async function send(method, path, fields) {
  const body = JSON.stringify(fields)?.replaceAll('"NUMBER"', NUMBER)
  const answer = await fetch(cluster.nodes[0].url + NS + path, {
    method,
    body,
    headers: { 'Content-Type': 'application/json' },
  })
  const text = await answer.text()
  assert.ok(answer.ok, text)
  return text && JSON.parse(text)
}

async function showsAsText(...texts) {
  for (const text of texts) await shows(page, text)
  const found = await page.evaluate(() => ({
    elements: [...document.body.querySelectorAll('img, script, iframe, [onerror], a:not([href^="#/"])')].map(
      (it) => it.outerHTML,
    ),
    marks: (document.title + document.body.outerHTML).match(/\p{Bidi_Control}/gu),
  }))
  assert.deepEqual(found, { elements: [], marks: null })
  assertClean(page)
}

test('the fields of a session, its events and its drafts', async () => {
  await send('POST', '/sessions/chat/events', {
    create: {
      agent_id: written('agent'),
      user_id: written('user'),
      metadata: metadata('metadata'),
      state: value('state'),
    },
    events: [
      { type: written('type'), data: written('string') },
      { type: 'message', data: { role: written('role'), content: written('content') } },
      { type: 'message', data: { text: written('text') } },
      { type: 'message', data: { content: [{ text: written('member') }] } },
      { type: 'message', data: { parts: [{ text: written('part') }] } },
      { type: 'message', data: 'bell\u0007 escape\u001b' },
      { type: written('tool'), data: value('data') },
    ],
  })
  await visit(page, 'sessions?ns=default')
  await showsAsText(shown('agent'), shown('user'))

  await page.getByRole('link', { name: 'chat' }).click()
  await page.locator('summary').click()
  await send('POST', '/sessions/chat/drafts/d', { from: 0, parts: [written('draft'), { delta: written('delta') }] })
  await send('POST', '/sessions/chat/events', { events: [{ type: 'message', data: written('streamed') }] })
  const fields = [
    'agent',
    'user',
    'metadata',
    'type',
    'string',
    'role',
    'content',
    'text',
    'member',
    'part',
    'tool',
    'draft',
    'delta',
    'streamed',
  ]
  await showsAsText(
    ...fields.map(shown),
    ...shownValue('state'),
    ...shownValue('data'),
    '<img src=x>\\u202e',
    'bell\\u0007 escape\\u001b',
  )
})

test('the fields of a task, its errors and its worker', async () => {
  const instance = '/agents/bot/instances/w'
  const { epoch } = await send('PUT', instance, { ttl_ms: 300_000, metadata: metadata('worker') })
  const fields = {
    agent_id: 'bot',
    type: written('type'),
    user_id: written('user'),
    lane: written('lane'),
    payload: value('payload'),
  }
  async function start(id) {
    await send('POST', '/tasks', { tasks: [{ id, ...fields }] })
    const { tasks } = await send('POST', `${instance}/poll`, { epoch, holding: {}, take: 1 })
    return (step, fields) => send('POST', `/tasks/${id}/${step}`, { epoch: tasks[0].epoch, ...fields })
  }
  await (
    await start('good')
  )('complete', { result: value('result') })
  await (
    await start('bad')
  )('fail', { error: { type: written('error'), message: written('message') }, retry: false })
  const busy = await start('busy')
  await busy('progress', { progress: value('progress') })

  await visit(page, 'agents?ns=default&id=bot')
  await showsAsText(...['error', 'message', 'worker'].map(shown))
  await buttonOf(page, 'Retry 1…').click()
  await showsAsText(`Only those with the error ${shown('error')}`)
  await visit(page, 'agents?ns=default&id=bot&tab=failed')
  await showsAsText(...['type', 'error', 'message'].map(shown))
  await visit(page, 'agents?ns=default&id=bot&tab=cancelled&task=bad')
  await showsAsText(...['type', 'user', 'lane', 'error', 'message'].map(shown), ...shownValue('payload'))
  await visit(page, 'agents?ns=default&id=bot&task=good')
  await showsAsText(...shownValue('result'))
  await visit(page, 'agents?ns=default&id=bot&task=busy')
  await showsAsText(...shownValue('progress'))
  await visit(page, `find?${new URLSearchParams({ ns: 'default', q: written('user') })}`)
  await showsAsText(...['user', 'error', 'message'].map(shown))

  const error = { type: 'outage', message: written('outage') }
  await busy('complete')
  const down = await start('down')
  await down('fail', { error, delay_ms: 3_600_000 })
  await visit(page, 'agents?ns=default&id=bot&tab=queued&task=down')
  await showsAsText('Waiting for its provider', shown('outage'))
})

test('the key and the value of an item, and the prefix of a deletion', async () => {
  await send('PUT', `/items/${encodeURIComponent(written('key'))}`, value('value'))
  await visit(page, 'items?ns=default')
  await page.getByRole('link', { name: shown('key') }).click()
  await showsAsText(shown('key'), ...shownValue('value'))
  await buttonOf(page, 'Delete…').click()
  await showsAsText(`Delete the item ${shown('key')}`)

  await send('DELETE', `/items?prefix=${encodeURIComponent(written('key'))}`)
  await visit(page, 'requests?kind=audit')
  await showsAsText(shown('key'))
})

test('the parameters of a link', async () => {
  await visit(page, `find?${new URLSearchParams({ ns: 'default', q: written('query') })}`)
  await showsAsText(shown('query'))
  await visit(page, `sessions?${new URLSearchParams({ ns: written('ns'), id: written('id') })}`)
  await showsAsText(shown('ns'), shown('id'))
})

test('the title of a session, and its tool calls with their states', async () => {
  const pay = (state, approved) => ({ type: 'tool-pay', state, approval: { approved } })
  const messages = [
    { parts: [pay('output-available', true), pay('output-denied', false), { type: 'text', text: 'Paid once' }] },
    { parts: [pay('approval-requested'), pay('approval-responded', false), pay('output-error'), null] },
    { parts: [{ type: 'dynamic-tool', toolName: written('tool'), state: 'constructor' }] },
    { content: null, tool_calls: [{ type: 'function', function: { name: 'search' } }] },
    { content: [{ type: 'tool_use', name: 'read' }] },
    { type: 'function_call', name: 'look' },
  ]
  const events = messages.map((data) => ({ type: 'message', data }))
  await send('POST', '/sessions/tools/events', { create: { metadata: { title: written('title') } }, events })
  await visit(page, 'sessions?ns=default')
  await showsAsText(shown('title'))

  await page.getByRole('link', { name: 'tools' }).click()
  await page.getByRole('heading', { name: shown('title') }).waitFor()
  await showsAsText('Paid once', 'look')
  const calls = await page
    .locator('.call')
    .evaluateAll((all) => all.map((call) => Array.from(call.children, (it) => it.textContent).join(' ')))
  assert.deepEqual(calls, [
    ...['Approved Completed', 'Denied', 'Awaiting approval', 'Denied', 'Failed'].map((state) => `Tool pay ${state}`),
    `Tool ${shown('tool')} constructor`,
    ...['search', 'read', 'look'].map((name) => `Tool ${name} Called`),
  ])
})
