// Loads LangGraph.js, or skips its tests on a Node that is too old for it.
import { test as anyTest } from 'node:test'

import { needsNode } from './integrations.js'

// With these, LangChain sends traces to its makers.
for (const name of Object.keys(process.env)) if (/^LANG(CHAIN|SMITH)_/.test(name)) delete process.env[name]

export const skip = needsNode(20)
export const test = (name, body) => anyTest(name, { skip }, body)
export const load = (name) => (skip ? {} : import(name))

export async function all(iterable) {
  const elements = []
  for await (const element of iterable) elements.push(element)
  return elements
}
