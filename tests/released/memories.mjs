// usage: node memories.mjs begin|finish PREFIX
// Stores vectors in items and in LangGraph's store, or searches those that both languages have stored.
import assert from 'node:assert/strict'

import { Holdfast, encodeVector } from 'holdfast-client'
import { HoldfastStore } from 'holdfast-client/langgraph'

const [phase, prefix] = process.argv.slice(2)
const VECTORS = { north: [0, 0.5], slope: [0.4, 0.3], south: [0, -2] }
const embeddings = {
  embedDocuments: async (texts) => texts.map((text) => VECTORS[text]),
  embedQuery: async (text) => VECTORS[text],
}
const hf = new Holdfast()
const store = new HoldfastStore(hf, { index: { model: 'compass', dims: 2, embeddings, fields: ['texts[*]'] } })

const ranking = (rows) => rows.map(({ key, score }) => `${key.split('/').at(-1)} ${score.toFixed(2)}`)

if (phase === 'begin') {
  const namespace = [prefix, 'js']
  for (const [text, vector] of Object.entries(VECTORS))
    await hf.items.put(`${prefix}/js/${text}`, { compass: encodeVector(vector) })
  await store.put(namespace, 'one', { texts: ['slope'] })
  await store.put(namespace, 'several', { texts: ['south', 'north'] })
  await store.put(namespace, 'titled', { texts: ['north'], title: 'south' }, ['title'])
  await store.put(namespace, 'hidden', { texts: ['north'] }, false)
} else {
  for (const writer of ['js', 'py']) {
    const namespace = [prefix, writer]
    const { items } = await hf.items.search({ prefix: `${prefix}/${writer}/`, field: 'compass', vector: VECTORS.north })
    assert.deepEqual(ranking(items), ['north 1.00', 'slope 0.60', 'south -1.00'])
    const found = await store.search(namespace, { query: 'north' })
    assert.deepEqual(ranking(found), ['several 1.00', 'one 0.60', 'titled -1.00'])
    assert.deepEqual(found[0].value, { texts: ['south', 'north'] })
    assert.equal(await store.reindex(namespace), 0)
  }
}
