// Runs the tests of holdfast-client/ai with the oldest supported AI SDK, and with the last release of that major version.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { PACKAGE } from '../lib/project.js'
import { CORE, runWithPythonRoute } from '../lib/python-route/run.js'

const FILES = [
  'ai',
  'ai-durable',
  'ai-express',
  'ai-failures',
  'ai-model',
  'ai-outages',
  'ai-pages',
  'ai-parity',
  'ai-progress',
  'ai-streams',
]
// These take long, so one release of that major version runs them.
const SLOW_FILES = ['ai-long', 'ai-stops']
const hooks = new URL('../ai-versions/hooks.js', import.meta.url)
const manifestOf = (folder) => JSON.parse(readFileSync(join(PACKAGE, folder, 'package.json')))
const versionOf = (end) => manifestOf(`test/ai-versions/node_modules/ai-${end}`).version

test('the tested versions are the ends of the declared range', () => {
  const { peerDependencies, devDependencies } = manifestOf('.')
  assert.equal(peerDependencies.ai, `>=${versionOf('oldest')} <${parseInt(devDependencies.ai) + 1}`)
})

for (const end of ['oldest', 'previous']) {
  for (const file of end === 'previous' ? [...FILES, ...SLOW_FILES] : FILES) {
    test(`${file} with ai ${versionOf(end)}`, () => {
      const flags = [`--import=${hooks}`]
      const env = { ...process.env, AI_SDK: end, HOLDFAST_TEST_ROUNDS: '0' } // The pinned version gets the long runs.
      const options = { env, encoding: 'utf8', maxBuffer: Infinity }
      const { status, stdout, stderr } = spawnSync(
        process.execPath,
        [...flags, join(PACKAGE, `test/full/${file}.test.js`)],
        options,
      )
      assert.equal(status, 0, stdout + stderr)
    })
  }
}

for (const [file, core] of Object.entries(CORE)) {
  test(`${file} with ai ${versionOf('previous')} and the route for Python`, () =>
    runWithPythonRoute(file, { ...core, hooks: [hooks], env: { AI_SDK: 'previous' } }))
}
