// Runs @langchain/langgraph-checkpoint-validation against the checkpointer.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { test } from 'node:test'

import { Cluster, PATIENCE_MS, rounds } from '../lib/cluster.js'
import { PACKAGE } from '../lib/project.js'

const cluster = await Cluster.start()

async function validate() {
  const [config, outputFile] = ['vitest.config.mjs', 'results.json'].map((name) => join(cluster.directory, name))
  const settings = {
    root: join(PACKAGE, 'test/lib'),
    cacheDir: join(cluster.directory, 'cache'),
    test: {
      include: ['langgraph-suite.js'],
      globals: true,
      testTimeout: PATIENCE_MS,
      hookTimeout: PATIENCE_MS,
      reporters: ['json'],
      outputFile,
    },
  }
  writeFileSync(config, `export default ${JSON.stringify(settings)}`)
  const suite = createRequire(import.meta.url).resolve('@langchain/langgraph-checkpoint-validation')
  const program = join(createRequire(suite).resolve('vitest/package.json'), '../vitest.mjs')
  const vitest = spawn(process.execPath, [program, 'run', '--config', config], {
    env: { ...process.env, HOLDFAST_ENDPOINTS: cluster.endpoints.join() },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const [status] = await once(vitest, 'exit')

  const [{ assertionResults: results, message }] = JSON.parse(readFileSync(outputFile)).testResults
  assert.equal(message, '')
  assert.deepEqual(
    results.filter(({ status }) => status !== 'passed'),
    [],
  )
  const optional = results.filter(({ fullName }) => fullName.includes('#getDeltaChannelHistory')).length
  assert.deepEqual({ status, required: results.length - optional, optional }, { status: 0, required: 718, optional: 8 })
}

test('the 718 tests of LangGraph pass, and its 8 for delta channels', validate)

test('they also pass while the leader is killed every 5 s', async (t) => {
  await cluster.whileKillingLeaders(5000, async (kills) => {
    let runs = 0
    for (; kills() < rounds(2, 10); runs++) await validate()
    assert.ok(runs > 0 && kills() >= 2)
    t.diagnostic(`${runs} runs, ${kills()} kills`)
  })
})
