// The nearest items, beside a brute-force reference.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { Holdfast, encodeVector } from 'holdfast-client'

import { Cluster, rounds } from './lib/cluster.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client()
const times = (length, make) => Array.from({ length }, (_, i) => make(i))
const search = (prefix, more) => hf.items.search({ prefix, field: 'v', vector: [1, 0], ...more })
const keysOf = ({ items }) => items.map(({ key }) => key.split('/')[1])
const send = (method, path, body) =>
  fetch(`${cluster.endpoints[0]}/v1/namespaces/default/${path}`, {
    method,
    body,
    headers: { 'content-type': 'application/json' },
  })

const dot = (a, b) => a.reduce((sum, x, i) => sum + x * b[i], 0)
const decode = (vector) => (typeof vector === 'string' ? [...new Int8Array(Buffer.from(vector, 'base64'))] : vector)
const cosine = (a, b) => dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b))
const scoreOf = ({ v }, query) =>
  Math.max(...(typeof v === 'string' || typeof v[0] === 'number' ? [v] : v).map((one) => cosine(decode(one), query)))

test('results equal the reference, also while items change and expire', async () => {
  for (let seed = 1; seed <= rounds(4, 100); seed++) {
    let state = seed * 7919
    const random = () => (state = (state * 48271) % 2147483647) / 2147483647
    const choice = (...options) => options[Math.floor(random() * options.length)]
    const dimensions = [1, 2, 33, 384][seed % 4]
    const vector = (scale = choice(1, 1e-9, 1e9)) => times(dimensions, () => (random() - 0.5) * scale)
    const one = () => choice(encodeVector, (x) => x)(vector())
    const value = () => ({ n: choice(0, 1, 2), text: '"\\', v: choice(one(), one(), [one(), one()], [], null) })
    const prefix = `random-${seed}/`
    const stable = new Map(times(250, (i) => [`${prefix}${2 * i}`, value()]))
    await hf.transaction((tx) => stable.forEach((each, key) => tx.items.put(key, each)))
    await hf.items.put(`random-${seed}0`, value())

    async function check(isQuiet) {
      const [query, limit, least] = [vector(), choice(1, 10, 500), choice(0, 1)]
      const found = await search(prefix, { vector: query, limit, filter: least ? { n: { $gte: 1 } } : undefined })
      const passing = [...stable].filter(([, { n }]) => n >= least)
      for (const [i, row] of found.items.entries()) {
        const { score, key } = found.items[i - 1] ?? { score: 2 }
        assert.ok(score > row.score || (score === row.score && key < row.key), `seed ${seed}: order`)
        assert.ok(row.key.startsWith(prefix) && row.value.n >= least, `seed ${seed}: ${row.key} does not match`)
        assert.ok(Math.abs(row.score - scoreOf(row.value, query)) < 0.001, `seed ${seed}: score of ${row.key}`)
        if (isQuiet || stable.has(row.key)) assert.deepEqual(row.value, stable.get(row.key))
      }
      const floor = found.items.length < limit ? -2 : found.items.at(-1).score + 0.001
      for (const [key, each] of passing.filter(([, { v }]) => v?.length > 0))
        assert.ok(
          scoreOf(each, query) <= floor || found.items.some((row) => row.key === key),
          `seed ${seed}: ${key} is missing`,
        )
      if (isQuiet)
        assert.deepEqual([found.scanned, found.skipped], [250, passing.filter(([, { v }]) => v === null).length])
    }

    for (let i = 0; i < 6; i++) await check(true)
    let isOver = false
    const changing = (async () => {
      while (!isOver)
        await hf.items.put(`${prefix}${2 * Math.floor(250 * random()) + 1}`, value(), { ttl_ms: choice(1000, 1001) })
    })()
    const first = await hf.items.put(`${prefix}first`, value(), { ttl_ms: 1000 })
    try {
      do await check(false)
      while (await hf.items.get(first.key))
      await check(false)
    } finally {
      isOver = true
      await changing
    }
  }
})

test("the node's filter agrees with the stores'", async () => {
  const { memories, searches } = JSON.parse(readFileSync(new URL('lib/store-filters.json', import.meta.url)))
  for (const [key, value] of Object.entries(memories))
    await send('PUT', `items/filter/${key}`, JSON.stringify({ ...value, v: [1, 0] }, null, 1))
  for (const { filter, keys } of searches)
    assert.deepEqual(keysOf(await search('filter/', { filter })), keys, JSON.stringify(filter))
  assert.deepEqual(keysOf(await search('filter/', { filter: { n: undefined } })), ['absent', 'null'])
})

test('without a field and a vector, the newest items come first', async () => {
  for (const key of 'bca') await hf.items.put(`newest/${key}`, key === 'c' ? new Uint8Array(1) : { key })
  const rows = await hf.items.list({ prefix: 'newest/' }).toArray()
  const wanted = rows.map(({ key, updated_at }) => [key, Date.parse(updated_at)]).sort((a, b) => b[1] - a[1])
  const { items, skipped } = await hf.items.search({ prefix: 'newest/', values: false })
  assert.deepEqual([items.map(({ key, score }) => [key, score]), skipped], [wanted, 0])
  await assert.rejects(search('newest/', { field: undefined }), { name: 'InvalidArgument', message: /search\.field/ })
  await assert.rejects(search('newest/', { vector: undefined }), { name: 'InvalidArgument', message: /search\.vector/ })
})

test('each form of a stored vector is scored, omitted or named', async () => {
  const scored = [
    '[3,4]',
    '[ 0.3E+1 ,\r\n40e-1 ]',
    '"AwQ="',
    '"\\u0041wQ="',
    '[[-1,0],"AwQ="]',
    '[3e-160,4e-160]',
    `[3${'0'.repeat(30)},4e30]`,
  ]
  for (const text of scored) {
    await send('PUT', 'items/form/k', `\ufeff {"\\u0076": ${text}}\n`)
    const { items } = await search('form/', { values: false })
    assert.deepEqual([items[0].score, items[0].value], [0.6, undefined], text)
  }
  for (const [value, skipped] of [
    [{ v: [] }, 0],
    [{ v: null }, 1],
    [{ w: { v: [1, 0] } }, 1],
    [[1, 0], 1],
    [new Uint8Array(2), 1],
  ]) {
    await hf.items.put('form/k', value)
    assert.deepEqual(await search('form/'), { items: [], scanned: 1, skipped })
  }
  const invalid = {
    'is not an array': [
      '1',
      'true',
      '{}',
      '""',
      '"AwQ"',
      '"Aw-="',
      '"A==="',
      '"Aw=Q"',
      '[1,"a"]',
      '[1,null]',
      '[[]]',
      '[null]',
      '["AwQ=",1]',
      '[[[1,0]]]',
    ],
    'has 3 dimensions, but the query has 2': ['[1,2,3]', '"AQID"', '["AwQ=",[1,2,3]]'],
    'has 4097 dimensions': [JSON.stringify(times(4097, () => 1))],
    'zero or overflows': ['[0,-0.0]', '"AAA="', '[1e200,0]', '[1e99999999999999999999,0]', '[1e-999,0e999]'],
  }
  for (const [detail, texts] of Object.entries(invalid))
    for (const text of texts) {
      await send('PUT', 'items/form/k', `{"v":${text}}`)
      await assert.rejects(
        search('form/'),
        { status: 409, type: 'invalid-vector', key: 'form/k', detail: new RegExp(detail) },
        text,
      )
      assert.equal((await search('form/', { skip_invalid: true })).skipped, 1)
      assert.equal((await search('form/', { filter: { v: 'other' } })).skipped, 0)
    }
})

test('each limit of a request holds, and one more is refused', async () => {
  const members = (n) => Object.fromEntries(times(n, (i) => [i, null]))
  const sized = (bytes) => ({ a: 'x'.repeat(bytes - 8) })
  const cases = {
    prefix: [['p'.repeat(384)], ['', 'p'.repeat(385), 1, undefined]],
    field: [['f'.repeat(256)], ['', 'f'.repeat(257), undefined]],
    vector: [[times(4096, () => 1)], [times(4097, () => 1), [], [0], [1e200], [[1]], 'AwQ=', undefined]],
    limit: [
      [1, 500],
      [0, 501, 1.5, '1'],
    ],
    filter: [
      [members(32), { a: members(31) }, { a: { $eq: members(40) } }, sized(16384)],
      [members(33), { a: members(32) }, sized(16385), [], { $or: [] }, { a: { $in: 1 } }, { 'a.$gt': 1 }],
    ],
    values: [[false], [0]],
    skip_invalid: [[true], ['true']],
    cursor: [[], ['']],
  }
  for (const [name, [good, bad]] of Object.entries(cases)) {
    const ask = async (value) =>
      (
        await send('POST', 'search/items', JSON.stringify({ prefix: 'none/', field: 'v', vector: [1], [name]: value }))
      ).json()
    for (const value of good) assert.equal((await ask(value)).scanned, 0, name)
    for (const value of bad) assert.equal((await ask(value)).field, `/${name}`)
  }
  const ops = [{ method: 'POST', path: 'search/items', body: { prefix: 'a', field: 'v', vector: [1] } }]
  await assert.rejects(hf.request('POST', 'transactions', { body: { ops } }), { status: 400 })
})

test('the largest sums fit, and a read-only namespace is searched', async () => {
  await hf.request('PUT', '/v1/namespaces/frozen', { body: {} })
  const frozen = cluster.client({ namespace: 'frozen' })
  await frozen.items.put('m/k', { v: Buffer.alloc(4096, 0x80).toString('base64') })
  await hf.request('PATCH', '/v1/namespaces/frozen', { body: { mode: 'read-only' } })
  const { items } = await frozen.items.search({ prefix: 'm/', field: 'v', vector: new Float32Array(4096).fill(-2) })
  assert.equal(items[0].score, 1)
})

test('encodeVector takes any array of numbers, and nothing else', () => {
  assert.equal(encodeVector([0.12, -0.5]), 'HoE=')
  assert.equal(encodeVector(new Float32Array([127, -0.5, 0.5, -1.5])), 'fwAB/w==')
  for (const vector of [[], [0], [NaN], [1e200], ['1'], [1n], 'AwQ=', null, new Array(2), times(4097, () => 1)])
    assert.throws(() => encodeVector(vector), { name: 'InvalidArgument' })
})

test('a 404 is no empty result', async () => {
  const fetch = async () => new Response('{"type":"/problems/not-found","status":404}', { status: 404 })
  const refused = new Holdfast({ endpoints: ['127.0.0.1:1'], fetch })
  await assert.rejects(refused.items.search({ prefix: 'm/', field: 'v', vector: [1] }), { name: 'NotFound' })
})
