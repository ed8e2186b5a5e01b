// What the page of examples/chat shows when something goes wrong, with the JavaScript worker and with the Python one.
import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'

import { PATIENCE_MS, takePort, until } from '../lib/cluster.js'
import { ask, chatOf, click, newChat, openNewChat, send, showsAlert, showsDraft, usersOf } from '../lib/example-page.js'
import { Example, inCheckout, launchBrowser, startModel } from '../lib/example.js'
import { testOf } from '../lib/variants.js'

const browser = await launchBrowser()
const model = await startModel()
const examples = {
  JavaScript: new Example(),
  Python: new Example(undefined, inCheckout('build-python/bin/python')),
}
for (const example of Object.values(examples)) {
  await example.start({ PORT: await takePort(), MODEL_URL: model.url, MODEL: 'stand-in' })
}
after(() => Promise.all([browser.close(), ...Object.values(examples).map((example) => example.stop())]))

const linksOf = (page) => page.getByRole('navigation').getByRole('link')

for (const [language, example] of Object.entries(examples)) {
  describe(`with the ${language} worker`, () => {
    const test = testOf(language, Object.keys(examples))
    const { signIn, endsWith, newestTask } = usersOf(example, browser)
    let page
    before(async () => (page = await signIn('ann')))
    beforeEach(() => void (model.status = 200))

    async function finishAnswer(number = model.requests.length) {
      await showsDraft(page, `Answer ${number}:`)
      model.finish()
      return (await endsWith(page, 'question', 'answer'))[1].text
    }
    async function beginChat() {
      await newChat(page, 'Hello')
      await showsDraft(page)
    }

    test('half an answer is not stored, and the page says that it tries again', async () => {
      await beginChat()
      const next = model.requests.length + 1
      await page.evaluate(() => {
        globalThis.drafts = new Set()
        const note = () => globalThis.drafts.add(document.querySelector('.draft')?.textContent)
        new MutationObserver(note).observe(document.body, { subtree: true, childList: true, characterData: true })
      })
      model.hangUp()
      assert.match(await finishAnswer(next), /end$/)
      const drafts = await page.evaluate(() => [...globalThis.drafts])
      assert(!drafts.includes('Waiting for a worker…'), drafts.join())
    })

    test("an error inside a stream does not show the provider's text", async () => {
      await beginChat()
      for (const attempt of [1, 2, 3]) {
        await until(async () => (await newestTask(page)).attempt === attempt && model.isAnswering())
        model.hangUp({ error: { type: 'invalid_request_error', message: 'key sk-secret' } })
      }
      assert.equal(await page.locator('main .error').textContent(), 'No answer: the model has reported an error')
    })

    test('an answer remains until a regeneration has finished', async () => {
      await beginChat()
      const first = await finishAnswer()
      model.status = 401
      await click(page, 'Regenerate')
      await page.getByText("answer: the model's server returned status 401").waitFor()
      assert.deepEqual(await page.locator('article p').allTextContents(), ['Hello', first])

      model.status = 200
      await page.getByRole('button', { name: 'Regenerate' }).press('Enter')
      await showsDraft(page)
      assert(await page.getByRole('textbox').evaluate((box) => box === document.activeElement))
      await page.keyboard.press('Escape')
      assert.equal((await endsWith(page, 'question', 'answer'))[1].text, first)

      await click(page, 'Regenerate')
      await showsDraft(page)
      const second = await finishAnswer()
      assert.notEqual(second, first)
      await ask(page, 'And?')
      await showsDraft(page)
      const inputs = model.requests.slice(-2).map(({ messages }) => messages.slice(1).map(({ content }) => content))
      assert.deepEqual(inputs, [['Hello'], ['Hello', second, 'And?']])
      model.finish()
      await endsWith(page, 'question', 'answer', 'question', 'answer')
    })

    test('a stop leaves a trace during an outage, and after the worker was killed', async () => {
      const stopped = { text: '', stopped: true }
      Object.assign(model, { status: 503, headers: { 'retry-after': '60' } })
      await newChat(page, 'Hello')
      await page.getByText('The model is unavailable').waitFor()
      await click(page, 'Stop')
      await page.getByText('Stopped').waitFor()

      model.status = 200
      await ask(page, 'Again')
      await showsDraft(page)
      process.kill(example.pidOf('worker'), 'SIGSTOP')
      await click(page, 'Stop')
      await until(async () => (await example.hf.tasks.get((await newestTask(page)).id)).cancelling)
      await example.kill('worker')
      const log = await endsWith(page, 'question', 'answer', 'question', 'answer')
      assert.deepEqual([log[1], log[3]], [stopped, stopped])
    })

    test('"Remember" asks for approval however it is written, but only with a note', async () => {
      for (const [text, note] of [
        ['Remember, I am vegan', 'I am vegan'],
        ['REMEMBER: no nuts', 'no nuts'],
        ['Remember that: tea', 'tea'],
        ["Remember that's my dog", "that's my dog"],
      ]) {
        await newChat(page, text)
        await page
          .locator('.answer', { hasText: `“${note}”` })
          .getByText('Approve')
          .waitFor()
      }
      for (const text of ['Remember that', 'Remember that?', 'Remembering names']) {
        await newChat(page, text)
        await showsDraft(page)
        await finishAnswer()
      }
    })

    test('a deleted chat leaves no thread and no running task', async () => {
      await newChat(page, 'Remember my diagnosis')
      await page.getByText('Approve').waitFor()
      await ask(page, 'Hello')
      await showsDraft(page)
      const id = chatOf(page)
      page.once('dialog', (dialog) => dialog.accept())
      await click(page, 'Delete')
      await page.getByText('What can I help with?').waitFor()
      await linksOf(page).getByText('diagnosis').waitFor({ state: 'detached' })
      assert.equal(await example.hf.sessions.get(id), undefined)
      const tasks = await example.hf.tasks.list({ session_id: id }).toArray()
      assert.deepEqual(
        tasks.filter(({ ended_at }) => !ended_at),
        [],
      )
      await until(async () => (await example.hf.items.list().toArray()).every(({ key }) => !key.includes(id)))
      await page.goto(`${example.url}/#${id}`)
      await page.getByText('This chat was deleted.').waitFor()
    })
  })
}

describe('the page', () => {
  const example = examples.JavaScript
  const { signIn, endsWith } = usersOf(example, browser)
  let page, other
  before(async () => {
    model.status = 200
    const context = await browser.newContext()
    page = await signIn('w'.repeat(32), await context.newPage())
    other = await context.newPage()
    other.setDefaultTimeout(PATIENCE_MS)
    await other.goto(example.url)
  })

  /** The server executes the next request to this URL, but the page gets no reply. */
  const loseReply = (url) => page.route(url, (route) => route.fetch().then(() => route.abort()), { times: 1 })

  test('a question whose reply was lost is stored once, in one chat', async () => {
    await loseReply('**/api/chats')
    await loseReply('**/ask')
    const earlier = model.requests.length
    for (let i = 0; i < 2; i++) {
      await Promise.all([page.waitForEvent('requestfailed'), send(page, 'Only once')])
      await showsAlert(page, 'offline')
    }
    await ask(page, 'Only once')
    await showsDraft(page)
    model.finish()
    await endsWith(page, 'question', 'answer')
    assert.deepEqual([await linksOf(page).allTextContents(), model.requests.length], [['Only once'], earlier + 1])

    const data = { id: example.hf.newId(), text: 'Twice at once' }
    const post = () => page.request.post(`${example.url}/api/chats/${chatOf(page)}/ask`, { data })
    assert((await Promise.all([post(), post()])).every((response) => response.ok()))
    await showsDraft(page)
    model.finish()
    assert.equal((await endsWith(page, 'question', 'answer', 'question', 'answer'))[3].stopped, false)
  })

  test('each chat keeps what was typed in it', async () => {
    const box = page.getByRole('textbox')
    await box.fill('Half a thought')
    await openNewChat(page)
    assert.equal(await box.inputValue(), '')
    await linksOf(page).first().click()
    await page.locator('.question').first().waitFor()
    assert.equal(await box.inputValue(), 'Half a thought')
  })

  test('another tab lists a new chat', async () => {
    await newChat(page, 'Remember milk')
    await linksOf(other).getByText('Remember milk').waitFor()
  })

  test('a second decision is "already decided"', async () => {
    await newChat(page, 'Remember tea')
    await other.goto(page.url())
    // The other tab's decision arrives late.
    const saved = page.getByText('Saved: tea').waitFor()
    await other.route('**/decide', (route) => saved.then(() => route.continue()))
    await click(other, 'Decline')
    await click(page, 'Approve')
    await showsAlert(other, 'This is already decided.')
    await endsWith(other, 'question', 'answer', 'decision', 'outcome')
  })

  test('the arrow keys do not start a digest', async () => {
    await page.getByLabel('Digest').press('ArrowDown')
    await page.getByRole('button', { name: 'Save' }).waitFor()
    assert.deepEqual(await example.hf.schedules.list().toArray(), [])
  })

  test('a long name fits its button, and a title does not end in half an emoji', async () => {
    const start = `Remember ${'x'.repeat(68)}`
    await newChat(page, `${start}👩‍👩‍👧`)
    assert.equal((await example.hf.sessions.get(chatOf(page))).metadata.title, start)
    assert(await page.locator('aside').evaluate((aside) => aside.scrollWidth <= aside.clientWidth))
  })

  test('a page that is loaded without a majority says so, and recovers', async () => {
    const pids = ['n2', 'n3'].flatMap((name) => example.pidsWith(`--name\0${name}\0`))
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    try {
      await other.reload({ waitUntil: 'commit' })
      await other.getByText('Connecting…').waitFor()
    } finally {
      for (const pid of pids) process.kill(pid, 'SIGCONT')
    }
    await linksOf(other).first().waitFor()

    // What the page gets if the nodes stay away beyond the clients' deadline.
    const headers = { 'access-control-allow-origin': '*' }
    for (const [url, status] of [
      ['**/api/me', 503],
      [/\/sessions\?/, 400],
    ]) {
      const json = { message: 'at 127.0.0.1', detail: 'at 127.0.0.1' }
      await other.route(url, (route) => route.fulfill({ status, headers, json }))
      await other.reload({ waitUntil: 'commit' })
      await showsAlert(other, 'The service is unavailable. Trying again…')
      await other.unroute(url)
      await linksOf(other).first().waitFor()
      await other.getByRole('alert').waitFor({ state: 'hidden' })
    }
  })
})
