// HoldfastStore's semantic search, with a model that counts letters.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { InMemoryStore } from '@langchain/langgraph-checkpoint'
import { HoldfastStore } from 'holdfast-client/langgraph'

import { Cluster } from '../lib/cluster.js'
import { emptyClient } from '../lib/integrations.js'
import '../lib/langgraph.js'

const cluster = await Cluster.start({ size: 1 })

const NS = ['notes']
const keys = (memories) => memories.map(({ key }) => key)
const lettersOf = (text) => [...'abc'].map((letter) => text.split(letter).length - 0.99)

function indexOf(more) {
  const calls = []
  const embedDocuments = async (texts) => (calls.push([...texts]), texts.map(lettersOf))
  return {
    calls,
    index: {
      model: 'm',
      dims: 3,
      embeddings: { embedDocuments, embedQuery: async (text) => lettersOf(text) },
      ...more,
    },
  }
}

test('a query ranks, filters and pages, and a batch is embedded in one call', async () => {
  const [hf, { calls, index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  const store = new HoldfastStore(hf, { index })
  const puts = Object.entries({ a: 'aaa', ab: 'aab', b: 'bbb', twin: 'bbb', blank: ' ' }).map(([key, text]) => ({
    namespace: NS,
    key,
    value: { text, size: key.length },
  }))
  await store.batch([...puts, { ...puts[0], key: 'hidden', index: false }, { ...puts[0], namespace: ['notes2'] }])
  assert.deepEqual(calls, [['aaa', 'aab', 'bbb']])
  const found = await store.search(NS, { query: 'aaa' })
  assert.deepEqual(keys(found), ['a', 'ab', 'b', 'twin'])
  assert.ok(found[0].score > 0.99 && found[2].score < 0.02)
  assert.deepEqual(keys(await store.search(NS, { query: 'a', filter: { size: 1 }, offset: 1, limit: 499 })), ['b'])
  assert.deepEqual(await store.search(NS, { query: 'a', limit: 0 }), [])
  assert.equal((await store.search(NS, { query: '' })).length, 6)
  for (const wrong of [{ offset: 1, limit: 500 }, { filter: { $or: [] } }])
    await assert.rejects(store.search(NS, { query: 'a', ...wrong }), { name: 'InvalidArgument' })
})

test('paths select the texts that InMemoryStore embeds', async () => {
  const value = {
    text: 'a',
    n: 1,
    none: null,
    tags: ['b', 'c'],
    deep: { x: 'd' },
    chapters: [{ title: 'e' }, { title: 'f' }, {}],
  }
  const paths = [
    'text',
    'n',
    'none.x',
    'absent',
    'tags',
    'tags[0]',
    'tags[-1]',
    'tags[*]',
    'deep.*',
    '{text,deep.x}',
    'chapters[*].title',
  ]
  for (const fields of [undefined, ...paths.map((path) => [path])]) {
    const [ours, theirs] = [indexOf({ fields }), indexOf({ fields })]
    await new HoldfastStore(cluster.client(), { index: ours.index }).put(NS, 'k', value)
    await new InMemoryStore(theirs).put(NS, 'k', value)
    assert.deepEqual(ours.calls, theirs.calls, `${fields}`)
  }
})

test('a wrong model or configuration writes nothing', async () => {
  const hf = await emptyClient(cluster)
  const store = new HoldfastStore(hf, { index: indexOf({ dims: 4 }).index })
  await assert.rejects(store.put(NS, 'k', { text: 'a' }), /is 4, but an embedding has 3/)
  await assert.rejects(store.search(NS, { query: 'a' }), /is 4, but an embedding has 3/)
  assert.deepEqual(await hf.items.list().toArray(), [])
  for (const wrong of [{ model: undefined }, { model: 'm'.repeat(129) }, { dims: 4097 }, { embeddings: {} }])
    assert.throws(() => new HoldfastStore(hf, { index: indexOf(wrong).index }), { name: 'InvalidArgument' })
})

test('reindex embeds what lacks vectors, and leaves what changes meanwhile', async (t) => {
  const [hf, { index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  const [plain, store] = [new HoldfastStore(hf, { user: () => 'ann' }), new HoldfastStore(hf, { index })]
  await plain.batch(
    Array.from({ length: 101 }, (_, i) => ({ namespace: NS, key: `k${i}`, value: { text: 'b', none: null } })),
  )
  await plain.put([...NS, 'below'], 'own', { text: 'b', title: 'a' }, ['title'])
  await plain.put(NS, 'hidden', { text: 'a' }, false)

  const { embedDocuments } = index.embeddings
  t.mock.method(index.embeddings, 'embedDocuments').mock.mockImplementationOnce(async (texts) => {
    await Promise.all([plain.put(NS, 'k0', { text: 'c' }), plain.delete(NS, 'k1')])
    return embedDocuments(texts)
  })
  assert.deepEqual([await store.reindex(NS), await store.reindex(NS), await store.reindex(NS)], [101, 1, 0])
  for (const [query, key] of [
    ['a', 'own'],
    ['c', 'k0'],
  ])
    assert.deepEqual(keys(await store.search(NS, { query, limit: 1 })), [key])
  assert.deepEqual((await store.get(NS, 'k2')).value, { text: 'b', none: null })
  assert.ok((await hf.items.list().toArray()).every(({ user_id }) => user_id === 'ann'))
})

test('reindex embeds what had none of the earlier fields', async () => {
  const hf = await emptyClient(cluster)
  const [wrong, right] = ['text', 'content'].map((path) => new HoldfastStore(hf, { index: indexOf({ fields: [path] }).index }))
  await wrong.put(NS, 'found', { content: 'a' })
  await wrong.put(NS, 'hidden', { content: 'a' }, false)
  await wrong.put(NS, 'other', { number: 1 })
  assert.deepEqual([await right.reindex(NS), await right.reindex(NS)], [1, 0])
  assert.deepEqual(keys(await right.search(NS, { query: 'a' })), ['found'])
})

test('reindex embeds one at a time after an error, and names the rejected memory', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {})
  const [hf, { calls, index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  const refusal = Object.freeze(new Error('too large'))
  index.embeddings.embedDocuments = async (texts) => {
    calls.push(texts.join(''))
    if (texts.length > 1 || texts[0] === 'b') throw refusal
    return texts.map(lettersOf)
  }
  await new HoldfastStore(hf).batch([...'abcd'].map((key) => ({ namespace: NS, key, value: { text: key } })))
  const store = new HoldfastStore(hf, { index })
  await assert.rejects(store.reindex(NS), (error) => error === refusal)
  assert.deepEqual(calls, ['abcd', 'a', 'b'])
  assert.match(warn.mock.calls[0].arguments[0], /the memory "b" in \["notes"\]/)
  await store.put(NS, 'b', { text: 'b' }, false)
  assert.equal(await store.reindex(NS), 2)
  assert.deepEqual(keys(await store.search(NS, { query: 'a' })).sort(), ['a', 'c', 'd'])
})

const putAll = (hf, texts) =>
  new HoldfastStore(hf, { user: () => 'ann' }).batch(texts.map((text) => ({ namespace: NS, key: text, value: { text } })))

test('searches embed the matching memories that lack vectors, once, and keep their user', async () => {
  const [hf, { calls, index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  const store = new HoldfastStore(hf, { index })
  await putAll(hf, ['a', 'b', 'c'])
  assert.deepEqual(keys(await store.search(NS, { query: 'a', filter: { text: 'b' } })), ['b'])
  const found = await store.batch([...'ac'].map((query) => ({ namespacePrefix: NS, query, limit: 1 })))
  assert.deepEqual(found.map(keys), [['a'], ['c']])
  assert.deepEqual(calls, [['b'], ['a', 'c']])
  assert.ok((await hf.items.list().toArray()).every(({ user_id }) => user_id === 'ann'))
})

test('a search fails if it would embed more than 1000 memories, or cannot write', async () => {
  const [hf, { calls, index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  const search = (client = hf) => new HoldfastStore(client, { index }).search(NS, { query: 'a', limit: 1 })
  const onlyRead = (url, init) => (init.method === 'PATCH' ? Response.json({}, { status: 403 }) : fetch(url, init))
  await putAll(hf, ['a', ...Array.from({ length: 1000 }, (_, i) => `b${i}`)])
  await assert.rejects(search(), /omit 1001 memories that lack vector:m: call reindex/)
  assert.deepEqual(calls, [])
  await new HoldfastStore(hf).delete(NS, 'b0')
  const reader = cluster.client({ namespace: hf.namespace, fetch: onlyRead })
  await assert.rejects(search(reader), /omit 1000 memories .* cannot write them: call reindex/)
  assert.deepEqual(keys(await search()), ['a'])
})

test('a search omits a memory whose text the model rejects, and fails for any other error', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {})
  const [hf, { index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  let status = 503
  index.embeddings.embedDocuments = async (texts) => {
    if (texts.includes('b')) throw new Error('the model has failed', { cause: { status } })
    return texts.map(lettersOf)
  }
  const store = new HoldfastStore(hf, { index })
  await putAll(hf, ['a', 'b', 'c'])
  await assert.rejects(store.search(NS, { query: 'c' }), /the model has failed/)
  for (status of [400, 413, 422]) assert.deepEqual(keys(await store.search(NS, { query: 'c' })), ['c', 'a'])
  assert.deepEqual(
    warn.mock.calls.map((call) => /omitted 1 memories.*reindex/.test(call.arguments[0])),
    [true],
  )
})

test('a batch runs 16 searches at a time, before its writes, and begins none after a failure', async (t) => {
  const [hf, { index }] = [await emptyClient(cluster), indexOf({ fields: ['text'] })]
  const store = new HoldfastStore(hf, { index })
  const searches = Array(17).fill({ namespacePrefix: NS, query: 'a' })
  let release
  const released = new Promise((resolve) => (release = resolve))
  const { mock } = t.mock.method(index.embeddings, 'embedQuery', (text) => released.then(() => lettersOf(text)))
  const batch = store.batch([{ namespace: NS, key: 'k', value: { text: 'a' } }, ...searches])
  assert.deepEqual([await store.get(NS, 'k'), mock.callCount()], [null, 16])
  release()
  assert.deepEqual(await batch, [null, ...Array(17).fill([])])

  mock.mockImplementation(() => Promise.reject(new Error('outage')))
  await assert.rejects(store.batch([{ namespace: NS, key: 'k', value: null }, ...searches]), /outage/)
  assert.deepEqual([(await store.get(NS, 'k')).key, mock.callCount()], ['k', 17 + 16])
})
