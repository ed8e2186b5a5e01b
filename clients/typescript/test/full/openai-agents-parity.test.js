// Compares an agent in HoldfastSession.run with the same agent and the SDK's MemorySession. Each row asks two questions
// in both ways. The prompts, the final outputs, the tools that have run and the stored history must be equal.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import * as sdk from '@openai/agents-core'
import { removeAllTools } from '@openai/agents-core/extensions'
import { HoldfastSession } from 'holdfast-client/openai-agents'

import { Cluster, rounds } from '../lib/cluster.js'
import { said } from '../lib/fake-agent.js'
import { emptyClient } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })

// All but the first two put a call of `pay` before the last response of the first answer. With "retry", the worker's
// attempt fails at that last response once.
const VARIANTS = ['plain', 'streamed', 'approval', 'retry', 'approval retry', 'streamed approval retry']
const SECRET = '4111'
const IS_RECENT = 'addInput' in sdk.RunState.prototype

const call = (name, id = 1, input = {}) => ({
  type: 'function_call',
  callId: `${name}-${id}`,
  name,
  arguments: JSON.stringify(input),
})
const objectOf = (properties) => ({
  type: 'object',
  properties,
  required: Object.keys(properties),
  additionalProperties: false,
})
const jsonOf = (value) =>
  JSON.stringify(value, (_, each) =>
    each?.constructor === Object ? Object.fromEntries(Object.entries(each).sort()) : each,
  )

/** One conversation with a row's agent, and the model of all its agents. */
class Subject {
  prompts = []
  ran = []

  constructor(row, variant, isInterrupted) {
    const { responses = ['One.'] } = row
    const first = [...responses.slice(0, -1), ...(/approval|retry/.test(variant) ? [call('pay')] : [])]
    Object.assign(this, { row, variant, script: [...first, responses.at(-1), 'Two.'] })
    this.failsAt = isInterrupted ? first.length : undefined
  }

  /** `result` may be a function of the run's context. */
  tool(name, result = 'found', options = {}) {
    const execute = (input, context) => {
      this.ran.push(`${name}(${JSON.stringify(input)})`)
      return typeof result === 'function' ? result(context) : result
    }
    return sdk.tool({ name, description: name, parameters: objectOf({}), execute, ...options })
  }

  agent({ tools = [], ...options } = {}) {
    const pay = this.tool('pay', 'paid', { needsApproval: this.variant.includes('approval') })
    return new sdk.Agent({ name: 'first', model: this, tools: [pay, this.tool('look'), ...tools], ...options })
  }

  async getResponse({ systemInstructions, prompt, input, modelSettings, tools, handoffs, outputType }) {
    const number = this.prompts.length
    if (number === this.failsAt) {
      this.failsAt = undefined
      throw new Error('the attempt ends')
    }
    this.prompts.push([
      `instructions ${systemInstructions} ${jsonOf(prompt)}`,
      `tools ${[...tools, ...handoffs].map((each) => each.name ?? each.toolName)} ${jsonOf(outputType)}`,
      `choice ${modelSettings.toolChoice ?? 'auto'} ${modelSettings.temperature}`,
      // A session drops the ids of calls.
      ...[input].flat().map((item) => jsonOf(item.type === 'function_call' ? { ...item, id: undefined } : item)),
    ])
    const parts = [this.script[number] ?? this.script.at(-1)].flat()
    const output = parts.map((part, i) => ({ id: `${number}.${i}`, ...(typeof part === 'string' ? said(part) : part) }))
    return { usage: new sdk.Usage(), output: structuredClone(output) }
  }

  async *getStreamedResponse(request) {
    const { output } = await this.getResponse(request)
    const usage = { inputTokens: 0, outputTokens: 0, totalTokens: 0 }
    yield { type: 'response_done', response: { id: 'response', usage, output } }
  }

  /** Builds the agent anew, as another process would. Returns the output, or the state. */
  async answer({ question, state }, run) {
    const { build = (s) => s.agent(), config, options, decide = (state, each) => state.approve(each) } = this.row
    const agent = build(this)
    const runner = new sdk.Runner(config)
    const input = question ?? (await sdk.RunState.fromString(agent, state))
    for (const each of input.getInterruptions?.() ?? []) decide(input, each)
    const runAgent = async (input, given, isContinued) => {
      const stream = this.variant.includes('streamed')
      const chosen = isContinued && this.row.continues ? agent.clone(this.row.continues) : agent
      const result = await runner.run(chosen, input, { ...given, ...options?.(), stream })
      if (stream) await Array.fromAsync(result).then(() => result.completed)
      return result
    }
    try {
      const result = await run(input, runAgent, { runConfig: runner.config })
      if (result.interruptions.length > 0) return { state: result.state.toString() }
      return { final: `${result.lastAgent.name} ${jsonOf(result.finalOutput)}` }
    } catch (error) {
      if (error instanceof sdk.AgentsError) return { final: error.constructor.name }
      throw error
    }
  }

  /** Everything that must be equal. Parallel tools run in any order. */
  async converse(send, session) {
    const lines = []
    for (const question of [this.row.question ?? 'First?', 'Second?']) {
      let reply = { question }
      while (reply.final === undefined) reply = await send(reply)
      lines.push(`final: ${reply.final}`)
    }
    lines.push(...this.prompts.flatMap((each, i) => each.map((line) => `prompt ${i}: ${line}`)))
    lines.push(...(await session.getItems()).map((item) => `history: ${jsonOf(item)}`))
    // The oldest versions of the SDK store a turn's items again when they resume a state.
    return [...(IS_RECENT ? lines : new Set(lines)), ...this.ran.toSorted().map((each) => `ran: ${each}`)]
  }
}

function alone(subject) {
  const session = new sdk.MemorySession()
  const run = (input, runAgent) => runAgent(input, { session })
  return subject.converse((request) => subject.answer(request, run), session)
}

async function inWorker(subject) {
  const hf = await emptyClient(cluster, { onError() {} })
  const worker = hf.worker('a', (task) => subject.answer(task.payload, (...all) => HoldfastSession.run(task, ...all)))
  async function send(payload) {
    const id = hf.newId()
    await hf.tasks.create({ id, agent_id: 'a', session_id: 'chat', payload, backoff_ms: 1, max_attempts: 2 })
    const { status, result, error } = await hf.tasks.wait(id)
    if (status !== 'succeeded') throw new Error(error.message)
    return result
  }
  try {
    return await subject.converse(send, new HoldfastSession(hf, 'chat'))
  } finally {
    await worker.close()
  }
}

const [LOOK, USE, HANDOFF] = ['look', 'use', 'transfer_to_second'].map((name) => call(name))
const INNER = call('inner', 1, { input: 'Help.' })
const USES = [USE, 'One.']
const REASONING = { type: 'reasoning', content: [], providerData: { encrypted_content: 'plan' } }
const REFUSAL = { ...said(), content: [{ type: 'refusal', refusal: 'No.' }] }
const REMINDER = { role: 'system', content: 'Be brief.' }
const STOPS = { toolUseBehavior: { stopAtToolNames: ['use'] } }
const FORCED = /toolChoice would force a tool that has already run: if the third argument of runAgent/
const FIRST_AGENT = /final: \w+ "One|prompt \d: (instructions|tools)/
const FILES = {
  name: 'files',
  listTools: async () => [{ name: 'read', inputSchema: objectOf({}) }],
  callTool: async () => [{ type: 'text', text: 'a file' }],
}

const withAgent = (options) => (s) => s.agent(options)
const withTool = (result, options, agent) => (s) => s.agent({ tools: [s.tool('use', result, options)], ...agent })
const handingOff = (options) => (s) =>
  s.agent({ handoffs: [sdk.handoff(s.agent({ name: 'second', instructions: 'You are second.' }), options)] })
const withInner = (s, tools, options) =>
  s.agent({ tools: [s.agent({ name: 'inner', tools }).asTool({ toolName: 'inner', toolDescription: '', ...options })] })
const broken = () => Promise.reject(new Error('no such order'))
const rejects = [{ name: 'rejects', run: async () => ({ behavior: { type: 'rejectContent', message: 'Hidden.' } }) }]

function blocks(pattern, runInParallel = false) {
  const execute = async ({ input, agentOutput }) => ({
    tripwireTriggered: pattern.test(jsonOf(input ?? agentOutput)),
    outputInfo: null,
  })
  return [{ name: 'blocks', runInParallel, execute }]
}

const withoutCard = (item) => (String(item.content).includes(SECRET) ? Object.assign(item, { content: '****' }) : item)

function masked({ modelData }) {
  return { input: JSON.parse(JSON.stringify(modelData.input).replaceAll(SECRET, '****')), instructions: 'Be discreet.' }
}

/**
 * | member | meaning |
 * | --- | --- |
 * | `build`, `config`, `options` | the agent for a `Subject`, the runner's config, and a function for a run's options |
 * | `question`, `responses` | the first question, and the model's responses to it: texts, items, or lists of these |
 * | `decide` | decides an approval |
 * | `continues` | what `runAgent` changes in the agent of a continued run |
 * | `ends` | a pattern for the first output, or for the class of its error, with the SDK alone |
 * | `hasSecret` | the SDK alone keeps SECRET out of the history |
 * | `afterRetry`, `differsIn` | a difference that the manual lists: after a retry, or in that one variant, the lines that match differ |
 * | `refusal` | after a retry, the task fails with this message |
 * | `usual` | the variant of a short run. By default, the rows take the variants in turn |
 * | `isRecent` | the oldest versions of the SDK skip the row |
 */
const ROWS = {
  instructions: { build: withAgent({ instructions: (_, { name }) => `You are ${name}.` }) },
  'prompt template': { build: withAgent({ prompt: { promptId: 'p', variables: { a: 'b' } } }) },
  settings: { config: { modelSettings: { temperature: 0.5 } } },
  'image in the question': {
    question: [{ role: 'user', content: [{ type: 'input_image', image: 'data:image/png;base64,AAAA' }] }],
    isRecent: true,
  },
  'several input items': { question: [{ role: 'user', content: 'A' }, REMINDER], isRecent: true },
  'output type': {
    build: withAgent({
      outputType: { type: 'json_schema', name: 'w', strict: true, schema: objectOf({ degrees: { type: 'number' } }) },
    }),
    responses: ['{"degrees":3}'],
    ends: /degrees/,
    isRecent: true,
  },
  refusal: { responses: [REFUSAL], ends: /ModelRefusalError/, usual: 'approval retry', isRecent: true },
  reasoning: { responses: [[REASONING, LOOK], [REASONING, 'One.']] },
  'reasoning without ids': { config: { reasoningItemIdPolicy: 'omit' }, responses: [[REASONING, LOOK], 'One.'] },
  compaction: {
    responses: [LOOK, [{ type: 'compaction', encrypted_content: 'summary' }, call('look', 2)], 'One.'],
    isRecent: true,
  },
  'hosted tool': { responses: [[{ type: 'hosted_tool_call', name: 'web_search_call', status: 'completed' }, LOOK], 'One.'] },
  MCP: { build: withAgent({ mcpServers: [FILES] }), responses: [call('read'), 'One.'], isRecent: true },
  'text beside calls': { responses: [['Wait.', LOOK, call('look', 2), 'Soon.'], 'One.'] },
  'reused call id': { responses: [LOOK, LOOK, 'One.'] },
  'invalid arguments': { responses: [{ ...LOOK, arguments: '{' }, 'One.'], isRecent: true },
  'unknown tool': { config: { toolNotFoundBehavior: 'return_error_to_model' }, responses: USES, isRecent: true },
  'tool error': { build: withTool(broken), responses: USES },
  'tool error function': { build: withTool(broken, { errorFunction: () => 'Sorry.' }), responses: USES },
  'tool error that ends the run': {
    build: withTool(broken, { errorFunction: null }),
    responses: [LOOK, USE],
    ends: /ToolCallError/,
  },
  'tool timeout': { build: withTool(() => new Promise(() => {}), { timeoutMs: 1 }), responses: USES, isRecent: true },
  'tool that returns bytes': {
    build: withTool({ type: 'image', image: { data: Uint8Array.of(1, 2, 3), mediaType: 'image/png' } }),
    responses: USES,
  },
  'tool that returns an object': { build: withTool({ degrees: 3 }), responses: USES },
  "tool's private data": {
    build: withTool('found', { customDataExtractor: () => ({ card: SECRET }) }),
    responses: USES,
    hasSecret: true,
  },
  'disabled tool': { build: withTool('found', { isEnabled: false }) },
  'tool input guardrail': { build: withTool('found', { inputGuardrails: rejects }), responses: USES },
  'tool output guardrail': {
    build: withTool(SECRET, { outputGuardrails: rejects }),
    responses: USES,
    hasSecret: true,
    isRecent: true,
  },
  'tool that ends the run': { build: withTool('found', {}, STOPS), responses: [USE], ends: /found/ },
  'forced tool': { build: withAgent({ modelSettings: { toolChoice: 'pay' } }), refusal: FORCED, usual: 'retry' },
  'tool forced by the runner': {
    config: { modelSettings: { toolChoice: 'required' } },
    refusal: FORCED,
    usual: 'streamed approval retry',
  },
  'forced tool that runAgent lifts': {
    build: withAgent({ modelSettings: { toolChoice: 'pay' } }),
    continues: { modelSettings: { toolChoice: 'auto' } },
    usual: 'retry',
  },
  'tool that stays forced': {
    build: withAgent({ modelSettings: { toolChoice: 'required' }, resetToolChoice: false }),
    usual: 'retry',
  },
  'denied call': {
    build: withTool('found', { needsApproval: true }),
    responses: [[USE, LOOK], 'One.'],
    usual: 'retry',
    decide: (state, each) => (each.rawItem.name === 'use' ? state.reject(each, { message: 'No.' }) : state.approve(each)),
  },
  'approval after a retry': {
    build: withTool('found', { needsApproval: true }),
    responses: [LOOK, USE],
    ends: /Two/,
    usual: 'approval retry',
  },
  'approval for all calls': {
    build: withTool('found', { needsApproval: true }),
    responses: [USE, call('use', 2), 'One.'],
    decide: (state, each) => state.approve(each, { alwaysApprove: true }),
  },
  'input with an approval': {
    decide: (state, each) => (state.approve(each), state.addInput('And hurry.')),
    usual: 'approval retry',
    isRecent: true,
  },
  context: {
    build: withTool(({ context }) => (context.city = 'Oslo'), {}, { instructions: ({ context }) => jsonOf(context) }),
    options: () => ({ context: {} }),
    responses: USES,
    afterRetry: /instructions/,
    usual: 'retry',
  },
  'input guardrail': {
    build: withAgent({ inputGuardrails: blocks(/First[^S]*$/) }),
    ends: /InputGuardrail/,
    usual: 'streamed',
  },
  'parallel input guardrail': { build: withAgent({ inputGuardrails: blocks(/Second/, true) }) },
  'input guardrail that reads results': {
    build: withAgent({ inputGuardrails: blocks(/paid[^?]*$/) }),
    afterRetry: /final|prompt [12]|history/,
    usual: 'retry',
  },
  'output guardrail': {
    build: withAgent({ outputGuardrails: blocks(/4111/) }),
    responses: [LOOK, `It is ${SECRET}.`],
    ends: /OutputGuardrail/,
    hasSecret: true,
    isRecent: true,
  },
  'output guardrail for a tool': {
    build: withTool(SECRET, {}, { ...STOPS, outputGuardrails: blocks(/4111/) }),
    responses: [LOOK, USE],
    ends: /OutputGuardrail/,
    hasSecret: true,
    afterRetry: /(prompt 3|history).*(look|pay)-1/,
    differsIn: 'retry',
    usual: 'retry',
    isRecent: true,
  },
  'input filter': { config: { callModelInputFilter: masked }, question: `My card is ${SECRET}.`, hasSecret: true },
  'input filter for input with an approval': {
    config: { callModelInputFilter: ({ modelData: { input } }) => ({ input: input.map(withoutCard) }) },
    decide: (state, each) => (state.approve(each), state.addInput(`My card is ${SECRET}.`)),
    hasSecret: true,
    usual: 'approval retry',
    isRecent: true,
  },
  'input filter that drops items': {
    config: { callModelInputFilter: ({ modelData }) => ({ input: modelData.input.slice(-2) }) },
    responses: [LOOK, 'One.'],
    afterRetry: /history.*(First|look-1)/,
    differsIn: 'retry',
    usual: 'retry',
  },
  'session callback that drops the history': {
    config: { sessionInputCallback: (_, added) => added },
    responses: [LOOK, 'One.'],
    usual: 'approval retry',
  },
  'session callback that adds an item': {
    config: { sessionInputCallback: (old, added) => [...old, ...added, REMINDER] },
    usual: 'retry',
  },
  handoff: { build: handingOff(), responses: [HANDOFF, 'One.'], afterRetry: FIRST_AGENT, usual: 'retry' },
  'forced handoff': {
    build: handingOff(),
    config: { modelSettings: { toolChoice: 'required' } },
    responses: [HANDOFF, 'One.'],
    afterRetry: new RegExp(`${FIRST_AGENT.source}|prompt 2: choice`),
    usual: 'retry',
  },
  'handoff filter': {
    build: handingOff({ inputFilter: removeAllTools }),
    responses: [LOOK, HANDOFF, 'One.'],
    afterRetry: new RegExp(`${FIRST_AGENT.source}|(look|pay)-1`),
    usual: 'approval',
  },
  'agent as a tool': {
    build: (s) => withInner(s, [], { customOutputExtractor: ({ finalOutput }) => finalOutput.toUpperCase() }),
    responses: [INNER, [`It is ${SECRET}.`, LOOK], 'Done.', 'One.'],
    hasSecret: true,
  },
  'approval inside a tool': {
    build: (s) => withInner(s, [s.tool('use', 'found', { needsApproval: true })]),
    responses: [INNER, USE, 'Done.', 'One.'],
    isRecent: true,
  },
  'turn limit': { options: () => ({ maxTurns: 2 }), responses: [LOOK, call('look', 2), 'One.'], ends: /MaxTurns/ },
  'error handler': {
    options: () => ({ errorHandlers: { modelRefusal: () => ({ finalOutput: 'Ask something else.' }) } }),
    responses: [REFUSAL],
    ends: /Ask something/,
    isRecent: true,
  },
}

async function compare(row, variant) {
  const isRetried = variant.includes('retry')
  const running = inWorker(new Subject(row, variant, isRetried))
  if (isRetried && row.refusal) return assert.rejects(running, row.refusal)
  let [ours, theirs] = await Promise.all([running, alone(new Subject(row, variant, false))])

  assert.match(theirs[0], row.ends ?? /One/, theirs[0])
  if (row.hasSecret) assert(!ours.some((line) => line.startsWith('history') && line.includes(SECRET)))
  if (row.afterRetry && isRetried && (row.differsIn ?? variant) === variant) {
    assert.notDeepEqual(ours, theirs, 'the accepted difference has gone: delete it, also from the manual')
    ;[ours, theirs] = [ours, theirs].map((lines) => lines.filter((line) => !row.afterRetry.test(line)))
  }
  const without = (lines, others, sign) => lines.filter((each) => !others.includes(each)).map((each) => sign + each)
  const changes = [...without(theirs, ours, '- '), ...without(ours, theirs, '+ ')]
  assert.deepEqual(ours, theirs, changes.join('\n') || 'the order or the number of items differs')
}

for (const [number, [name, row]] of Object.entries(ROWS).entries()) {
  const skip = row.isRecent && !IS_RECENT && 'the SDK is too old'
  for (const variant of rounds(0, 1) ? VARIANTS : [row.usual ?? VARIANTS[number % VARIANTS.length]])
    test(`${name}, ${variant}`, { skip }, () => compare(row, variant))
}
