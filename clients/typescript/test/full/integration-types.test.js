// The integrations in a user's strict TypeScript project.
import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { PACKAGE, Project } from '../lib/project.js'

test('the integrations check and load as ESM and as CommonJS', async () => {
  const project = new Project()
  const modules = join(project.application, 'node_modules')
  mkdirSync(modules)
  for (const name of ['dist', 'package.json']) {
    cpSync(join(PACKAGE, name), join(modules, 'holdfast-client', name), { recursive: true })
  }
  for (const name of ['@langchain', '@openai', '@types', 'express-session']) {
    symlinkSync(join(PACKAGE, 'node_modules', name), join(modules, name))
  }
  const code = readFileSync(new URL('integration-usage.ts', import.meta.url))
  for (const name of ['usage.mts', 'usage.cts']) project.write(name, code)

  // The frameworks' own declarations do not pass without --skipLibCheck.
  await project.run('tsc --strict --skipLibCheck --target es2022 --module nodenext --types node usage.mts usage.cts')
  assert.equal(await project.run('node usage.mjs && node usage.cjs'), 'chat true true\n'.repeat(2))
})
