// Runs the tests of chatHandler() with the Python client's route in its place.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

import { PATIENCE_MS } from '../cluster.js'
import { PACKAGE } from '../project.js'

// These depend on TypeScript's own types, or do not use the route.
const NOT_OF_ROUTE = 'search reads 4 MiB|in TypeScript|AG-UI|aguiHandler|released route|code of docs|types check'

/** By file, patterns that select the tests that depend most on the route. The others mainly test the worker. */
export const CORE = {
  ai: { except: '8000 tokens|JWT|(?<!^send), while the leader' },
  'ai-failures': { only: 'task is cancelled|queued answer|without a result|shows no error|only the task has|second tab' },
  'ai-model': {},
  'ai-outages': { only: 'told of the wait' },
  'ai-pages': { except: 'released transport' },
  'ai-progress': { only: 'without a worker|deletes the further|has expired' },
  'chat-routes': {},
  'chat-search': {},
}

/** `hooks` has the URLs of further module hooks. */
export function runWithPythonRoute(file, { only = '.', except = NOT_OF_ROUTE, hooks = [], env } = {}) {
  const flags = [...hooks, new URL('hooks.js', import.meta.url)].map((url) => `--import=${url}`)
  flags.push(`--test-name-pattern=${only}`, `--test-skip-pattern=${NOT_OF_ROUTE}|${except}`)
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...flags, '--test-reporter=tap', join(PACKAGE, `test/full/${file}.test.js`)],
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
