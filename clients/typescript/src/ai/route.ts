// The page's requests to the route that chatHandler() serves.
import type { UIMessageChunk } from 'ai'

import { ChatRequestFailed, Route as CommonRoute, isFinal } from '../chat/route.js'
import { concat, utf8 } from '../encoding.js'
import type { SessionFrame } from '../follow.js'
import { FrameParser } from '../frames.js'
import { SILENCE_MS } from '../silence.js'
import { Backoff, onAbort, sleep } from '../time.js'
import { fromDelta, type ChatDelta } from './delta.js'
import type { ChatState, Entry, TaskState } from './log.js'
import type { Position, Sending } from './plan.js'

// fetch() hides an upload's progress, so a message gets the time that a slow link needs.
const UPLOAD_BYTES_PER_MS = 5

export type Frame = SessionFrame<unknown, UIMessageChunk>

export class Route extends CommonRoute {
  /** Downloads only what `seen` lacks. */
  async load(seen: Entry[]): Promise<ChatState> {
    const delta = await this.repeat<ChatDelta>('GET', { from_seq: seen.at(-1)?.seq ?? 0 })
    return fromDelta(delta, seen) ?? this.repeat('GET', { from_seq: 0 })
  }

  task(task: string): Promise<TaskState | null> {
    return this.repeat('GET', { task })
  }

  /** It is not repeated: a second request would stop the answer to the first. */
  async send(sending: Sending, position: Position, seen: Entry[]): Promise<ChatState> {
    const delta = (await this.#post(position, JSON.stringify(sending))) as ChatDelta
    // After a restore, the response may not fit what the page has seen.
    return fromDelta(delta, seen, sending.messages) ?? { ...delta, entries: [] }
  }

  async stop(task: string): Promise<void> {
    await this.repeat('DELETE', { task })
  }

  /** Connects again until the signal aborts. Each connection begins with the frame `open`. */
  async *follow(after_seq: number, signal: AbortSignal): AsyncGenerator<Frame, void> {
    for (const backoff = new Backoff(); !signal.aborted; await sleep(backoff.next(), signal)) {
      const connection = new AbortController()
      const stopListening = onAbort(signal, () => connection.abort())
      try {
        const request = this.request('GET', { after_seq }, { signal: connection.signal })
        const response = await this.inTime(request, this.silence.forResponse(), signal)
        if (!response.body || !response.headers.get('content-type')?.startsWith('text/event-stream')) {
          throw new ChatRequestFailed(response.status, 'the response is not a stream')
        }
        const parser = new FrameParser()
        for await (const piece of this.#read(response.body, () => this.silence.forRead(parser.heartbeat_ms), signal)) {
          for (const { data } of parser.push(piece)) yield JSON.parse(data) as Frame
        }
      } catch (error) {
        if (isFinal(error)) throw error
      } finally {
        stopListening()
        connection.abort()
      }
    }
  }

  async #post(position: Position, body: string): Promise<unknown> {
    const connection = new AbortController()
    try {
      const request = this.request('POST', position, { body, signal: connection.signal })
      // The route may wait 30 s for the previous answer to stop.
      const response = await this.inTime(request, SILENCE_MS + Math.floor(utf8(body).length / UPLOAD_BYTES_PER_MS))
      if (!response.body?.getReader) return await this.inTime(response.json(), SILENCE_MS) // As in React Native.
      const pieces: Uint8Array[] = []
      for await (const piece of this.#read(response.body, () => SILENCE_MS)) pieces.push(piece)
      return JSON.parse(new TextDecoder().decode(concat(pieces)))
    } catch (error) {
      connection.abort(error)
      throw error
    }
  }

  /** The pieces of a body. Throws after a silence, and when the signal aborts. */
  async *#read(
    body: ReadableStream<Uint8Array>,
    limit: () => number,
    signal?: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const reader = body.getReader()
    try {
      for (let result; !(result = await this.inTime(reader.read(), limit(), signal)).done;) yield result.value
    } finally {
      // An application's fetch() may ignore the signal. Cancelling fails only if the stream has already failed.
      reader.cancel().catch(() => undefined)
    }
  }
}
