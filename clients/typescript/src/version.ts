// tools/version writes this.
const VERSION = '0.10.0'

/** Browsers keep their own: some drop the header, and others need a preflight request for it. */
export function userAgentHeader(): Record<string, string> {
  const { navigator } = globalThis as { navigator?: { userAgent?: string } }
  const isBrowser = 'document' in globalThis || navigator?.userAgent?.startsWith('Mozilla/')
  return isBrowser ? {} : { 'user-agent': `holdfast-client-js/${VERSION}` }
}
