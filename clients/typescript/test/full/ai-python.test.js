// docs/ai-python.md as it is printed: a Pydantic AI agent answers a chat.
// Needs Node.js 20.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

import { App, decide } from '../lib/ai-app.js'
import { textOf } from '../lib/ai-chat.js'
import { Cluster, takePort, until } from '../lib/cluster.js'
import { PACKAGE, TOP, codeOf } from '../lib/project.js'

const PAGE = join(PACKAGE, 'docs/ai-python.md')

test('the agent streams its answer, and runs an approved tool once', async (t) => {
  const cluster = await Cluster.start({ size: 1 })
  const port = await takePort()
  const env = { ...process.env, HOLDFAST_ENDPOINTS: cluster.endpoints[0], PYTHONDONTWRITEBYTECODE: '1' }
  let output = ''
  function start(program, ...words) {
    const child = spawn(program, words, { cwd: PACKAGE, env, stdio: ['ignore', 'pipe', 'inherit'] })
    child.stdout.on('data', (text) => (output += text))
    t.after(() => child.kill('SIGKILL'))
  }
  writeFileSync(join(cluster.directory, 'agent.py'), /^```python\n(.*?)^```/ms.exec(readFileSync(PAGE, 'utf8'))[1])
  start(join(TOP, 'build-python/bin/uvicorn'), 'agent:app', '--app-dir', cluster.directory, '--port', port)
  await until(() => fetch(`http://127.0.0.1:${port}`).catch(() => false))
  start(process.execPath, '--input-type=module', '--eval', codeOf(PAGE)[0].replace('8000', port))

  const page = await new App(t, cluster.client(), { agent_id: 'assistant' }).open(['Hello', 'pay'])
  assert.match(textOf(page.messages[1]), /^0 1 .* Done\. $/)
  await decide(page, true)
  await until(() => page.error || (page.status === 'ready' && textOf(page.lastMessage).includes('Done.')))
  assert.ifError(page.error)
  assert.equal(output.match(/paying/g).length, 1)
})
