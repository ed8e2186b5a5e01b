// A test keeps this equal to the version in package.json.
const VERSION = '0.1.0'

/** Browsers keep their own: some drop the header, and others need a preflight request for it. */
export function userAgentHeader(): Record<string, string> {
  const { navigator } = globalThis as { navigator?: { userAgent?: string } }
  const isBrowser = 'document' in globalThis || navigator?.userAgent?.startsWith('Mozilla/')
  return isBrowser ? {} : { 'user-agent': `holdfast-client-js/${VERSION}` }
}
