// A stream that continues on the next endpoint whenever it ends.
import { Attempts, isFailure, type Failure, type Success } from './attempts.js'
import { errorOf, targetOf } from './call.js'
import type { Cluster } from './cluster.js'
import { InvalidArgument, isRefusal, messageOf } from './errors.js'
import { FrameParser } from './frames.js'
import { withQuery } from './operation.js'
import { RepeatedWait, TIMED_OUT, now } from './time.js'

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

/** The frames of one response. */
class FrameReader {
  /** Why the response has ended. */
  ending: string | undefined
  readonly #parser = new FrameParser()
  readonly #success: Success
  readonly #stream: Stream
  readonly #wait: RepeatedWait<Uint8Array | undefined>

  constructor(success: Success, stream: Stream) {
    this.#success = success
    this.#stream = stream
    this.#wait = new RepeatedWait(SILENCE_MS, stream.signal)
    if (!success.response.header('content-type')?.startsWith('text/event-stream'))
      this.ending = 'the response is not a stream'
  }

  /** The frames that the next piece completes. Never rejects. */
  async read(): Promise<Frame[]> {
    try {
      const bytes = await this.#wait.for(this.#success.response.read())
      if (typeof bytes === 'object') return this.#parse(bytes)
      this.ending = bytes === TIMED_OUT ? `nothing has arrived for ${SILENCE_MS} ms` : 'the stream has ended'
    } catch (error) {
      this.ending = messageOf(error)
    }
    return []
  }

  close(): void {
    this.#wait.close()
    this.#success.exchange.abort()
  }

  #parse(bytes: Uint8Array): Frame[] {
    const frames: Frame[] = []
    let { last_id } = this.#stream
    for (const { id, event, data } of this.#parser.push(bytes)) {
      if (this.#stream.events.includes(event)) frames.push({ event, data: JSON.parse(data) })
      last_id = id ?? last_id
    }
    this.#stream.last_id = last_id // Not before all frames are parsed, or one that is damaged would lose the others.
    return frames
  }
}

/**
 * Yields what `convert` makes of the news.
 * Ends when the signal aborts. Throws after a 4xx that a retry cannot help.
 */
export async function* follow<T>(
  cluster: Cluster,
  path: string,
  events: readonly string[],
  signal: AbortSignal | undefined,
  convert: (news: StreamNews) => T[],
): AsyncGenerator<T, void> {
  const url = targetOf(cluster, path)
  const facts = { method: 'GET', path: url.replace(/\?.*/, ''), may_be_executed: false }
  const stream: Stream = { signal, events }
  let attempts = new Attempts(cluster, signal)
  let knowsQuery = true // Nodes of format 2 take only the header, which a proxy may remove.

  while (!signal?.aborted) {
    const headers = { accept: 'text/event-stream', ...(stream.last_id ? { 'last-event-id': stream.last_id } : {}) }
    const resumed = knowsQuery && stream.last_id ? withQuery(url, { lastEventId: stream.last_id }) : url
    const outcome = await attempts.send({ url: resumed, method: 'GET', headers }, { isStream: true })
    if (isFailure(outcome) && outcome.problem.status === 400 && resumed !== url) {
      knowsQuery = false
      continue
    }
    const opened = now()
    let failure: Failure
    if (isFailure(outcome)) {
      failure = outcome
    } else {
      const reader = new FrameReader(outcome, stream)
      try {
        for (let news: StreamNews = 'open'; reader.ending === undefined; news = await reader.read()) {
          for (const value of convert(news)) if (!signal?.aborted) yield value
        }
      } finally {
        reader.close()
      }
      failure = { reason: `${attempts.endpoint}: ${reader.ending}`, problem: {}, isUncertain: false }
    }
    const hasLasted = now() - opened >= SHORTEST_MS
    if (signal?.aborted) return
    if (!isFailure(outcome)) {
      attempts.noteAccepted()
      yield* convert('closed')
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
