// The grammar of text/event-stream.

export interface RawFrame {
  id: string | undefined
  event: string
  data: string
}

/** Takes the bytes of one response in any pieces. A frame counts only when its empty line has come. */
export class FrameParser {
  readonly #decoder = new TextDecoder()
  #line = ''
  #endedWithReturn = false
  #id: string | undefined
  #event = ''
  #data: string[] = []

  push(bytes: Uint8Array): RawFrame[] {
    const text = this.#decoder.decode(bytes, { stream: true })
    if (text === '') return []
    const rest = this.#endedWithReturn && text[0] === '\n' ? text.slice(1) : text
    // Not split() with a pattern: V8 has a slow path for that, which executes the pattern at every character.
    const lines = rest.replace(/\r\n?/g, '\n').split('\n')
    this.#endedWithReturn = text.endsWith('\r')
    lines[0] = this.#line + lines[0]
    this.#line = lines.pop() as string
    return lines.flatMap((line) => this.#take(line) ?? [])
  }

  #take(line: string): RawFrame | undefined {
    if (line === '') {
      const frame = { id: this.#id, event: this.#event || 'message', data: this.#data.join('\n') }
      this.#id = undefined
      this.#event = ''
      this.#data = []
      return frame.data === '' ? undefined : frame
    }
    const colon = line.indexOf(':')
    const name = colon < 0 ? line : line.slice(0, colon)
    const value = colon < 0 ? '' : line.slice(colon + (line[colon + 1] === ' ' ? 2 : 1))
    if (name === 'data') this.#data.push(value)
    else if (name === 'event') this.#event = value
    else if (name === 'id') this.#id = value
    return undefined
  }
}
