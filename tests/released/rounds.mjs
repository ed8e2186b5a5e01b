// usage: node rounds.mjs begin|finish PREFIX
// Leaves a run of the OpenAI Agents SDK after its first round of tools, or continues it. Prints the name of each model call
// and tool that it executes.
import assert from 'node:assert/strict'

import { Agent, Usage, run, setTracingDisabled, tool } from '@openai/agents-core'
import { Holdfast } from 'holdfast-client'
import { HoldfastSession } from 'holdfast-client/openai-agents'

const [phase, id] = process.argv.slice(2)
const hf = new Holdfast()
setTracingDisabled(true)

function executed(name, value) {
  console.log(`${id} ${name}`)
  return value
}

async function getResponse({ input }) {
  const result = input.find(({ type }) => type === 'function_call_result')
  if (result && phase === 'begin') process.exit(0)
  const content = [{ type: 'output_text', text: result?.output.text }]
  const item = result
    ? { type: 'message', role: 'assistant', status: 'completed', content }
    : { type: 'function_call', callId: 'c', name: 'pay', arguments: '{}' }
  return executed(`model/${input.length}`, { usage: new Usage(), output: [item] })
}

const parameters = { type: 'object', properties: {}, required: [], additionalProperties: false }
const pay = tool({ name: 'pay', description: 'Pays.', parameters, execute: () => executed('pay', 'receipt') })
const agent = new Agent({ name: 'payer', model: { getResponse }, tools: [pay] })
const runAgent = (input, options) => run(agent, input, options)
const answer = async (task) => (await HoldfastSession.run(task, 'Pay.', runAgent, { runConfig: {} })).finalOutput

const worker = hf.worker(id, answer)
if (phase === 'begin') await hf.tasks.create({ agent_id: id, id, session_id: id, user_id: 'ada' })
const task = await hf.tasks.wait(id)
// The exit of the first worker is a failed attempt, unless an import has queued the task again.
const failures = task.attempts.map(({ error }) => error.type).filter((type) => type !== 'worker-lost')
assert.deepEqual([task.status, failures, task.result], ['succeeded', [], 'receipt'])
assert.deepEqual(
  (await new HoldfastSession(hf, id).getItems()).map(({ type }) => type),
  ['message', 'function_call', 'function_call_result', 'message'],
)
await worker.close()
