// holdfast-client/ai with a chatHandler() that forwards each request to the Python client's route.
import { chatHandler as checkArguments } from 'holdfast-client/ai'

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
proxy.on('connection', (socket) => socket.unref()) // Python keeps its connections open.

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
    const settings = {
      client,
      user_id,
      agent_id: options.agent_id,
      session: await valueOf(options.session),
      task: await valueOf(options.task),
      initial_messages: await valueOf(options.initialMessages),
      max_body_bytes: options.max_body_bytes,
    }
    const headers = {
      settings: encodeURIComponent(JSON.stringify(settings)),
      'content-type': request.headers.get('content-type') ?? '',
    }
    return fetch(server.url + search, { method: request.method, headers, body: request.body, duplex: 'half' })
  }
}
