// Gives the outcomes of steps to the handler in the order of their records, one per turn of the event loop. Every run
// does so, and parallel branches therefore interleave in the same way in each.
import { after, now } from './time.js'

// How long outcomes wait for an earlier record that the handler does not ask for.
const PATIENCE_MS = 1000

interface Waiting {
  seq: number
  /** Commits with a lower number were sent before this outcome arrived, so they may have a lower `seq`. */
  commits: number
  deliver(): void
}

const first = (numbers: Set<number>): number => numbers.values().next().value ?? Infinity

export class StepOrder {
  readonly #nextTurn: () => Promise<void>
  /** The positions of the stored outcomes that the handler has not asked for, ascending. */
  #unasked = new Set<number>()
  /** By descending `seq`. */
  readonly #waiting: Waiting[] = []
  /** The numbers of the commits in flight, ascending. */
  readonly #unanswered = new Set<number>()
  #commits = 0
  /** All records up to this `seq` are known, and those in `#knownLater`. */
  #known = 0
  readonly #knownLater = new Set<number>()
  #isPatient = true
  #hasRunOutOfPatience = false
  #delivered = 0
  #active_at = now()
  #pauses = 0
  #isScheduled = false
  #stopTimer: (() => void) | undefined

  constructor(nextTurn: () => Promise<void>) {
    this.#nextTurn = nextTurn
  }

  /** The task has `count` records, and these positions of outcomes. */
  expect(positions: number[], count: number): void {
    this.#unasked = new Set(positions.sort((a, b) => a - b))
    this.#known = count
    this.noteActivity()
  }

  /** The handler may still ask for a missing record. */
  noteActivity(): void {
    this.#active_at = now()
    this.#schedule()
  }

  /** For the rest of the run, no outcome waits for a record that the handler has not asked for. */
  stopWaiting(): void {
    this.#isPatient = false
    this.#schedule()
  }

  /** Whether later outcomes were delivered because the handler did not ask for this one in time. */
  wasSkipped(seq: number): boolean {
    return this.#hasRunOutOfPatience && seq < this.#delivered
  }

  /** The handler's calls wait for this request, so its time does not count. */
  async pause(request: Promise<void>): Promise<void> {
    this.#pauses++
    try {
      await request
    } finally {
      this.#pauses--
      this.noteActivity()
    }
  }

  /** Every commit must pass through here, because responses can overtake each other. */
  async track<Answer extends { seq: number }>(commit: Promise<Answer>): Promise<Answer> {
    const number = this.#commits++
    this.#unanswered.add(number)
    try {
      const answer = await commit
      this.#knownLater.add(answer.seq)
      while (this.#knownLater.delete(this.#known + 1)) this.#known++
      return answer
    } finally {
      this.#unanswered.delete(number)
      this.#schedule()
    }
  }

  /** Resolves when the outcome at this position may reach the handler. */
  turnOf(seq: number): Promise<void> {
    this.#unasked.delete(seq)
    return new Promise((deliver) => {
      const lower = this.#waiting.findIndex((other) => other.seq <= seq)
      this.#waiting.splice(lower < 0 ? this.#waiting.length : lower, 0, { seq, commits: this.#commits, deliver })
      this.#schedule()
    })
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return
    this.#isScheduled = true
    void this.#nextTurn().then(() => {
      this.#isScheduled = false
      this.#deliverNext()
    })
  }

  #deliverNext(): void {
    this.#stopTimer?.()
    const next = this.#waiting.at(-1) as Waiting
    if (next.seq > this.#known && first(this.#unanswered) < next.commits) return
    if (this.#isPatient && first(this.#unasked) < next.seq) {
      if (this.#pauses > 0) return
      const left_ms = this.#active_at + PATIENCE_MS - now()
      if (left_ms > 0) {
        this.#stopTimer = after(left_ms, () => this.#schedule())
        return
      }
      this.#isPatient = false
      this.#hasRunOutOfPatience = true
    }
    this.#waiting.pop()
    this.#delivered = Math.max(this.#delivered, next.seq)
    next.deliver()
    this.noteActivity()
  }
}
