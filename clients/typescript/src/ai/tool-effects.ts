// A tool whose output is stored does not run again, so what it added to `task.effects` must commit with that output.
import type { RunningTask } from '../run.js'
import type { Transaction } from '../transaction.js'

type Methods = Record<string, (...args: unknown[]) => number>
export type Effect = (tx: Transaction) => void

/** Records the effects that are added to a task while its model runs. */
export class ToolEffects {
  /** By index. */
  readonly #recorded = new Map<number, Effect>()
  /** Checks of locks guard every commit. */
  readonly #checks = new Map<number, Effect>()
  #latest = -1
  #finished = -1
  #isRecording = false

  constructor(readonly task: RunningTask) {
    const wrap = (groupOf: (tx: Transaction) => object): void => {
      const methods = groupOf(task.effects) as Methods
      for (const [name, method] of Object.entries(methods)) {
        methods[name] = (...args) => {
          this.#latest = method(...args)
          if (this.#isRecording) this.#recorded.set(this.#latest, (tx) => (groupOf(tx) as Methods)[name]?.(...args))
          return this.#latest
        }
      }
    }
    for (const group of ['sessions', 'items', 'tasks'] as const) wrap((tx) => tx[group])
    const { check } = task.effects
    task.effects.check = (lock) => {
      const index = check(lock)
      this.#checks.set(index, (tx) => tx.check(lock))
      return index
    }
    const { discardEffect } = task
    task.discardEffect = (index) => {
      discardEffect(index)
      this.#recorded.delete(index)
      this.#checks.delete(index)
    }
  }

  /** Earlier effects stay with the task, because each attempt adds them again. */
  startRecording(): void {
    this.#isRecording = true
  }

  noteToolResult(): void {
    this.#finished = this.#latest
  }

  /** The index of the last effect before the last tool result. */
  get finished(): number {
    return this.#finished
  }

  get isEmpty(): boolean {
    return this.#recorded.size === 0
  }

  /** Takes the effects up to this index away from the task. */
  take(last = this.#finished): Effect[] {
    const taken = [...this.#recorded].filter(([index]) => index <= last)
    for (const [index] of taken) this.task.discardEffect(index)
    return taken.length > 0 ? [...this.#checks.values(), ...taken.map(([, effect]) => effect)] : []
  }
}
