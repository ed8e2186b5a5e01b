// Module hooks that replace the AI SDK with the version that AI_SDK names: "oldest" or "previous".
import { registerHooks } from 'node:module'

const ALIASES = new Map([
  ['ai', `ai-${process.env.AI_SDK}`],
  ['@ai-sdk/react', `ai-react-${process.env.AI_SDK}`],
  // Each major version of the SDK has its own providers' packages.
  ...['anthropic', 'google', 'openai'].map((name) => [`@ai-sdk/${name}`, `ai-${name}-previous`]),
])

function resolve(specifier, context, next) {
  const alias = ALIASES.get(specifier)
  return alias ? next(alias, { ...context, parentURL: import.meta.url }) : next(specifier, context)
}

registerHooks({ resolve })
