// Runs the integrations' tests with the oldest frameworks that package.json accepts. Otherwise they run with the newest.
import assert from 'node:assert/strict'
import { cpSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { PACKAGE, Project, TOP } from '../lib/project.js'

process.env.HOLDFAST_TEST_ROUNDS = '0' // The newest versions get the long runs.

const { peerDependencies } = JSON.parse(readFileSync(join(PACKAGE, 'package.json')))

function oldest(name) {
  const [version] = /\d+\.\d+\.\d+/.exec(peerDependencies[name]) ?? assert.fail(`${name} has no minimum version`)
  return `${name}@${version}`
}

const MORE_FILES = {
  langgraph: ['langgraph-runs', 'langgraph-store'],
  'openai-agents': ['openai-agents-parity', 'openai-agents-runs'],
}

const PACKAGES = {
  'ag-ui': [oldest('@ag-ui/core'), oldest('rxjs'), oldest('zod'), '@ag-ui/client@1.0.2'],
  'express-session': [oldest('express-session'), 'express@4'],
  langgraph: [oldest('@langchain/core'), oldest('@langchain/langgraph-checkpoint'), '@langchain/langgraph@1.5.0'],
  'openai-agents': [oldest('@openai/agents-core'), oldest('@openai/agents-openai'), 'zod@4'],
}

for (const [integration, packages] of Object.entries(PACKAGES)) {
  test(`${integration} works with ${packages.join(', ')}`, async () => {
    const project = new Project()
    await project.run(`npm install --ignore-scripts --no-audit --no-fund ${packages.join(' ')}`)
    symlinkSync(join(project.application, 'node_modules'), join(project.source, 'node_modules'))
    // The tests with the previous release need its commit, the history and esbuild.
    for (const name of ['tools', 'docs', '.git', 'node_modules'])
      symlinkSync(join(TOP, name), join(project.source, '../..', name))
    cpSync(join(PACKAGE, 'dist'), join(project.source, 'dist'), { recursive: true })

    for (const name of [integration, ...(MORE_FILES[integration] ?? [])]) {
      const output = await project.run(`node --test-reporter=tap test/full/${name}.test.js`, project.source)
      assert.match(output, /^# pass [1-9]\d*\n# fail 0$/m)
    }
  })
}
