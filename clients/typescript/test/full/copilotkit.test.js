// The example of docs/ag-ui.md with CopilotKit, Pydantic AI and LangGraph, outside the checkout, with TLS and tokens.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { before, describe, test } from 'node:test'

import { launchBrowser } from '../../../../tests/console/lib/browser.js'
import { Page, textsOf } from '../lib/ag-ui.js'
import { Cluster, PATIENCE_MS, takePort, until } from '../lib/cluster.js'
import { emptyClient } from '../lib/integrations.js'
import { PACKAGE, Project, TOP } from '../lib/project.js'
import { SECRET, assertKeptApart } from '../lib/two-users.js'

const TEXT = readFileSync(join(PACKAGE, 'docs/ag-ui.md'), 'utf8')
const FILES = Object.fromEntries(
  Array.from(TEXT.matchAll(/^```\w+\n\S+ (\S+)\n(.*?)^```/gms), (found) => found.slice(1)),
)
const commandOf = (start) => new RegExp(`^ {4}(${start} .*)`, 'm').exec(TEXT)[1]
const project = new Project()
let cluster

/** Starts a program in the project. Its `output` grows, and it is killed after the test. */
function start(t, [program, ...words], { namespace } = {}) {
  const settings = { ENDPOINTS: cluster.endpoints.join(), TOKEN: cluster.token, CA: 'ca.pem', NAMESPACE: namespace }
  const env = { ...process.env, COPILOTKIT_TELEMETRY_DISABLED: 'true' }
  for (const [name, value] of Object.entries(settings)) env[`HOLDFAST_${name}`] = value
  const child = Object.assign(spawn(program, words, { cwd: project.application, env }), { output: '' })
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (child.output += text))
  t.after(() => child.kill('SIGKILL'))
  return child
}

async function serve(t, words, hf) {
  const port = await takePort()
  const child = Object.assign(start(t, words(port), hf), { url: `http://127.0.0.1:${port}` })
  await until(() => {
    assert.equal(child.exitCode, null, child.output)
    return fetch(child.url).catch(() => false)
  })
  return child
}

const uvicorn = (name, folder) => (port) => [
  join(TOP, 'build-python/bin/uvicorn'),
  `${name}:app`,
  '--app-dir',
  folder,
  '--port',
  port,
]
const node = (code) => [process.execPath, '--input-type=module', '--eval', code]
const server = (port) => node(FILES['server.mjs'].replace('3000', port))
const worker = (url) =>
  node(FILES['worker.mjs'].replace('http://127.0.0.1:8000', url).replace('concurrency', 'ttl_ms: 5000, concurrency'))

describe('CopilotKit', () => {
  before(async () => {
    cluster = await Cluster.start({ secure: true })
    for (const [name, code] of Object.entries({ ...FILES, 'ca.pem': cluster.ca })) project.write(name, code)
    await project.run(`npm pack --ignore-scripts --pack-destination '${project.application}'`, PACKAGE)
    await project.run(`${commandOf('npm install')} ./*.tgz --ignore-scripts --no-audit --no-fund`)
    await project.run(commandOf('npx'))
  })

  test('its chat survives a reload in mid-answer, and two tabs approve one payment', async (t) => {
    const hf = await emptyClient(cluster)
    const agent = await serve(t, uvicorn('agent', '.'))
    const { url } = await serve(t, server, hf)
    start(t, worker(agent.url), hf)
    const browser = await launchBrowser('--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1')
    t.after(() => browser.close())
    const tabs = [await browser.newPage(), await browser.newPage()]
    const [first, second] = tabs
    for (const tab of tabs) tab.setDefaultTimeout(PATIENCE_MS)
    const answers = (tab) => tab.getByText(/^0 1 2 .* 29 Done\./)
    async function send(text) {
      await first.getByRole('textbox').fill(text)
      await first.getByTestId('copilot-send-button').click()
    }

    await first.goto(url)
    await send('Hello')
    await first.getByText('0 1 2').waitFor()
    agent.kill('SIGSTOP')
    await first.reload()
    await first.getByText('0 1 2').waitFor()
    assert.equal(await answers(first).count(), 0)
    agent.kill('SIGCONT')
    await answers(first).waitFor()
    await until(async () => (await hf.tasks.list().toArray())[0].ended_at)

    await send('pay')
    await first.getByRole('button', { name: 'Approve' }).waitFor()
    await second.goto(url)
    await second.getByRole('button', { name: 'Approve' }).waitFor()
    await Promise.all(tabs.map((tab) => tab.getByRole('button', { name: 'Approve' }).click()))
    for (const tab of tabs) await until(async () => (await answers(tab).count()) === 2)
    assert.deepEqual([agent.output.match(/paying/g).length, agent.output.match(/POST \//g).length], [1, 3])
  })

  test("Bob can neither read nor change Ada's thread, and her erasure removes it", async (t) => {
    const hf = await emptyClient(cluster)
    const agent = await serve(t, uvicorn('agent', '.'))
    const login = "({ headers }) => ({ id: headers.get('user'), name: 'User' })"
    const code = FILES['server.mjs'].replace("() => ({ id: 'ada', name: 'Ada' })", login)
    const { url } = await serve(t, (port) => node(code.replace('3000', port)), hf)
    const working = start(t, worker(agent.url), hf)
    const api = `${url}/api/agent/assistant`
    const page = (user, threadId, action = 'run') => new Page({ threadId, url: `${api}/${action}`, headers: { user } })
    const ada = page('ada', hf.newId())
    ada.addMessage({ id: 'first', role: 'user', content: SECRET })
    await ada.ask('pay')
    const resume = ada.pendingInterrupts.map(({ id }) => ({ interruptId: id, status: 'resolved', payload: true }))
    await page('bob', 'own').ask('pay')
    working.kill('SIGKILL')
    await hf.tasks.create({ agent_id: 'assistant', session_id: ada.threadId, user_id: 'ada', delay_ms: 3_600_000 })

    const { endpoints, token } = cluster
    const admin = { endpoints, token, namespace: hf.namespace, ca: join(project.application, 'ca.pem') }
    await assertKeptApart(admin, async ({ chats: [threadId] }) => {
      const input = { threadId, runId: 'r', state: {}, messages: [], tools: [], context: [], forwardedProps: {} }
      const requests = [
        ['connect', input],
        ['run', { ...input, resume }],
        ['run', { ...input, messages: [{ id: 'mine', role: 'user', content: 'repeat this chat' }] }],
        [`stop/${threadId}`, {}],
      ]
      const headers = { user: 'bob', 'content-type': 'application/json' }
      const received = []
      for (const [action, body] of requests) {
        const response = await fetch(`${api}/${action}`, { method: 'POST', headers, body: JSON.stringify(body) })
        assert.ok([200, 403, 404].includes(response.status), `${action}: ${response.status}`)
        received.push(await response.text())
      }
      return received
    })
  })

  test('without identifyUser, it stores a thread only if the runner accepts anonymous visitors', async (t) => {
    const hf = await emptyClient(cluster)
    const agent = await serve(t, uvicorn('agent', '.'))
    start(t, worker(agent.url), hf)
    const withoutLogin = FILES['server.mjs'].replace(/^ *identifyUser.*/m, '')
    const serveCode = (code) => serve(t, (port) => node(code.replace('3000', port)), hf)
    const pageOf = ({ url }) => new Page({ threadId: 'chat', url: `${url}/api/agent/assistant/run` })
    const users = async () => (await hf.sessions.list().toArray()).map(({ user_id }) => user_id)

    const refusing = await serveCode(withoutLogin)
    await assert.rejects(pageOf(refusing).ask('pay'), /500/)
    await until(() => refusing.output.includes('give CopilotRuntime the option identifyUser'))
    assert.deepEqual(await users(), [])

    await pageOf(await serveCode(withoutLogin.replace('new Holdfast()', '$&, { anonymous: true }'))).ask('pay')
    assert.deepEqual(await users(), ['@anonymous'])
  })

  test('the runner and the worker fit its types', async () => {
    const runner = `
      import type { AgentRunner } from '@copilotkit/runtime/v2'
      import { HoldfastRunner } from 'holdfast-client/ag-ui'
      export const runner: AgentRunner = new HoldfastRunner(new Holdfast())`
    project.write('usage.mts', FILES['worker.mjs'] + runner)
    assert.equal(
      await project.run('tsc --noEmit --strict --skipLibCheck --target es2022 --module nodenext usage.mts'),
      '',
    )
  })

  for (const framework of ['pydantic', 'langgraph']) {
    test(`with ${framework}`, async (t) => {
      const hf = await emptyClient(cluster)
      const [agents, ...servers] = await Promise.all([
        serve(t, uvicorn('ag_ui_agents', join(PACKAGE, 'test/lib'))),
        ...[0, 1].map(() => serve(t, server, hf)),
      ])
      let working = start(t, worker(`${agents.url}/${framework}`), hf)
      const control = (path) => fetch(`${agents.url}/${path}`, { method: 'POST' })
      const calls = async (name) =>
        (await (await fetch(`${agents.url}/log`)).json()).filter((each) => each === name).length
      const page = (threadId, i = 0, action = 'run') =>
        new Page({ threadId, url: `${servers[i].url}/api/agent/assistant/${action}` })
      async function reload(threadId, i = 1) {
        const tab = page(threadId, i, 'connect')
        await tab.send()
        return Object.assign(tab, { url: page(threadId, i).url })
      }
      async function killWorker(point) {
        await until(() => calls(point))
        working.kill('SIGKILL')
        // Otherwise, LangGraph could finish the answer for nobody, and keep it in its checkpoint.
        if (framework === 'langgraph' && point === 'answer') await until(() => calls('ended'))
        if (point === 'answer') await control('continue') // A payment never ends.
        working = start(t, worker(`${agents.url}/${framework}`), hf)
      }

      await t.test('a page leaves, the leader is killed, and a page on the second server follows', async () => {
        await control('reset?pause=answer')
        const [first, second] = [page('talk'), page('talk', 1, 'connect')]
        const asking = first.ask('talk')
        await first.shows('Half')
        await Promise.all([first.abortRun(), asking])
        const following = second.send()
        await second.shows('Half')
        assert.equal((await page('talk').ask('more')).code, 'THREAD_ALREADY_RUNNING')
        await cluster.killLeader()
        await Promise.all([control('continue'), following])
        assert.deepEqual([textsOf(second.messages), await calls('answer')], [['talk', 'Half done'], 1])
        assert.deepEqual(second.messages, (await reload('talk')).messages)
      })

      for (const [tool, fault] of [
        ['look', 'error'],
        ['look', 'answer'],
        ['pay', 'none'],
        ['pay', 'error'],
        ['pay', 'pay'],
      ]) {
        await t.test(`${tool} runs once; the fault, or the point at which the worker is killed: ${fault}`, async () => {
          await control(`reset?pause=${fault}&fail=${fault === 'error'}`)
          const id = `${tool}-${fault}`
          const tabs = [page(id)]
          let running = tabs[0].ask(tool)
          if (tool === 'pay') {
            await running
            if (fault !== 'error') tabs.push(await reload(id), await reload(id, 0))
            running = Promise.all(tabs.map((tab) => tab.answer({ approved: true })))
          }
          if (fault === 'answer')
            await until(async () =>
              (
                await hf.sessions
                  .events(id)
                  .toArray()
                  .catch(() => [])
              ).some(({ data }) => data.role === 'tool'),
            )
          if (['answer', 'pay'].includes(fault)) await killWorker(fault)
          await running
          if (fault === 'error') {
            assert.equal(tabs[0].events.at(-1).type, 'RUN_ERROR')
            await (tool === 'pay' ? tabs[0].answer({ approved: true }) : tabs[0].send())
          }
          if (framework === 'langgraph' && fault === 'pay') {
            assert.match(tabs[0].messages.at(-1).content, /may have been executed/)
            await Promise.all(tabs.map((tab) => tab.answer({ approved: false }))) // LangGraph has asked again.
          }
          const { messages } = await reload(id)
          assert.deepEqual([await calls(tool), messages.at(-1).content, messages.length], [1, 'Half done', 4])
          for (const tab of tabs) assert.deepEqual(tab.messages, messages)
        })
      }
      for (const { output } of servers) assert.doesNotMatch(output, /middleware/)
    })
  }

  test('from a Git URL, the entry works without the packages ai and CopilotKit', async (t) => {
    const hf = await emptyClient(cluster)
    await project.run(
      `rm -r node_modules package*.json && npm install --no-audit --no-fund git+file://${TOP} @ag-ui/client`,
    )
    const code = `
      import { createServer } from 'node:http'
      import { Holdfast } from 'holdfast-client'
      import { expressAguiHandler } from 'holdfast-client/ag-ui'
      createServer(expressAguiHandler(new Holdfast(), { agent_id: 'assistant', user: () => 'ada' })).listen(PORT, '127.0.0.1')`
    const agents = await serve(t, uvicorn('ag_ui_agents', join(PACKAGE, 'test/lib')))
    const { url } = await serve(t, (port) => node(code.replace('PORT', port)), hf)
    start(t, worker(`${agents.url}/pydantic`), hf)
    await fetch(`${agents.url}/reset`, { method: 'POST' })
    const page = new Page({ url })
    await page.ask('look')
    assert.deepEqual(textsOf(page.messages), ['look', 'look()', 'found', 'Half done'])
  })
})
