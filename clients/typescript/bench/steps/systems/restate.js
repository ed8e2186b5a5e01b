// Restate calls the service over bidirectional HTTP/2, so a handler is not replayed between its steps.
import { once } from 'node:events'
import { createServer } from 'node:http2'

import { createEndpointHandler, service } from '@restatedev/restate-sdk'

// The SDK requires this function, which Node.js has from version 22.
Promise.withResolvers ??= () => {
  const resolvers = {}
  const promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }))
  return { promise, ...resolvers }
}

async function post(url, body) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${await response.text()}`)
  return response.json()
}

export async function start([admin, ingress], _concurrency, handle) {
  const run = (context) => handle((name, work) => context.run(name, work))
  const server = createServer(createEndpointHandler({ services: [service({ name: 'bench', handlers: { run } })] }))
  server.on('connection', (socket) => socket.unref()) // The nodes keep idle connections open.
  await once(server.listen(0, '127.0.0.1'), 'listening')
  await post(`${admin}/deployments`, { uri: `http://127.0.0.1:${server.address().port}` })
  return { runTask: () => post(`${ingress}/bench/run`, {}), close: () => server.close() }
}
