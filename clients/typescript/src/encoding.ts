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

// Expo has no Uint8Array.fromBase64().
export function fromBase64(text: string): Uint8Array {
  const decoded = atob(text)
  const bytes = new Uint8Array(decoded.length)
  for (let i = 0; i < decoded.length; i++) bytes[i] = decoded.charCodeAt(i)
  return bytes
}

/** Replaces the member `NAME_base64` of a response with bytes in `NAME`. */
export function decodeMember<Row>(row: object, name: string): Row {
  const { [`${name}_base64`]: encoded, ...rest } = row as Record<string, unknown>
  return (typeof encoded === 'string' ? { ...rest, [name]: fromBase64(encoded) } : row) as Row
}
