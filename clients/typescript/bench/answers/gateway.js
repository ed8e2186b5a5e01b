// Turns Redis streams into server-sent events in Holdfast's format, so that both systems have the same followers.
//
// usage: node gateway.js REDIS_URL PORT
import { createServer } from 'node:http'

import Redis from 'ioredis'

// So many streams share a connection and an XREAD.
const GROUP_SIZE = 250
// A new follower is included in the next XREAD, after this time at most.
const BLOCK_MS = 100

const [address, port] = process.argv.slice(2)
let newest = new Map()

async function relay(group) {
  const redis = new Redis(address)
  while (group.size > 0) {
    const positions = Array.from(group.values(), ({ position }) => position)
    const streams = await redis.xread('BLOCK', BLOCK_MS, 'STREAMS', ...group.keys(), ...positions)
    for (const [session, entries] of streams ?? []) {
      const follower = group.get(session)
      if (follower === undefined) continue
      follower.position = entries.at(-1)[0]
      follower.response.write(entries.map(([, [event, data]]) => `event: ${event}\ndata: ${data}\n\n`).join(''))
    }
  }
  redis.disconnect()
}

createServer((request, response) => {
  const session = /\/sessions\/([^/]+)/.exec(request.url)?.[1]
  if (session === undefined) return response.end()
  if (newest.size === 0 || newest.size === GROUP_SIZE) newest = new Map()
  const group = newest.set(session, { response, position: '0' })
  response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
  response.on('close', () => group.delete(session))
  if (group.size === 1) relay(group)
}).listen(Number(port), '127.0.0.1')
