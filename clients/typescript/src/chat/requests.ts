// Reads and checks what a page sends to a route.
import * as is from '../arguments.js'
import { concat, utf8 } from '../encoding.js'
import { KnownError } from '../errors.js'
import { MAX_METADATA_BYTES, oneLine } from './titles.js'

/** Ends a request to a route with this HTTP status. The page gets the message. */
export class ChatRefused extends KnownError {
  protected static override readonly kinds = ['ChatRefused']

  constructor(
    readonly status: number,
    message: string,
    /** For programs. */
    readonly code?: string,
  ) {
    super(message)
  }
}

/** Stops reading as soon as the body exceeds the limit. */
export async function readJson(request: Request, limit_bytes: number): Promise<unknown> {
  // Another site's page cannot send this type without asking first.
  if (!request.headers.get('content-type')?.toLowerCase().startsWith('application/json')) {
    throw new ChatRefused(415, 'the body must be application/json')
  }
  const reader = request.body?.getReader()
  const pieces: Uint8Array[] = []
  for (let size_bytes = 0; reader;) {
    const { value } = await reader.read().catch(() => Promise.reject(new ChatRefused(400, 'the body is incomplete')))
    if (value === undefined) break
    size_bytes += value.length
    // The stream is not cancelled: some servers would close the connection before they send the response.
    if (size_bytes > limit_bytes) throw new ChatRefused(413, `the request exceeds the limit of ${limit_bytes} bytes`)
    pieces.push(value)
  }
  try {
    return JSON.parse(new TextDecoder().decode(concat(pieces)))
  } catch {
    throw new ChatRefused(400, 'the body is not JSON')
  }
}

export function titleIn(body: unknown): string {
  is.object({ title: is.anyText }, ['title'])(body, 'request')
  const title = oneLine((body as { title: string }).title)
  if (title === '' || utf8(title).length > MAX_METADATA_BYTES) {
    throw new ChatRefused(400, `the title must have 1 to ${MAX_METADATA_BYTES} bytes`)
  }
  return title
}

export function integerIn(query: URLSearchParams, name: string): number | undefined {
  if (!query.has(name)) return undefined
  const value = Number(query.get(name))
  is.integer()(value, name)
  return value
}
