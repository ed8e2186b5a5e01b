// The time of the chat route for a word that no message has, for tools/bench-compare search.
//
//   chat-search.js URLS ROUNDS MESSAGES
import { readFileSync } from 'node:fs'

import { HoldfastChats, chatHandler } from '../dist/esm/ai/index.js'
import { Holdfast } from '../dist/esm/node.js'
import { cpuTime, now } from './clock.js'

const MESSAGES_PER_CHAT = 10
const TEXT = `Café ${readFileSync(new URL('../LICENSE', import.meta.url), 'utf8')
  .replace(/\s+/g, ' ')
  .slice(0, 995)}`

const [urls, rounds, most] = process.argv.slice(2)
const hf = new Holdfast({ endpoints: urls.split(',') })

function medianAndRange(values) {
  const sorted = values.map(Math.round).sort((a, b) => a - b)
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`
}

console.log('\n| messages of 1000 characters | time, ms | CPU time of the route, ms |\n| --- | --- | --- |')
for (const count of [most / 10, Number(most)]) {
  const owners = { agent_id: 'bench', user_id: `user${count}` }
  const events = Array.from({ length: MESSAGES_PER_CHAT }, (_, i) => ({
    type: 'message',
    data: { id: `${i}`, role: 'user', parts: [{ type: 'text', text: TEXT }] },
  }))
  for (let i = 0; i < count; i += MESSAGES_PER_CHAT) await hf.sessions.append(hf.newId(), events, { create: owners })
  const handler = chatHandler(hf, { agent_id: owners.agent_id, user: () => owners.user_id })
  const chats = new HoldfastChats({ api: 'http://app/', fetch: (url, init) => handler(new Request(url, init)) })
  const [times, cpuTimes] = [[], []]
  for (let round = 0; round <= rounds; round++) {
    const [start, before] = [now(), cpuTime()]
    for await (const hit of chats.search('zebra')) throw new Error(`${hit.id} has the word`)
    times.push(now() - start)
    cpuTimes.push((cpuTime() - before) / 1000)
  }
  console.log(`| ${count} | ${medianAndRange(times.slice(1))} | ${medianAndRange(cpuTimes.slice(1))} |`) // The first round warms up.
}
