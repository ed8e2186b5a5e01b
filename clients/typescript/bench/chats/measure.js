// One round of "tools/bench-compare chats": pages ask a route, and follow their answers through it. The questions arrive
// evenly during SECONDS, and each answer lasts as long, so that in the end COUNT answers stream at once. Then pages ask the
// same of a server that has only the framework.
// Prints one line with the figures that tools/compare/modes/chats.sh names. Fails if a page gets a wrong text.
//
// usage: HOLDFAST_ENDPOINTS=URLS node measure.js NODE_PIDS ROUTE_PORT SERVER_PORT COUNT SECONDS COMMAND...
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'

import { DefaultChatTransport } from 'ai'

import { Route } from '../../dist/esm/ai/route.js'
import { Holdfast } from '../../dist/esm/node.js'
import { now, until } from '../clock.js'
import { anonymousMib, cpuMs, quantile, sum } from '../processes.js'

const TOKENS = 400
const ANSWER = Array.from({ length: TOKENS }, (_, i) => ` ${i}`).join('')
const WARM_UP_ANSWERS = 10
const PATIENCE_MS = 120_000
const [nodePids, routePort, serverPort, count, seconds, program, ...words] = process.argv.slice(2)
const [routeApi, serverApi] = [routePort, serverPort].map((port) => `http://127.0.0.1:${port}/api/chat`)
const hf = new Holdfast()

function start(...more) {
  const env = { ...process.env, CONCURRENCY: 2 * Math.max(count, WARM_UP_ANSWERS) }
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', program, ...words, ...more], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  return child.on('exit', (status) => assert.fail(`the ${more[0]} has exited with ${status}`))
}

/** Makes the requests of the page's transport. Returns the time of the first token. */
async function askRoute(sending) {
  const route = new Route({ api: routeApi }, hf.newId())
  const { entries, last_seq } = await route.send(sending, { from_seq: 0 }, [])
  let first_at
  let connections = 0
  for await (const frame of route.follow(last_seq, new AbortController().signal)) {
    if (frame.type === 'draft' && frame.parts.some(({ type }) => type === 'text-delta')) first_at ??= now()
    const mayHaveEnded = frame.type === 'open' ? ++connections > 1 : /succeeded|failed/.test(frame.task?.status)
    const state = mayHaveEnded && (await route.load(entries))
    if (state?.task_id !== null) continue
    assert.equal(state.failure, undefined)
    assert.equal(state.entries[1].message.parts.find(({ type }) => type === 'text').text, ANSWER)
    return first_at ?? now()
  }
}

/** Asks with the AI SDK's own transport. Returns the time of the first token. */
async function askServer(sending) {
  const transport = new DefaultChatTransport({ api: serverApi })
  let first_at
  let text = ''
  for await (const chunk of await transport.sendMessages({ ...sending, chatId: hf.newId() })) {
    if (chunk.type !== 'text-delta') continue
    first_at ??= now()
    text += chunk.delta
  }
  assert.equal(text, ANSWER)
  return first_at
}

/** Returns each question's time to the first token. It counts from when the question was due. */
function askAll(ask, total, duration_ms) {
  const began = now()
  const parts = [{ type: 'text', text: `${TOKENS} ${duration_ms / TOKENS}` }]
  async function askAfter(delay_ms) {
    await sleep(delay_ms)
    const first_at = await ask({ trigger: 'submit-message', messages: [{ id: hf.newId(), role: 'user', parts }] })
    return first_at - began - delay_ms
  }
  return Promise.all(Array.from({ length: total }, (_, i) => askAfter((i * duration_ms) / total)))
}

/** The first tokens are those of the later half of the questions. CPU time and memory are given for each list of pids. */
async function measure(ask, ...processes) {
  const sample = (read) => processes.map((pids) => sum(pids.map(read)))
  await askAll(ask, WARM_UP_ANSWERS, 1000)
  const before = sample(cpuMs)
  const waits = (await askAll(ask, Number(count), 1000 * seconds)).slice(Math.floor(count / 2))
  const cpu = sample(cpuMs).map((ms, i) => (ms - before[i]) / count)
  return { first: [quantile(waits, 0.5), Math.max(...waits)], cpu, memory: sample(anonymousMib) }
}

setTimeout(() => assert.fail('the answers did not arrive'), 4000 * seconds + PATIENCE_MS)
const [route, worker, server] = [start('route', routePort), start('worker'), start('server', serverPort)]
for (const api of [routeApi, serverApi]) await until(() => fetch(api).catch(() => false))
const ours = await measure(askRoute, nodePids.split(','), [route.pid], [worker.pid])
const theirs = await measure(askServer, [server.pid])
const figures = [ours.first, ours.cpu, sum(ours.cpu), ours.memory.slice(1), theirs.first, theirs.cpu, theirs.memory]
console.log(...figures.flat().map((figure) => figure.toFixed(1)))
process.exit()
