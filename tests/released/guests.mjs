// usage: node guests.mjs begin|finish PREFIX
// Stores a guest's data, or signs that guest in, in each way that the manual offers. guests.py has the ways of Python.
import assert from 'node:assert/strict'
import { promisify } from 'node:util'

import { MessagesAnnotation, START, StateGraph } from '@langchain/langgraph'
import { Holdfast } from 'holdfast-client'
import { HoldfastChatTransport as Transport, answerWith, chatHandler } from 'holdfast-client/ai'
import { HoldfastStore } from 'holdfast-client/express-session'
import { HoldfastSaver } from 'holdfast-client/langgraph'
import { HoldfastSession } from 'holdfast-client/openai-agents'

import { Page, say, textOf } from '../../clients/typescript/test/lib/ai-chat.js'

const [phase, prefix] = process.argv.slice(2)
const isGuest = phase === 'begin'
const user_id = `${prefix}-${isGuest ? 'guest' : 'ada'}`
const turns = isGuest ? 1 : 2
const hf = new Holdfast()
const saver = new HoldfastSaver(hf)
// A transfer must work with any value that JSON can write in several ways.
const reply = { role: 'ai', content: 'Grüße 😀', response_metadata: { b: 1e21, 7: 0.1 } }
const graph = new StateGraph(MessagesAnnotation)
  .addNode('model', () => ({ messages: [reply] }))
  .addEdge(START, 'model')
  .compile({ checkpointer: saver })

const ownSession = (id) => hf.sessions[isGuest ? 'put' : 'patch'](id, { user_id })
const ownerOf = async (key) => (await hf.items.getMany([key])).get(key).user_id

async function withWorker(agent_id, handler, use) {
  const worker = hf.worker(agent_id, handler)
  return use().finally(() => worker.close())
}

async function resultOf(id, fields, handler) {
  const created = await hf.tasks.create({ agent_id: id, session_id: id, max_attempts: 1, ...fields })
  const { error, result } = await withWorker(id, handler, () => hf.tasks.wait(created.id))
  assert.equal(error, null)
  return result
}

const WAYS = {
  async chat(id) {
    await ownSession(id)
    const route = chatHandler(hf, { agent_id: id, user: () => user_id })
    const transport = { api: 'http://127.0.0.1/chat', fetch: (url, init) => route(new Request(url, init)) }
    const page = new Page({ id, Transport, transport })
    await page.resumeStream()
    const count = answerWith(({ messages }) => say(`read ${messages.length}`))
    await withWorker(id, count, () => page.sendMessage({ text: 'Hi' }))
    assert.deepEqual([page.error, textOf(page.messages.at(-1))], [undefined, `read ${2 * turns - 1}`])
  },
  async 'graph-without-user'(id) {
    await ownSession(id)
    const run = async (task) =>
      graph.invoke(...(await saver.prepare(task, { messages: ['Hi'] }, { configurable: { thread_id: id } })))
    assert.equal(await resultOf(id, {}, async (task) => (await run(task)).messages.length), 2 * turns)
  },
  async thread(thread_id) {
    if (!isGuest) await saver.transferThread(thread_id, user_id)
    const { messages } = await graph.invoke({ messages: ['Hi'] }, { configurable: { thread_id, user_id } })
    assert.equal(messages.length, 2 * turns)
  },
  async 'during-task'(id) {
    if (isGuest) return ownSession(id)
    await resultOf(id, { user_id: `${prefix}-guest` }, async (task) => {
      await ownSession(id)
      task.effects.sessions.append(id, [{ type: 'answer', data: 'Hello' }])
      task.effects.tasks.create({ agent_id: `${id}-title`, session_id: id, user_id: task.user_id })
    })
  },
  async history(id) {
    await ownSession(id)
    const history = new HoldfastSession(hf, id, { user_id })
    await history.addItems([{ role: 'user', content: 'Hi' }])
    assert.equal((await history.getItems()).length, turns)
  },
  async web(id) {
    const store = new HoldfastStore(hf, { userIdOf: ({ user }) => user })
    const session = (await promisify(store.get).call(store, id)) ?? { cookie: {} }
    await promisify(store.set).call(store, id, Object.assign(session, { user: user_id }))
    assert.equal(await ownerOf(`web/${id}`), user_id)
  },
  async 'empty-patch'(key) {
    await (isGuest ? hf.items.put(key, reply, { user_id }) : hf.items.patch(key, {}, { user_id }))
    assert.equal(await ownerOf(key), user_id)
  },
  async 'conditional-put'(key) {
    await hf.items.put(key, turns, { user_id, if_match: (await hf.items.get(key))?.revision })
    assert.equal(await ownerOf(key), user_id)
  },
}

await Promise.all(Object.entries(WAYS).map(([name, way]) => way(`${prefix}-${name}`)))
