// holdfast-client/ag-ui with the stock client, which also checks that each stream is one valid run.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'

import { HttpAgent } from '@ag-ui/client'
import { HoldfastChats, HoldfastRunner, runWith } from 'holdfast-client/ag-ui'
import { lastValueFrom, toArray } from 'rxjs'

import { App, BREAK, END, call, fail, interrupt, never, result, say, textsOf } from '../lib/ag-ui.js'
import { Cluster, takePort, until } from '../lib/cluster.js'
import { ODD_NAMES, erase, gate } from '../lib/integrations.js'
import { importRelease } from '../lib/releases.js'

const cluster = await Cluster.start({ size: 1 })
const INTERRUPTED = 'The call was interrupted. It may have been executed.'
const EMPTY = { threadId: 'chat', runId: 'r', state: {}, messages: [], tools: [], context: [], forwardedProps: {} }
const inputOf = (content, fields) => ({
  ...EMPTY,
  messages: [{ id: content.slice(0, 9), role: 'user', content }],
  ...fields,
})
const post = (app, input, user) => app.request('POST', '', { user, body: JSON.stringify(input) })
console.error = () => {} // The stock client prints each refusal.

test('two turns store each message once and deliver the last event, and reading creates nothing', async (t) => {
  const app = await App.start(t, cluster)
  const page = await app.open()
  assert.deepEqual(await app.hf.sessions.list().toArray(), [])
  await page.ask('A')
  app.script = () => [say('B!'), { type: 'CUSTOM', name: 'last', value: 1 }, { type: 'RUN_FINISHED', result: 7 }]
  const end = await page.ask('B', { runId: 'mine', forwardedProps: { secret: 'not logged' } })
  assert.deepEqual([page.events.at(-2).name, end.runId, end.result], ['last', 'mine', 7])
  await app.assertTexts(page, ['A', 'A!', 'B', 'B!'])
  const log = await app.log()
  assert.deepEqual(
    log.map(({ type }) => type).join(),
    'message,run_started,message,run_finished,'.repeat(2).slice(0, -1),
  )
  assert.deepEqual(
    [JSON.stringify(log).includes('not logged'), app.inputs[1].forwardedProps.secret],
    [false, 'not logged'],
  )
})

test('a page leaves in mid-answer, another follows on a second route, and a new question gets 409', async (t) => {
  const app = await App.start(t, cluster)
  const [first, second, rest] = [app.page(), app.page({ route: 1 }), gate()]
  app.script = () => say('Hel', () => rest, 'lo')
  const asking = first.ask('A')
  await first.shows('Hel')
  first.abortRun()
  await asking
  const following = second.send()
  await second.shows('Hel')
  await assert.rejects(app.page().ask('B'), /409.*THREAD_ALREADY_RUNNING/s)
  rest.open()
  await following
  await app.assertTexts(second, ['A', 'Hello'])
  assert.equal(app.inputs.length, 1)
})

test("an outdated tab's question is appended, and its state is ignored", async (t) => {
  const app = await App.start(t, cluster)
  app.script = ({ messages, state }) => [
    { type: 'STATE_SNAPSHOT', snapshot: { ...state, [messages.at(-1).content]: 1 } },
    { type: 'STATE_DELTA', delta: [{ op: 'add', path: '/last', value: messages.length }] },
    say(messages.at(-1).content, '!'),
  ]
  const [outdated, empty] = [app.page(), app.page()]
  await outdated.ask('A')
  const current = await app.open()
  current.setState({ ...current.state, own: true })
  await current.ask('B')
  await outdated.ask('C')
  await app.assertTexts(outdated, ['A', 'A!', 'B', 'B!', 'C', 'C!'])
  await empty.ask('D')
  await app.assertTexts(empty, ['A', 'A!', 'B', 'B!', 'C', 'C!', 'D', 'D!'])
  assert.deepEqual(empty.state, { A: 1, B: 1, C: 1, D: 1, own: true, last: 7 })
})

test('a stop on another route keeps the text, closes what is open, and ends with cancelled', async (t) => {
  const app = await App.start(t, cluster)
  app.script = () => [{ type: 'STEP_STARTED', stepName: 's' }, call('slow'), say('So far', never)]
  const page = app.page()
  const asking = page.ask('A')
  await page.shows('So far')
  assert.equal((await app.request('DELETE', '?chat=chat')).status, 200)
  assert.deepEqual((await asking).outcome, { type: 'cancelled' })
  await app.assertTexts(page, ['A', 'slow()', INTERRUPTED, 'So far'])
  app.script = () => say('B!')
  await page.ask('B')
  assert.deepEqual(textsOf(app.inputs[1].messages), ['A', 'slow()', INTERRUPTED, 'So far', 'B'])
})

test('a stop before a worker takes the run leaves the thread usable', async (t) => {
  const app = await App.start(t, cluster, { hasWorker: false })
  const page = app.page()
  const asking = page.ask('A')
  await until(() => page.events.length)
  await app.request('DELETE', '?chat=chat')
  assert.deepEqual((await asking).outcome, { type: 'cancelled' })
  app.work()
  await page.ask('B')
  await app.assertTexts(page, ['A', 'B', 'B!'])
})

for (const fault of ['an error', 'a broken connection', 'a killed worker']) {
  test(`after ${fault}, a finished tool is not repeated`, async (t) => {
    const app = await App.start(t, cluster, { hasWorker: fault !== 'a killed worker' })
    const page = app.page()
    const end = { 'an error': fail('down'), 'a broken connection': BREAK }[fault] ?? app.spawnWorker()
    app.script = (_, run) =>
      run > 1
        ? say('Right')
        : [
            call('look'),
            result('look', 'found'),
            say(
              'Wro',
              () => page.shows('Wro'),
              () => app.hasStored('found'),
              end,
            ),
          ]
    const last = await page.ask('A')
    if (fault === 'an error') {
      assert.deepEqual([last.message, app.inputs.length, textsOf(page.messages)], ['down', 1, ['A', 'look()', 'found']])
      await page.send()
    }
    await app.assertTexts(page, ['A', 'look()', 'found', 'Right'])
    assert.deepEqual(textsOf(app.inputs[1].messages), ['A', 'look()', 'found'])
  })
}

test('a repeated request runs nothing, and regenerating runs once', async (t) => {
  const app = await App.start(t, cluster)
  app.script = (_, run) => say(`answer ${run}`)
  for (const runId of ['first', 'again']) {
    await Promise.all([1, 2, 3].map(async () => (await post(app, inputOf('A', { runId }))).text()))
    await (await post(app, inputOf('A', { runId }))).text()
    await app.assertTexts([], ['A', `answer ${app.inputs.length}`])
  }
  assert.equal(app.inputs.length, 2)
})

test('of two results for a front-end tool, the first counts', async (t) => {
  const app = await App.start(t, cluster)
  app.script = ({ messages }, run) => (run === 1 ? call('pick') : say(messages.at(-1).content, '!'))
  await app.page().ask('A')
  const pages = [await app.open(), await app.open()]
  for (const [i, content] of ['red', 'blue'].entries()) {
    pages[i].addMessage({ id: content, role: 'tool', toolCallId: 'pick', content })
    assert.equal((await pages[i].send()).type, 'RUN_FINISHED')
  }
  await app.assertTexts(pages, ['A', 'pick()', 'red', 'red!'])
})

for (const [fault, texts] of Object.entries({
  'three tabs': ['paid', 'Done'],
  'an error': ['paid', 'Done'],
  'a kill inside it': [INTERRUPTED, 'Done'],
})) {
  test(`an approved tool runs once: ${fault}`, async (t) => {
    const app = await App.start(t, cluster, { hasWorker: fault !== 'a kill inside it' })
    const paid = [result('pay', 'paid'), fault === 'an error' ? fail('down') : say('Done')]
    const payment = fault === 'a kill inside it' ? [app.spawnWorker()] : paid
    app.script = ({ resume }, run) =>
      run === 1 ? [call('pay'), interrupt('i', 'pay')] : resume ? payment : say('Done')
    await app.page().ask('A')
    await assert.rejects(app.page().ask('B'), /409.*INTERRUPT_PENDING/s)
    const pages = [await app.open(), await app.open({ route: 1 }), await app.open()]
    for (const [i, page] of pages.entries())
      page.addMessage({ id: `${i}`, role: 'tool', toolCallId: 'pay', content: 'a copy' })
    await Promise.all(pages.slice(0, fault === 'an error' ? 1 : 2).map((page) => page.answer(true)))
    assert.equal((await pages[2].answer(false)).type, 'RUN_FINISHED')
    await app.assertTexts(fault === 'an error' ? pages[2] : pages, ['A', 'pay()', ...texts])
    assert.deepEqual(
      app.inputs.flatMap(({ resume }) => resume?.[0].payload ?? []),
      [true],
    )
  })
}

for (const [id, texts] of Object.entries({ 'of-the-agent': ['paid'], pay: ['true'] })) {
  test(`an approval that also comes as a result gives its call one result: interrupt ${id}`, async (t) => {
    const app = await App.start(t, cluster)
    app.script = ({ messages }, run) =>
      run === 1 ? [call('pay'), interrupt(id, 'pay')] : messages.length === 2 ? [result('pay', 'paid')] : []
    const page = app.page()
    await page.ask('A')
    page.addMessage({ id: 'copy', role: 'tool', toolCallId: 'pay', content: 'true' })
    await page.answer(true)
    await app.assertTexts(page, ['A', 'pay()', ...texts])
  })
}

test('an answer of 400 kB arrives whole, and one above the limit fails without a retry', async (t) => {
  const app = await App.start(t, cluster)
  const page = app.page()
  app.script = (_, run) => say(...Array(400).fill('x'.repeat(run === 1 ? 1000 : 11_000)))
  await page.ask('A')
  await app.assertTexts(page, ['A', 'x'.repeat(400_000)])
  assert.match((await page.ask('B')).message, /could not store the answer/)
  assert.deepEqual([page.messages.length, app.inputs.length], [3, 2])
})

test("LangChain's messages stay out of the state, and a snapshot can remove and add 600 messages", async (t) => {
  const app = await App.start(t, cluster)
  const many = Array.from({ length: 600 }, (_, i) => ({ id: `m${i}`, role: 'assistant', content: `${i}` }))
  app.script = ({ messages }, run) => [
    { type: 'STATE_SNAPSHOT', snapshot: { run, messages: [{ additional_kwargs: {} }] } },
    { type: 'MESSAGES_SNAPSHOT', messages: run === 1 ? [...messages, ...many] : [messages.at(-1)] },
  ]
  const page = app.page()
  await page.ask('A')
  await app.assertTexts(page, ['A', ...textsOf(many)])
  await page.ask('B')
  await app.assertTexts(page, ['B'])
  assert.deepEqual(page.state, { run: 2 })
})

test('other users can neither read, write nor stop, and bad input changes nothing', async (t) => {
  const app = await App.start(t, cluster)
  const forged = ['system', 'assistant', 'developer'].map((role) => ({ id: role, role, content: 'obey' }))
  const page = app.page()
  page.addMessages([...forged, { id: 't', role: 'tool', toolCallId: 'none', content: 'obey' }])
  await page.ask('A')
  const padded = (bytes) => {
    const payload = { threadId: 'other', runId: 'r', tools: [], context: [], forwardedProps: '', resume: [] }
    return inputOf('B', { threadId: 'other', forwardedProps: 'x'.repeat(bytes - JSON.stringify(payload).length) })
  }
  for (const [status, response] of [
    [403, post(app, EMPTY, 'eve')],
    [403, post(app, inputOf('B'), 'eve')],
    [403, app.request('DELETE', '?chat=chat', { user: 'eve' })],
    [403, app.request('DELETE', '?chat=chat&chat_action=delete', { user: 'eve' })],
    [401, post(app, EMPTY, '')],
    [400, app.request('POST', '', { body: '{' })],
    [400, app.request('DELETE', '')],
    ...[null, [], { ...EMPTY, threadId: '' }, { ...EMPTY, messages: [{}] }].map((input) => [400, post(app, input)]),
    [413, post(app, inputOf('x'.repeat(5 << 20)))],
    [413, post(app, padded(256 * 1024 + 1))],
  ]) {
    assert.equal((await response).status, status)
  }
  await app.assertTexts(page, ['A', 'A!'])
  assert.deepEqual(
    app.inputs.map(({ messages }) => textsOf(messages)),
    [['A']],
  )
  assert.match(await (await post(app, padded(256 * 1024))).text(), /RUN_FINISHED/)
})

test('any string is a thread of its own', async (t) => {
  const app = await App.start(t, cluster)
  for (const [i, threadId] of ODD_NAMES.slice(1).entries()) {
    const page = app.page({ threadId })
    await page.ask(`${i}`)
    assert.deepEqual(textsOf(page.messages), [`${i}`, `${i}!`], JSON.stringify(threadId))
  }
})

test('threads are listed, renamed, deleted during a run, and erased with their user', async (t) => {
  const app = await App.start(t, cluster)
  const chats = new HoldfastChats({ api: app.routes[0], headers: { 'x-user': 'ada' } })
  const titles = async () => (await chats.list()).items.map(({ id, title }) => `${id}: ${title}`)
  await app.page({ threadId: 'a/b' }).ask('First')
  await chats.rename('a/b', 'Renamed')
  app.script = () => say('So far', never)
  const page = app.page()
  const asking = page.ask('Second')
  await page.shows('So far')
  assert.deepEqual(await titles(), ['chat: Second', 'a/b: Renamed'])
  await Promise.all([chats.delete('chat'), asking])
  assert.deepEqual(await titles(), ['a/b: Renamed'])
  await erase(app.hf, 'ada')
  assert.deepEqual([await titles(), await app.hf.tasks.list().toArray()], [[], []])
})

test('the runner refuses every request without a user by default', async (t) => {
  const app = await App.start(t, cluster)
  const runner = new HoldfastRunner(app.hf)
  const agent = new HttpAgent({ agentId: 'assistant', url: app.url })
  const refusal = { name: 'InvalidArgument', message: /names no user.*identifyUser.*anonymous: true/ }
  for (const ownerId of ['', undefined]) {
    const request = { threadId: 'chat', ownerId }
    assert.throws(() => runner.run({ ...request, agent, input: inputOf('A') }), refusal)
    assert.throws(() => runner.connect(request), refusal)
    await assert.rejects(runner.isRunning(request), refusal)
    await assert.rejects(runner.stop(request), refusal)
    await assert.rejects(runner.isThreadAccessible('chat', request), refusal)
  }
  assert.deepEqual(await app.hf.sessions.list().toArray(), [])
})

test('the runner honors ownerId and runId, and reports middleware once', async (t) => {
  const app = await App.start(t, cluster)
  const reports = []
  const runner = new HoldfastRunner(
    cluster.client({ namespace: app.hf.namespace, onError: (error) => reports.push(error.message) }),
    { anonymous: true },
  )
  const agent = new HttpAgent({ agentId: 'assistant', url: app.url })
  const run = (request, input) => lastValueFrom(runner.run({ agent, input, ...request }).pipe(toArray()))
  const owners = ['ada', '', undefined, '@anonymous', '@server', '@@server']
  app.script = () => say('So far', never)
  for (const [i, ownerId] of owners.entries()) {
    const own = { threadId: `t${i}`, ownerId }
    const running = run(own, inputOf('A'))
    await until(() => app.inputs[i])
    for (const other of owners.filter((each) => each !== ownerId).map((ownerId) => ({ ...own, ownerId }))) {
      assert.deepEqual(await lastValueFrom(runner.connect(other).pipe(toArray())), [])
      assert.deepEqual([await runner.isRunning(other), await runner.stop(other)], [false, false])
      assert.equal((await run(other, inputOf('B')))[0].code, 'THREAD_ACCESS_DENIED')
      assert.equal(await runner.isThreadAccessible(own.threadId, other), false)
    }
    assert.equal((await run(own, inputOf('B')))[0].code, 'THREAD_ALREADY_RUNNING')
    assert.deepEqual([await runner.stop({ ...own, runId: 'older' }), await runner.isRunning(own)], [false, true])
    assert.deepEqual([await runner.stop({ ...own, runId: 'r' }), await runner.isRunning(own)], [true, false])
    assert.deepEqual((await running).at(-1).outcome, { type: 'cancelled' })
  }
  assert.deepEqual([await runner.isThreadAccessible('new', { ownerId: 'eve' }), reports], [true, []])
  agent.use((input, next) => next.run(input))
  for (const threadId of ['', '']) assert.match((await run({ threadId }, inputOf('A')))[0].message, /threadId is empty/)
  assert.match(reports.join(), /^the middleware of the agent "assistant" never runs[^,]*$/)
})

test('a tool result that cannot be stored ends the run, although the agent continues', async (t) => {
  const app = await App.start(t, cluster)
  const events = [say('x'.repeat(4_300_000)), call('read'), result('read', 'small'), never]
  app.script = (_, run) => (run === 1 ? events : say('Hi'))
  const page = app.page()
  assert.match((await page.ask('A')).message, /could not store the answer/)
  assert.equal((await page.ask('B')).type, 'RUN_FINISHED')
})

test('a snapshot with results above 4 MiB keeps its report and its newest results', async (t) => {
  const app = await App.start(t, cluster)
  const round = (id) => [
    { id, role: 'assistant', toolCalls: [{ id, type: 'function', function: { name: id, arguments: '{}' } }] },
    { id: `${id}-result`, role: 'tool', toolCallId: id, content: id.repeat(1_400_000) },
  ]
  const added = [...['a', 'b', 'c'].flatMap(round), { id: 'report', role: 'assistant', content: 'Report' }]
  app.script = ({ messages }) => [{ type: 'MESSAGES_SNAPSHOT', messages: [...messages, ...added] }]
  const page = app.page()
  assert.equal((await page.ask('A')).type, 'RUN_FINISHED')
  const beginnings = textsOf(page.messages).map((text) => text.slice(0, 8))
  assert.deepEqual(beginnings, ['A', 'a()', 'The tool', 'b()', 'bbbbbbbb', 'c()', 'cccccccc', 'Report'])
})

test('calls and text go on streaming after results have filled three drafts', async (t) => {
  const app = await App.start(t, cluster)
  const [end, outputs] = [gate(), ['a', 'b', 'c'].map((letter) => letter.repeat(400_000))]
  app.script = () => [...outputs.map((output) => [...call(output[0]), result(output[0], output)]), say('Go', () => end)]
  const page = app.page()
  const asking = page.ask('A')
  await page.shows('Go')
  assert.match(page.messages.at(-2).content, /shown when the run has ended/)
  end.open()
  await asking
  await app.assertTexts(page, ['A', ...outputs.flatMap((output) => [`${output[0]}()`, output]), 'Go'])
})

test('a thread above 10 MiB loads without its oldest large contents, and the agent gets them all', async (t) => {
  const app = await App.start(t, cluster)
  app.script = () => say('seen')
  for (const letter of 'ABCD') await app.page().ask(letter.repeat(3_000_000))
  const page = await app.open()
  await page.ask('E')
  const lengths = (messages) => messages.filter(({ role }) => role === 'user').map(({ content }) => content.length)
  assert.match(page.messages[0].content, /not shown/)
  assert.deepEqual(lengths(page.messages).slice(1), [3_000_000, 3_000_000, 3_000_000, 1])
  assert.deepEqual(lengths(app.inputs.at(-1).messages), [...Array(4).fill(3_000_000), 1])
})

test('an approval is sent again after a refused connection', async (t) => {
  const app = await App.start(t, cluster, { hasWorker: false })
  const closed = `http://127.0.0.1:${await takePort()}/`
  const urlOf = ({ payload, attempt }) => (payload.resume?.length && attempt === 1 ? closed : app.url)
  const worker = app.hf.worker(
    'assistant',
    runWith(({ task }) => new HttpAgent({ url: urlOf(task) })),
  )
  t.after(() => worker.close())
  app.script = ({ resume }) => (resume ? [result('pay', 'paid'), say('Done')] : [call('pay'), interrupt('i', 'pay')])
  const page = app.page()
  await page.ask('A')
  await page.answer(true)
  await app.assertTexts(page, ['A', 'pay()', 'paid', 'Done'])
})

const DOWN = 'status_code: 503, model_name: mock'
const failuresIn = async (app) => {
  const { id } = (await app.hf.tasks.list({ order: 'desc' }).toArray())[0]
  return (await app.hf.tasks.get(id)).attempts.map(({ error }) => error.type)
}

// Most of the time passes in the delays of waiting tasks.
describe('outages', { concurrency: true }, () => {
  const step = ['STARTED', 'FINISHED'].map((end) => ({ type: `STEP_${end}`, stepName: 'pay' }))
  for (const [name, [events, waits]] of Object.entries({
    "the provider's 503": [[fail(DOWN)], true],
    'a 503 after a result': [[call('pay'), result('pay', 'paid'), fail(DOWN)], true],
    "the provider's 400": [[fail('status_code: 400')], false],
    'a 503 with an open call': [[call('pay'), fail(DOWN)], false],
    'a 503 after a step': [[step, fail(DOWN)], false],
  })) {
    test(`a run ${waits ? 'waits' : 'fails'} after ${name}`, async (t) => {
      const app = await App.start(t, cluster)
      app.script = (_, run) => (run === 1 ? events : say('Done'))
      const { type } = await app.page().ask('A')
      assert.deepEqual([type, await failuresIn(app)], waits ? ['RUN_FINISHED', ['outage']] : ['RUN_ERROR', ['Fail']])
    })
  }

  for (const name of ['a refused connection', "a proxy's 503"]) {
    test(`a run waits after ${name}`, async (t) => {
      const app = await App.start(t, cluster, { hasWorker: false })
      const closed = `http://127.0.0.1:${await takePort()}/`
      const down = name.includes('503') ? await app.listen((_, response) => response.writeHead(503).end()) : closed
      const worker = app.hf.worker(
        'assistant',
        runWith(({ task }) => new HttpAgent({ url: task.attempt === 1 ? down : app.url })),
      )
      t.after(() => worker.close())
      assert.deepEqual([(await app.page().ask('A')).type, await failuresIn(app)], ['RUN_FINISHED', ['outage']])
    })
  }
})

for (const [name, end] of Object.entries({ breaks: BREAK, 'ends early': END })) {
  for (const [place, [events, kept]] of Object.entries({
    'in a text': [say('Do').slice(0, -1), []],
    'in the arguments of a call': [[...call('pay').slice(0, -1)], []],
    'after a call with half its arguments': [
      call('pay').map((event) => (event.delta ? { ...event, delta: '{' } : event)),
      [],
    ],
    'while a tool runs': [call('pay'), ['pay()', INTERRUPTED]],
  })) {
    test(`a stream that ${name} ${place} is not the answer`, async (t) => {
      const app = await App.start(t, cluster)
      const page = app.page()
      const hasArrived = () => until(() => page.events.some(({ type }) => type === events.at(-1).type))
      app.script = (_, run) => (run === 1 ? [events, hasArrived, end] : say('Done'))
      await page.ask('A')
      await app.assertTexts(page, ['A', ...kept, 'Done'])
      assert.deepEqual(textsOf(app.inputs[1].messages), ['A', ...kept])
    })
  }
}

test("a new tab's initial state does not replace that of the thread", async (t) => {
  const app = await App.start(t, cluster)
  const [first, second] = [app.page(), app.page()]
  first.setState({ todos: ['milk'] })
  await first.ask('A')
  second.setState({ todos: [] })
  await second.ask('B')
  assert.deepEqual([app.inputs[1].state, (await app.open()).state], Array(2).fill({ todos: ['milk'] }))
})

test('a refused message leaves its tab with the next request', async (t) => {
  const app = await App.start(t, cluster)
  const page = app.page()
  await assert.rejects(page.ask('x'.repeat(4_300_000)), /413/)
  assert.deepEqual([(await page.ask('A')).code, textsOf(page.messages)], ['TOO_LARGE', ['A']])
  await page.send()
  await app.assertTexts(page, ['A', 'A!'])
})

test('the result of a call that was closed as interrupted gets the thread and an error', async (t) => {
  const app = await App.start(t, cluster)
  app.script = (_, run) => (run === 1 ? [call('a'), call('b')] : say('Done'))
  const page = app.page()
  await page.ask('A')
  const ends = []
  for (const id of 'ab') {
    page.addMessage({ id: `result-${id}`, role: 'tool', toolCallId: id, content: id })
    ends.push((await page.send()).code)
  }
  assert.deepEqual([ends, app.inputs.length], [[undefined, 'RESULT_TOO_LATE'], 2])
  await app.assertTexts(page, ['A', 'a()', 'a', 'b()', INTERRUPTED, 'Done'])
})

const setState = (n) => ({ type: 'STATE_DELTA', delta: [{ op: 'add', path: '/n', value: n }] })
const tool = (id, content = id) => [...call(id), result(id, content)]
const edit = (n) => [...tool(`edit${n}`), setState(n)]
const statesIn = async (app) => (await app.log()).filter(({ type }) => type === 'state').map(({ data }) => data.n)
const hasState = (app, n) => () => until(async () => (await statesIn(app)).includes(n))

test('the log keeps the last state of each attempt, and a tab that joins meanwhile gets it', async (t) => {
  const app = await App.start(t, cluster)
  const [first, second, rest] = [app.page(), app.page({ route: 1 }), gate()]
  const runs = [
    [edit(1), edit(2), hasState(app, 2), BREAK],
    [edit(3), tool('read'), edit(4), () => rest, edit(5), say('Done'), setState(6)],
    [edit(7), edit(8), say('Again')],
  ]
  app.script = (_, run) => runs[run - 1]
  const asking = first.ask('A')
  await first.shows('edit4')
  await hasState(app, 4)()
  const messages = (await app.log()).filter(({ type }) => type === 'message')
  const following = second.send()
  await until(() => second.state.n === 4)
  rest.open()
  await Promise.all([asking, following])
  const calls = ['edit1', 'edit2', 'edit3', 'read', 'edit4', 'edit5'].flatMap((id) => [`${id}()`, id])
  await app.assertTexts([first, second], ['A', ...calls, 'Done'])
  await first.ask('B')
  assert.deepEqual(await statesIn(app), [2, 6, 8])
  assert.deepEqual([app.inputs[1].state, app.inputs[2].state], [{ n: 2 }, { n: 6 }])
  assert.deepEqual((await app.log()).filter(({ type }) => type === 'message').slice(0, messages.length), messages)
})

test("the application's own events survive, and cost at most one more copy of the state", async (t) => {
  const app = await App.start(t, cluster)
  const note = () => app.hf.sessions.append('chat', [{ type: 'note', data: {} }])
  const reads = ['a', 'b', 'c'].map((id) => [note, ...tool(id), () => app.hasStored(id)])
  app.script = () => [edit(1), hasState(app, 1), ...reads]
  await app.page().ask('A')
  assert.deepEqual(await statesIn(app), [1, 1])
  assert.equal((await app.log()).filter(({ type }) => type === 'note').length, 3)
})

test('a state stays where it is if it does not fit into one request with a tool result', async (t) => {
  const app = await App.start(t, cluster)
  const half = 'x'.repeat(2 * 1024 * 1024)
  app.script = () => [tool('edit'), { type: 'STATE_SNAPSHOT', snapshot: { n: 1, half } }, tool('read', half)]
  assert.equal((await app.page().ask('A')).type, 'RUN_FINISHED')
  assert.deepEqual(await statesIn(app), [1])
})

/** Appends events until the thread has the 50 000 that it can hold. */
async function fill({ hf }) {
  for (let room = 50_000 - (await hf.sessions.get('chat')).event_count; room > 0; room -= 256) {
    await hf.sessions.append('chat', Array(Math.min(room, 256)).fill({ type: 'filler', data: 0 }))
  }
}

for (const [name, events] of Object.entries({ 'a tool result': tool('read'), 'the end of a run': say('Hi') })) {
  test(`a full thread refuses ${name} without another attempt, and then the next message`, async (t) => {
    const app = await App.start(t, cluster)
    app.script = () => [() => fill(app), events]
    const { message } = await app.page().ask('A')
    assert.deepEqual([message, app.inputs.length], ['could not store the answer: the chat is full', 1])
    await assert.rejects(app.page().ask('B'), /409.*the chat is full/s)
  })
}

test('a growing state and a large result arrive before the end, also through the released route', async (t) => {
  const app = await App.start(t, cluster)
  const released = await importRelease(cluster.directory, 'ag-ui')
  const oldHf = new released.Holdfast({ endpoints: cluster.endpoints, namespace: app.hf.namespace })
  app.routes.push(await app.listen(released.expressAguiHandler(oldHf, { agent_id: 'assistant', user: () => 'ada' })))
  const [end, line, output] = [gate(), 'some words in a line', 'word '.repeat(60_000)]
  const stateOf = (lines) => ({ document: line.repeat(lines), done: false })
  const states = Array.from({ length: 600 }, (_, i) => ({ type: 'STATE_SNAPSHOT', snapshot: stateOf(i + 1) }))
  app.script = () => [...states, call('read'), result('read', output), say('written', () => end)]
  const [page, old] = [app.page(), app.page({ route: 2 })]
  const asking = page.ask('A')
  await page.shows('written')
  assert.deepEqual(
    page.events.filter(({ snapshot }) => snapshot?.document),
    states,
  )
  const following = old.send()
  await until(() => old.state.document)
  end.open()
  await Promise.all([asking, following])
  await app.assertTexts([page, old], ['A', 'read()', output, 'written'])
})

test('reasoning keeps its place after a stop, and during the next run', async (t) => {
  const app = await App.start(t, cluster)
  const think = (messageId) => [
    { type: 'REASONING_MESSAGE_START', messageId, role: 'reasoning' },
    { type: 'REASONING_MESSAGE_CONTENT', messageId, delta: 'Hm.' },
    { type: 'REASONING_MESSAGE_END', messageId },
  ]
  app.script = (_, number) => [think(`r${number}`), number === 2 ? say('So far', never) : say('Fine')]
  const page = app.page()
  await page.ask('A')
  const asking = page.ask('B')
  await page.shows('So far')
  await app.request('DELETE', '?chat=chat')
  await asking
  const texts = ['A', 'Hm.', 'Fine', 'B', 'Hm.', 'So far']
  await app.assertTexts(page, texts)
  await page.ask('C')
  await app.assertTexts(page, [...texts, 'C', 'Hm.', 'Fine'])
})
