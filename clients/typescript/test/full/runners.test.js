// A user installs the package from a Git URL, and tests an application with each runner.
import assert from 'node:assert/strict'
import { cpSync, readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { Cluster, until } from '../lib/cluster.js'
import { PACKAGE, Project, TOP, codeOf } from '../lib/project.js'

const README = join(PACKAGE, 'README.md')
const [EXAMPLE] = codeOf(join(TOP, 'docs/testing-applications.md'))
const project = new Project()
const run = (command) => project.run(`export TMPDIR='${project.directory}' NO_COLOR=1; ${command} 2>&1`)
const cleanedUp = () => until(() => !readdirSync(project.directory).some((name) => name.startsWith('holdfast-dev-')))
project.write('example.mjs', EXAMPLE)

test('a Git URL installs the same code and types as the packed file, and nothing else', async () => {
  const clone = join(project.source, '../..')
  for (const name of ['package.json', 'package-lock.json', '.gitignore']) cpSync(join(TOP, name), join(clone, name))
  await project.run('git init && git add . && git -c user.name=test -c user.email=t@invalid commit -m all', clone)

  await run(/npm install git.*/.exec(readFileSync(README, 'utf8'))[0].replace('URL', `file://${clone}`))

  assert.deepEqual(readdirSync(join(project.application, 'node_modules')), ['.package-lock.json', 'holdfast-client'])
  await run(`diff -r '${PACKAGE}/dist' node_modules/holdfast-client/clients/typescript/dist`)
})

test('the program of the README runs', async () => {
  const cluster = await Cluster.start({ size: 1 })
  project.write('chat.mjs', codeOf(README)[0].replace(/127\.0\.0\.1:7\d80/g, cluster.endpoints[0]))
  assert.equal(await run('node chat.mjs'), 'question: Ada\nanswer: Hello, Ada\n')
})

test('a test client has the type of a client', async () => {
  const code = `
    import type { Holdfast } from 'holdfast-client'
    import { withHoldfast } from 'holdfast-client/testing'
    export const run: (n: number) => Promise<void> = withHoldfast((hf: Holdfast, n) => hf.items.add('n', n))`
  for (const name of ['types.mts', 'types.cts']) project.write(name, code)
  await run('tsc --noEmit --strict --module nodenext types.mts types.cts')
})

test('the example runs with node:test, and a killed runner leaves nothing', async () => {
  assert.match(await run('node --test example.mjs'), /pass 1/)
  project.write('killed.mjs', EXAMPLE.replace('hf.worker', "process.kill(0, 'SIGKILL'); hf.worker"))
  assert.match(await run('setsid node killed.mjs; echo $?'), /137\n$/)
  await cleanedUp()
})

test('the example runs with Vitest', async () => {
  await run('npm install --no-audit --no-fund vitest@5.1.2 vite@8.4.6 jest@30.5.2')
  for (const i of [1, 2, 3]) project.write(`vitest${i}.test.mjs`, EXAMPLE.replace('node:test', 'vitest'))
  for (const pool of ['forks', 'threads']) {
    assert.match(await run(`node_modules/.bin/vitest run --testTimeout=120000 --pool=${pool}`), /Tests +3 passed/)
  }
  await cleanedUp()
})

test('the example runs with Jest, whose files share a node', async () => {
  const code = EXAMPLE.replace('node:test', '@jest/globals')
    .replace(/^import (.*) from (.*)/gm, 'const $1 = require($2)')
    .replace('hf.worker', 'console.log(hf.env.HOLDFAST_ENDPOINTS); hf.worker')
  for (const i of [1, 2, 3]) project.write(`jest${i}.test.js`, code)
  for (const flag of ['--maxWorkers=2', '--detectOpenHandles']) {
    const output = await run(`node_modules/.bin/jest --testTimeout=120000 ${flag} jest..test`)
    assert.match(output, /Tests: +3 passed/)
    assert.doesNotMatch(output, /open handle|exit|torn down/)
    assert.ok(new Set(output.match(/http:\S+/g)).size < 3)
  }
  await cleanedUp()
})

test('a node that does not start is explained', async () => {
  await assert.rejects(run('HOLDFASTD=/absent node example.mjs'), /ENOENT.*HOLDFAST_TEST_ENDPOINTS/s)
  await assert.rejects(run('TMPDIR=/absent node example.mjs'), /TMPDIR must be a writable directory/)
})

test('the example runs on a secured cluster, and leaves no namespace', async () => {
  const cluster = await Cluster.start({ size: 1, secure: true })
  project.write('ca.pem', cluster.ca)
  const command = `HOLDFASTD=/absent HOLDFAST_TEST_ENDPOINTS=${cluster.endpoints} HOLDFAST_TEST_CA=ca.pem node example.mjs`

  assert.match(await run(`HOLDFAST_TEST_TOKEN=${cluster.token} ${command}`), /pass 1/)
  await assert.rejects(run(`HOLDFAST_TOKEN=${cluster.token} ${command}`), /needs an admin token/)
  assert.deepEqual((await cluster.client().request('GET', '/v1/namespaces?prefix=test-')).body.items, [])
})
