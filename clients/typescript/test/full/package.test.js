// A user packs and installs the package as its README says, and runs the README's code.
import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { Cluster } from '../lib/cluster.js'
import { PACKAGE, Project, TOP, codeOf } from '../lib/project.js'

const README = join(PACKAGE, 'README.md')
const project = new Project()

// What the blocks of the README and the reference print, in their order.
const OUTPUTS = [
  'question: Ada\nanswer: Hello, Ada\n',
  "{ to: 'ada@example.com' }\n",
  'hello\n',
  'carts/ada { apples: 4 }\n',
  '1\n',
  '',
]

test('the commands of the README install the package, and nothing else', async () => {
  const text = readFileSync(README, 'utf8')
  await project.run(`${/npm ci[^`]*/.exec(text)[0]} && cp ./*.tgz '${project.application}'`, project.source)
  await project.run(/npm install .*tgz/.exec(text)[0])
  assert.deepEqual(readdirSync(join(project.application, 'node_modules')), ['.package-lock.json', 'holdfast-client'])
})

for (const extension of ['mjs', 'cjs']) {
  test(`the code of the README and the reference runs as .${extension}`, async () => {
    const cluster = await Cluster.start()
    const [first, ...others] = [README, join(PACKAGE, 'docs/reference.md')].flatMap(codeOf)
    const head = first.slice(0, first.indexOf('async function'))
    const complete = (code) => {
      const [imports = ''] = /^import .*\n/.exec(code) ?? []
      return `${imports}${head}async function main() {\n${code.slice(imports.length)}}\nmain()`
    }
    const outputs = []
    for (let code of [first, ...others.map(complete)]) {
      code = code.replace(/127\.0\.0\.1:7(\d)80/g, (_, i) => `127.0.0.1:${cluster.nodes[i].api}`)
      if (extension === 'cjs') code = code.replace(/^import (.*) from (.*)/gm, 'const $1 = require($2)')
      project.write(`readme.${extension}`, code)
      outputs.push(await project.run(`node readme.${extension} 2>&1`))
    }
    assert.deepEqual(outputs, OUTPUTS)
    for (const node of cluster.nodes) await cluster.stopNode(node)
  })
}

test('the test of "Testing your application" passes', async () => {
  const page = join(TOP, 'docs/testing-applications.md')
  const [command, file] = /node --test (.*)/.exec(readFileSync(page, 'utf8'))
  project.write(file, codeOf(page)[0])
  assert.match(await project.run(command), /pass 1/)
})

test('the types check in a strict project, without those of Node', async () => {
  const code = readFileSync(new URL('usage.ts', import.meta.url))
  for (const name of ['usage.mts', 'usage.cts', 'usage.ts']) project.write(name, code)
  const tsc = 'tsc --noEmit --strict --exactOptionalPropertyTypes --target es2022'
  await project.run(`${tsc} --module nodenext usage.mts usage.cts`)
  await project.run(`${tsc} --module esnext --moduleResolution bundler usage.ts`)
})

test('the entry for browsers and Expo needs nothing of Node, and of crypto only getRandomValues', async () => {
  const cluster = await Cluster.start({ size: 1 })
  project.write(
    'page.js',
    `
    import { Holdfast, safeId } from 'holdfast-client'
    const hf = new Holdfast({ endpoints: '/state' })
    hf.items.add(safeId('|'.repeat(200)), 2).then(console.log)`,
  )
  project.write(
    'sandbox.cjs',
    `
    const crypto = { getRandomValues: (bytes) => require('node:crypto').randomFillSync(bytes) }
    const web = { AbortController, TextDecoder, TextEncoder, URL, btoa, clearTimeout, console, performance, setTimeout }
    const page = { ...web, crypto, location: { href: '${cluster.endpoints[0]}/index.html' } }
    page.fetch = (url, init) => fetch(url.replace('/state', ''), init)
    require('node:vm').runInNewContext(require('node:fs').readFileSync('bundle.js', 'utf8'), page)`,
  )
  for (const [flags, output] of [
    ['--platform=browser', '2\n'],
    ['--platform=neutral --conditions=react-native --format=iife', '4\n'],
  ]) {
    assert.equal(await project.run(`esbuild page.js --bundle ${flags} --outfile=bundle.js && node sandbox.cjs`), output)
  }
})

test('publint and attw find nothing', async () => {
  await project.run('publint run --strict holdfast-client-*.tgz', project.source)
  await project.run('attw holdfast-client-*.tgz', project.source)
})
