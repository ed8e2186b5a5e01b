// Fails a streamed Chat Completions response that has ended early.
//
// The SDK accepts such a response, and shows its finish reason to no hook. So this module wraps the public
// `OpenAIChatCompletionsModel.getStreamedResponse`, whose events include the raw chunks.

interface Chunk {
  choices?: { finish_reason?: string | null }[] | null
  usage?: object | null
}
type Events = AsyncIterable<{ type: string; event?: Chunk }>
interface Provider {
  OpenAIChatCompletionsModel: { prototype: { getStreamedResponse(...args: unknown[]): Events } }
}

// A static import would keep this entry point out of browsers. Without the module, all streams are checked.
const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks')
const scope = hooks && new hooks.AsyncLocalStorage<true>()
let wrapping: Promise<void> | undefined

/** Some servers send no finish reason, and end with a chunk that has only the usage. */
const isFinal = ({ choices, usage }: Chunk): boolean =>
  choices?.length ? choices.some(({ finish_reason }) => finish_reason) : Boolean(usage)

async function* checked(events: Events): Events {
  let isWhole = false
  for await (const each of events) {
    isWhole ||= each.type === 'model' && isFinal(each.event ?? {})
    if (each.type === 'response_done' && !isWhole)
      throw new Error("the model's stream ended early: it had neither a finish reason nor a final usage")
    yield each
  }
}

/** Undefined if the application has only the SDK's core. Bundlers tolerate a missing package only inside `try`. */
async function loadProvider(): Promise<Provider | undefined> {
  try {
    return (await import('@openai/agents-openai' as string)) as Provider
  } catch (error) {
    if (/['"]@openai\/agents-openai['"]/.test(String(error))) return undefined
    throw error
  }
}

async function wrap(): Promise<void> {
  const prototype = (await loadProvider())?.OpenAIChatCompletionsModel.prototype
  if (prototype === undefined) return
  const original = prototype.getStreamedResponse
  prototype.getStreamedResponse = function (...args) {
    const events = original.apply(this, args)
    return scope === undefined || scope.getStore() ? checked(events) : events
  }
}

/** Checks the streams that `work` begins. Elsewhere, the SDK is unchanged. */
export async function checkingStreams<T>(work: () => Promise<T>): Promise<T> {
  await (wrapping ??= wrap())
  return scope === undefined ? work() : scope.run(true, work)
}
