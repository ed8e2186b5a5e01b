// The grammar of text/event-stream.
import { SHORTEST_HEARTBEAT_MS } from './silence.js'

export interface RawFrame {
  id: string | undefined
  event: string
  data: string
}

let wholeDecoder: InstanceType<typeof TextDecoder> | undefined

const isAscii = (byte: number | undefined): boolean => byte !== undefined && byte < 0x80

/** Takes the bytes of one response in any pieces. A frame counts only when its empty line has come. */
export class FrameParser {
  /** The server has announced that it sends something this often. */
  heartbeat_ms: number | undefined
  readonly #decoder = new TextDecoder()
  /** The last piece has ended with a whole character. */
  #isWhole = false
  #line = ''
  #endedWithReturn = false
  #id: string | undefined
  #event = ''
  #data: string | undefined

  push(bytes: Uint8Array): RawFrame[] {
    const text = this.#decode(bytes)
    if (text === '') return []
    let rest = this.#endedWithReturn && text[0] === '\n' ? text.slice(1) : text
    if (rest.includes('\r')) rest = rest.replace(/\r\n?/g, '\n')
    this.#endedWithReturn = text.endsWith('\r')
    const frames: RawFrame[] = []
    let start = 0
    for (let end; (end = rest.indexOf('\n', start)) >= 0; start = end + 1) {
      const frame = this.#take(this.#line + rest.slice(start, end))
      this.#line = ''
      if (frame !== undefined) frames.push(frame)
    }
    this.#line += rest.slice(start)
    return frames
  }

  /** Most pieces consist of whole characters, and decoding without a state is much faster. */
  #decode(bytes: Uint8Array): string {
    const wasWhole = this.#isWhole
    this.#isWhole = isAscii(bytes[bytes.length - 1])
    if (wasWhole && this.#isWhole && isAscii(bytes[0])) return (wholeDecoder ??= new TextDecoder()).decode(bytes)
    return this.#decoder.decode(bytes, { stream: true })
  }

  #take(line: string): RawFrame | undefined {
    if (line === '') {
      const frame = { id: this.#id, event: this.#event || 'message', data: this.#data ?? '' }
      this.#id = undefined
      this.#event = ''
      this.#data = undefined
      return frame.data === '' ? undefined : frame
    }
    const colon = line.indexOf(':')
    const name = colon < 0 ? line : line.slice(0, colon)
    const value = colon < 0 ? '' : line.slice(colon + (line[colon + 1] === ' ' ? 2 : 1))
    if (name === 'data') this.#data = this.#data === undefined ? value : `${this.#data}\n${value}`
    else if (name === 'event') this.#event = value
    else if (name === 'id') this.#id = value
    else if (name === '') this.#takeComment(line)
    return undefined
  }

  #takeComment(line: string): void {
    const interval_ms = Number(/^:heartbeat (\d{1,5})$/.exec(line)?.[1])
    if (interval_ms >= SHORTEST_HEARTBEAT_MS) this.heartbeat_ms = interval_ms
  }
}
