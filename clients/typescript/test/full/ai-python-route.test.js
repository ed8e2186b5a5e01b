// The Python client's route passes the tests of chatHandler(). ai-versions.test.js runs more of them, with the newest SDK.
// Needs Node.js 20.
import { test } from 'node:test'

import { rounds } from '../lib/cluster.js'
import { CORE, runWithPythonRoute } from '../lib/python-route/run.js'

for (const [file, core] of Object.entries(CORE)) {
  test(file, () => runWithPythonRoute(file, { pattern: rounds(1, 2) > 1 ? undefined : core }))
}
