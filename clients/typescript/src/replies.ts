// Whether a 2xx response is a node's answer to this request. A balancer can send one by itself, and a proxy can change the request.
import type { HttpRequest, HttpResponse } from './transport.js'

// Each JSON response below /v1/namespaces has one of these members. Python has the same list.
const MEMBERS = 'revision items results tasks epoch last_seq seq parts more deleted next_batch'.split(' ')
const ITEM = /^\/v1\/namespaces\/[^/]+\/items\/(.+)/
const CREATABLE = /^\/v1\/namespaces\/[^/]+\/(items|sessions|schedules)\//
const WITHOUT_BODY = /^(DELETE |POST .*\/(touch|release)$|POST \/v1\/namespaces\/[^/]+\/items\/)/

/** Browsers and proxies may hide the `Holdfast-*` headers, so the body can decide too. `decoded` is called only then. */
export function isFromNode(method: string, path: string, response: HttpResponse, decoded: () => unknown): boolean {
  // A web server in the wrong place answers every path with its start page.
  if (response.header('content-type')?.startsWith('text/html')) return !path.startsWith('/v1/')
  if (response.header('holdfast-revision') || method === 'HEAD' || !path.startsWith('/v1/namespaces/')) return true
  if (method === 'GET' && ITEM.test(path) && /^(W\/)?"\d+(-\w+)?"$/.test(response.header('etag') ?? '')) return true
  const body = decoded()
  if (response.isMock && body !== undefined)
    return !response.header('content-type')?.startsWith('text/') || isJson(body)
  if (body === undefined) return (response.isMock || response.status === 204) && WITHOUT_BODY.test(`${method} ${path}`)
  if (method === 'GET' && path.endsWith('/export')) return !response.header('content-type')?.startsWith('text/')
  return !(method === 'GET' && ITEM.test(path)) && MEMBERS.some((member) => member in Object(body))
}

/** Whether a response looks like an item's value, from which a gateway has removed the headers. */
export const mayBeValue = ({ header }: HttpResponse, body: Uint8Array): boolean =>
  !header('holdfast-revision') && (header('content-type')?.startsWith('application/') ?? body.length === 0)

/** `new Response(text)` has the type `text/plain`, also if the text is JSON. */
const isJson = (text: unknown): boolean => /^\s*[[{"\d]/.test(text as string)

/** What a proxy has changed in a request that the node has executed; undefined if nothing shows. */
export function changeIn(
  request: HttpRequest,
  path: string,
  response: HttpResponse,
  body: unknown,
): string | undefined {
  if (response.isMock || request.method === 'GET') return undefined
  if (
    request.method === 'PUT' &&
    request.headers['if-none-match'] === '*' &&
    response.status === 200 &&
    CREATABLE.test(path)
  )
    return 'the write has replaced what existed, because a proxy has removed its header If-None-Match'
  const [, asked] = ITEM.exec(path) ?? []
  const { key } = Object(body) as { key?: unknown }
  return asked !== undefined && typeof key === 'string' && key !== decodeURIComponent(asked)
    ? `the node has written the key ${JSON.stringify(key)}, because a proxy has changed the path`
    : undefined
}
