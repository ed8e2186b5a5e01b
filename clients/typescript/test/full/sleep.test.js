// "tools/dev example" and "holdfastd --dev" on a laptop that sleeps: the wall clock of every process jumps.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { Holdfast } from 'holdfast-client'

import { takePort, until } from '../lib/cluster.js'
import { Example, inCheckout } from '../lib/example.js'

const HOUR_S = 3600
const MONTH_S = 30 * 24 * HOUR_S
const example = new Example()
const clock = join(example.directory, 'clock')
const SHIFTED = { LD_PRELOAD: process.env.HOLDFAST_CLOCK_SHIFT, TEST_CLOCK: clock }

// example.test.js may run at the same time, and needs the default ports again after it has stopped its nodes.
execFileSync('bash', ['-c', '. ./run-nodes . "$1"; choose_ports 7582', 'bash', example.directory], {
  cwd: inCheckout('tools'),
})

let isSet = false
function setClock(shift_s) {
  writeFileSync(clock, new BigInt64Array([BigInt(shift_s), 0n]), { flag: isSet ? 'r+' : 'w' }) // It is mapped.
  isSet = true
}

const isAt = async (hf, shift_s) =>
  Math.abs(Date.parse((await hf.items.put('now', 1)).updated_at) - Date.now() - 1000 * shift_s) < 60_000

/** Signs in and asks as the page does, and reads the answer with the user's own token. */
async function chat() {
  const headers = { 'content-type': 'application/json' }
  const api = async (path, body) => {
    const response = await fetch(`${example.url}/api/${path}`, {
      method: body ? 'POST' : 'GET',
      headers,
      body: JSON.stringify(body),
    })
    assert.equal(response.status, 200, path)
    headers.cookie = response.headers.get('set-cookie')?.split(';')[0] ?? headers.cookie
    return response.json()
  }
  await api('login', { name: 'ann', password: 'password of ann' })
  const { endpoints, namespace, token } = await api('me')
  const { id } = await api('chats', { id: example.hf.newId(), text: 'Hello' })
  await api(`chats/${id}/ask`, { id: example.hf.newId(), text: 'Hello' })
  const hf = new Holdfast({ endpoints, namespace, token })
  await until(async () => (await hf.sessions.events(id).toArray()).at(-1).type === 'answer')
}

test('the example works after a night, and after a month', async (t) => {
  setClock(0)
  await example.start({ ...SHIFTED, PORT: await takePort() })
  t.after(() => example.stop())
  await chat()
  setClock(8 * HOUR_S)
  await until(() => isAt(example.hf, 8 * HOUR_S))
  await chat()
  assert.doesNotMatch(example.process.output, /has stepped/)

  setClock(MONTH_S)
  await until(() => example.process.output.includes("has stepped to this machine's clock"))
  assert.ok(await isAt(example.hf, MONTH_S))
  await chat()
})

test('a development node follows any sleep by itself', async (t) => {
  setClock(0)
  const node = spawn(process.env.HOLDFASTD, ['--dev', '--stop-on-eof'], { env: { ...process.env, ...SHIFTED } })
  t.after(() => (node.stdin.end(), once(node, 'exit')))
  node.stderr.resume()
  const hf = new Holdfast({ endpoints: /http:\/\/[\d.:]+/.exec(await once(node.stdout, 'data'))[0] })
  for (const shift_s of [8 * HOUR_S, MONTH_S]) {
    await hf.items.put('old', 1, { ttl_ms: 1000 * HOUR_S })
    setClock(shift_s)
    await until(() => isAt(hf, shift_s))
    assert.equal(await hf.items.get('old'), undefined)
  }
})
