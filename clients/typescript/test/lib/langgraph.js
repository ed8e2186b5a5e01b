// What the tests of LangGraph.js share.

// With these, LangChain sends traces to its makers.
for (const name of Object.keys(process.env)) if (/^LANG(CHAIN|SMITH)_/.test(name)) delete process.env[name]

export async function all(iterable) {
  const elements = []
  for await (const element of iterable) elements.push(element)
  return elements
}
