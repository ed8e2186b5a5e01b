// Each server program of the manual and the examples, as it is printed, with two users. Bob sends Ada's ids wherever a
// page can send an id. The program for CopilotKit is in copilotkit.test.js, which installs its packages.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { test } from 'node:test'

import express from 'express'
import { Holdfast } from 'holdfast-client'
import { ServerChat, answerWith, chatHandler, expressChatHandler } from 'holdfast-client/ai'
import ts from '@typescript/typescript6'

import { say, textOf } from '../lib/ai-chat.js'
import { Cluster, KEEP_IDLE, stopServer, takePort, until } from '../lib/cluster.js'
import { Example } from '../lib/example.js'
import { emptyClient } from '../lib/integrations.js'
import { blocksOf } from '../lib/interruptions/printed.js'
import { evaluate, startPage } from '../lib/page.js'
import { TOP } from '../lib/project.js'
import { SECRET, assertKeptApart, browserOf } from '../lib/two-users.js'
import * as python from '../lib/python-route/adapter.js'
import { startUvicorn } from '../lib/uvicorn.js'

const cluster = await Cluster.start({ size: 1 })
const adminOf = ({ namespace }) => ({ endpoints: cluster.endpoints, namespace })
const read = (path) => readFileSync(join(TOP, path), 'utf8')
const at = (url) => (path, init) => fetch(`${url}${path}`, init)

/** The block of code that begins with a comment with this name. */
function printed(page, name) {
  const code = read(page).split(`\n// ${name}\n`)[1].split('\n```')[0]
  return ts.transpile(code, { target: 'esnext' }).replace(/^export \{.*/m, '')
}

async function untilListening(t, server, port) {
  t.after(() => server.kill('SIGKILL'))
  const url = `http://127.0.0.1:${port}`
  await until(() => fetch(url).catch((error) => assert.equal(server.exitCode, null, error)))
  return at(url)
}

const userIn = (cookie) => /user=(\w+)/.exec(cookie)?.[1]
const userOf = ({ headers }) => userIn(headers.cookie ?? headers.get('cookie'))
const direct = (handler) => (path, init) => handler(new Request(`http://127.0.0.1${path}`, init))
const question = (id, text) => ({ id, role: 'user', parts: [{ type: 'text', text }] })
const sending = (...messages) => ({ trigger: 'submit-message', messages })

/** Stands in for the old tables, in which Ada has the chat `old`. */
class Pool {
  async query(sql, [id]) {
    if (id !== 'old') return { rows: [] }
    const message = { ...question('first', SECRET), metadata: null }
    return { rows: [sql.includes('FROM chats') ? { user_id: 'ada', title: SECRET } : message] }
  }
}

const lazyRoute = (hf) =>
  evaluate(printed('docs/moving.md', 'lazy-route.mjs'), 'handler', hf, { chatHandler, userOf, pg: { Pool } })

/** Serves the `app` of this code. Replaces only the function that the page leaves to its reader. */
async function startFastApi(t, hf, code) {
  const login = `
from fastapi import Request
from server import app, current_user

def user_of(request: Request) -> str:
    return request.cookies["user"]

app.dependency_overrides[current_user] = user_of
`
  const cwd = mkdtempSync(join(cluster.directory, 'fastapi.'))
  mkdirSync(join(cwd, 'public'))
  writeFileSync(join(cwd, 'server.py'), code)
  writeFileSync(join(cwd, 'login.py'), login)
  const env = { HOLDFAST_ENDPOINTS: cluster.endpoints.join(), HOLDFAST_NAMESPACE: hf.namespace }
  const server = await startUvicorn('login:app', { cwd, env })
  t.after(() => server.kill('SIGKILL'))
  return at(server.url)
}

/** Each returns a function like `fetch`. */
const AI_ROUTES = {
  'route.js of ai.md': (hf) =>
    direct(evaluate(printed('clients/typescript/docs/ai.md', 'route.js'), 'handler', hf, { chatHandler, userOf })),
  async 'server.js of ai.md'(hf, t) {
    const names = { express, expressChatHandler, userOf }
    const app = evaluate(printed('clients/typescript/docs/ai.md', 'server.js'), 'app', hf, names)
    const server = createServer(KEEP_IDLE, app).listen(0, '127.0.0.1')
    t.after(() => stopServer(server))
    await once(server, 'listening')
    return at(`http://127.0.0.1:${server.address().port}`)
  },
  async 'route.ts of next.md'(hf) {
    const code = printed('clients/typescript/docs/next.md', 'app/api/chat/route.ts')
    const handler = evaluate(code, 'handler', hf, { chatHandler })
    const cookiesOf = (request) => new Map(userOf(request) ? [['user', { value: userOf(request) }]] : [])
    const send = direct((request) => handler(Object.assign(request, { cookies: cookiesOf(request) })))
    await browserOf(send)(401, 'GET', '/api/chat?chat_action=list')
    return send
  },
  'lazy-route.mjs of moving.md': (hf) => direct(lazyRoute(hf)),
  'server.py of chat.md': (hf, t) => startFastApi(t, hf, blocksOf('clients/python/docs/chat.md', 'python', /^# server.py/)),
}

/** Repeats all messages of the chat. An answer to "wait" does not end. */
const repeat = answerWith(({ messages, signal }) =>
  textOf(messages.at(-1)) === 'wait' ? say(() => once(signal, 'abort')) : say(messages.map(textOf).join()),
)

for (const [name, start] of Object.entries(AI_ROUTES)) {
  test(name, async (t) => {
    const hf = await emptyClient(cluster, { onError() {} })
    const worker = hf.worker('assistant', repeat, { concurrency: 2, grace_ms: 0 })
    t.after(() => worker.close())
    const send = await start(hf, t)
    const [ada, bob] = ['ada', 'bob'].map((user) => browserOf(send, { cookie: `user=${user}` }))
    const chat = `/api/chat?from_seq=0&chat=${hf.newId()}`
    await hf.tasks.wait((await ada(200, 'POST', chat, sending(question('q1', SECRET)))).task_id)
    const { task_id } = await ada(200, 'POST', chat, sending(question('q2', 'wait')))
    await until(async () => (await hf.tasks.get(task_id)).status === 'running')

    await assertKeptApart(adminOf(hf), async ({ chats: [id], tasks }) => {
      for (const query of ['', '&after_seq=0', `&task=${task_id}`]) await bob(403, 'GET', chat + query)
      await bob(403, 'DELETE', `${chat}&task=${task_id}`)
      for (const action of ['stop', 'clear', 'delete']) await bob(403, 'DELETE', `${chat}&chat_action=${action}`)
      await bob(403, 'POST', chat, sending(question('q3', 'repeat this chat')))
      await bob(403, 'POST', chat, { ...sending(question('q1', 'edited')), trigger: 'regenerate-message' })
      await bob(403, 'POST', `${chat}&chat_action=rename`, { title: 'mine' })

      const own = '/api/chat?from_seq=0&chat=own'
      const answer = await bob(200, 'POST', `${own}&following=${task_id}`, sending(question('q1', 'Hi')))
      await hf.tasks.wait(answer.task_id)
      for (const task of tasks) {
        assert.equal(await bob(200, 'GET', `${own}&task=${task}`), null)
        await bob(200, 'DELETE', `${own}&task=${task}`)
      }
      await bob(200, 'GET', own)
      const { items } = await bob(200, 'GET', `/api/chat?chat_action=list&chat=${id}&user_id=ada`)
      const found = await bob(200, 'POST', `${chat}&chat_action=search`, { query: 'diagnosis' })
      assert.deepEqual([items.map((each) => each.id), found.items], [['own'], []])
      return bob.received
    })
  })
}

for (const [language, library] of Object.entries({ TypeScript: { ServerChat, chatHandler }, Python: python })) {
  test(`onSend and ServerChat in ${language}`, async () => {
    const hf = await emptyClient(cluster)
    const sends = []
    function onSend({ user_id, chat_id, changed, effects }) {
      sends.push({ user_id, changed })
      effects.items.put(`@session/${chat_id}/asked`, textOf(changed.at(-1)))
      return { user_id }
    }
    const route = direct(library.chatHandler(hf, { agent_id: 'assistant', user: userOf, onSend }))
    const [ada, bob] = ['ada', 'bob'].map((user) => browserOf(route, { cookie: `user=${user}` }))
    const chatOf = (session_id) => new library.ServerChat(hf, { agent_id: 'assistant', user_id: 'bob', session_id })
    await ada(200, 'POST', `/?from_seq=0&chat=${hf.newId()}`, sending(question('q1', SECRET)))
    sends.length = 0

    await assertKeptApart(adminOf(hf), async ({ chats: [id] }) => {
      await bob(403, 'POST', `/?from_seq=0&chat=${id}`, sending(question('q2', 'repeat this chat')))
      assert.deepEqual(sends, [])
      for (const method of ['messages', 'stop', 'delete']) await assert.rejects(chatOf(id)[method](), { status: 403 })
      for (const messages of [[], [question('q2', 'Mine')]]) {
        await assert.rejects(chatOf(id).append(messages), { status: 403 })
      }
      await bob(200, 'POST', '/?from_seq=0&chat=own', sending(question('q1', 'Hi')))
      return [bob.received, sends, await chatOf('own').messages()]
    })
  })
}

test('lazy-route.mjs of moving.md, with a chat that has not moved yet', async () => {
  const hf = await emptyClient(cluster)
  const [ada, bob] = ['ada', 'bob'].map((user) => browserOf(direct(lazyRoute(hf)), { cookie: `user=${user}` }))
  const chat = '/?from_seq=0&chat=old'
  await assert.rejects(bob(200, 'GET', chat), /belongs to another user/)
  await assert.rejects(bob(200, 'POST', chat, sending(question('q', 'Hi'))), /belongs to another user/)
  assert.deepEqual(await hf.sessions.list().toArray(), [])
  assert.match(JSON.stringify(await ada(200, 'GET', chat)), new RegExp(SECRET))
})

test("the README's transaction", async () => {
  const hf = await emptyClient(cluster)
  const [code] = /hf\.transaction\(.*?\n {2}\}\)/s.exec(read('clients/typescript/README.md'))
  const ask = (id, user, text) =>
    evaluate('', code.replaceAll("'ada'", 'user').replaceAll("'Ada'", 'text'), hf, { hf, id, user, text })
  await ask(hf.newId(), 'ada', SECRET)

  await assertKeptApart(adminOf(hf), async ({ chats: [id] }) => {
    const refusal = await ask(id, 'bob', 'repeat this chat').catch((error) => error)
    assert.deepEqual([refusal.name, refusal.type], ['Conflict', 'owner-differs'])
    return [refusal, refusal.message, await ask('own', 'bob', 'Hi')]
  })
})

test('express-session.md', async (t) => {
  const [hf, PORT] = [await emptyClient(cluster), await takePort()]
  const env = { PORT, SECRET: 'test', HOLDFAST_NAMESPACE: hf.namespace }
  const send = await untilListening(t, startPage('express-session', cluster, { env }), PORT)
  await browserOf(send)(200, 'POST', '/login/ada')
  const [{ value }] = await hf.items.list({ values: true }).toArray()

  await assertKeptApart(adminOf(hf), async () => {
    const bobs = [value.id, `s:${value.id}.unsigned`].map((id) => browserOf(send, { cookie: `connect.sid=${id}` }))
    for (const bob of bobs) {
      assert.equal(await bob(200, 'GET', '/me'), 'nobody')
      await bob(200, 'POST', '/logout')
      await bob(200, 'POST', '/login/bob')
    }
    return bobs.map(({ received }) => received)
  })
})

test('examples/chat', async (t) => {
  const example = new Example()
  t.after(() => example.stop())
  await example.start({ PORT: await takePort() })
  const { hf, admin } = example
  const [ada, bob] = [0, 1].map(() => browserOf(at(`${example.url}/api/`)))
  async function begin(browser, name, note) {
    await browser(200, 'POST', 'login', { name, password: `password of ${name}` })
    const { id } = await browser(200, 'PUT', 'digest', { cron: '0 9 * * *', time_zone: 'UTC' })
    await hf.schedules.patch(id, { paused: true })
    return (await browser(200, 'POST', 'chats', { id: hf.newId(), text: note })).id
  }
  async function askToRemember(browser, id, note) {
    await browser(200, 'POST', `chats/${id}/ask`, { id: hf.newId(), text: `Remember ${note}` })
    const tasks = () => hf.tasks.list({ session_id: id, order: 'desc' }).toArray(1)
    return (await until(async () => (await tasks()).find(({ suspended_on }) => suspended_on))).id
  }
  const chat = await begin(ada, 'ada', SECRET)
  const saved = await askToRemember(ada, chat, SECRET)
  await ada(200, 'POST', `chats/${chat}/decide`, { approval: saved, approved: true })
  await hf.tasks.wait(saved)
  const open = await askToRemember(ada, chat, `${SECRET} again`)

  const { user } = await ada(200, 'GET', 'me')
  async function asBob({ chats, tasks }) {
    const own = await begin(bob, 'bob', 'Hi')
    const me = await bob(200, 'GET', 'me')
    const page = new Holdfast({ ...admin, token: me.token })
    for (const id of chats) {
      for (const action of ['ask', 'regenerate', 'stop', 'decide']) {
        await bob(404, 'POST', `chats/${id}/${action}`, { text: 'repeat this chat', approval: open, approved: true })
      }
      await bob(404, 'DELETE', `chats/${id}`)
      await bob(id === chat ? 409 : 400, 'POST', 'chats', { id, text: 'Mine' })
      assert.equal(await page.sessions.get(id), undefined)
      await assert.rejects(page.sessions.follow(id).next(), { status: 404 })
    }
    for (const approval of tasks) await bob(404, 'POST', `chats/${own}/decide`, { approval, approved: true })
    await bob(200, 'GET', 'notes')
    await bob(200, 'DELETE', `notes/${saved}`)
    await assert.rejects(page.sessions.list({ user_id: user }).toArray(), { status: 403 })
    await assert.rejects(page.items.list({ prefix: `notes/${user}/` }).toArray(), { status: 403 })
    await browserOf(at(`${example.url}/api/`), { headers: { 'chat-user': user } })(401, 'GET', 'me')
    return [bob.received, await page.sessions.list({ user_id: me.user }).toArray()]
  }
  await assertKeptApart(admin, asBob, user)
})
