// The recipes of docs/moving.md, and the servers that they read.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

import { takePort, until } from './cluster.js'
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

/** Returns a connected client. The server stops after the test. */
export async function startRedis(t, directory) {
  const { createClient } = await import('redis')
  const port = await takePort()
  const command = ['redis-server', '--bind', '127.0.0.1', '--port', port, '--save', '', '--dir', directory]
  const server = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { stdio: ['ignore', 'pipe', 'inherit'] })
  let log = ''
  server.stdout.on('data', (text) => (log += text))
  await until(() => log.includes('Ready to accept') || server.exitCode !== null)
  assert.equal(server.exitCode, null, `Redis did not start; "tools/dev setup --full=clients" installs it. ${log}`)
  const REDIS_URL = `redis://127.0.0.1:${port}`
  const redis = await createClient({ url: REDIS_URL }).connect()
  t.after(async () => {
    await redis.close()
    server.kill()
    await once(server, 'exit')
  })
  return { redis, REDIS_URL }
}

/** The exit status or the signal of a process, and all that it has printed. */
export async function outcomeOf(child) {
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const [status, signal] = await once(child, 'close')
  return { status: status ?? signal, output }
}
