// Uses the page of docs/fastapi.md in two tabs. test_recipes.py passes its URL, and restarts the server on request.
import assert from 'node:assert/strict'
import { once } from 'node:events'

import { launchBrowser, openPage } from '../../../../tests/console/lib/browser.js'

const OFFER = ['I am sorry. I can refund your order.', 'Refund $20?']
const log = []

async function expectInAll(tabs, ...texts) {
  log.push(...texts)
  for (const tab of tabs) {
    await tab.waitForSelector(`#log p:nth-child(${log.length})`)
    assert.deepEqual(await tab.locator('#log p').allTextContents(), log)
    assert.equal(await tab.textContent('#draft'), '')
    assert.equal(await tab.isVisible('#choice'), log.at(-1) === OFFER[1])
    assert.deepEqual(tab.record.errors, [])
  }
}

async function ask(tab, text) {
  await tab.fill('#text', text)
  await tab.press('#text', 'Enter')
}

const browser = await launchBrowser()
try {
  const first = await openPage(browser, process.argv[2])
  await first.waitForURL(/#./)
  const second = await openPage(browser, first.url())
  const tabs = [first, second]

  await first.evaluate(() => {
    const draft = document.getElementById('draft')
    new MutationObserver(() => (window.streamed ||= draft.textContent)).observe(draft, { childList: true })
  })
  await ask(first, '<b>Grüße</b>')
  await first.waitForFunction((text) => window.streamed && text.startsWith(window.streamed), OFFER[0])
  await first.reload()
  await expectInAll(tabs, '<b>Grüße</b>', ...OFFER)

  console.log('restart')
  await once(process.stdin.resume(), 'end')
  await second.click('#approve')
  await expectInAll(tabs, 'Approved', 'I have refunded $20.')

  for (const text of ['Another order', 'A message instead of a decision']) {
    await ask(first, text)
    await expectInAll(tabs, text, ...OFFER)
  }
  const decide = async (data) =>
    (await first.request.post(`${first.url().replace('#', 'chats/')}/decisions`, { data })).status()
  assert.equal(await decide({ seen: 3, approved: true }), 409)
  const statuses = await Promise.all(tabs.map(() => decide({ seen: log.length, approved: false })))
  assert.deepEqual(statuses.sort(), [200, 409])
  await expectInAll(tabs, 'Denied', 'Nothing was refunded.')

  const foreign = await openPage(browser, `${process.argv[2]}#of-bob`)
  await foreign.getByText('Cannot load this chat.').waitFor()
} finally {
  await browser.close()
}
