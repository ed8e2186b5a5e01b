interface Queue {
  running: number
  waiting: Set<() => void>
}

/** Lets only some calls with the same key run at a time. The others start in the order in which they came. */
export class Limiter {
  readonly #queues = new Map<string, Queue>()

  constructor(private readonly most: number) {}

  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? { running: 0, waiting: new Set() }
    this.#queues.set(key, queue)
    if (queue.running < this.most) queue.running++
    else await new Promise<void>((start) => queue.waiting.add(start))
    try {
      return await work()
    } finally {
      const [next] = queue.waiting
      if (next !== undefined) {
        queue.waiting.delete(next)
        next()
      } else if (--queue.running === 0) this.#queues.delete(key)
    }
  }
}
