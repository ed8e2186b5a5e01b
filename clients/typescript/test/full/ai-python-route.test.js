// The Python client's route passes the tests of chatHandler(). ai-versions.test.js repeats them with the SDK's previous version.
import { test } from 'node:test'

import { rounds } from '../lib/cluster.js'
import { CORE, runWithPythonRoute } from '../lib/python-route/run.js'

// The full run has all tests of these files.
const isWhole = rounds(0, 1) > 0

for (const [file, core] of Object.entries(CORE)) {
  test(file, () => runWithPythonRoute(file, isWhole ? {} : core))
}
