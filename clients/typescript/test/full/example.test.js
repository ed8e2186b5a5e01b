// examples/chat in Chromium. The tests share one running example, and follow each other.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { after, test } from 'node:test'

import { Holdfast } from 'holdfast-client'

import { rounds, takePort, until } from '../lib/cluster.js'
import { ask, chatOf, click, confirm, newChat, showsAlert, showsDraft, userOf, usersOf } from '../lib/example-page.js'
import { Example, launchBrowser, startModel } from '../lib/example.js'
import { testOf } from '../lib/variants.js'

const browser = await launchBrowser()
const example = new Example()
const model = await startModel()
const PORT = await takePort()
const { signIn, logOf, newestTask, endsWith } = usersOf(example, browser)
let ann

after(() => Promise.all([browser.close(), example.stop()]))

/** `finish` lets the model end its answers, and `whole` matches one that has ended. */
function testFaults(name, finish, whole) {
  const test = testOf(name, ['a model at MODEL_URL', 'the fake'])
  let earlier // Requests to the model.

  async function beginAnswer(question) {
    earlier = model.requests.length
    await newChat(ann, question)
    await showsDraft(ann)
  }

  async function endsWithOneAnswer(attempt) {
    await until(async () => (await newestTask(ann)).attempt === attempt)
    await showsDraft(ann, new RegExp(`You wrote|Answer ${earlier + attempt}:`))
    finish()
    const [, answer] = await endsWith(ann, 'question', 'answer')
    assert.match(answer.text, whole)
    const task = await newestTask(ann)
    assert.deepEqual([task.status, task.attempt, answer.stopped], ['succeeded', attempt, false])
  }

  test(`${name}: the leader is killed in the middle of an answer`, async () => {
    await beginAnswer('Kill the leader')
    await Promise.all([example.kill('leader'), endsWithOneAnswer(1)])
    await ann.getByRole('status').getByText('Live').waitFor()
  })

  test(`${name}: the worker is killed in the middle of an answer`, async () => {
    await beginAnswer('Kill the worker')
    await example.kill('worker')
    await endsWithOneAnswer(2)
  })

  test(`${name}: a worker is frozen beyond its lease in the middle of an answer`, async () => {
    await beginAnswer('Freeze the worker')
    process.kill(example.pidOf('worker'), 'SIGSTOP')
    finish() // The frozen worker will find a complete answer.
    const other = example.startWorker()
    await until(async () => (await newestTask(ann)).attempt === 2)
    process.kill(example.pidOf('worker'), 'SIGCONT')
    await endsWithOneAnswer(2)
    other.kill()
    await once(other, 'exit')
    await endsWith(ann, 'question', 'answer')
  })
}

test('bad settings are refused', async () => {
  const cases = [
    [{ PORT: '65536' }, /PORT must be/],
    [{ MODEL_URL: 'x' }, /must be a URL/],
    [{ MODEL_URL: model.url }, /MODEL must/],
  ]
  for (const [variables, message] of cases) {
    const child = example.launch(variables)
    assert.equal((await child.ended)[0], 1)
    assert.match(child.output, message)
  }
})

test('it starts on another port if one is busy, and only once', async () => {
  const squatter = createServer().listen(PORT, '127.0.0.1').unref()
  await example.start({ PORT })
  assert.notEqual(Number(new URL(example.url).port), PORT)
  squatter.close()
  const second = example.launch({})
  assert.equal((await second.ended)[0], 1)
  assert.match(second.output, /already running/)
  ann = await signIn('ann')
})

testFaults('the fake', () => {}, /^You wrote: “[^”]*”\n\nI am [^“]* real model\.$/)

test('Ctrl-C stops everything, and the next start has the chats and the login', async () => {
  const [chat, pids] = [chatOf(ann), [example.pidOf('leader'), example.pidOf('worker')]]
  const all = ['Freeze the worker', 'Kill the worker', 'Kill the leader']
  assert.equal(await example.stop(), 0)
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' })
  await ann.getByRole('status').getByText('Connecting').waitFor()
  await ann.getByRole('textbox').fill('Anybody there?')
  await click(ann, 'Send')
  await showsAlert(ann, 'offline')
  assert.equal(await ann.getByRole('textbox').inputValue(), 'Anybody there?')

  await example.start({ PORT, MODEL_URL: model.url, MODEL: 'stand-in', MODEL_KEY: 'key' })
  await ann.goto(`${example.url}/#${chat}`)
  await endsWith(ann, 'question', 'answer')
  const titles = await ann.getByRole('navigation').getByRole('link').allTextContents()
  assert.deepEqual(titles, rounds(0, 1) > 0 ? all : ['Kill the worker'])
})

testFaults('a model at MODEL_URL', model.finish, /^Answer \d+: <b>grüße<\/b> 🙂 end$/)

test('stop keeps the half answer, and the model gets it', async () => {
  await newChat(ann, '<img src=x onerror=alert(1)>')
  await showsDraft(ann)
  await ann.reload()
  await showsDraft(ann)
  await ann.getByRole('textbox').press('Escape')
  const [, half] = await endsWith(ann, 'question', 'answer')
  assert.deepEqual(half, { text: `Answer ${model.requests.length}: <b>grüße</b>`, stopped: true })
  assert.equal(await ann.locator('img, b').count(), 0)

  await click(ann, 'Regenerate')
  await showsDraft(ann)
  await ask(ann, 'Never mind') // It stops the regeneration.
  await showsDraft(ann)
  model.finish()
  const [question, stopped, , whole] = await endsWith(ann, 'question', 'answer', 'question', 'answer')
  assert.deepEqual([stopped, whole.stopped], [half, false])
  const { messages, ...request } = model.requests.at(-1)
  assert.deepEqual(request, {
    url: '/v1/chat/completions',
    authorization: 'Bearer key',
    model: 'stand-in',
    stream: true,
  })
  assert.deepEqual(messages.slice(1), [
    { role: 'user', content: question.text },
    { role: 'assistant', content: stopped.text },
    { role: 'user', content: 'Never mind' },
  ])
})

test("a model's error is shown, and an answer that is cut off is written again", async () => {
  model.status = 401
  await newChat(ann, 'Hello')
  await ann.getByText("No answer: the model's server returned status 401").waitFor()
  model.status = 200
  await click(ann, 'Regenerate')
  await showsDraft(ann)
  const next = model.requests.length + 1
  model.hangUp()
  await showsDraft(ann, `Answer ${next}:`)
  model.finish()
  assert.match((await endsWith(ann, 'question', 'answer'))[1].text, /end$/)
})

test("an error inside a stream is tried again, and the provider's text is not stored", async () => {
  await newChat(ann, 'Hello')
  for (const type of ['invalid_request_error', 'server_error']) {
    await showsDraft(ann)
    const next = model.requests.length + 1
    model.hangUp({ error: { type, message: 'key sk-secret' } })
    await showsDraft(ann, `Answer ${next}:`)
  }
  const { attempts } = await example.hf.tasks.get((await newestTask(ann)).id)
  assert.deepEqual(
    attempts.map(({ error }) => error),
    ['Fail', 'outage'].map((type) => ({ type, message: 'the model has reported an error' })),
  )
  model.finish()
  assert.match((await endsWith(ann, 'question', 'answer'))[1].text, /end$/)
})

test('the next attempt waits for Retry-After, in seconds or as a date, up to a minute', async () => {
  for (const after of ['1800', new Date(Date.now() + 1800_000).toUTCString()]) {
    Object.assign(model, { status: 429, headers: { 'retry-after': after } })
    await newChat(ann, 'Hello')
    await until(async () => (await newestTask(ann)).error)
    const { id, waiting, attempts } = await example.hf.tasks.get((await newestTask(ann)).id)
    const delay_ms = Date.parse(waiting.until) - Date.parse(attempts[0].ended_at)
    assert.ok(delay_ms >= 60_000 && delay_ms <= 120_000, `${delay_ms}`)
    await example.hf.tasks.cancel(id)
  }
  model.status = 200
})

test('an empty answer is an error, and is not stored', async () => {
  model.isEmpty = true
  await newChat(ann, 'Hello')
  await ann.getByText('No answer: the model returned an empty answer').waitFor()
  await endsWith(ann, 'question')
  model.isEmpty = false
})

test('the printed address and token open the chats in the console', async () => {
  const { output } = example.process
  const page = await browser.newPage()
  await page.goto(/console is at (.*)/.exec(output)[1])
  await page.locator('input[type=password]').fill(readFileSync(/: cat (.*)/.exec(output)[1], 'utf8').trim())
  await page.keyboard.press('Enter')
  await page.getByText('Kill the leader').first().waitFor()
  await page.close()
})

test('a note is saved only if it is approved, and the chat continues meanwhile', async () => {
  const buttons = (note) => ann.locator('.answer', { hasText: note }).getByRole('button')
  await newChat(ann, 'Remember tea')
  for (const [note, next] of [
    ['tea', 'coffee'],
    ['coffee', 'milk'],
  ]) {
    await buttons(note).first().waitFor()
    await ask(ann, `Remember ${next}`)
  }
  await buttons('milk').first().waitFor()
  await ann.reload()
  await buttons('tea').getByText('Approve').click()
  await ann.getByText('Saved: tea').waitFor()
  await buttons('coffee').getByText('Decline').click()
  await ann.getByText('Not saved: coffee').waitFor()
  await example.hf.tasks.cancel((await logOf(ann))[5].data.approval)
  await until(async () => (await buttons('').count()) === 0)

  await newChat(ann, 'What do I like?')
  await showsDraft(ann)
  assert.deepEqual(model.requests.at(-1).messages[0].content.split('\n').slice(1), ['Note: tea'])
  await click(ann, 'Stop')
  await endsWith(ann, 'question', 'answer')
})

test('an approval outlives its worker, and only one of two decisions counts', async () => {
  await newChat(ann, 'Remember juice')
  const [, { approval }] = await endsWith(ann, 'question', 'answer')
  await until(async () => (await example.hf.tasks.get(approval)).suspended_on === 'approval')
  process.kill(example.pidOf('worker'), 'SIGSTOP')

  const url = `${example.url}/api/chats/${chatOf(ann)}/decide`
  const decide = async (approved) => (await ann.request.post(url, { data: { approval, approved } })).status()
  const statuses = await Promise.all([decide(true), decide(false)])
  const [, , { approved }] = await endsWith(ann, 'question', 'answer', 'decision')
  assert.deepEqual(statuses, approved ? [200, 409] : [409, 200])
  assert.equal(await ann.getByRole('log').getByRole('button').count(), 0)

  await example.kill('worker')
  const log = await endsWith(ann, 'question', 'answer', 'decision', 'outcome')
  assert.equal(log[3].text, approved ? 'Saved: juice' : 'Not saved: juice')
  const note = await example.hf.items.get(`notes/${await userOf(ann)}/${approval}`)
  assert.equal(note?.value, approved ? 'juice' : undefined)
})

test('a schedule writes the digest', async () => {
  await ann.getByLabel('Digest').selectOption('Digest daily at 9:00')
  await click(ann, 'Save')
  await ann.getByRole('heading', { name: 'Digest' }).waitFor()
  const id = chatOf(ann)
  await example.hf.schedules.patch(id, { cron: '@every 1s' })
  await ann.locator('.digest', { hasText: '• What do I like? (2 messages)' }).waitFor()
  await ann.getByLabel('Digest').selectOption('No digest')
  await click(ann, 'Save')
  await until(async () => (await example.hf.schedules.get(id)) === undefined)
  await confirm(ann, 'Delete')
  await ann.getByText('What can I help with?').waitFor()
  assert.equal((await example.hf.sessions.get(id)).event_count, 0)
})

test("a user cannot reach another's chats, and bad input is refused", async () => {
  await newChat(ann, 'Remember my secret')
  const [, { approval }] = await endsWith(ann, 'question', 'answer')
  const chat = `chats/${chatOf(ann)}`
  const bob = await signIn('bob')
  const answers = async (page, path, data, status, message = /./, method = 'POST') => {
    const headers = { 'content-type': 'application/json' }
    const response = await page.request.fetch(`${example.url}/api/${path}`, { method, headers, data })
    const body = await response.json()
    assert.equal(response.status(), status, `${path}: ${body.message}`)
    if (status !== 200) assert.match(body.message, message)
    return body
  }
  for (const action of ['ask', 'regenerate', 'stop', 'decide']) {
    await answers(bob, `${chat}/${action}`, { text: 'x', approval, approved: true }, 404)
  }
  const own = await answers(bob, 'chats', { id: example.hf.newId(), text: 'x'.repeat(8000) }, 200)
  await answers(bob, `chats/${own.id}/decide`, { approval, approved: true }, 404)
  await bob.goto(ann.url())
  await bob.getByText('There is no such chat.').waitFor()
  const { endpoints, namespace, token } = await answers(bob, 'me', undefined, 200, /./, 'GET')
  const asBob = new Holdfast({ endpoints, namespace, token })
  await assert.rejects(asBob.sessions.events(chatOf(ann)).toArray(), { status: 404 })
  await assert.rejects(asBob.sessions.list({ user_id: await userOf(ann) }).toArray(), { status: 403 })
  await assert.rejects(asBob.items.get('accounts/ann'), { status: 403 })
  await assert.rejects(asBob.sessions.append(own.id, [{ type: 'answer', data: {} }]), { status: 403 })

  for (const text of [' ', 7, 'x'.repeat(8001)]) await answers(ann, `${chat}/ask`, { text }, 400, /1 to 8000/)
  await answers(ann, `${chat}/ask`, { id: 7, text: 'x' }, 400, /UUID/)
  await answers(ann, `${chat}/ask`, Buffer.from('{'), 400, /JSON/)
  await answers(ann, 'chats/a%20b/ask', { text: 'x' }, 400, /id must be/)
  await answers(ann, `${chat}/regenerate`, {}, 409, /nothing to regenerate/)
  await answers(ann, `${chat}/decide`, { approval, approved: 'yes' }, 400, /true or false/)
  await answers(ann, `${chat}/decide`, { approval, approved: false }, 200)
  await answers(ann, `${chat}/decide`, { approval, approved: true }, 409, /already decided/)
  await answers(ann, `${chat}/decide`, { approval, approved: false }, 200)
  await answers(ann, 'notes/..%2F..%2Faccounts%2Fbob', undefined, 400, /key must be/, 'DELETE')
  await answers(ann, 'digest', { cron: '@every 1s' }, 400, /every minute/, 'PUT')
  await answers(ann, 'digest', { cron: '0 9 * * *', time_zone: 'Mars' }, 400, /zone/, 'PUT')
  await answers(bob, 'login', { name: 'Ann', password: 'password of bob' }, 403, /wrong/)
  await answers(bob, 'login', { name: 'x'.repeat(33), password: '12345678' }, 400, /1 to 32/)
  await answers(bob, 'login', { name: 'eve', password: '1234567' }, 400, /at least 8/)
  await click(bob, 'Sign out')
  await bob.getByLabel('Password').waitFor()
  await answers(bob, 'chats', { text: 'x' }, 401, /sign in/)
})

test('after a sign-out, no tab reads or writes for the wrong user', async () => {
  const context = await browser.newContext()
  context.setDefaultTimeout(120_000)
  const [first, second, asleep] = [await context.newPage(), await context.newPage(), await context.newPage()]
  // This tab misses the other tabs' messages, and its checks of the account fail.
  await asleep.addInitScript('BroadcastChannel = class { postMessage() {} }')
  await signIn('cyd', first)
  const cyd = await userOf(first)
  await asleep.route('**/api/me', (route) => (route.request().headers()['chat-user'] ? route.abort() : route.continue()))
  for (const tab of [second, asleep]) {
    await tab.goto(example.url)
    await tab.getByText('Sign out cyd').waitFor()
  }
  await ask(second, 'Remember my diagnosis')

  await click(first, 'Sign out')
  await second.getByLabel('Password').waitFor()
  await signIn('dan', first)
  await second.getByText('Sign out dan').waitFor()
  assert.doesNotMatch(await second.content(), /diagnosis/)

  await asleep.getByRole('textbox').fill('For my eyes only')
  await asleep.keyboard.press('Enter')
  await asleep.getByText('Sign out dan').waitFor()
  assert.deepEqual(await example.hf.sessions.list({ user_id: await userOf(first) }).toArray(), [])
  for (const [method, path] of [
    ['GET', 'me'],
    ['POST', 'logout'],
  ]) {
    const response = await context.request.fetch(`${example.url}/api/${path}`, {
      method,
      headers: { 'Chat-User': cyd },
    })
    assert.equal(response.status(), 401)
  }
})
