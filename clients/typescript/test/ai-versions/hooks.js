// Module hooks that replace the AI SDK with the version that AI_SDK names: "oldest" or "newest".
const ALIASES = new Map([
  ['ai', `ai-${process.env.AI_SDK}`],
  ['@ai-sdk/react', `ai-react-${process.env.AI_SDK}`],
])
// Each major version of the SDK has its own providers' packages. The client's own are those of the oldest.
if (process.env.AI_SDK === 'newest')
  for (const name of ['anthropic', 'google', 'openai']) ALIASES.set(`@ai-sdk/${name}`, `ai-${name}-newest`)

export function resolve(specifier, context, next) {
  const alias = ALIASES.get(specifier)
  return alias ? next(alias, { ...context, parentURL: import.meta.url }) : next(specifier, context)
}
