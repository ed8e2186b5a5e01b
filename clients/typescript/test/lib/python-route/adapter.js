// holdfast-client/ai with a chatHandler() and a ServerChat that forward each call to the Python client.
import { ChatRefused, chatHandler as checkArguments } from 'holdfast-client/ai'

import { optionsOfClients } from '../cluster.js'
import { serve } from '../ai-chat.js'
import { startUvicorn } from '../uvicorn.js'

export * from 'holdfast-client/ai'

const server = await startUvicorn('server:app', { cwd: new URL('.', import.meta.url) })

/** The options of the clients whose `fetch` a test has replaced. Python sends an index as its token. */
const watched = []
const proxy = await serve(async (request) => {
  const { endpoints, fetch } = watched[request.headers.get('authorization').split(' ')[1]]
  const headers = [...request.headers].filter(([name]) => !['authorization', 'host', 'content-length'].includes(name))
  const body = (await request.text()) || undefined
  return fetch(request.url.replace('http://app', endpoints[0]), { method: request.method, headers, body })
})

/** The functions `onSend`, each bound to its request. Python sends an index in the query. */
const callbacks = []
const caller = await serve(async (request) => {
  const effects = []
  const groupOf = (group) => new Proxy({}, { get: (_, method) => (...words) => effects.push([group, method, words]) })
  const recorder = new Proxy({}, { get: (_, group) => groupOf(group) })
  const onSend = callbacks[new URL(request.url).searchParams.get('index')]
  try {
    return Response.json({ context: await onSend({ ...(await request.json()), effects: recorder }), effects })
  } catch (error) {
    if (!(error instanceof ChatRefused)) throw error
    return Response.json({ refusal: [error.status, error.message] })
  }
})
for (const each of [proxy, caller]) each.on('connection', (socket) => socket.unref()) // Python keeps them open.

/** The arguments for a Python client that does what this one would. */
function clientLike(hf) {
  const options = optionsOfClients.get(hf)
  const { endpoints, namespace, ca, token } = options
  if (!options.fetch) return { endpoints, namespace, ca, token }
  return { endpoints: new URL(proxy.api).origin, namespace, token: `${watched.push(options) - 1}` }
}

export function chatHandler(hf, options) {
  checkArguments(hf, options)
  const client = clientLike(hf)
  return async (request) => {
    const { search, searchParams } = new URL(request.url)
    const user_id = (await options.user(request)) ?? null
    const context = { request, user_id, chat_id: searchParams.get('chat') }
    const valueOf = (option) => (typeof option === 'function' ? option(context) : option)
    const onSend = (send) => options.onSend({ ...send, body: send.body ?? undefined, request })
    const settings = {
      client,
      user_id,
      agent_id: options.agent_id,
      session: await valueOf(options.session),
      task: await valueOf(options.task),
      initial_messages: await valueOf(options.initialMessages),
      max_body_bytes: options.max_body_bytes,
      on_send: options.onSend && `${caller.api}?index=${callbacks.push(onSend) - 1}`,
    }
    const headers = {
      settings: encodeURIComponent(JSON.stringify(settings)),
      'content-type': request.headers.get('content-type') ?? '',
    }
    return fetch(server.url + search, { method: request.method, headers, body: request.body, duplex: 'half' })
  }
}

export class ServerChat {
  constructor(hf, options) {
    const headers = { settings: encodeURIComponent(JSON.stringify({ client: clientLike(hf), ...options })) }
    for (const method of ['messages', 'append', 'stop', 'delete']) {
      this[method] = async (...words) => {
        const response = await fetch(`${server.url}/${method}`, { method: 'PUT', headers, body: JSON.stringify(words) })
        const { result, refusal } = await response.json()
        if (refusal) throw new ChatRefused(...refusal)
        return result ?? undefined
      }
    }
  }
}
