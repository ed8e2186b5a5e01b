// Web servers for tests of holdfast-client/ai.
import { once } from 'node:events'
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { build } from 'esbuild'
import express from 'express'

import { KEEP_IDLE, stopServer } from './cluster.js'
import { PACKAGE, codeOf } from './project.js'

/** Bundles a React page, whose folder must have holdfast-client installed. */
export async function bundle(page, outdir) {
  const alias = Object.fromEntries([
    ...['ai', '@ai-sdk/react'].map((name) => [name, fileURLToPath(import.meta.resolve(name))]),
    ...['react', 'react-dom'].map((name) => [name, join(PACKAGE, 'test/ai-versions/node_modules', name)]),
  ])
  await build({ entryPoints: [page], bundle: true, jsx: 'automatic', alias, outdir })
}

export async function listen(t, listener) {
  const server = createServer(KEEP_IDLE, listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => stopServer(server))
  return `http://127.0.0.1:${server.address().port}`
}

/** The Express application of docs/ai.md, which also serves the React page. */
export async function documentedServer(cluster) {
  const inApp = (name) => join(cluster.directory, 'app', name)
  mkdirSync(inApp('node_modules'), { recursive: true })
  symlinkSync(PACKAGE, inApp('node_modules/holdfast-client'))
  symlinkSync(join(PACKAGE, 'node_modules/express'), inApp('node_modules/express'))
  for (const code of codeOf(join(PACKAGE, 'docs/ai.md'))) writeFileSync(inApp(code.match(/\w+\.js/)[0]), code)
  writeFileSync(inApp('package.json'), '{ "type": "module" }')
  writeFileSync(inApp('login.js'), "export const userOf = () => 'ann'")
  cpSync(join(PACKAGE, 'test/lib/ai-page.jsx'), inApp('main.jsx'))
  await bundle(inApp('main.jsx'), inApp('public'))
  writeFileSync(inApp('public/index.html'), '<!doctype html><main></main><script src="main.js"></script>')
  process.env.HOLDFAST_ENDPOINTS = cluster.endpoints
  return (await import(inApp('server.js'))).app.use(express.static(inApp('public')))
}
