// What a user does in the page of examples/chat, and what the tests expect it to show.
import assert from 'node:assert/strict'

import { withoutReplaced } from '../../../../examples/chat/public/messages.js'
import { PATIENCE_MS, until } from './cluster.js'

export const chatOf = (page) => new URL(page.url()).hash.slice(1)
export const click = (page, name) => page.getByRole('button', { name }).click()
export const showsDraft = (page, text = /You wrote|Answer \d/) => page.locator('.draft', { hasText: text }).waitFor()
export const showsAlert = (page, text) => page.getByRole('alert').getByText(text).waitFor()

export const userOf = (page) => page.evaluate(async () => (await (await fetch('/api/me')).json()).user)

/** Clicks a button that asks for confirmation. Returns the question. */
export async function confirm(page, name) {
  const asked = page.waitForEvent('dialog').then((dialog) => dialog.accept().then(() => dialog.message()))
  return (await Promise.all([asked, click(page, name)]))[0]
}

export async function send(page, text) {
  await page.locator('textarea:not([readonly])').fill(text)
  await page.keyboard.press('Enter')
}

export async function ask(page, text) {
  const earlier = await page.locator('.question').count()
  await send(page, text)
  await page.locator('.question').nth(earlier).getByText(text).waitFor()
}

export async function openNewChat(page) {
  await page.getByRole('link', { name: 'New chat' }).click()
  await page.getByText('What can I help with?').waitFor()
}

export async function newChat(page, text) {
  await openNewChat(page)
  await ask(page, text)
}

/** The functions that need a running `Example`. */
export function usersOf(example, browser) {
  async function signIn(name, tab, url = example.url) {
    const page = tab ?? (await browser.newPage())
    page.setDefaultTimeout(PATIENCE_MS)
    await page.goto(url)
    await page.getByLabel('Name').fill(name)
    await page.getByLabel('Password').fill(`password of ${name}`)
    await page.keyboard.press('Enter')
    await page.locator('main').waitFor()
    return page
  }

  const logOf = (page) => example.hf.sessions.events(chatOf(page)).toArray()
  const newestTask = async (page) =>
    (await example.hf.tasks.list({ session_id: chatOf(page), order: 'desc' }).toArray(1))[0]

  /** Waits until the page has these events and no draft, and checks that they are the log. Returns their data. */
  async function endsWith(page, ...types) {
    const shown = () =>
      page.locator('article').evaluateAll((all) => all.map((it) => [it.className, it.firstChild.textContent]))
    await until(async () => (await shown()).map(([type]) => type).join() === types.join())
    const log = withoutReplaced(await logOf(page))
    assert.deepEqual(
      await shown(),
      log.map(({ type, data }) => [type, data.text]),
    )
    const stream = example.hf.sessions.follow(chatOf(page))
    for await (const frame of stream) {
      assert.notEqual(frame.type, 'draft')
      if (frame.type === 'task') break
    }
    return log.map(({ data }) => data)
  }
  return { signIn, logOf, newestTask, endsWith }
}
