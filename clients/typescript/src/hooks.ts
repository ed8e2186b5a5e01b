// Application code that runs around requests and handlers, for tracing, metrics and logs.
import { InvalidArgument } from './errors.js'

/** Calls `next()` and awaits it. Its return value is ignored; an exception replaces the outcome. */
export type Hook<Subject, Result = unknown> = (subject: Subject, next: () => Promise<Result>) => unknown

export interface OutgoingRequest {
  readonly method: string
  /** Without the endpoint and the query. */
  readonly path: string
  /** Initially empty. Headers that are set before `next()` are sent with every attempt. */
  readonly headers: Record<string, string>
  /** True if the client sends it on its own: for a worker, a draft or a lock's renewal. */
  readonly background: boolean
}

/** Runs `work` at most once, inside the hook. `name` is the hook's option. */
export async function runInside<Subject, Result>(
  hook: Hook<Subject, Result>,
  name: string,
  subject: Subject,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  let outcome: Promise<Result> | undefined
  let settled: Promise<unknown> | undefined
  try {
    await hook(subject, () => {
      outcome ??= new Promise((resolve) => resolve(work()))
      settled ??= Promise.allSettled([outcome])
      return outcome
    })
  } finally {
    // Work must not start, or still run, after its caller has seen a failure.
    work = () => Promise.reject(new InvalidArgument(name, 'called next() after it returned'))
    await settled
  }
  if (outcome === undefined) throw new InvalidArgument(name, 'returned without calling next()')
  return outcome
}
