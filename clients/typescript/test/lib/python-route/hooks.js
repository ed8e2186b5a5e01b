// Module hooks that give the tests adapter.js in place of holdfast-client/ai.
import { registerHooks } from 'node:module'

const ADAPTER = new URL('adapter.js', import.meta.url).href
const TESTS = new URL('../..', import.meta.url).href

function resolve(specifier, context, next) {
  const { parentURL } = context
  const isReplaced = specifier === 'holdfast-client/ai' && parentURL.startsWith(TESTS) && parentURL !== ADAPTER
  return next(isReplaced ? ADAPTER : specifier, context)
}

registerHooks({ resolve })
