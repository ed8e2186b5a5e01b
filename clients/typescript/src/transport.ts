// One HTTP request, over fetch() or Node's own modules.

export interface HttpRequest {
  url: string
  method: string
  headers: Record<string, string>
  body?: string | Uint8Array
}

export interface HttpResponse {
  status: number
  header(name: string): string | undefined
  /** The whole body. Rejects if it is cut off. */
  bytes(): Promise<Uint8Array>
  /** The next piece of the body, or undefined at its end. Nothing much is read ahead. */
  read(): Promise<Uint8Array | undefined>
}

export interface Exchange {
  response: Promise<HttpResponse>
  /** False only if the request has certainly not left this machine. */
  mayBeSent(): boolean
  /** Closes the connection, unless the response was read to its end. */
  abort(): void
}

export type Transport = (request: HttpRequest) => Exchange

/** The part of fetch() that the client uses, so that Expo's and undici's fit, too. */
export type Fetch = (
  url: string,
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- each implementation has its own types for bodies
  init: { method: string; headers: Record<string, string>; body?: any; signal: any; redirect: 'manual' },
) => Promise<{
  status: number
  headers: { get(name: string): string | null }
  arrayBuffer(): Promise<ArrayBuffer>
  body?: { getReader(): { read(): Promise<{ done: boolean; value?: Uint8Array | undefined }> } } | null
}>

/** The code of a system error, also below fetch()'s TypeError. Browsers give none. */
export function codeOf(error: unknown): string | undefined {
  const { code, cause } = Object(error) as { code?: unknown; cause?: unknown }
  return typeof code === 'string' ? code : cause === undefined ? undefined : codeOf(cause)
}

export function isUntrusted(error: unknown): boolean {
  return /CERT|UNABLE_TO_VERIFY|INVALID_CA|INVALID_PURPOSE|HOSTNAME_MISMATCH/.test(codeOf(error) ?? '')
}

export function fetchTransport(fetch: Fetch): Transport {
  return ({ url, ...request }) => {
    const controller = new AbortController()
    let mayBeSent = true

    async function send(): Promise<HttpResponse> {
      const response = await fetch(url, { ...request, signal: controller.signal, redirect: 'manual' })
      let reader: ReturnType<NonNullable<typeof response.body>['getReader']> | undefined
      return {
        status: response.status,
        header: (name) => response.headers.get(name) ?? undefined,
        bytes: async () => new Uint8Array(await response.arrayBuffer()),
        async read() {
          reader ??= response.body?.getReader()
          if (reader === undefined)
            throw new Error('this fetch() cannot read streams; in Expo, pass that of expo/fetch')
          return (await reader.read()).value
        },
      }
    }

    return {
      response: send().catch((error: unknown) => {
        mayBeSent = !isUntrusted(error) && !['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN'].includes(codeOf(error) ?? '')
        throw error
      }),
      mayBeSent: () => mayBeSent,
      abort: () => controller.abort(),
    }
  }
}
