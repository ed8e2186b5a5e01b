// The AI SDK's own chat with holdfast-client/ai, on three real nodes.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID, sign } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'

import {
  lastAssistantMessageIsCompleteWithApprovalResponses as hasApprovals,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai'
import { Fail, InvalidArgument, safeId } from 'holdfast-client'
import { ChatRequestFailed, HoldfastChatTransport, answerWith, chatHandler } from 'holdfast-client/ai'

import { Page, plain, say, serve, textOf, withoutDrafts } from '../lib/ai-chat.js'
import { Cluster, until } from '../lib/cluster.js'
import { PACKAGE, Project, TOP, codeOf } from '../lib/project.js'

const cluster = await Cluster.start({ secure: true })
const hf = cluster.client()
const models = new Map() // By session.
const generate = (context) => models.get(context.task.session_id)(context)
const worker = hf.worker('assistant', answerWith(generate), { concurrency: 8, grace_ms: 0 })
after(() => worker.close())
const server = await serve(chatHandler(hf, { agent_id: 'assistant', user: ({ headers }) => headers.get('user') }))

const never = () => new Promise(() => {})
const toolCall = { type: 'tool-input-available', toolCallId: 'call', toolName: 'locate', input: { exact: true } }

async function* chunks(...all) {
  yield* all
}

/** A new chat with this model. Returns a function that opens it in a tab. */
function chatWith(model) {
  const id = `chat|${randomUUID()}`
  models.set(safeId(id), model)
  return ({ transport, ...init } = {}) =>
    new Page({ id, transport: { api: server.api, headers: { user: 'ann' }, ...transport }, ...init })
}

/** Something for a model to wait for. */
function gate() {
  let open
  const opened = new Promise((resolve) => (open = resolve))
  return Object.assign(() => opened, { open })
}

// Each calls `disturb` in the middle of its work.
const scenarios = {
  async send(disturb) {
    const page = chatWith(({ body }) => say('Hello, ', () => page.shows('Hello, ').then(disturb), body.name))()
    await page.sendMessage({ text: 'Hi' }, { body: { name: 'Ann' } })
    const [{ message, finishReason, isAbort }] = page.finished
    assert.deepEqual([textOf(message), finishReason, isAbort], ['Hello, Ann', 'stop', false])
    await page.endsWith(hf, ['Hi', 'Hello, Ann'])
    const [task] = await hf.tasks.list({ session_id: safeId(page.id) }).toArray()
    assert.deepEqual([task.status, task.user_id, task.attempt], ['succeeded', 'ann', 1])
  },

  async 'resume in a second tab'(disturb) {
    const rest = gate()
    const open = chatWith(() => say('One, ', rest, 'two'))
    const [first, second] = [open(), open()]
    first.sendMessage({ text: 'Count' })
    await first.shows('One, ')
    second.resumeStream()
    second.resumeStream() // As React's strict mode does. It aborts the first request, but is no stop.
    await second.shows('One, ')
    await disturb()
    rest.open()
    for (const page of [first, second]) await page.endsWith(hf, ['Count', 'One, two'])
  },

  async 'nothing to resume'(disturb) {
    const open = chatWith(() => say('Yes'))
    const [first, second] = [open(), open()]
    await first.resumeStream()
    assert.deepEqual([first.status, first.messages], ['ready', []])
    await first.sendMessage({ text: 'Ready?' })
    await Promise.all([disturb(), second.resumeStream()])
    assert.deepEqual(second.finished, [])
    await second.endsWith(hf, ['Ready?', 'Yes'])
  },

  async 'stop, in a tab that has resumed'(disturb) {
    const open = chatWith(() => say('Half', never))
    const [first, second] = [open(), open()]
    first.sendMessage({ text: 'Talk' })
    await first.shows('Half')
    second.resumeStream()
    await second.shows('Half')
    await Promise.all([disturb(), second.stop()])
    for (const page of [first, second]) await page.endsWith(hf, ['Talk', 'Half'])
    assert.equal((await hf.tasks.get(first.lastMessage.id)).status, 'cancelled')
  },

  async 'send during an answer'(disturb) {
    const page = chatWith(({ messages }) => (messages.length === 1 ? say('Half', never) : say('Whole')))()
    page.sendMessage({ text: 'First' })
    await page.shows('Half')
    await Promise.all([disturb(), page.sendMessage({ text: 'Second' })])
    await page.endsWith(hf, ['First', 'Half', 'Second', 'Whole'])
  },

  async regenerate(disturb) {
    let count = 0
    const page = chatWith(() => say('Answer ', () => count === 3 && disturb(), `${++count}`))()
    await page.sendMessage({ text: 'A' })
    await page.sendMessage({ text: 'B' })
    await page.regenerate()
    await page.endsWith(hf, ['A', 'Answer 1', 'B', 'Answer 3'])
    await page.regenerate({ messageId: page.messages[1].id })
    await page.endsWith(hf, ['A', 'Answer 4'])
  },

  async edit(disturb) {
    const page = chatWith(({ messages }) => say(messages.map(textOf).join('+')))()
    for (const text of ['A', 'B', 'C']) await page.sendMessage({ text })
    await Promise.all([disturb(), page.sendMessage({ text: 'b', messageId: page.messages[2].id })])
    await page.endsWith(hf, ['A', 'A', 'b', 'A+A+b'])
  },

  async "a tool's output from the page"(disturb) {
    const rest = gate()
    const open = chatWith(({ messages: [, asked] }) =>
      asked ? say('In ', rest, asked.parts[1].output) : chunks({ type: 'start-step' }, toolCall),
    )
    const calls = []
    const onToolCall = ({ toolCall: { toolCallId, input } }) => {
      calls.push(input)
      first.addToolOutput({ tool: 'locate', toolCallId, output: 'Oslo' })
    }
    const [first, second] = [open({ onToolCall, sendAutomaticallyWhen: hasOutputs }), open({ onToolCall })]
    first.sendMessage({ text: 'Where?' })
    await first.shows('In ')
    second.resumeStream()
    await second.shows('In ')
    assert.deepEqual(plain(second.messages), plain(first.messages))
    await disturb()
    rest.open()
    for (const page of [first, second]) await page.endsWith(hf, ['Where?', 'In Oslo'])
    assert.deepEqual(calls, [{ exact: true }])
  },

  async 'a second attempt'(disturb) {
    const fail = async () => {
      await page.shows('Wrong').then(disturb)
      throw new Fail('the model has hung up', { delay_ms: 0 })
    }
    const page = chatWith(({ task }) =>
      task.attempt === 1 ? say('Wrong', fail) : say('Ri', () => page.shows('Ri'), 'ght'),
    )()
    page.sendMessage({ text: 'Try' })
    await page.endsWith(hf, ['Try', 'Right'])
  },

  async 'an answer without drafts'(disturb) {
    const page = chatWith(async function* () {
      yield { type: 'start', messageMetadata: { model: 'fake' } }
      yield { type: 'reasoning-start', id: 'why' }
      yield { type: 'reasoning-delta', id: 'why', delta: 'Hm' }
      yield { type: 'reasoning-end', id: 'why' }
      yield { type: 'source-url', sourceId: 's', url: 'https://example.com/' }
      yield { type: 'data-weather', id: 'w', data: 7 }
      yield toolCall
      yield { type: 'tool-output-available', toolCallId: 'call', output: 'Oslo' }
      yield* say('All at ', disturb, 'once')
    })({ transport: { fetch: withoutDrafts } })
    await page.sendMessage({ text: 'Hi' })
    await page.endsWith(hf, ['Hi', 'All at once'])
    assert.deepEqual(page.finished[0].message, (await page.log(hf))[1])
  },

  async '8000 tokens'(disturb) {
    const tokens = Array.from({ length: 8000 }, (_, i) => `token${i} `)
    const pieces = tokens.flatMap((token, i) => (i % 20 > 0 ? [token] : [i === 4000 ? disturb : () => sleep(1), token]))
    // Without merging, the draft would exceed its limit, and the page would not get this far.
    const page = chatWith(() => say(...pieces, () => page.shows(tokens.join(''))))()
    await page.sendMessage({ text: 'Write' })
    await page.endsWith(hf, ['Write', tokens.join('')])
  },
}

for (const [name, scenario] of Object.entries(scenarios)) {
  test(name, () => scenario(async () => {}))
  test(`${name}, while the leader is killed`, async () => {
    const leader = await cluster.leader()
    await scenario(() => cluster.stopNode(leader)).finally(() => cluster.startNode(leader))
  })
}

test('a stream that is cut continues', () => scenarios.send(() => server.streams.forEach((stream) => stream.destroy())))

test('a second attempt without drafts still calls the tools of the page', async () => {
  let isLosing = false
  const fail = async () => {
    await page.shows('Wrong')
    isLosing = true
    throw new Fail('the model has hung up', { delay_ms: 0 })
  }
  const calls = []
  const page = chatWith(({ task }) => (task.attempt === 1 ? say('Wrong', fail) : chunks(toolCall)))({
    transport: { fetch: (url, init) => withoutDrafts(url, init, () => isLosing) },
    onToolCall: ({ toolCall }) => void calls.push(toolCall.toolName),
  })
  page.sendMessage({ text: 'Try' })
  await until(() => calls.length > 0)
  await page.endsWith(hf, ['Try', ''])
  assert.deepEqual(calls, ['locate'])
})

test('a stop that comes before the response cancels the task', async () => {
  const response = gate()
  const page = chatWith(never)({ transport: { fetch: (url, init) => fetch(url, init).finally(response) } })
  page.sendMessage({ text: 'Oops' })
  await until(() => page.status === 'submitted')
  await page.stop()
  response.open()
  await until(async () => (await hf.tasks.list({ session_id: safeId(page.id), status: 'cancelled' }).toArray()).length)
  await page.endsWith(hf, ['Oops'])
})

test('an approval continues the message', async () => {
  const page = chatWith(async function* ({ messages: [, asked] }) {
    if (!asked) return yield* [toolCall, { type: 'tool-approval-request', toolCallId: 'call', approvalId: 'may' }]
    yield { type: 'tool-output-available', toolCallId: 'call', output: asked.parts[0].approval.approved }
    yield* say('Done')
  })({ sendAutomaticallyWhen: hasApprovals })
  await page.sendMessage({ text: 'Do it' })
  await page.addToolApprovalResponse({ id: 'may', approved: true })
  await page.endsWith(hf, ['Do it', 'Done'])
  assert.equal(page.lastMessage.parts[0].output, true)
})

test("a tool's output is stored with the next message", async () => {
  const page = chatWith(({ messages: [, asked] }) => (asked ? say(asked.parts[0].output) : chunks(toolCall)))()
  await page.sendMessage({ text: 'Where?' })
  await page.addToolOutput({ tool: 'locate', toolCallId: 'call', output: 'Oslo' })
  await page.resumeStream()
  await page.sendMessage({ text: 'Well?' })
  await page.endsWith(hf, ['Where?', '', 'Well?', 'Oslo'])
})

test('a failed answer is an error, and its half is removed', async () => {
  let isBroken = true
  const fail = () => page.shows('Half').then(() => Promise.reject(new Fail('no credit', { retry: false })))
  const page = chatWith(() => (isBroken ? say('Half', fail) : say('Whole')))()
  await page.sendMessage({ text: 'Hi' })
  assert.deepEqual([page.status, page.error.message], ['error', 'no credit'])
  await until(() => page.messages.length === 1)
  isBroken = false
  await page.regenerate()
  await page.endsWith(hf, ['Hi', 'Whole'])
})

test('a message whose response was lost is stored once', async () => {
  let losses = 1
  const lossy = async (url, init) => {
    const response = await fetch(url, init)
    return init.method === 'POST' && losses-- > 0 ? Promise.reject(new TypeError('fetch failed')) : response
  }
  const page = chatWith(() => say('Hello'))({ transport: { fetch: lossy } })
  await page.sendMessage({ text: 'Hi' })
  assert.equal(page.status, 'error')
  await page.regenerate()
  await page.endsWith(hf, ['Hi', 'Hello'])
})

test('two tabs that send at once lose no message', async () => {
  const open = chatWith(({ messages }) => (messages.length === 1 ? never() : say('Both')))
  const pages = [open(), open()]
  await Promise.all(pages.map((page, i) => page.sendMessage({ text: `Tab ${i}` })))
  const questions = (await pages[0].log(hf)).slice(0, 2).map(textOf)
  assert.deepEqual([...questions].sort(), ['Tab 0', 'Tab 1'])
  await Promise.all(pages.map((page) => page.resumeStream())) // The tab whose answer was stopped may have ended early.
  for (const page of pages) await page.endsWith(hf, [...questions, 'Both'])
})

test('an answer beyond the limit of a draft arrives whole', async () => {
  const long = 'x'.repeat(256 * 1024 + 1)
  const page = chatWith(() => say('Go', () => page.shows('Go'), long))()
  await page.sendMessage({ text: 'Hi' })
  assert.equal(textOf(page.finished[0].message), `Go${long}`)
  await page.endsWith(hf, ['Hi', `Go${long}`])
})

test('a page follows on the nodes with a JWT', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const issuer = {
    issuer: 'app',
    audience: 'app',
    keys: publicKey.export({ format: 'jwk' }),
    rights: ['read-own:default'],
  }
  await hf.request('PUT', '/v1/issuers/app', { body: issuer })
  const encode = (part) => Buffer.from(JSON.stringify(part)).toString('base64url')
  const claims = { iss: 'app', aud: 'app', sub: 'ann', exp: Math.floor(Date.now() / 1000) + 3600 }
  const text = `${encode({ alg: 'EdDSA' })}.${encode(claims)}`
  const client = cluster.client({ token: `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}` })
  const noStreams = (url, init) => (url.includes('after_seq') ? new Response(null, { status: 400 }) : fetch(url, init))
  const kill = () => page.shows('One, ').then(() => cluster.killLeader())
  const page = chatWith(() => say('One, ', kill, 'two'))({ transport: { client, fetch: noStreams } })
  await page.sendMessage({ text: 'Count' })
  await page.endsWith(hf, ['Count', 'One, two'])
})

test('the route refuses other users and bad input, and takes no words for the assistant', async () => {
  const rest = gate()
  const open = chatWith(({ messages }) => (messages.length === 1 ? say('Half', rest) : say('Again')))
  const [page, other] = [open(), open({ transport: { headers: { user: 'bob' } } })]
  page.sendMessage({ text: 'Secret' })
  await page.shows('Half')
  const statusOf = async (method, query, { user = 'ann', type = 'application/json', body } = {}) => {
    const url = `${server.api}?${new URLSearchParams({ chat: page.id, from_seq: 0, ...query })}`
    const response = await fetch(url, { method, headers: { user, 'content-type': type }, body })
    await response.text()
    return response.status
  }
  const sending = (...messages) => JSON.stringify({ trigger: 'submit-message', messages })
  const hello = { id: 'm', role: 'user', parts: [{ type: 'text', text: 'Hello' }] }
  const task = page.lastMessage.id
  for (const [user, status] of Object.entries({ '': 401, bob: 403 })) {
    for (const query of [{}, { after_seq: 0 }, { task }]) assert.equal(await statusOf('GET', query, { user }), status)
    assert.equal(await statusOf('DELETE', { task }, { user }), status)
    assert.equal(await statusOf('POST', {}, { user, body: sending(hello) }), status)
  }
  await hf.sessions.put('of-bob', { user_id: 'bob' })
  assert.equal(await statusOf('DELETE', { chat: 'of-bob', task }, { user: 'bob' }), 200)
  await other.resumeStream()
  assert.ok(other.error instanceof ChatRequestFailed && other.error.status === 403)

  const bad = [null, { ...hello, role: 'system' }, { ...hello, parts: [] }, { ...hello, parts: [{ type: 'text' }] }]
  for (const body of ['{', 'null', sending(), sending(hello, hello), ...bad.map((message) => sending(message))]) {
    assert.equal(await statusOf('POST', {}, { body }), 400, body)
  }
  for (const query of [{ chat: '' }, { after_seq: 'x' }, { task: '..' }])
    assert.equal(await statusOf('GET', query), 400)
  assert.equal(await statusOf('DELETE', {}), 400)
  assert.equal(await statusOf('POST', {}, { type: 'text/plain', body: sending(hello) }), 415)
  assert.equal(await statusOf('PUT', {}), 405)
  assert.equal((await hf.tasks.get(task)).status, 'running')

  rest.open()
  await page.endsWith(hf, ['Secret', 'Half'])
  const huge = { ...hello, parts: [{ type: 'text', text: 'x'.repeat(4 * 1024 * 1024) }] }
  assert.equal(await statusOf('POST', {}, { body: sending(huge) }), 413)
  assert.equal(await statusOf('POST', {}, { body: sending({ ...hello, role: 'assistant' }) }), 409)
  page.messages = [page.messages[0], { ...page.messages[1], parts: hello.parts }]
  await page.sendMessage({ text: 'More' })
  await page.endsWith(hf, ['Secret', 'Half', 'More', 'Again'])
})

test('bad arguments are refused with their names', async () => {
  const refused = (argument) => (error) => error instanceof InvalidArgument && error.argument === argument
  assert.throws(() => chatHandler(hf, { agent_id: 'a' }), refused('options.user'))
  assert.throws(() => chatHandler({ agent_id: 'a' }), refused('hf'))
  assert.throws(() => answerWith(), refused('generate'))
  assert.throws(() => new HoldfastChatTransport({ url: '/' }), refused('options.url'))
  await assert.rejects(new HoldfastChatTransport().reconnectToStream({ chatId: 'c' }), refused('chat'))
})

test('the code of docs/ai.md and docs/ai-durable.md runs', async (t) => {
  const inApp = (name) => join(cluster.directory, 'app', name)
  mkdirSync(inApp('node_modules/@ai-sdk'), { recursive: true })
  symlinkSync(PACKAGE, inApp('node_modules/holdfast-client'))
  symlinkSync(join(PACKAGE, 'node_modules/ai'), inApp('node_modules/ai'))
  symlinkSync(join(TOP, 'node_modules/@ai-sdk/react'), inApp('node_modules/@ai-sdk/react'))
  const pages = ['docs/ai.md', 'docs/ai-durable.md'].map((page) => join(PACKAGE, page))
  for (const code of pages.flatMap(codeOf)) writeFileSync(inApp(code.match(/\w+\.js/)[0]), code)
  writeFileSync(inApp('package.json'), '{ "type": "module" }')
  writeFileSync(inApp('login.js'), "export const userOf = () => 'ann'")
  // The model calls a tool for each question, and then says whether any prompt has had what toModelOutput hides.
  writeFileSync(
    inApp('model.js'),
    `import { calls, modelOf, text, toolOf } from '${new URL('../lib/ai-model.js', import.meta.url)}'
    const answer = (prompt) => text(JSON.stringify(prompt).includes('DE89') ? 'Leaked' : 'Hello')
    export const model = modelOf(({ results, prompt }) => (results.length > 0 ? answer(prompt) : calls('look')))
    export const tools = { look: toolOf(() => 'DE89', { toModelOutput: () => ({ type: 'text', value: 'hidden' }) }) }`,
  )
  const { endpoints, ca, token } = cluster
  writeFileSync(inApp('ca.pem'), ca)
  const [setUp, start] = Array.from(readFileSync(pages[0], 'utf8').matchAll(/^```sh\n(.*?)^```/gms), ([, code]) => code)
  const administrator = {
    PATH: `${dirname(process.env.HOLDFASTD)}:${process.env.PATH}`,
    HOLDFAST_ENDPOINTS: endpoints,
    HOLDFAST_CA: 'ca.pem',
    HOLDFAST_TOKEN: token,
  }
  execFileSync('sh', ['-ec', setUp], { cwd: inApp('.'), env: administrator })
  const variables = {
    HOLDFAST_ENDPOINTS: endpoints,
    HOLDFAST_NAMESPACE: 'shop',
    HOLDFAST_CA: ca,
    HOLDFAST_TOKEN: readFileSync(inApp('chat.token'), 'utf8').trim(),
  }
  const script = start.replace(/https:\S+/, endpoints.join()).replace(/^node/m, 'exec node')
  const main = spawn('sh', ['-ec', script], { cwd: inApp('.'), stdio: ['ignore', 'ignore', 'inherit'] })
  const exit = once(main, 'exit')
  t.after(() => main.kill('SIGKILL'))
  Object.assign(process.env, variables)
  t.after(() => Object.keys(variables).forEach((name) => delete process.env[name]))
  const load = (name) => import(pathToFileURL(inApp(name)))
  const [route, { openChat }] = await Promise.all(['route.js', 'page.js'].map(load))

  const { api } = await serve((request) => route[request.method](request))
  const [first, second] = [openChat('c', api), openChat('c', api)]
  for (const text of ['Hi', 'More']) await first.sendMessage({ text })
  main.kill('SIGTERM')
  assert.deepEqual(await exit, [0, null])
  const agent = await load('agent.js')
  t.after(() => agent.worker.close())
  await first.sendMessage({ text: 'Again' })
  await second.resumeStream()
  assert.deepEqual(second.messages.map(textOf), ['Hi', 'Hello', 'More', 'Hello', 'Again', 'Hello'])
  assert.deepEqual(plain(first.messages), plain(second.messages))
})

test('the types check in a strict project, and the entry loads as ESM, as CommonJS and in a browser', async () => {
  const project = new Project()
  const modules = join(project.application, 'node_modules')
  for (const name of ['dist', 'package.json']) {
    cpSync(join(PACKAGE, name), join(modules, 'holdfast-client', name), { recursive: true })
  }
  symlinkSync(fileURLToPath(new URL('..', import.meta.resolve('ai'))), join(modules, 'ai'))
  symlinkSync(join(PACKAGE, 'node_modules/@types'), join(modules, '@types'))
  for (const name of ['usage.mts', 'usage.cts'])
    project.write(name, readFileSync(join(PACKAGE, 'test/full/ai-usage.ts')))
  await project.run('tsc --strict --skipLibCheck --target es2022 --module nodenext usage.mts usage.cts')
  project.write('next.ts', readFileSync(join(PACKAGE, 'test/full/ai-next-usage.ts')))
  const next = '--target es2017 --lib dom,dom.iterable,esnext --module esnext --moduleResolution bundler'
  await project.run(`tsc --noEmit --strict --skipLibCheck --typeRoots none ${next} next.ts`)
  assert.equal(await project.run('node usage.mjs && node usage.cjs'), '401\n401\n')
  await project.run('esbuild usage.mjs --bundle --platform=browser --outfile=page.js')
})
