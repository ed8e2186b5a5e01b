// Keeps a replay from giving a stored answer to another prompt. A name identifies an answer, and without a name its
// prompt does. clients/steps.json has the cases, which the Python client shares.
import { hex, utf8 } from '../encoding.js'
import { sha256 } from '../libraries.js'
import type { StepHistory } from '../step-history.js'
import { labelOf, misuse } from '../step-rules.js'
import type { Steps } from '../steps.js'

/** Releases up to 0.9.0 stored 16 digits, of the text with its dates and times. */
const DIGITS = 18

const MONTH =
  '(Jan(uary)?|Feb(ruary)?|Mar(ch)?|Apr(il)?|May|June?|July?|Aug(ust)?|Sep(t|tember)?|Oct(ober)?|(Nov|Dec)(ember)?)'
const NUMERIC = String.raw`\d{4}[-/]\d\d?[-/]\d\d?|\d\d?[./]\d\d?[./]\d{4}|\d\d?:\d\d(:\d\d(\.\d+)?)?([ \u202f]?[AP]M)?`
const WORDED = String.raw`(\d\d? )?${MONTH} \d{4}|${MONTH}  ?\d\d?(,? \d{4})?`
const WEEKDAY = 'Mon|Tue|Wed|Thu|Fri|Sat|Sun|(Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day'
/** Dates and times of day, which a prompt may take from the clock. */
const TIMES = new RegExp(String.raw`(?<!\d)(${NUMERIC})(?!\d)|\b(${WORDED}|${WEEKDAY})\b`, 'g')

const REMEDY =
  'If it was only reworded, pass compare_prompt: false to durable(), and retry the task. ' +
  'Do not add a name: that renames the steps, so unfinished tasks would repeat their calls'

export const fingerprintOf = (text: string): string => hex(sha256(utf8(text.replace(TIMES, '')))).slice(0, DIGITS)

/** A model call's step, and the fingerprint in its record, if it has one. */
export interface Asked {
  step: string
  stored: string | undefined
}

/** Compares the prompts of one loop with those of its records. */
export class PromptCheck {
  readonly #steps: Steps
  /** The next call is the first of a loop that has a name, or that answers a chat. */
  #isIdentified: boolean
  /** Pairs of a stored and a current fingerprint that stand for the same prompt. */
  readonly #accepted = new Set<string>()
  #latest: string | undefined

  constructor(steps: Steps, isIdentified: boolean) {
    this.#steps = steps
    this.#isIdentified = isIdentified
  }

  /** Returns an error if this call must not get its stored answer. */
  check(history: StepHistory, { step, stored }: Asked, fingerprint: string): Error | undefined {
    const [pair, isIdentified] = [`${stored} ${fingerprint}`, this.#isIdentified]
    this.#isIdentified = false
    this.#latest = stored
    if (stored?.length !== DIGITS || stored === fingerprint || this.#accepted.has(pair)) return undefined
    if (!isIdentified) {
      const error = misuse(`${labelOf('step', step)} was stored for another prompt: read its data in a step. ${REMEDY}`)
      // The name of a wait vouches for the answers before it, so a deployment fails no waiting task.
      const wait = history.waitAfter(step)
      if (wait === undefined) return error
      this.#steps.expect('wait', wait, error)
    }
    this.#accepted.add(pair)
    return undefined
  }

  /** Returns an error if the handler must not end before this call, as after a message from `steering.queue()`. */
  checkUnused({ step, stored }: Asked): Error | undefined {
    if (this.#latest?.length !== DIGITS || stored?.length !== DIGITS || stored === this.#latest) return undefined
    const remedy = 'send that message in each run, or pass compare_prompt: false to durable(), and retry the task'
    return misuse(`${labelOf('step', step)} has answered a message that this run lacks: ${remedy}`)
  }
}
