// SHA-256 (FIPS 180-4). crypto.subtle is asynchronous, and missing on pages that are not served over HTTPS.

const primes: number[] = []
for (let n = 2; primes.length < 64; n++) {
  if (primes.every((prime) => n % prime !== 0)) primes.push(n)
}
const fraction = (root: number): number => ((root - Math.floor(root)) * 2 ** 32) | 0
const FIRST_STATE = primes.slice(0, 8).map((prime) => fraction(Math.sqrt(prime)))
const ROUNDS = primes.map((prime) => fraction(Math.cbrt(prime)))

type State = [number, number, number, number, number, number, number, number]

const rotate = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits))

function compress(state: State, message: DataView, offset: number, words: Int32Array): State {
  const word = (i: number): number => words[i] as number
  let [a, b, c, d, e, f, g, h] = state
  for (let i = 0; i < 64; i++) {
    if (i < 16) {
      words[i] = message.getInt32(offset + 4 * i)
    } else {
      const early = word(i - 15)
      const late = word(i - 2)
      words[i] =
        word(i - 16) +
        (rotate(early, 7) ^ rotate(early, 18) ^ (early >>> 3)) +
        word(i - 7) +
        (rotate(late, 17) ^ rotate(late, 19) ^ (late >>> 10))
    }
    const t1 =
      h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + (ROUNDS[i] as number) + word(i)
    const t2 = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))
    h = g
    g = f
    f = e
    e = (d + t1) | 0
    d = c
    c = b
    b = a
    a = (t1 + t2) | 0
  }
  return [a, b, c, d, e, f, g, h].map((value, i) => (value + (state[i] as number)) | 0) as State
}

export function sha256(bytes: Uint8Array): Uint8Array {
  const padded = new Uint8Array(Math.ceil((bytes.length + 9) / 64) * 64)
  const message = new DataView(padded.buffer)
  padded.set(bytes)
  padded[bytes.length] = 0x80
  message.setUint32(padded.length - 8, bytes.length / 2 ** 29)
  message.setUint32(padded.length - 4, bytes.length * 8)

  const words = new Int32Array(64)
  let state = FIRST_STATE as State
  for (let offset = 0; offset < padded.length; offset += 64) state = compress(state, message, offset, words)

  const digest = new DataView(new ArrayBuffer(32))
  state.forEach((value, i) => digest.setInt32(4 * i, value))
  return new Uint8Array(digest.buffer)
}
