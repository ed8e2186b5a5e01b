// The recipes for chats in docs/moving.md, with a real PostgreSQL. The subtests follow each other.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

import { HoldfastChats, answerWith } from 'holdfast-client/ai'
import pg from 'pg'

import { launchBrowser } from '../../../../tests/console/lib/browser.js'
import { App } from '../lib/ai-app.js'
import { Page, plain, say, textOf } from '../lib/ai-chat.js'
import { answer, text } from '../lib/ai-model.js'
import { documentedServer, listen } from '../lib/ai-server.js'
import { Cluster, PATIENCE_MS, until } from '../lib/cluster.js'
import { erase } from '../lib/integrations.js'
import { outcomeOf, printed, startPostgres } from '../lib/moving.js'
import { PACKAGE } from '../lib/project.js'

const cluster = await Cluster.start({ size: 1 })
const inDirectory = (name) => join(cluster.directory, name)
const MOVE = printed('namespace import')

// Ids, creation and activity give three different orders, and a chat's messages have one time. chat-60 is empty.
const ROWS = String.raw`
  INSERT INTO chats SELECT 'chat-' || i, CASE WHEN i % 10 = 0 THEN 'ann' ELSE 'auth0|' || i END,
    CASE i WHEN 1 THEN NULL WHEN 2 THEN repeat('😀', 129) ELSE 'Title "' || i END,
    timestamptz '2024-01-01Z' - i * interval '1 hour' FROM generate_series(1, 60) i;
  INSERT INTO messages SELECT 'chat-' || i, n, md5(i || '/' || n), (ARRAY['assistant', 'user'])[n % 2 + 1],
    jsonb_build_array(jsonb_build_object('type', 'text', 'text', E'"Grüße"\n\\\x01 <' || i || '> ' || n)),
    CASE WHEN n = 2 THEN jsonb '{"model": null}' END, timestamptz '2024-02-01Z' + i * 7 % 61 * interval '1 hour'
    FROM generate_series(1, 59) i, generate_series(20, 1, -1) n`

test('chats move from PostgreSQL', async (t) => {
  const postgres = await startPostgres()
  Object.assign(process.env, {
    PATH: `${dirname(process.env.HOLDFASTD)}:${process.env.PATH}`,
    PGHOST: postgres.host,
    PGUSER: 'postgres',
    DATABASE_URL: postgres.url.replace('/postgres?', '/app?'),
    HOLDFAST_ENDPOINTS: cluster.endpoints[0],
    HOLDFAST_NAMESPACE: 'chats',
  })
  const db = new pg.Pool({ connectionString: process.env.DATABASE_URL })
  t.after(() => db.end().finally(postgres.stop))
  const hf = cluster.client()
  const start = (script) => spawn('bash', ['-c', script], { cwd: cluster.directory, detached: true })
  async function run(script, succeeds = true) {
    const { status, output } = await outcomeOf(start(script))
    assert.equal(status === 0, succeeds, output)
    return output
  }
  const rowsOf = async (query, ...values) => plain((await db.query(query, values)).rows)
  const oldEvents = async (chat) =>
    (await rowsOf('SELECT * FROM messages WHERE chat_id = $1 ORDER BY position', chat)).map(
      ({ id, role, parts, metadata, created_at }) => [{ id, role, parts, ...(metadata && { metadata }) }, created_at],
    )
  const newEvents = async (chat) =>
    (await hf.sessions.events(chat).toArray()).map(({ data, created_at }) => [data, created_at])
  const oldTexts = async (chat) => (await oldEvents(chat)).map(([message]) => textOf(message))
  function startWorker(t, client) {
    let answers = 0
    const reply = ({ prompt }) => text(`Answer ${++answers} to ${prompt.length} messages`)
    const handler = answerWith((context) => answer(context, reply))
    const worker = client.worker('assistant', handler)
    t.after(() => worker.close())
  }

  await run('createdb app')
  await db.query(printed('CREATE TABLE chats') + ROWS)
  writeFileSync(inDirectory('chats.sql'), printed('SELECT line FROM'))
  const chats = await rowsOf(`SELECT id, user_id, left(title, 128) AS title, created_at,
    coalesce((SELECT max(created_at) FROM messages WHERE chat_id = c.id), created_at) AS updated_at
    FROM chats c ORDER BY updated_at DESC`)
  const server = await documentedServer(cluster)

  await t.test('nothing is imported if psql is killed, or cannot write, at the end of a line', async () => {
    const half = await run('psql -XAt -f chats.sql -o whole app && head -n 600 whole | wc -c')
    for (const action of ['-', "''"]) {
      const limited = `psql() (trap ${action} XFSZ; prlimit --core=0 --fsize=${Number(half)} psql "$@")`
      await run(`${limited}\n${MOVE}`, false)
      assert.equal(readFileSync(inDirectory('chats.part')).length, Number(half))
      assert.ok(!existsSync(inDirectory('chats.jsonl')))
      await assert.rejects(hf.request('GET', '/v1/namespaces/chats'), { status: 404 })
    }
  })

  await t.test('a killed import leaves the namespace closed, and can be repeated', async (t) => {
    let sent_bytes = 0
    const proxy = await listen(t, (req, res) => {
      const { method, headers } = req
      const pieces = []
      const respond = (response) => {
        if (sent_bytes < 10_000) return response.pipe(res.writeHead(response.statusCode, response.headers))
        response.resume()
        if (!shell.killed) shell.killed = process.kill(-shell.pid, 'SIGKILL')
      }
      req.on('data', (piece) => pieces.push(piece))
      req.on('end', () => {
        const body = Buffer.concat(pieces)
        sent_bytes += body.length
        request(cluster.endpoints[0] + req.url, { method, headers, agent: false }, respond).end(body)
      })
    })
    const shell = start(`HOLDFAST_ENDPOINTS=${proxy}\n${MOVE}`)
    assert.equal((await outcomeOf(shell)).status, 'SIGKILL')
    const response = await fetch(`${cluster.endpoints[0]}/v1/namespaces/chats/sessions`)
    assert.equal(response.status, 503, await response.text())
    await run(printed('cancel-import'))
    assert.match(await run(MOVE), / 60 sessions, 1180 events/)
    assert.match(await run(MOVE, false), /--replace/)
  })

  await t.test('owners, titles, dates, order and messages are equal', async () => {
    const sessions = await hf.sessions.list({ agent_id: 'assistant', sort: 'updated' }).toArray()
    assert.deepEqual(
      sessions.map((each) => [each.id, each.user_id, each.metadata.title ?? null, each.created_at, each.updated_at]),
      chats.map(Object.values),
    )
    for (const { id } of chats) assert.deepEqual(await newEvents(id), await oldEvents(id))
  })

  await t.test('a moved chat is found, opens and continues in a browser', async (t) => {
    startWorker(t, hf)
    const url = await listen(t, server)
    const hits = []
    for await (const { id } of new HoldfastChats({ api: `${url}/api/chat` }).search('<10>')) hits.push(id)
    assert.deepEqual(hits, ['chat-10'])

    const browser = await launchBrowser()
    t.after(() => browser.close())
    const tab = await browser.newPage()
    tab.setDefaultTimeout(PATIENCE_MS)
    const shows = (texts, selector = 'p, output') =>
      until(async () => `${await tab.locator(selector).allTextContents()}` === `${texts}`)
    const texts = await oldTexts('chat-10')
    const titles = chats.filter(({ user_id }) => user_id === 'ann').map(({ title }) => title)
    await tab.goto(`${url}/#chat-10`)
    await shows(titles, 'h2')
    await shows([...texts, 'ready'])
    await tab.getByRole('button', { name: 'Regenerate' }).click()
    texts[19] = 'Answer 1 to 19 messages'
    await shows([...texts, 'ready'])
    await tab.fill('input', 'More')
    await tab.press('input', 'Enter')
    await shows([...texts, 'More', 'Answer 2 to 21 messages', 'ready'])
  })

  await t.test('a restore adds missing chats, and leaves the others alone', async () => {
    await hf.sessions.delete('chat-1')
    const renamed = await hf.sessions.patch('chat-2', { metadata: { title: 'New' } })
    await run(printed('namespace restore'))
    const added = await hf.sessions.get('chat-1')
    assert.equal(added.created_at, chats.find(({ id }) => id === 'chat-1').created_at)
    assert.ok(added.updated_at >= renamed.updated_at)
    assert.deepEqual(await newEvents('chat-1'), await oldEvents('chat-1'))
    assert.equal((await hf.sessions.get('chat-2')).metadata.title, 'New')
  })

  await t.test('an export brings the messages back', async () => {
    await run(printed('namespace export'))
    const rows = (await rowsOf(printed('DISTINCT ON'))).sort((a, b) => a.position - b.position)
    assert.equal(rows.length, 1182)
    for (const { id } of chats) {
      assert.deepEqual(
        rows.filter(({ chat_id }) => chat_id === id).map(({ message }) => message),
        (await newEvents(id)).map(([message]) => message),
      )
    }
  })

  await t.test('a column of the type json moves with NUL characters, half an emoji and line breaks', async () => {
    const parts = String.raw`[{"type": "text",${'\r\n'} "text": "a\u0000b\ud83d"}]`
    await run('createdb loose')
    const loose = new pg.Pool({ connectionString: postgres.url.replace('/postgres?', '/loose?') })
    await loose.query(printed('CREATE TABLE chats').replaceAll('jsonb', 'json'))
    await loose.query("INSERT INTO chats VALUES ('c', 'ann', NULL, now())")
    await loose.query("INSERT INTO messages VALUES ('c', 1, 'm', 'user', $1, '{}', now())", [parts])
    await loose.end()
    await run(MOVE.replace(' app ', ' loose ').replace('import chats', 'import loose'))
    const [{ data }] = await cluster.client({ namespace: 'loose' }).sessions.events('c').toArray()
    assert.deepEqual(data, { id: 'm', role: 'user', parts: JSON.parse(parts), metadata: {} })
  })

  await t.test("the lazy route moves a chat with its owner's next question", async (t) => {
    process.env.HOLDFAST_NAMESPACE = 'default'
    const hf = cluster.client()
    startWorker(t, hf)
    symlinkSync(join(PACKAGE, 'node_modules/pg'), inDirectory('app/node_modules/pg'))
    writeFileSync(inDirectory('app/lazy-route.mjs'), printed('lazy-route.mjs'))
    const { handler, pool } = await import(inDirectory('app/lazy-route.mjs'))
    t.after(() => pool.end())
    const transport = { api: 'http://127.0.0.1/chat', fetch: (url, init) => handler(new Request(url, init)) }
    await db.query(printed('ADD COLUMN moved'))
    const texts = await oldTexts('chat-20')
    await db.query("INSERT INTO messages VALUES ('chat-20', 0, 's', 'system', '[]', NULL, now())")

    const [own, fresh, foreign] = ['chat-20', 'new', 'chat-21'].map((id) => new Page({ id, transport }))
    await own.resumeStream()
    assert.deepEqual([own.messages.map(textOf), await hf.sessions.get('chat-20')], [texts, undefined])
    for (const page of [own, fresh, foreign]) await page.sendMessage({ text: 'More' })
    await own.endsWith(hf, [...texts, 'More', 'Answer 1 to 21 messages'])
    assert.match(foreign.error.message, /another user/)
    const titles = (await hf.sessions.list().toArray()).map(({ metadata }) => metadata.title)
    assert.deepEqual(titles.sort(), ['More', 'Title "20'])

    // chat-30 and chat-40 have not moved. chat-21 belongs to another user, and must not be marked.
    const pages = ['chat-20', 'chat-30'].map((id) => new Page({ id, transport }))
    for (const page of pages) await page.resumeStream()
    for (const page of pages) await page.transport.clear()
    await new HoldfastChats(transport).delete('chat-40')
    const foreignDelete = transport.fetch(`${transport.api}?chat=chat-21&chat_action=delete`, { method: 'DELETE' })
    await assert.rejects(foreignDelete, /another user/)
    async function assertEmpty(id) {
      const reloaded = new Page({ id, transport })
      await reloaded.resumeStream()
      assert.deepEqual([reloaded.error, plain(reloaded.messages)], [undefined, []], id)
    }
    for (const id of ['chat-20', 'chat-30', 'chat-40']) await assertEmpty(id)

    // A search changes no chat, whatever its parameters are.
    const search = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"query":"More"}' }
    assert((await transport.fetch(`${transport.api}?chat=chat-50&chat_action=search`, search)).ok)
    const marked = await rowsOf('SELECT id FROM chats WHERE moved ORDER BY id')
    assert.deepEqual(marked, [{ id: 'chat-20' }, { id: 'chat-30' }, { id: 'chat-40' }])

    const erased = new Page({ id: 'chat-50', transport })
    await erased.resumeStream()
    await erased.sendMessage({ text: 'More' })
    await erase(hf, (await hf.sessions.get('chat-50')).user_id)
    await assertEmpty('chat-50')
  })
})

async function appWith(t, ...messages) {
  const app = new App(t, cluster.client({ namespace: 'default', onError() {} }))
  const events = messages.map((data) => ({ type: 'message', data }))
  await app.hf.sessions.append(app.id, events, { create: { user_id: 'ann' } })
  return app
}

const QUESTION = { id: 'q', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }

for (const data of [
  { role: 'user', text: 'Hi' },
  { id: 'a', role: 'assistant', content: 'Hi' },
  { id: 'a', role: 'assistant', parts: '[]' },
  { id: 'a', role: 'assistant', parts: ['Hi', null] },
  'Hi',
  null,
]) {
  test(`the error for the message ${JSON.stringify(data)} names the event and the cause`, async (t) => {
    const app = await appWith(t, QUESTION, data)
    const cause = new RegExp(`^event 2 of the session "${app.id}" is not a message of the AI SDK: .*"parts"`)
    for (const { error } of [await app.open(), await app.open(['More'])]) {
      assert.match(error.message, cause)
      assert.equal(error.status, 422)
    }
    assert.equal((await app.hf.sessions.get(app.id)).event_count, 2)
    if (data?.role !== 'assistant') return
    await app.hf.tasks.create({ agent_id: app.id, session_id: app.id, type: 'answer' })
    const { attempt, error } = await app.task(1)
    assert.match(error.message, cause)
    assert.equal(attempt, 1)
    await new HoldfastChats(app.connection).delete(app.id)
    assert.equal(await app.hf.sessions.get(app.id), undefined)
  })
}

for (const part of [
  { type: 'tool-invocation', toolInvocation: { state: 'result', toolCallId: 'c', toolName: 'f', args: {}, result: 1 } },
  { type: 'tool-call', toolCallId: 'c', toolName: 'f', input: {} },
]) {
  test(`a chat with a part ${part.type} loads, and the error of its answer names the event`, async (t) => {
    const messages = [QUESTION, { id: 'a', role: 'assistant', parts: [part] }]
    const app = await appWith(t, ...messages)
    assert.deepEqual(plain((await app.open()).messages), messages)
    await app.open(['More'])
    const { attempt, error } = await app.task(1)
    assert.match(error.message, new RegExp(`^event 2 of the session "${app.id}" has a tool part without a "state"`))
    assert.equal(attempt, 1)
  })
}

test('system messages, missing ids, and empty or unknown parts load', async (t) => {
  const messages = [
    { ...QUESTION, role: 'system' },
    { role: 'user', parts: [{ type: 'unknown' }] },
    { id: 'a', role: 'assistant', parts: [] },
  ]
  const page = await (await appWith(t, ...messages)).open()
  assert.deepEqual([page.error, plain(page.messages)], [undefined, messages])
})

test("a worker answers a question in the application's own form", async (t) => {
  const app = await appWith(t, { role: 'user', text: 'Hi' })
  app.generate = ({ messages }) => say(messages[0].text)
  await app.hf.tasks.create({ agent_id: app.id, session_id: app.id, type: 'answer' })
  assert.equal((await app.task(1)).status, 'succeeded')
  assert.equal(textOf((await app.hf.sessions.events(app.id).toArray())[1].data), 'Hi')
})
