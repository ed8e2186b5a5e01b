// What the records of a task say: the outcomes of its steps and waits, their order, and the failures that count.
import { isObject } from './arguments.js'
import type { ErrorFields, StepRecord } from './types.js'

/** The prefix of the records that the library stores for itself. docs/api/steps.md describes them. */
export const OWN = '$holdfast/'
export const FAILURE = `${OWN}failure/`
export const RESET = `${OWN}reset/`

/** The value of a failure record. */
export interface Failure {
  step: string
  error: ErrorFields
  final: boolean
  /** The step has a record, whose value the handler has rejected. */
  discarded?: true
}

/** All values that were discarded for one call count under this name. */
export const firstNameOf = (step: string): string => step.replace(/#\d+$/, '')

const isFailure = (value: unknown): value is Failure => isObject(value) && typeof value['step'] === 'string'

export class StepHistory {
  readonly #records = { step: new Map<string, StepRecord>(), wait: new Map<string, StepRecord>() }
  /** By step: the `seq` at which its outcome reaches the handler. */
  readonly #positions = new Map<string, number>()
  /** By step, since the task last failed for good. */
  readonly #counts = new Map<string, number>()
  readonly #finalErrors = new Map<string, ErrorFields>()
  readonly #discarded = new Set<string>()

  /** Takes the records in the order of `seq`. */
  add(record: StepRecord): void {
    const { kind, name, seq, status, value } = record
    if (kind === 'step' && name.startsWith(FAILURE)) {
      if (isFailure(value)) this.addFailure(value, seq)
    } else if (kind === 'step' && name.startsWith(RESET)) {
      for (const step of this.#finalErrors.keys()) if (!this.has(step)) this.#positions.delete(step)
      this.#finalErrors.clear()
      this.#counts.clear()
    } else {
      this.#records[kind].set(name, record)
      const keepsPosition = status === 'failed' && this.#positions.has(name)
      if (kind === 'step' && !keepsPosition && !name.startsWith(OWN)) this.#positions.set(name, seq)
    }
  }

  addFailure({ step, error, final, discarded }: Failure, seq: number): void {
    if (discarded) {
      this.#discarded.add(step)
      this.#records.step.delete(step)
      this.#positions.delete(step)
    } else if (final && !this.has(step)) {
      this.#finalErrors.set(step, error ?? {})
      this.#positions.set(step, seq)
    }
    const counted = discarded ? firstNameOf(step) : step
    this.#counts.set(counted, this.failuresOf(counted) + 1)
  }

  get positions(): number[] {
    return [...this.#positions.values()]
  }

  /** Whether a reset would change anything. */
  get hasFailures(): boolean {
    return this.#counts.size > 0
  }

  /** The name of the first wait that was stored after the step, and that this run has not taken. */
  waitAfter(step: string): string | undefined {
    const position = this.#positions.get(step) ?? Infinity
    for (const { name, seq } of this.#records.wait.values()) if (seq > position) return name
    return undefined
  }

  /** Undefined if the step has to execute. */
  positionOf(step: string): number | undefined {
    return this.#positions.get(step)
  }

  failuresOf(step: string): number {
    return this.#counts.get(step) ?? 0
  }

  finalErrorOf(step: string): ErrorFields | undefined {
    return this.#finalErrors.get(step)
  }

  /** The name of the step, or of the one that replaces it after its value was discarded: `NAME#2`, and so on. */
  undiscarded(step: string): string {
    let name = step
    for (let number = 2; this.#discarded.has(name); number++) name = `${step}#${number}`
    return name
  }

  /** Whether the step has a record that this run has not taken. */
  has(step: string): boolean {
    return this.#records.step.has(step)
  }

  /** The value of such a record. */
  peek(step: string): unknown {
    return this.#records.step.get(step)?.value
  }

  /** The names of those steps that begin with the prefix. */
  untaken(prefix: string): string[] {
    return [...this.#records.step.keys()].filter((name) => name.startsWith(prefix))
  }

  /** A run uses each record at most once, so it is not kept. */
  take(kind: StepRecord['kind'], name: string): StepRecord | undefined {
    const record = this.#records[kind].get(name)
    this.#records[kind].delete(name)
    return record
  }
}
