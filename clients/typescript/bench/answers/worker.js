// Answers until its standard input ends. Then it prints how many connections it has opened, how many requests failed, and
// when it started the handler of each session.
//
// usage: node worker.js holdfast|redis ADDRESS CONCURRENCY
import { subscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'

import { now } from '../clock.js'

const [system, address, concurrency] = process.argv.slice(2)
const { work } = await import(`./${system}.js`)
const counts = { connections: 0, failures: 0, started_at: {} }

subscribe('net.client.socket', () => counts.connections++)
const onStart = (session) => (counts.started_at[session] = now())
work(address, Number(concurrency), onStart, (error) => {
  if (counts.failures++ === 0) console.error(`worker: ${error.message}`)
})
await once(process.stdin.resume(), 'end')
process.stdout.write(JSON.stringify(counts), () => process.exit())
