// Detects a model's stream that ends early, which LangChain returns as if it were whole.
import type { CallbackHandlerMethods } from '@langchain/core/callbacks/base'
import type { AIMessage } from '@langchain/core/messages'
import type { Generation, LLMResult } from '@langchain/core/outputs'

type Start = NonNullable<CallbackHandlerMethods['handleChatModelStart']>

/** The names that LangChain's packages have for the reason why a response has ended. */
const FINISH_SIGNS = ['finish_reason', 'finishReason', 'stop_reason', 'stopReason', 'done_reason', 'status']
/** These providers report a usage from the start. Some other servers omit the reason, but end with their usage. */
const EARLY_USAGE = /^(anthropic|google)/
/** With LangChain's stream events, only the last event of these providers names them in the message. */
const NAMED_LAST = /^(anthropic|azure|openai)$/

function hasEndedEarly({ message, generationInfo }: Generation & { message?: AIMessage }, called?: string): boolean {
  const facts: Record<string, unknown> = {
    ...message?.additional_kwargs,
    ...generationInfo,
    ...message?.response_metadata,
  }
  const provider = facts['model_provider'] ?? called // Mock models name none.
  if (typeof provider !== 'string' || FINISH_SIGNS.some((sign) => facts[sign])) return false
  return !message?.usage_metadata?.output_tokens || EARLY_USAGE.test(provider)
}

/** A callback handler that fails such a call. That is no outage: the provider would charge for each try. */
export function endingCheck(): object {
  const [streaming, providers] = [new Set<string>(), new Map<string, string>()]
  return {
    name: 'holdfast_endings',
    awaitHandlers: true,
    raiseError: true,
    handleChatModelStart(...[, , run_id, , , , metadata]: Parameters<Start>): void {
      const provider = String(metadata?.['ls_provider'])
      if (NAMED_LAST.test(provider)) providers.set(run_id, provider)
    },
    handleLLMNewToken: (_token: string, _index: unknown, run_id: string) => void streaming.add(run_id),
    handleChatModelStreamEvent({ reason }: { reason?: string }, run_id: string): void {
      if (reason) streaming.delete(run_id)
      else streaming.add(run_id)
    },
    handleLLMEnd({ generations }: LLMResult, run_id: string): void {
      if (streaming.has(run_id) && generations.flat().some((each) => hasEndedEarly(each, providers.get(run_id)))) {
        throw new Error("the model's stream ended before its response was complete")
      }
    },
  }
}
