// Answers until its standard input ends. Then it prints how many connections it has opened, and how many requests failed.
//
// usage: node worker.js holdfast|redis ADDRESS CONCURRENCY
import { subscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'

const [system, address, concurrency] = process.argv.slice(2)
const { work } = await import(`./${system}.js`)
const counts = { connections: 0, failures: 0 }

subscribe('net.client.socket', () => counts.connections++)
work(address, Number(concurrency), (error) => {
  if (counts.failures++ === 0) console.error(`worker: ${error.message}`)
})
await once(process.stdin.resume(), 'end')
console.log(JSON.stringify(counts))
process.exit()
