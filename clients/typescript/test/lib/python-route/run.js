// Runs the tests of chatHandler() with the Python client's route in its place.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

import { PATIENCE_MS } from '../cluster.js'
import { PACKAGE } from '../project.js'

// A pattern that matches the runner's own <root> would select all tests.
const except = (pattern) => `^(?!<root>|.*(${pattern}))`
// These observe the TypeScript client's hook, or do not use the route.
const NOT_OF_ROUTE = 'search is lazy|search reads 4 MiB|AG-UI|aguiHandler|released route|code of docs|types check'

/** By file, a pattern for the tests that depend most on the route. The others mainly test the worker. */
export const CORE = {
  ai: except(`${NOT_OF_ROUTE}|8000 tokens|JWT|(?<!^send), while the leader`),
  'ai-failures': 'task is cancelled|queued answer|without a result|shows no error|only the task has|second tab',
  'ai-model': '.',
  'ai-outages': 'told of the wait',
  'ai-pages': except(`${NOT_OF_ROUTE}|released transport`),
  'ai-progress': 'without a worker|deletes the further|has expired',
  'chat-routes': except(NOT_OF_ROUTE),
  'chat-search': except(NOT_OF_ROUTE),
}

/** `loaders` has the URLs of further module hooks. */
export function runWithPythonRoute(file, { pattern = except(NOT_OF_ROUTE), loaders = [], env } = {}) {
  const flags = [...loaders, new URL('hooks.js', import.meta.url)].map((url) => `--experimental-loader=${url}`)
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...flags, '--test-reporter=tap', `--test-name-pattern=${pattern}`, join(PACKAGE, `test/full/${file}.test.js`)],
    {
      env: { ...process.env, HOLDFAST_TEST_ROUNDS: '0', ...env },
      encoding: 'utf8',
      maxBuffer: Infinity,
      timeout: 5 * PATIENCE_MS,
    },
  )
  assert.equal(status, 0, stdout + stderr)
  assert.match(stdout, /^# pass [1-9]/m)
  assert.doesNotMatch(stderr, /Traceback/)
}
