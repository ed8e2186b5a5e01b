// Makes the TypeScript client's calls for clients/python/bench/integrations.py, which describes the protocol.
// Each function below stores a call's data, and returns the call. A call returns the rows of its result, if it has any.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'

import { MessagesAnnotation, START, StateGraph } from '@langchain/langgraph'
import { PostgresSaver } from '@langchain/langgraph-checkpoint-postgres'
import { PostgresStore } from '@langchain/langgraph-checkpoint-postgres/store'
import { RedisStore } from 'connect-redis'
import session from 'express-session'
import pg from 'pg'
import { createClient } from 'redis'

import { HoldfastChats, chatHandler } from '../dist/esm/ai/index.js'
import { HoldfastStore as WebStore } from '../dist/esm/express-session/index.js'
import { HoldfastSaver, HoldfastStore } from '../dist/esm/langgraph/index.js'
import { Holdfast } from '../dist/esm/node.js'
import { HoldfastSession } from '../dist/esm/openai-agents/index.js'
import { now } from './clock.js'
import { createChatTables, postgresRoute } from './postgres-route.js'

const MESSAGE_CHARACTERS = 450
const MOST_ADDED = 10 // Calls that add to one chat, which would otherwise outgrow its size.
const BATCH = 100

const [textFile, holdfast_port, postgres_port, redis_port] = process.argv.slice(2)
const connectionString = `postgres://bench@127.0.0.1:${postgres_port}/postgres`
const hf = new Holdfast({ endpoints: [`http://127.0.0.1:${holdfast_port}`] })
const postgres = new pg.Pool({ connectionString })
const redis = await createClient({ url: `redis://127.0.0.1:${redis_port}` }).connect()
const savers = { Holdfast: new HoldfastSaver(hf), PostgreSQL: new PostgresSaver(postgres) }
const stores = { Holdfast: new HoldfastStore(hf), PostgreSQL: PostgresStore.fromConnString(connectionString) }
const webStores = { Holdfast: new WebStore(hf), Redis: new RedisStore({ client: redis }) }

const texts = readFileSync(textFile, 'utf8').match(new RegExp(`.{${MESSAGE_CHARACTERS}}`, 'gs'))
let n_texts = 0
const nextText = () => texts[n_texts++ % texts.length]

const range = (count, make) => Array.from({ length: count }, (_, i) => make(i))
const messages = (count) => range(count, (i) => ({ role: i % 2 ? 'assistant' : 'user', content: nextText() }))
const uiMessages = (count) =>
  messages(count).map(({ role, content }) => ({ id: randomUUID(), role, parts: [{ type: 'text', text: content }] }))

const filled = new Set()
const isEmpty = (...name) => !filled.has(name.join()) && filled.add(name.join())

async function thread(system, size) {
  const graph = new StateGraph(MessagesAnnotation)
    .addNode('answer', () => ({ messages: [{ role: 'assistant', content: nextText() }] }))
    .addEdge(START, 'answer')
    .compile({ checkpointer: savers[system] })
  const config = { configurable: { thread_id: randomUUID() } }
  await graph.invoke({ messages: messages(size - 1) }, config)
  return {
    turn: async () => (await graph.invoke({ messages: messages(1) }, config)).messages,
    state: async () => (await graph.getState(config)).values.messages,
  }
}

async function memories(system, size) {
  const [store, namespace] = [stores[system], ['typescript', `user${size}x`]]
  const put = (key) => store.put(namespace, String(key), { text: nextText() })
  if (isEmpty('store', system, size)) {
    for (let at = 0; at < size; at += BATCH) await Promise.all(range(BATCH, (i) => put(at + i)))
  }
  return {
    put: async () => void (await put(0)),
    get: async () => Object.keys((await store.get(namespace, '0')).value),
    search: () => store.search(namespace),
  }
}

/** The calls of express-session for one request. The size is that of the session, in bytes. */
async function webSession(system, size) {
  const [store, sessionID] = [webStores[system], randomUUID()]
  const call = (method, ...values) => promisify(store[method]).call(store, sessionID, ...values)
  await call('set', { cookie: new session.Cookie({ maxAge: 3_600_000 }), data: 'x'.repeat(size) })
  const request = (method) => async () => {
    const loaded = store.createSession({ sessionID }, await call('get'))
    await call(method, loaded.touch())
    return loaded.data
  }
  return { view: request('touch'), change: request('set') }
}

/** The Agents SDK has a session for Redis only in Python. This list needs fewer commands than that. */
const redisList = (key) => ({
  addItems: (items) =>
    redis.rPush(
      key,
      items.map((item) => JSON.stringify(item)),
    ),
  getItems: async (limit = 0) => (await redis.lRange(key, -limit, -1)).map((text) => JSON.parse(text)),
})

async function agentSession(system, size) {
  const items = system === 'Holdfast' ? new HoldfastSession(hf, randomUUID()) : redisList(randomUUID())
  await items.addItems(messages(size))
  return {
    add: async () => void (await items.addItems(messages(1))),
    last: () => items.getItems(1),
    all: () => items.getItems(),
  }
}

const holdfastRoute = (user_id) => ({
  handler: chatHandler(hf, { agent_id: 'bench', user: () => user_id }),
  async fill(chat, all) {
    const events = all.map((data) => ({ type: 'message', data }))
    for (let at = 0; at < events.length; at += BATCH)
      await hf.sessions.append(chat, events.slice(at, at + BATCH), { create: { agent_id: 'bench', user_id } })
  },
})

/** A page's calls, which are the same for both routes. */
function chatsOf(system, user_id) {
  const { handler, fill } = system === 'Holdfast' ? holdfastRoute(user_id) : postgresRoute(postgres, user_id)
  const fetch = (url, init) => handler(new Request(url, init))
  const entriesOf = async (query, init) => {
    const response = await fetch(`http://app/?${new URLSearchParams(query)}`, init)
    assert.equal(response.status, 200)
    return (await response.json()).entries
  }
  return {
    fill,
    send(chat, seq, message) {
      const body = JSON.stringify({ trigger: 'submit-message', messages: [message] })
      const headers = { 'content-type': 'application/json' }
      return entriesOf({ chat, from_seq: seq, seen_seq: seq }, { method: 'POST', headers, body })
    },
    load: async (chat, from_seq) => (await entriesOf({ chat, from_seq })).filter(({ seq }) => seq > from_seq),
    search: (word) => Array.fromAsync(new HoldfastChats({ api: 'http://app/', fetch }).search(word)),
  }
}

async function fillChats(chats, count, size) {
  const ids = range(count, () => randomUUID())
  await Promise.all(ids.map((id) => chats.fill(id, uiMessages(size))))
  return ids
}

/** Each message goes to another chat, because it would stop the answer to the previous one. */
async function unansweredChats(system, size) {
  const chats = chatsOf(system, randomUUID())
  const ids = await fillChats(chats, MOST_ADDED, size)
  return { send: async () => void (await chats.send(ids.pop(), size, uiMessages(1)[0])) }
}

async function chat(system, size) {
  const chats = chatsOf(system, randomUUID())
  const [id] = await fillChats(chats, 1, size)
  return { last: () => chats.load(id, size - 1), all: () => chats.load(id, 0) }
}

async function manyChats(system, size) {
  const chats = chatsOf(system, `user${size}`)
  if (isEmpty('chats', system, size)) await fillChats(chats, size, 10)
  return { search: () => chats.search('zebra') }
}

function json(system, size) {
  const value = range(size, (id) => ({ id, name: `row ${id}`, tags: ['a', 'b'], score: id / 7, at: { x: 1, y: null } }))
  const put = () => (system === 'Holdfast' ? hf.items.put('json', value) : redis.set('json', JSON.stringify(value)))
  return { put: async () => void (await put()) }
}

// The usual size, the rival, the function that prepares the call, the call's name there, and the most calls after that.
const CALLS = {
  'saver: run a turn': [10, 'PostgreSQL', thread, 'turn', MOST_ADDED / 2],
  'saver: read the state': [10, 'PostgreSQL', thread, 'state'],
  'store: put': [100, 'PostgreSQL', memories, 'put'],
  'store: get': [100, 'PostgreSQL', memories, 'get'],
  'store: search': [100, 'PostgreSQL', memories, 'search'],
  'express: view a page': [200, 'Redis', webSession, 'view'],
  'express: change the session': [200, 'Redis', webSession, 'change'],
  'agents: add an item': [10, 'Redis', agentSession, 'add', MOST_ADDED],
  'agents: read the last item': [10, 'Redis', agentSession, 'last'],
  'agents: read all items': [10, 'Redis', agentSession, 'all'],
  'ai: send a message': [10, 'PostgreSQL', unansweredChats, 'send', MOST_ADDED],
  'ai: load the last message': [10, 'PostgreSQL', chat, 'last'],
  'ai: load the chat': [10, 'PostgreSQL', chat, 'all'],
  'ai: search all chats': [10, 'PostgreSQL', manyChats, 'search'],
  'json: put': [40, 'Redis', json, 'put'],
}

async function prepare(name, system, size) {
  const [, , prepareCalls, action, most = Infinity] = CALLS[name]
  const call = (await prepareCalls(system, size))[action]
  return async (duration_ms) => {
    const end = now() + duration_ms
    const rows = await call()
    let n_calls = 1
    for (; n_calls < most && now() < end; n_calls++) await call()
    return [n_calls, rows?.length ?? 0]
  }
}

await savers.PostgreSQL.setup()
await stores.PostgreSQL.setup()
await createChatTables(postgres)
console.log(JSON.stringify(Object.entries(CALLS).map(([name, [usual, rival]]) => [name, usual, rival])))
let run
for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...values] = JSON.parse(line)
  if (command === 'prepare') run = await prepare(...values)
  console.log(JSON.stringify(command === 'run' ? await run(...values) : null))
}
process.exit() // The connections would keep the process alive.
