// Module hooks that replace the AI SDK with the version that AI_SDK names: "oldest" or "newest".
const ALIASES = new Map([
  ['ai', `ai-${process.env.AI_SDK}`],
  ['@ai-sdk/react', `ai-react-${process.env.AI_SDK}`],
])

export function resolve(specifier, context, next) {
  const alias = ALIASES.get(specifier)
  return alias ? next(alias, { ...context, parentURL: import.meta.url }) : next(specifier, context)
}
