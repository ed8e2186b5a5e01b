// The recipes of docs/moving.md, and the servers that they read.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

import { TOP } from './project.js'

const BLOCKS = [...readFileSync(join(TOP, 'docs/moving.md'), 'utf8').matchAll(/^```\w+\n(.*?)^```/gms)]

/** The only block that contains this text. */
export function printed(text) {
  const found = BLOCKS.filter(([, code]) => code.includes(text))
  assert.equal(found.length, 1, text)
  return found[0][1]
}

/** After `stop()`, the server ends when its clients have disconnected. */
export async function startPostgres() {
  const server = spawn(join(TOP, 'tests/lib/shell/postgres-on-socket'), { stdio: ['pipe', 'pipe', 'inherit'] })
  const { value: url } = await createInterface(server.stdout)[Symbol.asyncIterator]().next()
  assert.ok(url, 'PostgreSQL did not start')
  return { url, host: url.split('host=')[1], stop: () => server.stdin.end() }
}

/** The exit status or the signal of a process, and all that it has printed. */
export async function outcomeOf(child) {
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const [status, signal] = await once(child, 'close')
  return { status: status ?? signal, output }
}
