// A stream that continues on the next endpoint whenever it ends.
import { Attempts, isFailure, type Failure, type Success } from './attempts.js'
import { errorOf, targetOf } from './call.js'
import type { Cluster } from './cluster.js'
import { InvalidArgument, isRefusal, messageOf } from './errors.js'
import { FrameParser } from './frames.js'
import { ABORTED, RepeatedWait, TIMED_OUT, now } from './time.js'

// Nodes send something at least every 15 s.
const SILENCE_MS = 35_000
// A stream that ends sooner counts as a failed attempt, so that reconnecting pauses.
const SHORTEST_MS = 5000

export interface Frame {
  event: string
  data: unknown
}

/** A connection has begun or ended, or these frames have arrived together. */
export type StreamNews = 'open' | 'closed' | Frame[]

interface Stream {
  signal: AbortSignal | undefined
  /** The names of the frames that are wanted. Others are skipped unread. */
  events: readonly string[]
  last_id?: string
}

/** Returns why the response has ended. */
async function* readFrames({ response, exchange }: Success, stream: Stream): AsyncGenerator<StreamNews, string> {
  const parser = new FrameParser()
  const wait = new RepeatedWait<Uint8Array | undefined>(SILENCE_MS, stream.signal)
  try {
    if (!response.header('content-type')?.startsWith('text/event-stream')) return 'the response is not a stream'
    yield 'open'
    for (;;) {
      const frames: Frame[] = []
      try {
        const bytes = await wait.for(response.read())
        if (bytes === TIMED_OUT) return `nothing has arrived for ${SILENCE_MS} ms`
        if (bytes === ABORTED || bytes === undefined) return 'the stream has ended'
        let { last_id } = stream
        for (const { id, event, data } of parser.push(bytes)) {
          if (stream.events.includes(event)) frames.push({ event, data: JSON.parse(data) })
          last_id = id ?? last_id
        }
        stream.last_id = last_id // Not before all frames are parsed, or one that is damaged would lose the others.
      } catch (error) {
        return messageOf(error)
      }
      if (frames.length > 0) yield frames
    }
  } finally {
    wait.close()
    exchange.abort()
  }
}

/** Ends when the signal aborts. Throws after a 4xx that a retry cannot help. */
export async function* follow(
  cluster: Cluster,
  path: string,
  events: readonly string[],
  signal: AbortSignal | undefined,
): AsyncGenerator<StreamNews, void> {
  const url = targetOf(cluster, path)
  const facts = { method: 'GET', path: url.replace(/\?.*/, ''), may_be_executed: false }
  const stream: Stream = { signal, events }
  let attempts = new Attempts(cluster, signal)

  while (!signal?.aborted) {
    const headers = { accept: 'text/event-stream', ...(stream.last_id ? { 'last-event-id': stream.last_id } : {}) }
    const outcome = await attempts.send({ url, method: 'GET', headers }, { isStream: true })
    const opened = now()
    const failure: Failure = isFailure(outcome)
      ? outcome
      : { reason: `${attempts.endpoint}: ${yield* readFrames(outcome, stream)}`, problem: {}, isUncertain: false }
    const hasLasted = now() - opened >= SHORTEST_MS
    if (signal?.aborted) return
    if (!isFailure(outcome)) {
      attempts.noteAccepted()
      yield 'closed'
    }
    if (failure.cause instanceof InvalidArgument) throw failure.cause
    const shouldRefresh = attempts.shouldRefreshToken(failure)
    const error = errorOf(failure, facts)
    if (isRefusal(error) && !shouldRefresh) throw error
    cluster.report(errorOf({ ...failure, reason: `${failure.reason}; reconnecting` }, facts))
    if (!shouldRefresh) await attempts.moveOn(hasLasted ? undefined : failure)
    if (hasLasted) attempts = new Attempts(cluster, signal)
  }
}
