// LangGraph's own suite for checkpointers. test/full/langgraph-validation.test.js runs this file with Vitest.
import { createRequire } from 'node:module'

import { deltaChannelHistoryTests, validate } from '@langchain/langgraph-checkpoint-validation'
import { Holdfast } from 'holdfast-client'
import { HoldfastSaver } from 'holdfast-client/langgraph'

const initializerWith = (options) => ({
  checkpointerName: 'HoldfastSaver',
  // Some tests list all threads.
  async createCheckpointer() {
    const namespace = crypto.randomUUID()
    const hf = new Holdfast({ namespace })
    await hf.request('PUT', `/v1/namespaces/${namespace}`)
    return new HoldfastSaver(hf, options)
  },
})

validate(initializerWith())

// The suite has its own copy of LangGraph's package, and only that copy's serializer knows its class DeltaSnapshot.
const entry = createRequire(new URL('../../../../', import.meta.url)).resolve('@langchain/langgraph-checkpoint')
const { JsonPlusSerializer } = await import(entry.replace(/\.cjs$/, '.js'))
deltaChannelHistoryTests(initializerWith({ serde: new JsonPlusSerializer() }))
