// Prints the failures of handlers for a client without `onError`.
//
// It never prints a message. Providers quote prompts in theirs, and erasing a user does not reach logs.
import { chainOf, failedStatusOf, nameOf, type Cause } from './causes.js'
import { now } from './time.js'
import type { Task } from './types.js'

const MOST_PER_MINUTE = 20
const MOST_FRAMES = 5
const IDENTIFIER = /^[\w.-]{1,64}$/
const FRAME = '    at '

function summaryOf(cause: Cause): string {
  const words = [nameOf(cause), failedStatusOf(cause)?.toString(), cause.code]
  return words.filter((word) => typeof word === 'string' && IDENTIFIER.test(word)).join(' ') || 'an object'
}

/** A stack begins with the message, whose lines can resemble frames. If the message has changed since, this returns none. */
function framesOf({ stack, message }: Cause = {}): string[] {
  if (typeof stack !== 'string' || typeof message !== 'string') return []
  const name = /^[^:\n]*(: )?/.exec(stack)?.[0] ?? ''
  if (!stack.startsWith(`${message}\n`, name.length)) return []
  const lines = stack.slice(name.length + message.length + 1).split('\n', MOST_FRAMES)
  const end = lines.findIndex((line) => !line.startsWith(FRAME))
  return (end < 0 ? lines : lines.slice(0, end)).map((line) => line.replace(/\p{Cc}/gu, ' '))
}

export class FailureLog {
  /** When the latest failures were printed, oldest first. */
  readonly #times: number[] = []

  print(error: unknown, { id, agent_id, attempt }: Task): void {
    while (now() - (this.#times[0] ?? Infinity) >= 60_000) this.#times.shift()
    if (this.#times.length === MOST_PER_MINUTE) return
    this.#times.push(now())
    const chain = chainOf(error)
    const causes = chain.map(summaryOf).join(', caused by ') || `a value of the type ${typeof error}`
    const head = `attempt ${attempt} of task ${id} (agent ${agent_id}) failed, see "holdfast task get ${id}"`
    console.error([`holdfast-client: ${head}: ${causes}`, ...framesOf(chain[0])].join('\n'))
  }
}
