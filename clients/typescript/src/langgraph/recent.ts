/** A map that forgets the entries that were not set for the longest time. */
export class Recent<Value> {
  readonly #entries = new Map<string, Value>()
  #size = 0

  constructor(
    private readonly most: number,
    private readonly sizeOf: (value: Value) => number = () => 1,
  ) {}

  get(key: string): Value | undefined {
    return this.#entries.get(key)
  }

  /** Undefined removes the entry. */
  set(key: string, value: Value | undefined): void {
    this.#delete(key)
    if (value === undefined) return
    this.#entries.set(key, value)
    this.#size += this.sizeOf(value)
    while (this.#size > this.most) this.#delete(this.#entries.keys().next().value as string)
  }

  #delete(key: string): void {
    const value = this.#entries.get(key)
    if (value !== undefined) this.#size -= this.sizeOf(value)
    this.#entries.delete(key)
  }
}
