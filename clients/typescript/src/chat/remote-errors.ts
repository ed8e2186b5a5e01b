// An agent in another process reports only the text of an error. Some texts show that its model's provider has failed.
import type { Cause } from '../causes.js'

/** Pydantic AI and the providers' Python packages begin a message with the response's status. */
const STATUS = /^(?:status_code|Error code): (\d{3})\b/

/** A cause that `flagOutage` can classify. Undefined if the text does not come from a provider. */
export function causeFromText(message: string): Cause | undefined {
  if (message === 'Request timed out.') return { message, name: 'TimeoutError' }
  // This text does not say how the connection has failed, so it stands for a provider that is unavailable.
  const status = message === 'Connection error.' ? 503 : Number(STATUS.exec(message)?.[1])
  return status ? { message, status } : undefined
}
