// Plays the same random actions against the TypeScript route with one chat worker, and against the Python route with
// another. The model must get the same prompts, and the log and the pages must have the same messages.
// ai-model.test.js lets the tabs race instead, with one worker.
//
// A seed fixes a play and its pair of workers; twelve seeds in a row have all pairs. HOLDFAST_TEST_SEED runs a
// comma-separated list, and prints the transcripts. HOLDFAST_TEST_ROUNDS=10 runs 1000.
import assert from 'node:assert/strict'
import { after, test } from 'node:test'

import * as typescript from 'holdfast-client/ai'

import { Cluster, rounds } from '../lib/cluster.js'
import * as python from '../lib/python-route/adapter.js'
import { Crew, WORKERS } from '../lib/random-chats/crew.js'
import { Play } from '../lib/random-chats/play.js'

const SEEDS_AT_ONCE = 24
/** These have each worker with each route. */
const FEW_SEEDS = [2, 4, 7, 9]
const PAIRS = WORKERS.flatMap((first) => WORKERS.filter((second) => second !== first).map((second) => [first, second]))

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client()
const crew = await Crew.start(cluster)
after(() => crew.close())

function playsOf(seed) {
  const workers = PAIRS[seed % PAIRS.length]
  return [typescript, python].map(({ chatHandler }, i) => {
    const route = chatHandler(hf, { agent_id: workers[i], user: () => 'ann', task: { backoff_ms: 1 } })
    return new Play({ hf, crew, seed, route, worker: workers[i], workers })
  })
}

/** Shows the transcripts up to the end of the first action in which they differ. */
function compare([first, second], outcomes) {
  for (const [i, { reason }] of outcomes.entries()) if (reason) [first, second][i].note(`  FAILED: ${reason.stack}`)
  const index = first.transcript.findIndex((line, i) => line !== second.transcript[i] || line.includes('FAILED'))
  const textOf = ({ transcript }) => {
    const end = transcript.findIndex((line, i) => i > index && !line.startsWith(' '))
    return transcript.slice(0, index < 0 || end < 0 ? undefined : end).join('\n')
  }
  assert.equal(textOf(first), textOf(second))
  assert(!outcomes.some(({ reason }) => reason), textOf(first))
}

test('both routes and all workers agree', async (t) => {
  const given = process.env.HOLDFAST_TEST_SEED
  const usual = rounds(0, 1) > 0 ? [...Array(rounds(0, 100)).keys()] : FEW_SEEDS
  const seeds = given ? given.split(',').map(Number) : [...usual]
  while (seeds.length > 0) {
    const batch = seeds.splice(0, SEEDS_AT_ONCE).map((seed) => ({ seed, plays: playsOf(seed) }))
    const outcomes = await crew.playAll(batch.flatMap(({ plays }) => plays.map((play) => () => play.run())))
    for (const { seed, plays } of batch) {
      await t.test(`HOLDFAST_TEST_SEED=${seed}: ${PAIRS[seed % PAIRS.length].join(' and ')}`, (t) => {
        compare(plays, outcomes.splice(0, 2))
        if (given) t.diagnostic(plays[0].transcript.join('\n'))
      })
    }
  }
})
