// One round of "tools/bench-compare chats": pages ask a route, and follow their answers through it. The questions arrive
// evenly during SECONDS, and each answer lasts as long, so that in the end COUNT answers stream at once.
// Prints one line with the figures that tools/compare/modes/chats.sh names. Fails if a page gets a wrong text.
//
// usage: HOLDFAST_ENDPOINTS=URLS node measure.js NODE_PIDS PORT COUNT SECONDS COMMAND...
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

import { Route } from '../../dist/esm/ai/route.js'
import { Holdfast } from '../../dist/esm/node.js'
import { now, until } from '../clock.js'
import { anonymousMib, cpuMs, quantile, sum } from '../processes.js'

const TOKENS = 20
const ANSWER = Array.from({ length: TOKENS }, (_, i) => ` ${i}`).join('')
const PATIENCE_MS = 120_000
const [nodePids, port, count, seconds, program, ...words] = process.argv.slice(2)
const api = `http://127.0.0.1:${port}/api/chat`
const hf = new Holdfast()

function start(...more) {
  const env = { ...process.env, CONCURRENCY: count }
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', program, ...words, ...more], {
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  return child.on('exit', (status) => assert.equal(status, 0, `the ${more[0]} has failed`))
}

/** Makes the requests of the page's transport. Returns the time of the first token. */
async function chat(duration_ms) {
  const route = new Route({ api }, hf.newId())
  const parts = [{ type: 'text', text: `${TOKENS} ${duration_ms / TOKENS}` }]
  const sending = { trigger: 'submit-message', messages: [{ id: hf.newId(), role: 'user', parts }] }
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

/** Returns each question's time to the first token. It counts from when the question was due. */
function askAll(total, duration_ms) {
  const began = now()
  const ask = async (delay_ms) => (await sleep(delay_ms).then(() => chat(duration_ms))) - began - delay_ms
  return Promise.all(Array.from({ length: total }, (_, i) => ask((i * duration_ms) / total)))
}

setTimeout(() => assert.fail('the answers did not arrive'), 2000 * seconds + PATIENCE_MS)
const [route, worker] = [start('route', port), start('worker')]
await until(() => fetch(api).catch(() => false))
await askAll(20, 1000) // Warm-up.

const processes = [nodePids.split(','), [route.pid], [worker.pid]]
const sample = (read) => processes.map((pids) => sum(pids.map(read)))
const before = sample(cpuMs)
const waits = (await askAll(Number(count), 1000 * seconds)).slice(-Math.ceil(count / 10))
const cpu = sample(cpuMs).map((ms, i) => (ms - before[i]) / count)
const memory = sample(anonymousMib).slice(1)
worker.stdin.end()
const alone_ms = Number(await text(worker.stdout)) / 1000
const figures = [quantile(waits, 0.5), quantile(waits, 0.99), ...cpu, alone_ms, ...memory]
console.log(figures.map((figure) => figure.toFixed(1)).join(' '))
process.exit()
