/** A map that forgets the entries that were not set for the longest time. */
export class Recent<Value> {
  readonly #entries = new Map<string, Value>()

  constructor(private readonly most: number) {}

  get(key: string): Value | undefined {
    return this.#entries.get(key)
  }

  /** Undefined removes the entry. */
  set(key: string, value: Value | undefined): void {
    this.#entries.delete(key)
    if (value !== undefined) this.#entries.set(key, value)
    if (this.#entries.size > this.most) this.#entries.delete(this.#entries.keys().next().value as string)
  }
}
