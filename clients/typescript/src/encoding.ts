// Bytes and text, without Node's Buffer.

const CHUNK_BYTES = 3 * 4096 // A multiple of 3, so that base64 needs no padding in between.

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text)

export const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')

/** Unlike instanceof, this also works for the arrays of another realm, as in Jest. */
export const isBytes = (value: unknown): value is Uint8Array =>
  Object.prototype.toString.call(value) === '[object Uint8Array]'

export function concat(pieces: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(pieces.reduce((size, piece) => size + piece.length, 0))
  let offset = 0
  for (const piece of pieces) {
    whole.set(piece, offset)
    offset += piece.length
  }
  return whole
}

export function toBase64(bytes: Uint8Array): string {
  let text = ''
  for (let i = 0; i < bytes.length; i += CHUNK_BYTES) {
    text += btoa(String.fromCharCode.apply(null, bytes.subarray(i, i + CHUNK_BYTES) as unknown as number[]))
  }
  return text
}

// Node 18's own atob() takes seconds for a large item.
const DIGITS = new Uint8Array(128)
for (const [value, digit] of [...'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'].entries()) {
  DIGITS[digit.charCodeAt(0)] = value
}

export function fromBase64(text: string): Uint8Array {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0
  const bytes = new Uint8Array(Math.floor(((text.length - padding) * 3) / 4))
  const digit = (i: number): number => DIGITS[text.charCodeAt(i)] ?? 0
  for (let i = 0, at = 0; i < text.length; i += 4, at += 3) {
    const group = (digit(i) << 18) | (digit(i + 1) << 12) | (digit(i + 2) << 6) | digit(i + 3)
    bytes[at] = group >> 16
    bytes[at + 1] = group >> 8 // A typed array ignores writes past its end.
    bytes[at + 2] = group
  }
  return bytes
}

/** Replaces the member `NAME_base64` of a response with bytes in `NAME`. */
export function decodeMember<Row>(row: object, name: string): Row {
  const { [`${name}_base64`]: encoded, ...rest } = row as Record<string, unknown>
  return (typeof encoded === 'string' ? { ...rest, [name]: fromBase64(encoded) } : row) as Row
}
