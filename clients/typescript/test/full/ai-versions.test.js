// Runs the tests of holdfast-client/ai at both ends of the declared range of the AI SDK.
// Needs Node.js 20.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { needsNode } from '../lib/integrations.js'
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
  'ai-progress',
  'ai-streams',
]
// These take long, and the pinned version covers version 6.
const ONLY_NEWEST = ['ai-long', 'ai-stops']
const hooks = new URL('../ai-versions/hooks.js', import.meta.url)
const manifestOf = (folder) => JSON.parse(readFileSync(join(PACKAGE, folder, 'package.json')))
const versionOf = (end) => manifestOf(`test/ai-versions/node_modules/ai-${end}`).version

test('the tested versions are the ends of the declared range', () => {
  assert.equal(manifestOf('.').peerDependencies.ai, `>=${versionOf('oldest')} <${parseInt(versionOf('newest')) + 1}`)
})

for (const end of ['oldest', 'newest']) {
  for (const file of end === 'newest' ? [...FILES, ...ONLY_NEWEST] : FILES) {
    test(`${file} with ai ${versionOf(end)}`, { skip: end === 'newest' && needsNode(20) }, () => {
      const flags = [`--experimental-loader=${hooks}`]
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

for (const [file, pattern] of Object.entries(CORE)) {
  test(`${file} with ai ${versionOf('newest')} and the route for Python`, { skip: needsNode(20) }, () =>
    runWithPythonRoute(file, { pattern, loaders: [hooks], env: { AI_SDK: 'newest' } }),
  )
}
