// Runs the recipes of docs/chat-recipes.md as they are printed, through two web servers of each language.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { test } from 'node:test'

import { answerWith, chatHandler } from 'holdfast-client/ai'

import { Page, say, textOf } from '../lib/ai-chat.js'
import { METERED_WORKERS, PAGE, Programs } from '../lib/chat-recipes.js'
import { Cluster, KEEP_IDLE, rounds, stopServer, until } from '../lib/cluster.js'
import { emptyClient } from '../lib/integrations.js'
import { blocksOf } from '../lib/interruptions/printed.js'
import { ANSWER, QUESTION, responseTo } from '../lib/interruptions/provider.js'
import { evaluate } from '../lib/page.js'
import { SECRET, assertKeptApart, browserOf } from '../lib/two-users.js'

const DAY_MS = 86_400_000
const cluster = await Cluster.start({ size: 1 })

const sending = (id, text) => ({
  trigger: 'submit-message',
  messages: [{ id, role: 'user', parts: [{ type: 'text', text }] }],
})
const tokensKey = (user_id) => `tokens/${user_id}/${new Date().toISOString().slice(0, 7)}`

/** Names the user's plan. An answer to "wait" does not end. */
const answer = answerWith(({ messages, context, signal }) =>
  textOf(messages.at(-1)) === 'wait' ? say('half', () => once(signal, 'abort')) : say(`as ${context.plan}`),
)

/** Each gets the client, the servers' URLs, and a function that returns a user's browser. */
const RECIPES = {
  async 'a limit of 10 holds against 25 simultaneous messages'({ hf, urls }) {
    const headers = { cookie: 'user=free-1', 'content-type': 'application/json' }
    const body = JSON.stringify(sending('q', 'Hi'))
    const send = (_, i) => fetch(`${urls[i % 2]}/api/chat?from_seq=0&chat=limit-${i}`, { method: 'POST', headers, body })
    const statuses = (await Promise.all(Array.from({ length: 25 }, send))).map(({ status }) => status)
    assert.deepEqual(statuses.filter((status) => ![429, 503].includes(status)), Array(10).fill(200))
    const sessions = await hf.sessions.list({ user_id: 'free-1' }).toArray()
    const tasks = await hf.tasks.list({ user_id: 'free-1', agent_id: 'assistant' }).toArray()
    assert.deepEqual([sessions.length, tasks.length], [10, 10])

    const page = new Page({ id: sessions[0].id, transport: { api: `${urls[0]}/api/chat`, headers } })
    await hf.tasks.wait(tasks.find(({ session_id }) => session_id === page.id).id)
    await page.resumeStream()
    await page.regenerate()
    assert.deepEqual([page.error.status, page.error.message], [429, 'You have used all messages for today.'])
    assert.deepEqual((await page.log(hf)).map(textOf), ['Hi', 'as free'])
  },

  async "a month's tokens are a limit"({ hf, as }) {
    const user = as('free-2')
    await hf.items.put(tokensKey('free-2'), 999_999)
    const id = await user.ask('Hi')
    await hf.items.add(tokensKey('free-2'), 1)
    const { message } = await user(429, 'POST', `/api/chat?from_seq=0&chat=${id}`, sending('q2', 'More'))
    assert.equal(message, 'You have used all tokens for this month.')
  },

  async "the first message gets a title, which does not replace the user's"({ hf, as }) {
    const [user, renamed] = [as('titled'), hf.newId()]
    const id = await user.ask('😀'.repeat(80))
    await user.ask('More', id)
    await user.ask(`rename ${renamed}`, renamed)
    const tasks = await hf.tasks.list({ agent_id: 'titles', user_id: 'titled' }).toArray()
    const ended = await Promise.all(tasks.map(({ id }) => hf.tasks.wait(id)))
    assert.deepEqual(ended.map(({ status }) => status), ['succeeded', 'succeeded'])
    const titles = (await user(200, 'GET', '/api/chats')).map(({ title }) => title)
    assert.deepEqual(titles.sort(), [`About ${'😀'.repeat(74)}`, 'Mine'])
  },

  async 'pinned chats come first, and archived ones are apart'({ as }) {
    const user = as('marking')
    const ids = [await user.ask('a'), await user.ask('b'), await user.ask('c')]
    const list = async (query = '') => (await user(200, 'GET', `/api/chats${query}`)).map(({ id }) => ids.indexOf(id))
    await user(204, 'PUT', `/api/chats/${ids[0]}/marks/pinned`)
    await user(204, 'PUT', `/api/chats/${ids[1]}/marks/archived`)
    await user(422, 'PUT', `/api/chats/${ids[1]}/marks/title`)
    await user.ask('newer', ids[2])
    assert.deepEqual([await list(), await list('?archived=true')], [[0, 2], [1]])
    await user(204, 'DELETE', `/api/chats/${ids[1]}/marks/archived`)
    assert.deepEqual(await list('?archived=true'), [])
  },

  async 'a shared chat can be read and copied until it is no longer shared'({ hf, as }) {
    const [owner, reader, copy] = [as('sharing'), as('reading'), hf.newId()]
    const id = await owner.ask('Hi')
    assert.deepEqual(await as()(404, 'GET', `/api/shared/${id}`), { message: 'There is no such chat.' })
    await owner(204, 'PUT', `/api/chats/${hf.newId()}/copy-of/${id}`)
    await owner(204, 'PUT', `/api/chats/${id}/marks/shared`)
    assert.deepEqual((await as()(200, 'GET', `/api/shared/${id}`)).map(textOf), ['Hi', 'as pro'])
    await as()(401, 'PUT', `/api/chats/${copy}/copy-of/${id}`)
    for (let i = 0; i < 2; i++) await reader(204, 'PUT', `/api/chats/${copy}/copy-of/${id}`)
    await reader.ask('More', copy)
    assert.deepEqual([await reader.texts(copy), await owner.texts(id)], [['Hi', 'as pro', 'More', 'as pro'], ['Hi', 'as pro']])
    await owner(204, 'DELETE', `/api/chats/${id}/marks/shared`)
    await reader(404, 'GET', `/api/shared/${id}`)
  },

  async 'votes end with their chats'({ hf, as }) {
    const user = as('voting')
    const [id, running] = [await user.ask('Hi'), await user.begin('wait')]
    const [, { data }] = await hf.sessions.events(id).toArray()
    for (const vote of ['up', 'down']) await user(204, 'PUT', `/api/chats/${id}/votes/${data.id}/${vote}`)
    for (const path of [`${data.id}/sideways`, 'unknown/up']) await user(422, 'PUT', `/api/chats/${id}/votes/${path}`)
    assert.deepEqual(await user(200, 'GET', `/api/chats/${id}/votes`), { [data.id]: 'down' })

    await user(204, 'DELETE', '/api/chats')
    assert.deepEqual(await user(200, 'GET', '/api/chats'), [])
    assert.equal((await hf.tasks.get(running.task_id)).status, 'cancelled')
    await until(async () => (await hf.items.list({ prefix: `@session/${id}/` }).toArray()).length === 0)
  },

  async 'a second device follows an answer'({ as, urls, t }) {
    const [user, headers] = [as('roaming'), { cookie: 'user=roaming' }]
    const id = await user.ask('Hi')
    const chat = new Page({ id, transport: { api: `${urls[1]}/api/chat`, headers } })
    const changes = await follow(t, urls[1], 'roaming')
    function EventSource() {
      return changes
    }
    evaluate(blocksOf(PAGE, 'jsx'), '', null, { chat, EventSource })
    await chat.resumeStream()
    await user.begin('wait', id)
    await chat.shows('half')
    await chat.stop()
    await until(() => chat.status === 'ready')
  },

  async "a guest's chat, votes and reminder get the new user"({ hf, as }) {
    const [guest, member] = [as('guest'), as('member')]
    const id = await guest.ask('Hi')
    const [, { data }] = await hf.sessions.events(id).toArray()
    await guest(204, 'PUT', `/api/chats/${id}/votes/${data.id}/up`)
    const reminder = { agent_id: 'assistant', type: 'reminder', payload: { text: 'Tea' }, session_id: id }
    const { run_at } = await hf.tasks.create({ ...reminder, user_id: 'guest', delay_ms: DAY_MS })
    const { task_id } = await guest.begin('wait', id)

    for (let i = 0; i < 2; i++) await as()(200, 'PUT', '/sign-up/guest/member')
    assert.equal((await hf.tasks.get(task_id)).status, 'cancelled')
    const queued = await hf.tasks.list({ session_id: id, status: 'queued', values: true }).toArray()
    assert.equal(queued.length, 1)
    assert.partialDeepStrictEqual(queued[0], { ...reminder, run_at, lane: id, user_id: 'member' })
    await guest(404, 'GET', `/api/chats/${id}/votes`)
    assert.deepEqual(await member(200, 'GET', `/api/chats/${id}/votes`), { [data.id]: 'up' })
    await until(async () => (await hf.items.list({ prefix: `@session/${id}/` }).toArray())[0].user_id === 'member')
    await member.ask('More', id)
  },

  async 'two users are kept apart'({ hf, as, urls, t }) {
    const [ada, bob] = [as('ada'), as('bob')]
    const changes = await follow(t, urls[0], 'bob')
    const id = await ada.ask(SECRET)
    const [{ data }] = await hf.sessions.events(id).toArray()
    await ada(204, 'PUT', `/api/chats/${id}/votes/${data.id}/up`)
    await hf.tasks.wait((await hf.tasks.list({ agent_id: 'titles', user_id: 'ada' }).toArray())[0].id)
    await ada.begin('wait', id)
    assert.equal(changes.count, 1, 'Bob has learned of a change')

    await assertKeptApart({ endpoints: cluster.endpoints, namespace: hf.namespace }, async () => {
      const own = await bob.ask('Hi')
      await bob(403, 'POST', `/api/chat?from_seq=0&chat=${id}`, sending('q', 'Hi'))
      await bob(403, 'PUT', `/api/chats/${id}/copy-of/${own}`)
      for (const [user, status] of [[bob, 404], [as(), 401]]) {
        for (const method of ['PUT', 'DELETE']) await user(status, method, `/api/chats/${id}/marks/shared`)
        await user(status, 'PUT', `/api/chats/${own}/copy-of/${id}`)
        await user(status, 'PUT', `/api/chats/${id}/votes/${data.id}/down`)
        await user(status, 'GET', `/api/chats/${id}/votes`)
        await user(404, 'GET', `/api/shared/${id}`)
      }
      for (const path of ['/api/chats', '/api/changes']) await as()(401, 'GET', path)
      await as()(401, 'DELETE', '/api/chats')
      assert.deepEqual((await bob(200, 'GET', '/api/chats?user_id=ada')).map(({ id }) => id), [own])
      await bob(204, 'DELETE', '/api/chats?user_id=ada')
      return bob.received
    })
  },
}

/** Like an EventSource that has received its first message. `count` is the number of messages. */
async function follow(t, url, user_id) {
  const source = { count: 0 }
  const response = await fetch(`${url}/api/changes`, { headers: { cookie: `user=${user_id}` } })
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  const reading = (async () => {
    for (let piece; !(piece = await reader.read()).done; ) {
      if (!piece.value.includes('data:')) continue
      source.count++
      source.onmessage?.()
    }
  })()
  t.after(() => Promise.all([reader.cancel(), reading]))
  await until(() => source.count > 0)
  return source
}

/** A browser that uses the servers in turn. */
function userOf(hf, urls, user_id) {
  let requests = 0
  const user = browserOf((path, init) => fetch(urls[requests++ % 2] + path, init), { cookie: user_id ? `user=${user_id}` : '' })
  const post = (text, id) => user(200, 'POST', `/api/chat?from_seq=0&chat=${id}`, sending(hf.newId(), text))
  return Object.assign(user, {
    /** Returns the chat's id when the answer is stored. */
    async ask(text, id = hf.newId()) {
      assert.equal((await hf.tasks.wait((await post(text, id)).task_id)).status, 'succeeded')
      return id
    },
    async begin(text, id = hf.newId()) {
      const { task_id } = await post(text, id)
      await until(async () => (await hf.tasks.get(task_id)).status === 'running')
      return { task_id }
    },
    texts: async (id) => (await user(200, 'GET', `/api/chat?from_seq=0&chat=${id}`)).entries.map(({ message }) => textOf(message)),
  })
}

for (const [language, titles] of Object.entries({ TypeScript: 'titles.js', Python: 'titles.py' })) {
  test(language, async (t) => {
    const hf = await emptyClient(cluster, { onError() {} })
    const worker = hf.worker('assistant', answer, { concurrency: 16, grace_ms: 0 })
    t.after(() => worker.close())
    const programs = new Programs(t, cluster, hf)
    await programs.startWorker(titles)
    const urls = await Promise.all([programs.startServer(language), programs.startServer(language)])
    const as = (user_id) => userOf(hf, urls, user_id)
    for (const [name, run] of Object.entries(RECIPES)) await t.test(name, (t) => run({ hf, urls, as, t }))
  })
}

for (const name of rounds(0, 1) > 0 ? Object.keys(METERED_WORKERS) : ['durable']) {
  test(`${name}: each finished model call is counted once, across a broken stream and a stop`, async (t) => {
    // Each answer has two responses of 2 tokens. The second response first breaks off, and in the next chat it hangs.
    const ends = [(res, rest) => res.end(rest), (res) => res.end(), (res, rest) => res.end(rest)]
    ends.push(ends[0], () => {})
    const provider = createServer(KEEP_IDLE, async (req, res) => {
      const { type, halves } = responseTo(await json(req))
      res.writeHead(200, { 'content-type': type }).write(halves[0])
      ends.shift()(res, halves[1])
    })
    await once(provider.listen(0, '127.0.0.1'), 'listening')
    t.after(() => stopServer(provider))
    const hf = await emptyClient(cluster)
    const env = { OPENAI_API_KEY: 'none', OPENAI_BASE_URL: `http://127.0.0.1:${provider.address().port}/v1` }
    const files = METERED_WORKERS[name]
    await new Programs(t, cluster, hf, env).startWorker(Object.keys(files).at(-1), files)
    const route = chatHandler(hf, { agent_id: 'assistant', user: () => 'ann', task: { backoff_ms: 1 } })
    const transport = { api: 'http://127.0.0.1/chat', fetch: (url, init) => route(new Request(url, init)) }
    const [retried, stopped] = [0, 1].map(() => new Page({ id: hf.newId(), transport }))

    await retried.sendMessage({ text: QUESTION })
    await retried.endsWith(hf, [QUESTION, ANSWER])
    assert.equal((await hf.items.get(tokensKey('ann'))).value, 4)

    void stopped.sendMessage({ text: QUESTION })
    await stopped.shows(ANSWER.slice(0, 12))
    await stopped.stop()
    await hf.tasks.wait((await hf.tasks.list({ session_id: stopped.id }).toArray())[0].id)
    assert.deepEqual([(await hf.items.get(tokensKey('ann'))).value, ends], [6, []])
  })
}
