// HoldfastStore against a node, and beside InMemoryStore. The Python client's tests use both languages together.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { MessagesAnnotation, START, StateGraph } from '@langchain/langgraph'
import { InMemoryStore } from '@langchain/langgraph-checkpoint'
import { HoldfastSaver, HoldfastStore } from 'holdfast-client/langgraph'

import { Cluster, rounds, until } from '../lib/cluster.js'
import { ODD_NAMES, emptyClient, erase, recordInto } from '../lib/integrations.js'
import '../lib/langgraph.js'
import { runPage } from '../lib/page.js'

const cluster = await Cluster.start()

const NS = ['notes']
const emptyStore = async (options) => new HoldfastStore(await emptyClient(cluster, options))
const put = (key, value = {}, namespace = NS) => ({ namespace, key, value })
const times = (length, make) => Array.from({ length }, (_, i) => make(i))
const keys = (memories) => memories.map(({ key }) => key)
const contents = (memories) => memories.map((each) => JSON.stringify([each?.namespace, each?.key, each?.value])).sort()

test('the code of the manual shares memories between threads', async () => {
  assert.deepEqual(await runPage('langgraph-store', cluster), ['Memories: 1', 'Memories: 2'])
  await erase(cluster.client(), 'ada')
  assert.deepEqual(await cluster.client().items.list().toArray(), [])
})

test('an erasure deletes only the memories of its user', async () => {
  const hf = await emptyClient(cluster)
  const store = new HoldfastStore(hf, { user: (labels) => labels[1] })
  const namespaces = [NS, [...NS, 'auth0|1'], [...NS, 'auth0|1', 'x'], [...NS, 'bob']]
  for (const version of [0, 1]) await store.batch(namespaces.map((labels) => put('k', { version }, labels)))
  await erase(hf, 'auth0|1')
  assert.deepEqual(await store.listNamespaces(), [NS, [...NS, 'bob']])
})

test('a store without the option user refuses a put once the program has met a user', async () => {
  const [hf, elsewhere] = [await emptyClient(cluster), await emptyStore()]
  const remember = (store, user_id) =>
    new StateGraph(MessagesAnnotation)
      .addNode('remember', (_, { store }) => store.put(NS, user_id ?? 'nobody', {}).then(() => ({})))
      .addEdge(START, 'remember')
      .compile({ store, checkpointer: new HoldfastSaver(hf) })
      .invoke({ messages: [] }, { configurable: { thread_id: hf.newId(), user_id } })
  const store = new HoldfastStore(hf)
  await remember(store)
  await assert.rejects(remember(store, 'ada'), { name: 'InvalidArgument', argument: 'options.user' })
  await remember(new HoldfastStore(hf, { user: null }), 'bob')
  await store.delete(NS, 'nobody')
  assert.deepEqual(keys(await store.search(NS)), ['bob'])
  await elsewhere.put(NS, 'k', {})
})

test('reindex gives memories the user that they lack, and changes no other user', async () => {
  const hf = await emptyClient(cluster)
  const storeOf = (user) => new HoldfastStore(hf, { user })
  const value = { none: null }
  await storeOf(null).batch([put('shared'), ...times(501, (i) => put(`k${i}`, value, [...NS, 'ada']))])
  await storeOf(() => 'bob').put([...NS, 'ada'], 'his', {})
  await assert.rejects(storeOf(null).reindex(NS), /index or user is required/)
  const store = storeOf((labels) => labels[1])
  assert.deepEqual([await store.reindex([]), await store.reindex([])], [501, 0])
  assert.deepEqual((await store.get([...NS, 'ada'], 'k0')).value, value)
  await erase(hf, 'ada')
  assert.deepEqual(keys(await store.search(NS)).sort(), ['his', 'shared'])
})

test('random operations agree with InMemoryStore', async () => {
  const [store, model] = [await emptyStore(), new InMemoryStore()]
  let seed = 1
  const choice = (...options) => options[(seed = (seed * 48271) % 2147483647) % options.length]
  const labels = (least, ...more) => times(least + choice(0, 1, 2), () => choice('a', 'ab', 'é'.repeat(40), ...more))
  for (let i = 0; i < rounds(200, 2000); i++) {
    const write = put(choice('a', 'b'), choice(null, { n: 0 }, { n: 1 }, { n: 2 }), labels(1))
    await Promise.all([store.batch([write]), model.batch([write])])
    const n = choice(1, { [choice('$eq', '$ne', '$gt', '$gte', '$lt', '$lte')]: 1 }, { $in: [0, 2] }, { $nin: [0] })
    const reads = [
      { namespace: labels(1), key: choice('a', 'b') },
      { namespacePrefix: labels(0), filter: choice(undefined, { n }), limit: 1000 },
    ]
    assert.deepEqual(contents((await store.batch(reads)).flat()), contents((await model.batch(reads)).flat()))

    const rebuilt = new InMemoryStore() // The model also lists namespaces without memories.
    await rebuilt.batch(await model.search([], { limit: 1000 }))
    const page = { maxDepth: choice(undefined, 1, 2), offset: choice(0, 1), limit: choice(2, 99) }
    const options = { prefix: labels(0, '*'), suffix: labels(0, '*'), ...page }
    assert.deepEqual(await store.listNamespaces(options), await rebuilt.listNamespaces(options))
  }
})

test('filters', async () => {
  const store = await emptyStore()
  const { memories, searches } = JSON.parse(readFileSync(new URL('../lib/store-filters.json', import.meta.url)))
  await store.batch(Object.entries(memories).map((memory) => put(...memory)))
  for (const { filter, keys: wanted } of [...searches, { filter: { n: undefined }, keys: ['absent', 'null'] }]) {
    // The node filters, or the client.
    for (const limit of [500, 501]) {
      assert.deepEqual(keys(await store.search(NS, { filter, limit })), wanted, JSON.stringify(filter))
    }
  }
  await store.put(NS, 'date', { at: new Date(1) })
  assert.deepEqual(keys(await store.search(NS, { filter: { at: { $gt: new Date(0) } } })), ['date'])
})

test('a batch reads first, and writes one transaction', async () => {
  const requests = []
  const store = await emptyStore({ ...recordInto(requests), consistency: 'stale' })
  const takeWrites = () =>
    new Set(requests.splice(0).flatMap(({ url, body }) => (/transactions/.test(url) ? String(body) : []))).size
  await store.put(NS, 'k', { n: 0 })
  assert.equal(takeWrites(), 1)
  const puts = [put('k', null), put('k', { n: 2 }), put('missing', null), ...times(254, (i) => put(`${i}`, {}, ['b']))]
  const get = { namespace: NS, key: 'k' }
  const results = await store.batch([...puts, get, get, { namespacePrefix: [] }, { limit: 9, offset: 0 }])
  const [got, again, found, listed] = results.slice(puts.length)
  assert.deepEqual([got.value, found, listed], [{ n: 0 }, [again], [NS]])
  assert.notEqual(got.value, again.value)
  assert.deepEqual((await store.get(NS, 'k')).value, { n: 2 })
  assert.ok(requests.every(({ url }) => !url.includes('stale')))
  assert.equal(takeWrites(), 1)

  await store.batch([...puts, put('one more')])
  assert.equal(takeWrites(), 2)
})

test('a search sorts and filters all pages', async () => {
  const store = await emptyStore()
  await store.batch(times(1100, (n) => put(`${n}`, { n })))
  const [old, [newest]] = [await store.get(NS, '700'), await store.search(NS)]
  await until(async () => {
    await store.put(NS, '700', old.value)
    return (await store.get(NS, '700')).updatedAt > newest.updatedAt
  })
  const everything = await store.search(NS, { limit: Infinity })
  assert.deepEqual([everything.length, everything[0].key, everything[0].createdAt], [1100, '700', old.createdAt])
  const wanted = everything.filter(({ value }) => value.n > 600).slice(2, 5)
  assert.deepEqual(await store.search(NS, { filter: { n: { $gt: 600 } }, offset: 2, limit: 3 }), wanted)
})

test('a search for up to 500 memories is one request, in the order of a scan', async () => {
  const requests = []
  const store = await emptyStore(recordInto(requests))
  const takePaths = () => [...new Set(requests.splice(0).map(({ url }) => /(search\/)?items/.exec(url)?.[0]))]
  await store.batch(times(600, (n) => put(`k${' '.repeat(n % 2)}${n}`, { n }, [...NS, `${n % 3}`])))
  takePaths()
  const scanned = await store.search(NS, { limit: 501 })
  assert.deepEqual(takePaths(), ['items'])
  assert.deepEqual(await store.search(NS, { offset: 490 }), scanned.slice(490, 500))
  assert.deepEqual(takePaths(), ['search/items'])
  const tooManyMembers = Object.fromEntries(times(32, (i) => [i, null]))
  assert.deepEqual(await store.search(NS, { filter: tooManyMembers }), scanned.slice(0, 10))
})

test('a listing of namespaces skips the rest of a large one', async () => {
  const requests = []
  const store = await emptyStore(recordInto(requests))
  const namespaces = [NS, [...NS, '-'], [...NS, '0'], ['notes0']]
  await store.batch([...times(1100, (i) => put(`${i}`)), ...namespaces.map((labels) => put('k', {}, labels))])
  requests.length = 0
  assert.deepEqual(await store.listNamespaces(), namespaces)
  assert.equal(new Set(requests.map(({ url }) => new URL(url).search)).size, 2)
})

test('large memories are split across requests', async () => {
  const store = await emptyStore()
  const text = 'x'.repeat(4 * 2 ** 20 - 1024)
  await store.batch(times(2, (i) => put(`${i}`, { text })))
  await assert.rejects(store.put(NS, '0', { text: text + 'x'.repeat(1024) }), /large|MiB/)
  assert.equal((await store.search(NS)).filter(({ value }) => value.text === text).length, 2)
})

test('any string is a label or a key', async () => {
  const store = await emptyStore()
  const puts = ODD_NAMES.map((name) => put(name, { name }, [name, name, name, name]))
  await store.batch(puts)
  const found = await store.batch(ODD_NAMES.map((name) => ({ namespacePrefix: [name] })))
  assert.deepEqual(contents(found.flat()), contents(puts))
  assert.deepEqual((await store.listNamespaces({ maxDepth: 1 })).flat().sort(), [...ODD_NAMES].sort())
})

test('namespaces are listed from keys, unless they are hashed', async () => {
  const hashed = times(501, (i) => ['long', String(i).padStart(67, '0')])
  let valueReads = 0
  const store = await emptyStore({
    async fetch(url, init) {
      const readsValues = /values=true/.test(url) || (init.method === 'POST' && /\/items/.test(url))
      if (readsValues && valueReads++ === 0) await store.delete(hashed[0], 'a')
      return fetch(url, init)
    },
  })
  await store.batch([['a b', 'é'], ...hashed].flatMap((labels) => [put('a', {}, labels), put('b', {}, labels)]))
  assert.deepEqual([await store.listNamespaces({ prefix: ['a b', '*'] }), valueReads], [[['a b', 'é']], 0])
  assert.deepEqual(await store.listNamespaces({ prefix: ['long'], limit: 1000 }), hashed)
})

test('a batch with a mistake stores nothing', async () => {
  const hf = await emptyClient(cluster)
  const store = new HoldfastStore(hf, { user: (labels) => labels[0] })
  for (const [operation, message] of [
    [put('k'.repeat(40), {}, Array(5).fill('x'.repeat(66))), /385 bytes/],
    [put('k', {}, 'notes'), /namespace must be an array/],
    [put(7), /key must be a string/],
    [put('k', { tags: new Set() }), /value\.tags/],
    [{ ...put('k'), value: undefined }, /value is undefined/],
    [put('k', {}, ['x'.repeat(129)]), /options\.user/],
    [{ namespacePrefix: NS, filter: { $or: [] } }, /unknown operator/],
    [{ namespacePrefix: NS, filter: { n: { $in: 'a' } } }, /must be an array/],
    [{ namespacePrefix: NS, limit: -1 }, /limit/],
    [{ maxDepth: -1 }, /maxDepth/],
    ['get', /must be an operation/],
  ]) {
    await assert.rejects(store.batch([put('valid'), operation]), { name: 'InvalidArgument', message })
  }
  assert.deepEqual(await hf.items.list().toArray(), [])
  assert.throws(() => new HoldfastStore(hf, { user: 'ada' }), /must be a function/)
  await hf.items.put('lg-store/other', 1)
  await assert.rejects(store.search([]), /lg-store\/other/)
})

test('a query is ignored, with one warning', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {})
  const store = await emptyStore()
  await store.put(NS, 'k', { text: 'tea' }, ['text'])
  for (const query of ['a', 'b']) assert.deepEqual(await store.search(NS, { query }), [await store.get(NS, 'k')])
  assert.equal(warn.mock.callCount(), 1)
})
