// Finds the error behind an `error` chunk, which has only a text, and decides whether another attempt can help.
import { RetryError, streamText, type LanguageModel } from 'ai'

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

interface StreamOptions {
  messageMetadata?: (event: { part: { type: string; error?: unknown } }) => unknown
}

interface Result {
  toUIMessageStream?: (this: Result, options?: StreamOptions) => object
}

interface ModelError {
  name?: string
  isRetryable?: boolean
  statusCode?: number
  responseHeaders?: Record<string, string>
}

/** By stream of chunks. */
const firstErrors = new WeakMap<object, unknown>()
let isWatching = false

/**
 * Makes `streamText().toUIMessageStream()` record its first error, for applications that do not pass on `onError`.
 * Version 6 of the SDK has no hook for errors, and does not export the class. The method's chunks do not change.
 */
export function watchModelErrors(): void {
  if (isWatching) return
  isWatching = true
  // The SDK rejects the empty prompt before it uses the model or reports telemetry.
  const model = { specificationVersion: 'v3', provider: 'none', modelId: 'none' } as LanguageModel
  const probe = streamText({ model, messages: [], experimental_telemetry: { isEnabled: false }, onError: () => {} })
  const prototype = Object.getPrototypeOf(Object(probe)) as Result
  const original = prototype.toUIMessageStream
  if (original === undefined) return // The application's tests have mocked the SDK.
  prototype.toUIMessageStream = function (options) {
    const chunks: object = original.call(this, {
      ...options,
      // The SDK calls this for every part.
      messageMetadata: (event) => {
        if (event.part.type === 'error' && !firstErrors.has(chunks)) firstErrors.set(chunks, event.part.error)
        return options?.messageMetadata?.(event)
      },
    })
    return chunks
  }
}

export const causeIn = (chunks: object): unknown => firstErrors.get(chunks)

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
