// usage: node unfinished.mjs begin|finish PREFIX RELEASE
// Leaves tasks suspended or half done, or finishes them. Prints the name of each body that it executes.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { generateText, jsonSchema, simulateReadableStream, stepCountIs, streamText, tool } from 'ai'
import { Fail, Holdfast } from 'holdfast-client'
import { durable } from 'holdfast-client/ai'

const [phase, agent_id, release] = process.argv.slice(2)
const hf = new Holdfast({ onError: console.error })
const stuck = new Set()

function executed(task, name, value) {
  console.log(`${task.id} ${name}`)
  return value
}

/** The first phase does not get past this. */
function barrier(task) {
  stuck.add(task.id)
  return phase === 'begin' ? new Promise(() => {}) : undefined
}

async function branches(task, between) {
  const branch = async (name, ms) => {
    const first = await task.step(`${name}/1`, async () => executed(task, `${name}/1`, await sleep(ms, name)))
    return task.step(`${name}/2`, () => executed(task, `${name}/2`, `${first}!`))
  }
  const both = await Promise.all([branch('slow', 100), branch('fast', 0)])
  await task.sleep('pause', 1)
  const middle = await between()
  return [...both, middle, await task.step('last', () => executed(task, 'last', 1))].join(' ')
}

/** Calls the tool twice, and then repeats its results. */
function loop(task) {
  const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
  const respond = async ({ prompt }) => {
    const results = prompt.filter(({ role }) => role === 'tool').map(({ content }) => content[0].output.value)
    if (results.length === 2) await barrier(task)
    executed(task, `model/${results.length}`)
    const call = { type: 'tool-call', toolCallId: `c${results.length}`, toolName: 'look', input: '{}' }
    const content = [results.length < 2 ? call : { type: 'text', text: results.join(' ') }]
    return { content, finishReason: { unified: results.length < 2 ? 'tool-calls' : 'stop' }, usage, warnings: [] }
  }
  const doStream = async (options) => {
    const { content, finishReason } = await respond(options)
    const text = ['text-start', 'text-delta', 'text-end'].map((type) => ({ type, id: 't', delta: content[0].text }))
    const chunks = [...(content[0].text ? text : content), { type: 'finish', finishReason, usage }]
    return { stream: simulateReadableStream({ chunks }) }
  }
  const model = { specificationVersion: 'v3', provider: 'p', modelId: 'm', doGenerate: respond, doStream }
  const execute = (_, { toolCallId }) => executed(task, toolCallId, `result-${toolCallId}`)
  const tools = { look: tool({ inputSchema: jsonSchema({ type: 'object' }), execute }) }
  return { ...durable(task, { model, tools }), prompt: 'look', stopWhen: stepCountIs(3) }
}

/** The first group has ended. In the second, one child has succeeded, one has failed, and one waits for a signal. */
async function parent(task) {
  const group = async (name, payloads) => {
    const tasks = payloads.map((payload) => ({ agent_id: `${agent_id}-children`, payload }))
    const outcomes = await task.children(name, tasks, { timeout_ms: 3_600_000 })
    await task.step(`after-${name}`, () => executed(task, name, null))
    return outcomes.map(({ result, error }) => result ?? error.message)
  }
  return [...(await group('first', ['a', 'b'])), ...(await group('second', ['c', 'fails', 'waits']))].join(' ')
}

async function child(task) {
  const value = await task.step('work', () => executed(task, 'work', task.payload))
  if (value === 'fails') throw new Fail('refused', { retry: false })
  if (value !== 'waits') return value
  const answer = await task.waitFor('approval', { timeout_ms: 3_600_000 })
  return task.step('after', () => executed(task, 'after', answer.value))
}

const unfinishedChildren = async () =>
  (await hf.tasks.list({ parent: `${agent_id}-parent` }).toArray()).filter(({ ended_at }) => !ended_at)

const kinds = {
  waiting: [
    (task) => branches(task, async () => (await task.waitFor('approval', { timeout_ms: 3_600_000 })).value),
    'slow! fast! yes 1',
  ],
  half: [(task) => branches(task, () => task.step('half', async () => (await barrier(task)) ?? 2)), 'slow! fast! 2 1'],
  generated: [async (task) => (await generateText(loop(task))).text, 'result-c0 result-c1'],
  streamed: [(task) => streamText(loop(task)).text, 'result-c0 result-c1'],
}
if (release >= 5) kinds.parent = [parent, 'a b c refused yes']

const worker = hf.worker(agent_id, (task) => kinds[task.payload][0](task), { concurrency: 5, grace_ms: 0 })
const childWorker = hf.worker(`${agent_id}-children`, child)
if (phase === 'begin') {
  for (const kind of Object.keys(kinds)) await hf.tasks.create({ agent_id, id: `${agent_id}-${kind}`, payload: kind })
  while (stuck.size < 3 || (await hf.tasks.get(`${agent_id}-waiting`)).suspended_on !== 'approval') await sleep(20)
  while (kinds.parent && (await unfinishedChildren()).map((row) => row.suspended_on).join() !== 'approval')
    await sleep(20)
} else {
  if (kinds.parent) await hf.tasks.signal((await unfinishedChildren())[0].id, 'approval', 'yes')
  await hf.tasks.signal(`${agent_id}-waiting`, 'approval', 'yes')
  for (const [kind, [, result]] of Object.entries(kinds)) {
    const task = await hf.tasks.wait(`${agent_id}-${kind}`)
    assert.deepEqual([task.error, task.result], [null, result])
  }
}
await Promise.all([worker.close(), childWorker.close()])
process.exit(0) // The first phase's handlers never return.
