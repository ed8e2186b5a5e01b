// usage: node sessions.mjs begin|finish PREFIX
// Stores a conversation of the OpenAI Agents SDK and a session of Express, or continues them.
import assert from 'node:assert/strict'
import { promisify } from 'node:util'

import { Holdfast } from 'holdfast-client'
import { HoldfastStore } from 'holdfast-client/express-session'
import { HoldfastSession } from 'holdfast-client/openai-agents'

const [phase, prefix] = process.argv.slice(2)
const hf = new Holdfast()
const id = `${prefix} é/1` // Not a valid id in Holdfast, so the clients encode it.
const conversation = new HoldfastSession(hf, id, { user_id: 'ada' })
const store = new HoldfastStore(hf, { prefix: `${prefix}/`, userIdOf: ({ user }) => user })
const call = (method, ...values) => promisify(store[method]).apply(store, values)

const itemsOf = (...texts) => texts.map((content) => ({ type: 'message', role: 'user', content }))
const login = { cookie: { originalMaxAge: null, expires: null, path: '/' }, user: 'ada' }

if (phase === 'begin') {
  await conversation.addItems(itemsOf('A', 'B', 'popped'))
  await conversation.popItem()
  await conversation.addItems(itemsOf('C'))
  await call('set', id, login)
  await call('touch', id, login)
} else {
  assert.deepEqual([await conversation.popItem()], itemsOf('C'))
  await conversation.addItems(itemsOf('D'))
  assert.deepEqual(await conversation.getItems(), itemsOf('A', 'B', 'D'))

  const session = await call('get', id)
  assert.deepEqual(session, login)
  await call('set', id, Object.assign(session, { visits: 2 }))
  assert.deepEqual({ ...(await call('all')) }, { [id]: { ...login, visits: 2 } })
}
