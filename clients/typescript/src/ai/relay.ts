/**
 * Starts `work`, yields what it emits, and then returns its result. `work` never waits for the consumer, and the
 * consumer's code does not run in its asynchronous context, where it would count as part of a step.
 */
export async function* relay<Item, Result>(
  work: (emit: (item: Item) => void) => Promise<Result>,
): AsyncGenerator<Item, Result> {
  const items: Item[] = []
  let wake: (() => void) | undefined
  let isSettled = false
  const result = work((item) => {
    items.push(item)
    wake?.()
  })
  void Promise.allSettled([result]).then(() => {
    isSettled = true
    wake?.()
  })
  while (items.length > 0 || !isSettled) {
    if (items.length === 0) await new Promise<void>((resolve) => (wake = resolve))
    yield* items.splice(0)
  }
  return result
}
