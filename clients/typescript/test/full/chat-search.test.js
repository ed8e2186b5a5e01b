// HoldfastChats.search() through both routes.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { aguiHandler } from 'holdfast-client/ag-ui'
import { HoldfastChats, chatHandler } from 'holdfast-client/ai'

import { Cluster } from '../lib/cluster.js'
import { emptyClient, recordInto } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const OWNERS = { agent_id: 'agent', user_id: 'ann' }
const event = (data) => ({ type: 'message', data })
const text = (id, role, ...texts) => event({ id, role, parts: texts.map((each) => ({ type: 'text', text: each })) })

/** The ids of the chats that each read-only transaction among the requests has read. Attempts of a call count once. */
const groupsIn = (requests) =>
  [...new Set(requests.filter(({ url }) => url.includes('/transactions')).map(({ body }) => body))].map((body) =>
    JSON.parse(body).ops.map(({ path }) => path.split('/')[1]),
  )

async function open(handlerOf, options) {
  const hf = await emptyClient(cluster, options)
  const handler = handlerOf(hf, { agent_id: 'agent', user: () => 'ann' })
  const app = { n_requests: 0 }
  const fetch = (url, init) => (app.n_requests++, handler(new Request(url, init)))
  app.chats = new HoldfastChats({ api: 'http://app/chat', fetch })
  app.store = (id, events, create) => hf.sessions.append(id, events, { create: { ...OWNERS, ...create } })
  app.find = async (query) => {
    const hits = []
    for await (const hit of app.chats.search(query)) hits.push(hit)
    return hits
  }
  app.places = async (query) => (await app.find(query)).map(({ id, message_id }) => `${id}/${message_id}`)
  return app
}

test("the AI SDK's route finds only the current text of the user's own chats", async () => {
  const { store, places } = await open(chatHandler)
  const hidden = [
    { type: 'reasoning', text: 'secret' },
    { type: 'tool-x', input: 'secret', output: 'secret' },
  ]
  const events = [
    text('s', 'system', 'secret'),
    text('1', 'user', 'green tea'),
    text('2', 'assistant', 'secret'),
    text('2', 'assistant', 'black', 'tea'),
  ]
  await store(
    'mine',
    [...events, event({ id: '3', role: 'assistant', parts: hidden }), { type: 'note', data: 'secret' }],
    { metadata: { title: 'Drinks' } },
  )
  await store('bobs', [text('1', 'user', 'secret tea')], { user_id: 'bob' })
  await store('other', [text('1', 'user', 'secret tea')], { agent_id: 'other' })
  const expected = {
    secret: [],
    tea: ['mine/2'],
    'TEA  gree': ['mine/1'],
    'green black': [],
    blacktea: [],
    drink: ['mine/null'],
    't.a': [],
  }
  for (const [query, found] of Object.entries(expected)) assert.deepEqual(await places(query), found, query)
})

test("AG-UI's route finds no removed message, tool result or system prompt", async () => {
  const { store, places } = await open(aguiHandler)
  const call = { id: 'c', type: 'function', function: { name: 'secret', arguments: '"secret"' } }
  await store('mine', [
    ...['system', 'developer', 'reasoning', 'user'].map((role) => event({ id: role, role, content: 'secret' })),
    { type: 'messages_removed', data: ['user'] },
    event({
      id: '1',
      role: 'user',
      content: [
        { type: 'text', text: 'green' },
        { type: 'binary', data: 'secret' },
      ],
    }),
    event({ id: '2', role: 'assistant', content: 'tea', toolCalls: [call] }),
    event({ id: '3', role: 'tool', toolCallId: 'c', content: 'secret' }),
    { type: 'state', data: { secret: true } },
  ])
  assert.deepEqual(await Promise.all(['secret', 'green', 'tea'].map(places)), [[], ['mine/1'], ['mine/2']])
})

test('case and accents do not matter, and the snippet keeps them', async () => {
  const { store, find } = await open(chatHandler)
  const cases = [
    ['cafe muller', 'We met at ', 'Café', ' Müller'],
    ['caf\u00e9', 'a ', 'CAFE\u0301', '!'],
    ['strasse', 'ﬁne ', 'Straße', ''],
    ['οδοσ', '', 'ΟΔΌΣ', ' 1'],
    ['istanbul', 'e\u0301', 'İstanbul', ''],
    ["don't", 'I ', 'don’t', ' know'],
    ['“e–mail”', 'an ', '"e\u2011mail"', ''],
    ['lodz', 'Æ ', 'Łódź', '.'],
    ['oeuvre', 'GROẞE ', 'Œuvre', ''],
    ['hyphen', '\u200b', 'hy\u00adphen', 's'],
    ['שלום', '', 'שָׁלוֹם', ''],
    ['محمد', '', 'مُحَـمَّد', ''],
    ['<b>', '', '＜b＞', '&'],
    ['東京', '😀'.repeat(60), '東京', `x${'😀'.repeat(59)}`],
  ]
  for (const [i, [query, before, match, after]] of cases.entries()) {
    const more = query === '東京' ? '😀' : ''
    await store('chat', [text(`${i}`, 'user', more + before + match + after + more)])
    assert.deepEqual((await find(query))[0].snippet, { before, match, after })
  }
})

test('Indic and Japanese marks distinguish words', async () => {
  const { store, find } = await open(chatHandler)
  await store('chat', [text('1', 'user', 'काम がき')])
  assert.equal((await find('काम がき')).length, 1)
  for (const query of ['कम', 'かき']) assert.deepEqual(await find(query), [])
})

test('a query has 1 to 8 words, and at most 256 units', async () => {
  const { chats, find } = await open(chatHandler)
  for (const query of ['a '.repeat(8), 'a'.repeat(256)]) assert.deepEqual(await find(query), [])
  for (const query of ['a '.repeat(9), 'a'.repeat(257), ' \n', '\u0301', undefined])
    assert.throws(() => chats.search(query), { name: 'InvalidArgument' })
})

test('a search is lazy, and has the order of the list', async () => {
  const requests = []
  const app = await open(chatHandler, recordInto(requests))
  for (let i = 0; i <= 50; i++) await app.store(`c${i}`, [text('1', 'user', 'tea')])
  const hits = app.chats.search('tea')
  assert.equal(app.n_requests, 0)
  await hits.next()
  assert.deepEqual([app.n_requests, groupsIn(requests).flat().length], [1, 50])
  assert.deepEqual(
    (await app.find('tea')).map(({ id }) => id),
    (await app.chats.list({ limit: 51 })).items.map(({ id }) => id),
  )
})

for (const handlerOf of [chatHandler, aguiHandler]) {
  test(`${handlerOf.name} reads 50 short chats in one request, also with a hook`, async () => {
    const requests = []
    const app = await open(handlerOf, { ...recordInto(requests), aroundRequest: (_, send) => send() })
    const message = (word) => event({ id: '1', role: 'user', content: word, parts: [{ type: 'text', text: word }] })
    await Promise.all(Array.from({ length: 100 }, (_, i) => app.store(`c${i}`, [message(i % 50 === 7 ? 'tea' : 'no')])))
    requests.length = 0
    assert.deepEqual((await app.places('tea')).sort(), ['c57/1', 'c7/1'])
    assert.deepEqual(
      groupsIn(requests).map(({ length }) => length),
      [50, 50],
    )
    assert.ok(!requests.some(({ url }) => url.includes('/events')))
  })
}

test('a search reads 4 MiB at once, or one larger chat, and stops when it is aborted', async () => {
  const requests = []
  const record = recordInto(requests).fetch
  let onRead = () => {}
  const fetch = (url, init) => (url.includes('/transactions') && onRead(), record(url, init))
  const app = await open(chatHandler, { fetch })
  const large = { type: 'note', data: 'x'.repeat(900_000) }
  for (const [id, count] of Object.entries({ d: 1, c: 2, b: 2, a: 5 })) {
    for (let i = 1; i <= count; i++) await app.store(id, i < count ? [large] : [large, text('1', 'user', 'tea')])
  }
  assert.deepEqual(await app.places('tea'), ['a/1', 'b/1', 'c/1', 'd/1'])
  assert.deepEqual(groupsIn(requests.splice(0)), [['a'], ['b', 'c'], ['d']])

  const closer = new AbortController()
  onRead = () => closer.abort(new Error('enough'))
  await assert.rejects(app.chats.search('tea', { signal: closer.signal }).next(), /enough/)
  assert.deepEqual(groupsIn(requests), [['a']])
})
