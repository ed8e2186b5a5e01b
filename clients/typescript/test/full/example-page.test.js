// What the page of examples/chat shows when something goes wrong, with the JavaScript worker and with the Python one.
import assert from 'node:assert/strict'
import { scryptSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request } from 'node:http'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { after, before, beforeEach, describe, test } from 'node:test'

import { Holdfast } from 'holdfast-client'

import { KEEP_IDLE, PATIENCE_MS, rounds, stopServer, takePort, until } from '../lib/cluster.js'
import {
  ask,
  chatOf,
  click,
  confirm,
  newChat,
  openNewChat,
  send,
  showsAlert,
  showsDraft,
  userOf,
  usersOf,
} from '../lib/example-page.js'
import { Example, inCheckout, launchBrowser, makeCertificate, startModel } from '../lib/example.js'
import { erase } from '../lib/integrations.js'
import { exportOf } from '../lib/two-users.js'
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

// For cases that load many pages, which costs too much CPU time for every run.
const longTest = rounds(0, 1) > 0 ? test : () => {}

const linksOf = (page) => page.getByRole('navigation').getByRole('link')
const openAccount = (page) => page.getByRole('link', { name: 'Notes and account' }).click()
const promptedNotes = () => model.requests.at(-1).messages[0].content.split('\nNote: ').slice(1)

/** Closes the page when the test ends. */
async function openPage(t, options) {
  const context = await browser.newContext(options)
  t.after(() => context.close())
  context.setDefaultTimeout(PATIENCE_MS)
  return context.newPage()
}

const devices = []

/** Signs in on one of a few browsers that the tests share, because a new one costs much CPU time. */
async function signInOn(device, { url }, name, chat = '') {
  const page = (devices[device] ??= await (await browser.newContext()).newPage())
  page.context().setDefaultTimeout(PATIENCE_MS)
  await page.goto('about:blank')
  const data = { name, password: `password of ${name}` }
  assert((await page.request.post(`${url}/api/login`, { data, headers: { connection: 'close' } })).ok())
  await page.goto(`${url}/#${chat}`)
  await page.locator('main').waitFor()
  return page
}

async function approve(page, note) {
  await ask(page, `Remember ${note}`)
  await click(page, 'Approve')
  await page.locator('.outcome', { hasText: note }).waitFor()
}

/** Returns when the page shows the first digest. */
async function startDigest(example, page) {
  await page.getByLabel('Digest').selectOption('Digest daily at 9:00')
  await click(page, 'Save')
  await page.getByRole('heading', { name: 'Digest' }).waitFor()
  await example.hf.schedules.patch(chatOf(page), { cron: '@every 1s' })
  await page.locator('.digest').first().waitFor()
}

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

    test('a stop leaves a trace during an outage, and keeps the text of a worker that was killed', async () => {
      Object.assign(model, { status: 503, headers: { 'retry-after': '60' } })
      await newChat(page, 'Hello')
      await page.getByText('The model is unavailable').waitFor()
      await click(page, 'Stop')
      await page.getByText('Stopped').waitFor()

      model.status = 200
      await ask(page, 'Again')
      await showsDraft(page)
      const text = await page.locator('.draft').textContent()
      process.kill(example.pidOf('worker'), 'SIGSTOP')
      await click(page, 'Stop')
      await until(async () => (await example.hf.tasks.get((await newestTask(page)).id)).cancelling)
      await example.kill('worker')
      const log = await endsWith(page, 'question', 'answer', 'question', 'answer')
      assert.deepEqual([log[1].text, log[1].stopped, log[3]], ['', true, { text, stopped: true }])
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
      await confirm(page, 'Delete')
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

    longTest('the model gets all notes, and the user can list and remove them', async () => {
      const page = await signInOn(0, example, 'nora')
      const user_id = await userOf(page)
      const notes = Array.from({ length: 20 }, (_, i) => `fact ${i}`)
      await example.hf.transaction((tx) => notes.map((note, i) => tx.items.put(`notes/${user_id}/${i}`, note)))
      await approve(page, 'tea')
      const question = await confirm(page, 'Delete')
      await page.getByText('What can I help with?').waitFor()
      await ask(page, 'What do you know?')
      await showsDraft(page)
      assert.deepEqual(promptedNotes().sort(), [...notes, 'tea'].sort())
      assert.match(question, /notes stay/)
      model.finish()
      await endsWith(page, 'question', 'answer')

      await openAccount(page)
      const tea = page.getByRole('listitem').filter({ hasText: 'tea' })
      await tea.getByRole('button').click()
      await tea.waitFor({ state: 'detached' })
      assert.deepEqual((await page.locator('li p').allTextContents()).sort(), notes.sort())

      await example.hf.items.put(`notes/${user_id}/long`, 'x'.repeat(20_000 - notes.join('').length - 4))
      await openNewChat(page)
      for (const note of ['lemon', 'milk']) await approve(page, note)
      const outcomes = ['Not saved, because your notes are full: lemon', 'Saved: milk']
      assert.deepEqual(await page.locator('.outcome').allTextContents(), outcomes)
      assert.equal((await example.hf.items.list({ prefix: `notes/${user_id}/` }).toArray()).length, 22)
    })

    longTest('a deleted account leaves nothing in any tab, or in an export', async (t) => {
      const page = await signInOn(0, example, 'zelda')
      const ids = [await userOf(page)]
      await approve(page, 'my secret')
      ids.push(chatOf(page))
      await confirm(page, 'Delete')
      await page.getByText('What can I help with?').waitFor()
      await ask(page, 'Remember this open secret')
      ids.push(chatOf(page))
      await startDigest(example, page)
      await newChat(page, 'A running secret')
      await showsDraft(page)
      ids.push(chatOf(page))
      const [tab, phone] = [await page.context().newPage(), await signInOn(1, example, 'zelda', chatOf(page))]
      t.after(() => tab.close())
      await tab.goto(`${example.url}/#account`)
      await Promise.all([tab.getByText('my secret').waitFor(), showsDraft(phone)])

      await openAccount(page)
      await confirm(page, 'Delete account')
      for (const each of [page, tab, phone]) {
        await each.getByLabel('Password').waitFor()
        assert.doesNotMatch(await each.content(), /zelda|secret/)
      }
      await until(async () => (await example.hf.request('GET', 'erasures')).body.items[0]?.purged_at)
      await until(() => !model.isAnswering())
      // The id of a deleted session is blocked for a day.
      const lines = (await exportOf(example.admin)).filter((line) => JSON.parse(line).kind !== 'deleted_session')
      assert.deepEqual(
        lines.filter((line) => ['zelda', 'secret', ...ids].some((word) => line.includes(word))),
        [],
      )
      assert.match(lines.join(), /accounts\/ann/)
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

  /** Delays the page's requests to this URL. Returns the function that lets them pass. */
  async function hold(page, url, onRequest) {
    const { promise, resolve } = Promise.withResolvers()
    await page.route(url, (route) => {
      onRequest?.()
      return promise.then(() => route.continue())
    })
    return resolve
  }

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

  test('a decision appears below its request, and a double click decides once', async () => {
    await newChat(page, 'Remember first')
    await page.getByText('Approve').waitFor()
    await ask(page, 'Remember second')
    await page.getByText('Approve').nth(1).waitFor()
    let requests = 0
    const release = await hold(page, '**/decide', () => requests++)
    await page.getByText('Approve').first().dblclick()
    release()
    await page.getByText('Saved: first').waitFor()
    const types = await page.locator('article').evaluateAll((all) => all.map(({ className }) => className))
    assert.deepEqual(types, ['question', 'answer', 'decision', 'outcome', 'question', 'answer'])
    assert.deepEqual([requests, await page.getByText('Approve', { exact: true }).count()], [1, 1])
  })

  test('a slow send does not bring its chat back', async () => {
    const release = await hold(page, '**/ask')
    await send(page, 'Remember slowly')
    await openNewChat(page)
    await page.goBack()
    await page.locator('textarea[readonly]').waitFor()
    await linksOf(page).getByText('Remember milk').click()
    await page.locator('.question', { hasText: 'Remember milk' }).waitFor()
    const address = page.url()
    const asked = page.waitForEvent('requestfinished', (request) => request.url().endsWith('/ask'))
    release()
    await asked
    await ask(page, 'Remember to stay')
    assert.equal(page.url(), address)
    await linksOf(page).getByText('Remember first').click()
    await page.locator('.question', { hasText: 'Remember slowly' }).waitFor()
    assert.equal(await page.getByRole('textbox').inputValue(), '')
  })

  test('a very long text gets a clear error, which ends with a change of the chat', async () => {
    await openNewChat(page)
    await send(page, 'x'.repeat(110_000))
    await showsAlert(page, 'A message needs 1 to 8000 characters.')
    await page.getByRole('textbox').clear()
    await page.goBack()
    await page.getByRole('alert').waitFor({ state: 'hidden' })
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

describe('accounts and devices', () => {
  const example = examples.JavaScript
  const { hf } = example
  const { signIn, endsWith } = usersOf(example, browser)

  async function answer(page) {
    await showsDraft(page)
    model.finish()
    await endsWith(page, 'question', 'answer')
  }

  test("an erased user's tab and token get nothing of the next user with that name", async () => {
    const first = await signInOn(0, example, 'alice')
    await ask(first, 'Remember the first secret')
    const { user, endpoints, namespace, token } = await first.evaluate(async () => (await fetch('/api/me')).json())
    await erase(hf, user)
    const second = await signInOn(1, example, 'alice')
    await ask(second, 'Remember the second secret')
    assert.equal(await new Holdfast({ endpoints, namespace, token }).sessions.get(chatOf(second)), undefined)
    await first.getByLabel('Password').waitFor()
    assert.doesNotMatch(await first.content(), /secret/)
  })

  longTest('a request that began before the deletion of its account writes nothing', async (t) => {
    const page = await signInOn(0, example, 'late')
    await ask(page, 'Remember this')
    await page.getByText('Approve').waitFor()
    const chat = chatOf(page)
    // The account is deleted while the server waits for this answer to stop.
    const started = Promise.withResolvers()
    const worker = hf.worker('slow', async ({ signal }) => {
      started.resolve()
      await once(signal, 'abort')
      await hf.items.delete('accounts/late')
    })
    t.after(() => worker.close())
    await hf.tasks.create({ agent_id: 'slow', type: 'answer', session_id: chat })
    await started.promise
    const options = { data: { id: hf.newId(), text: 'Too late' }, headers: { connection: 'close' } }
    assert.equal((await page.request.post(`${example.url}/api/chats/${chat}/ask`, options)).status(), 401)
    assert.doesNotMatch(JSON.stringify(await hf.sessions.events(chat).toArray()), /Too late/)
  })

  test('a digest counts the messages that a chat shows, and keeps nothing of a deleted chat', async () => {
    const page = await signInOn(0, example, 'dora')
    await ask(page, 'My PIN is secret')
    await answer(page)
    await click(page, 'Regenerate')
    await answer(page)
    await startDigest(example, page)
    const [id, shown] = [chatOf(page), await page.locator('.digest').textContent()]
    await hf.schedules.delete(id)
    await linksOf(page).getByText('PIN').click()
    await page.getByRole('heading', { name: 'PIN' }).waitFor()
    await confirm(page, 'Delete')
    await page.getByText('What can I help with?').waitFor()
    assert.doesNotMatch((await exportOf(example.admin)).join(), /My PIN/)
    await linksOf(page).getByText('Digest').click()
    await page.locator('.digest', { hasText: 'None.' }).first().waitFor()
    assert.match(shown, /• My PIN is secret \(2 messages\)/)
  })

  longTest('on a phone, closing the menu does nothing else', async (t) => {
    const phone = { viewport: { width: 390, height: 700 }, hasTouch: true, isMobile: true }
    const page = await signIn('phil', await openPage(t, phone))
    await ask(page, 'Hello')
    await showsDraft(page)
    await page.getByRole('textbox').fill('Half a mess')
    const actions = []
    page.on('request', (request) => request.method() !== 'GET' && actions.push(request.url()))
    page.on('dialog', (dialog) => actions.push(dialog.message()) && dialog.dismiss())
    const closers = [() => page.keyboard.press('Escape')]
    for (const name of ['Send', 'Delete']) {
      const { x, y, width, height } = await page.getByRole('button', { name }).boundingBox()
      closers.unshift(() => page.touchscreen.tap(x + width / 2, y + height / 2))
    }
    for (const close of closers) {
      await page.getByRole('button', { name: 'Chats' }).tap()
      await page.getByText('Sign out phil').waitFor()
      await close()
      await page.getByText('Sign out phil').waitFor({ state: 'hidden' })
      assert.deepEqual(actions, [])
    }
    await answer(page)
    assert.deepEqual([actions, await page.getByRole('textbox').inputValue()], [[], 'Half a mess'])
  })

  longTest('a chat that is deleted on one device leaves the list of another', async () => {
    const page = await signInOn(0, example, 'dave')
    await ask(page, 'Remember one')
    await newChat(page, 'Remember two')
    // The first tab follows the change feed for both, until it is closed.
    const first = await signInOn(1, example, 'dave')
    const other = (devices[1] = await first.context().newPage())
    await other.goto(page.url())
    await other.getByRole('heading', { name: 'Remember two' }).waitFor()
    await other.getByText('Approve').waitFor()
    await confirm(page, 'Delete')
    await other.getByText('This chat was deleted.').waitFor()
    await other.getByText('Remember two').first().waitFor({ state: 'detached' })
    assert.equal(await other.getByRole('button', { name: 'Delete' }).count(), 0)

    await first.close()
    await linksOf(page).getByText('Remember one').click()
    await page.getByRole('heading', { name: 'Remember one' }).waitFor()
    await confirm(page, 'Delete')
    await linksOf(other).waitFor({ state: 'detached' })
  })

  longTest("an address with the previous user's chat says that there is no such chat", async () => {
    const page = await signInOn(0, example, 'olga')
    await ask(page, 'Remember me')
    const address = page.url()
    await click(page, 'Sign out')
    await page.getByLabel('Password').waitFor()
    await signIn('pete', page, address)
    await page.getByText('There is no such chat.').waitFor()
    assert.equal(await page.getByText('Connecting').count(), 0)
  })

  test('the chats, notes, digests and account of version 0.9.0 open, and can be deleted', async () => {
    const [user_id, chat] = ['oldie', hf.newId()]
    const hash = scryptSync('password of oldie', 'salt', 32).toString('hex')
    const create = (title) => ({ create: { user_id, metadata: { title } } })
    const [head, line] = ['Your chats of the last 24 hours:\n• Other (2 messages)', '\n• Tea (or not)? (4 messages)']
    const digests = Array(256).fill({ type: 'digest', data: { text: head + line } })
    const events = [
      { type: 'question', data: { text: 'Remember tea' } },
      { type: 'answer', data: { text: 'May I?', approval: 'a' } },
      { type: 'decision', data: { text: 'You approved.', approval: 'a', approved: true } },
      { type: 'outcome', data: { text: 'Saved: tea' } },
    ]
    await hf.transaction((tx) => {
      tx.items.put('accounts/oldie', { salt: 'salt', hash }, { user_id })
      tx.items.put('notes/oldie/a', 'tea', { user_id })
      tx.sessions.append(chat, events, create('Tea (or not)?'))
      tx.sessions.append('digest-oldie', digests, create('Digest'))
      tx.sessions.append('digest-oldie', [{ type: 'digest', data: { chats: [{ id: chat, messages: 2 }] } }])
    })
    const page = await signInOn(0, example, 'oldie', chat)
    await page.getByText('Saved: tea').waitFor()
    assert.deepEqual(
      await page.locator('article').allTextContents(),
      events.map(({ data }) => data.text),
    )
    await confirm(page, 'Delete')
    await page.getByText('What can I help with?').waitFor()
    await linksOf(page).getByText('Digest').click()
    await page.locator('.digest', { hasText: 'None.' }).waitFor()
    assert.deepEqual((await page.locator('.digest').allTextContents()).slice(0, -1), Array(256).fill(head))
    await openAccount(page)
    await page.getByRole('listitem').getByText('tea').waitFor()
    await confirm(page, 'Delete account')
    await page.getByLabel('Password').waitFor()
    await until(async () => (await hf.items.list().toArray()).every((item) => item.user_id !== user_id))
    assert.deepEqual(await hf.sessions.list({ user_id }).toArray(), [])
  })

  longTest('over HTTPS, the cookie is secure, and the page streams from the nodes with TLS', async (t) => {
    const [PORT, file] = [await takePort(), join(example.directory, 'site.pem')]
    const server = example.startProgram('server.js', { PORT, PAGE_ENDPOINTS: example.env.HOLDFAST_ENDPOINTS })
    t.after(() => server.kill())
    makeCertificate(file)
    const tls = { cert: readFileSync(file), key: readFileSync(`${file}.key`) }
    const proxy = createServer({ ...KEEP_IDLE, ...tls }, (req, res) => {
      const headers = { ...req.headers, 'x-forwarded-proto': 'https' }
      const onward = request(`http://127.0.0.1:${PORT}${req.url}`, { method: req.method, headers, agent: false })
      onward.on('response', (reply) => reply.pipe(res.writeHead(reply.statusCode, reply.headers)))
      req.pipe(onward).on('error', () => res.destroy())
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    t.after(() => stopServer(proxy))
    const url = `https://127.0.0.1:${proxy.address().port}`
    await new Holdfast(example.admin).request('PATCH', '/v1/issuers/chat', { body: { origins: [example.url, url] } })
    await until(() => fetch(`http://127.0.0.1:${PORT}`).catch((error) => assert.equal(server.exitCode, null, error)))

    const page = await openPage(t, { ignoreHTTPSErrors: true })
    const protocols = new Set()
    page.on('request', (request) => protocols.add(new URL(request.url()).protocol))
    await signIn('tess', page, url)
    await ask(page, 'Hello')
    await answer(page)
    await linksOf(page).getByText('Hello').waitFor()
    const [{ secure, httpOnly }] = await page.context().cookies()
    assert.deepEqual([[...protocols], secure, httpOnly], [['https:'], true, true])
  })
})
