// One round of "tools/bench-compare answers": starts a worker, asks COUNT questions, and follows their answers.
// Prints one line with the figures that tools/compare/modes/answers.sh names. Fails if a follower sees a wrong text.
//
// usage: ARRIVAL_MS=N [HEARTBEAT_MS=N] \
//        node measure.js holdfast|redis ADDRESS STREAM_URLS SERVER_PIDS COUNT WORKER_COMMAND...
import assert from 'node:assert/strict'
import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from '../../dist/esm/node.js'
import { now } from '../clock.js'
import { anonymousMib, cpuMs, quantile, sum } from '../processes.js'
import { TOKEN_MS } from './model.js'

const TOKENS = 400
// The questions arrive in groups, evenly during this time.
const ARRIVAL_MS = Number(process.env.ARRIVAL_MS)
const FOLLOW = process.env.HEARTBEAT_MS ? { heartbeat_ms: Number(process.env.HEARTBEAT_MS) } : {}
const GROUP_SIZE = 25
const PATIENCE_MS = 300_000

const [system, address, streamUrls, serverPids, count, program, ...programArguments] = process.argv.slice(2)
let failures = 0
let reconnections = 0

function onError(error) {
  if (failures++ === 0) console.error(`follower: ${error.message}`)
}

const application = (await import(`./${system}.js`)).connect(address, onError)
const browsers = streamUrls.split(',').map((endpoints) => new Holdfast({ endpoints, onError }))
const worker = spawn(program, [...programArguments, address, count], { stdio: ['pipe', 'pipe', 'inherit'] })
const asker = fork(new URL('asker.js', import.meta.url), [system, address])
const processes = [serverPids.split(','), [worker.pid], [process.pid, asker.pid]]

/** For the servers, the worker, and the followers with the asker. */
const sample = (read) => processes.map((pids) => sum(pids.map(read)))

/** Creates sessions, and connects a follower to each. Returns them in groups. */
async function openChats(total) {
  const groups = []
  for (let first = 0; first < total; first += GROUP_SIZE) {
    const ids = Array.from({ length: Math.min(GROUP_SIZE, total - first) }, () => browsers[0].newId())
    await application.create(ids)
    const streams = ids.map((id, i) => browsers[(first + i) % browsers.length].sessions.follow(id, FOLLOW))
    await Promise.all(streams.map((stream) => stream.next()))
    groups.push({ ids, streams })
  }
  await sleep(300)
  return groups
}

/** Adds the age of each frame's oldest token to `lags`. */
async function follow(stream, tokens, lags) {
  let first_token
  let frames = 0
  let first_at
  for await (const frame of stream) {
    if (frame.type === 'open') {
      reconnections++ // openChats() has read the first.
    } else if (frame.type === 'draft' && frame.parts.length > 0) {
      const time = now()
      first_at ??= time
      frames++
      lags.push(time - frame.parts[0])
      first_token ??= Number(frame.parts[0])
      assert.equal(frame.parts.at(-1) - first_token, TOKEN_MS * (frame.from + frame.parts.length - 1))
    } else if (frame.type === 'event' && frame.event.type === 'answer') {
      assert(frame.event.data.startsWith(` ${first_token ?? ''}`), 'the draft differs from the answer')
      assert.equal(frame.event.data.split(' ').length - 1, tokens)
      first_at ??= now()
      const produced_at = Number.parseInt(frame.event.data)
      return { frames, produced_at, first_at, whole_at: now() }
    }
  }
}

async function askAll(groups, tokens) {
  const lags = []
  const following = groups.map(({ streams }) => Promise.all(streams.map((stream) => follow(stream, tokens, lags))))
  asker.send({ groups: groups.map(({ ids }) => ids), tokens, arrival_ms: ARRIVAL_MS })
  const [[{ due, failures }], ...followed] = await Promise.all([once(asker, 'message'), ...following])
  const answers = followed.flatMap((group, i) =>
    group.map((answer, k) => {
      const times = { asked_at: due[i], first_ms: answer.first_at - due[i], whole_ms: answer.whole_at - due[i] }
      return { ...answer, ...times, session: groups[i].ids[k] }
    }),
  )
  return { answers, lags, askerFailures: failures }
}

worker.on('exit', (status) => assert.equal(status, 0, 'the worker has failed'))
asker.on('exit', () => assert.fail('the asker has failed'))
setTimeout(() => assert.fail('the answers did not arrive'), PATIENCE_MS)
await once(asker, 'message')
await askAll(await openChats(Math.min(count, 200)), 50) // Warm-up.

const groups = await openChats(Number(count))
const cpuBefore = sample(cpuMs)
let memory = sample(anonymousMib)
const sampler = setInterval(() => (memory = sample(anonymousMib).map((mib, i) => Math.max(mib, memory[i]))), 250)
const { answers, lags, askerFailures } = await askAll(groups, TOKENS)
const cpu = sample(cpuMs).map((ms, i) => (ms - cpuBefore[i]) / count)
clearInterval(sampler)
worker.stdin.end()
const counts = await json(worker.stdout)

const column = (name) => answers.map((answer) => answer[name])
const meanOf = (times) => sum(times) / times.length
const stages = [
  column('asked_at'),
  column('session').map((session) => counts.started_at[session]),
  column('produced_at'),
  column('first_at'),
].map(meanOf)
const figures = [
  quantile(column('frames'), 0.5),
  quantile(column('frames'), 0),
  quantile(lags, 0.5),
  quantile(lags, 0.99),
  quantile(column('first_ms'), 0.5),
  ...stages.slice(1).map((at, i) => at - stages[i]),
  quantile(column('whole_ms'), 0.5),
  counts.connections,
  counts.failures + failures + askerFailures,
  ...[...cpu, sum(cpu)].map((ms) => 1000 * ms),
  ...memory.slice(0, 2),
  reconnections,
]
console.log(figures.map(Math.round).join(' '))
process.exit()
