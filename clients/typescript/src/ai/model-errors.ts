// Decides whether a model call has failed, and whether another attempt can help.
import { RetryError } from 'ai'

import { outageOf, retryAfterOf, withOutage } from '../causes.js'
import { PUBLIC_TYPE } from '../chat/failures.js'
import { messageOf } from '../errors.js'
import { Fail, Release } from '../task-errors.js'

/** The text of every `error` chunk, unless the application chooses another. */
const MASKED = 'An error occurred.'
/** The SDK raises these before it calls a model, and would raise them again. */
const FINAL_ERRORS = [
  'AI_InvalidArgumentError',
  'AI_InvalidDataContentError',
  'AI_InvalidPromptError',
  'AI_InvalidToolApprovalError',
  'AI_LoadAPIKeyError',
  'AI_MessageConversionError',
  'AI_MissingToolResultsError',
  'AI_NoSuchModelError',
  'AI_UnsupportedFunctionalityError',
]

/** How a model's response has ended. */
export interface StepEnd {
  finishReason?: string
  rawFinishReason?: string
  usage?: { outputTokens?: number }
  providerMetadata?: unknown
}

interface ModelError {
  name?: string
  isRetryable?: boolean
  statusCode?: number
  responseHeaders?: Record<string, string>
}

/** The reason with which version 7 ends a response that has no final event. Version 6 uses `other`. */
export const CUT_OFF: string = 'interrupted'

/** Whether a response that has ended early can have this finish reason. */
export const mayBeTruncation = (reason = ''): boolean => ['other', 'unknown', CUT_OFF].includes(reason)

/** Whether the response has ended early, without an error. Some servers omit the reason, but end with their usage. */
export function isTruncation({ finishReason, rawFinishReason, usage, providerMetadata }: StepEnd): boolean {
  // Google sends a usage with every chunk, and Anthropic's package keeps the last one that it has seen.
  const early = finishReason === CUT_OFF ? ['google', 'vertex', 'anthropic'] : ['google', 'vertex']
  const hasFinalUsage = Boolean(usage?.outputTokens) && !early.some((name) => name in Object(providerMetadata))
  return mayBeTruncation(finishReason) && !rawFinishReason && !hasFinalUsage
}

/** It is never flagged, because the provider charges for each such response. */
export const truncation = (): Error =>
  new Error("the model's stream ended before its response was complete: it had no finish reason and no final usage")

/** The exception that ends the attempt. It is flagged if its cause is. `errorText` is that of the `error` chunk, if there was one. */
export function exceptionFor(cause: unknown, errorText?: string): unknown {
  if (cause instanceof Fail || cause instanceof Release) return cause
  const error = Object(RetryError.isInstance(cause) ? cause.lastError : cause) as ModelError
  // The SDK also marks a response that broke after status 200 as not retryable.
  const isFinal = (error.isRetryable === false && error.statusCode !== 200) || FINAL_ERRORS.includes(error.name ?? '')
  const delay_ms = retryAfterOf(error.responseHeaders) || undefined
  if (errorText === undefined && !isFinal && delay_ms === undefined) return cause
  const message = errorText === undefined || (errorText === MASKED && cause) ? messageOf(cause) : errorText
  const exception = new Fail(message, isFinal ? { retry: false, cause } : { delay_ms, cause })
  // The SDK would show a chunk's text on the page, but never the message of its cause.
  const name = errorText !== undefined && errorText !== MASKED ? PUBLIC_TYPE : (error.name ?? 'Error')
  return withOutage(Object.assign(exception, { name }), outageOf(cause))
}
