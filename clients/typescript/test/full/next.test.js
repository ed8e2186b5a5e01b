// docs/next.md in a new project of the current Next.js, with a browser.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

import { launchBrowser } from '../../../../tests/console/lib/browser.js'
import { Cluster, PATIENCE_MS, takePort, until } from '../lib/cluster.js'
import { PACKAGE, Project } from '../lib/project.js'

const TEXT = readFileSync(join(PACKAGE, 'docs/next.md'), 'utf8')
const commandOf = (start) => new RegExp(`^ {4}(${start}[^&\n]*)`, 'm').exec(TEXT)[1]
const DOCUMENT = Array.from({ length: 2000 }, (_, i) => `${`line ${i + 1}`.padEnd(9)}\n`).join('')

test('the page builds, streams a long document, and leaves ten chats', async (t) => {
  const cluster = await Cluster.start({ size: 1 })
  const hf = cluster.client()
  Object.assign(process.env, { NEXT_TELEMETRY_DISABLED: '1', HOLDFAST_ENDPOINTS: cluster.endpoints[0] })
  const project = new Project()
  const cwd = join(project.application, 'site')
  await project.run('npx --yes create-next-app site --empty --ts --app --no-tailwind --use-npm --disable-git --yes')
  await project.run(`npm pack --ignore-scripts --pack-destination '${project.application}'`, PACKAGE)
  await project.run(`${commandOf('npm install')} ../*.tgz --no-audit --no-fund`, cwd)
  for (const [, name, code] of TEXT.matchAll(/^```tsx?\n\/\/ (\S+)\n(.*?)^```/gms)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    // A fast machine must not finish the answers before the test has left them.
    project.write(`site/${name}`, code.replace('await sleep(10,', 'await sleep(line === 1000 ? 20_000 : 10,'))
  }
  await project.run('npm run build && npx tsc --noEmit', cwd)

  const port = await takePort()
  for (const command of [commandOf('npx tsx'), `${commandOf('npm run dev')} -- --port ${port}`]) {
    const env = { ...process.env, npm_config_yes: 'true' }
    const { pid } = spawn('sh', ['-c', command], { cwd, env, detached: true, stdio: ['ignore', 'ignore', 'inherit'] })
    t.after(() => process.kill(-pid, 'SIGKILL'))
  }
  const url = `http://localhost:${port}`
  await until(() => fetch(url).catch(() => false))
  const browser = await launchBrowser()
  t.after(() => browser.close())
  const tab = await browser.newPage()
  const errors = []
  tab.on('pageerror', (error) => errors.push(error))
  tab.setDefaultTimeout(PATIENCE_MS)
  await tab.goto(url, { waitUntil: 'networkidle' })
  await tab.evaluate(/`(document\.cookie[^`]*)`/.exec(TEXT)[1])

  for (let i = 1; i <= 11; i++) {
    await tab.getByRole('button', { name: 'New chat' }).click()
    await tab.getByLabel('Message').fill(`Question ${i}`)
    await tab.getByLabel('Message').press('Enter')
    await tab.locator('pre', { hasText: 'line 1' }).waitFor()
  }
  const running = await hf.tasks.list({ status: 'running' }).toArray()
  assert.ok(running.length > 6, `only ${running.length} answers were running at once`)
  await tab.getByRole('button', { name: 'Chat 3' }).click()
  await tab.getByText('The document is ready.').waitFor()
  await tab.locator('output', { hasText: 'ready' }).waitFor()
  assert.deepEqual(await tab.locator('p').allTextContents(), ['Question 3', 'The document is ready.'])
  assert.equal(await tab.locator('pre').textContent(), DOCUMENT)
  for (const { id } of running) assert.equal((await hf.tasks.wait(id)).status, 'succeeded')
  assert.deepEqual(errors, [])
})
