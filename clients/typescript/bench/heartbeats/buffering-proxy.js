// For "tools/bench-compare heartbeats": counts the reconnections of followers behind a proxy that forwards only full blocks.
//
// usage: node buffering-proxy.js ENDPOINT SECONDS
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, get } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from '../../dist/esm/node.js'

const BLOCK_BYTES = 4096
const FOLLOWERS = 10
const TOKENS_PER_SECOND = [50, 10, 2, 0]

const [endpoint, seconds] = process.argv.slice(2)
const hf = new Holdfast({ endpoints: endpoint })

const proxy = createServer(({ url, headers }, res) => {
  const request = get(endpoint + url, { headers }, (response) => {
    let held = Buffer.alloc(0)
    res.writeHead(response.statusCode, response.headers).flushHeaders()
    response.on('data', (bytes) => {
      for (held = Buffer.concat([held, bytes]); held.length >= BLOCK_BYTES; held = held.subarray(BLOCK_BYTES))
        res.write(held.subarray(0, BLOCK_BYTES))
    })
    response.on('end', () => res.end(held))
  })
  request.on('error', (error) => res.destroy(error))
  res.on('close', () => request.destroy())
})
await once(proxy.listen(0, '127.0.0.1'), 'listening')

async function countReconnections(id, options) {
  const follower = new Holdfast({ endpoints: `127.0.0.1:${proxy.address().port}` })
  const ending = new AbortController()
  sleep(1000 * seconds).then(() => ending.abort())
  let connections = 0
  for await (const { type } of follower.sessions.follow(id, { ...options, signal: ending.signal }))
    if (type === 'open') connections++
  assert.ok(connections > 0)
  return connections - 1
}

async function measure(rate) {
  const { id } = await hf.sessions.create({})
  const draft = hf.sessions.draft(id)
  // The worst case: each connection fills a block at once, so its reader learns that it can expect heartbeats.
  draft.add('x'.repeat(BLOCK_BYTES))
  if (rate > 0) setInterval(() => draft.add(' word'), 1000 / rate)
  const most = async (options) =>
    Math.max(...(await Promise.all(Array.from({ length: FOLLOWERS }, () => countReconnections(id, options)))))
  const counts = await Promise.all([{ heartbeat_ms: 1000 }, {}].map(most))
  return `| ${rate} tokens per second | ${counts.join(' | ')} |`
}

const rows = await Promise.all(TOKENS_PER_SECOND.map(measure))
console.log(`\n| reconnections in ${seconds} s, the most of ${FOLLOWERS} followers | with heartbeats | without |`)
console.log(['| --- | --- | --- |', ...rows].join('\n'))
process.exit()
