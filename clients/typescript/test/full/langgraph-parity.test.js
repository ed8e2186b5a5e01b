// Each feature of LangGraph.js and of LangChain's agents behaves in a worker as it does alone.
// ../lib/langgraph-parity.js has the assertions, and describes a row.
import { test } from 'node:test'

import { AIMessage, RemoveMessage, SystemMessage, ToolMessage } from '@langchain/core/messages'
import * as lg from '@langchain/langgraph'
import { InMemoryCache } from '@langchain/langgraph-checkpoint'
import { ToolNode } from '@langchain/langgraph/prebuilt'
import * as lc from 'langchain'
import { z } from 'zod'

import { Cluster, rounds } from '../lib/cluster.js'
import { emptyClient } from '../lib/integrations.js'
import { VARIANTS, call, compare } from '../lib/langgraph-parity.js'

const cluster = await Cluster.start({ size: 1 })

const { Command, END, START, StateGraph, interrupt } = lg
const CARD = '4111 1111 1111 1111'
const LOOKS = [call('look'), call('look'), call('look')]
/** For rows that catch the model's errors, or repeat other work in the model's node. */
const NO_REPLAY = { variants: ['approval', 'late', 'plain'] }
const NO_APPROVAL = { variants: ['replay', 'late', 'plain'] }
const FAILS = { variants: ['plain'], fails: true }

function toolOf(s, name, work, options) {
  const noted = (input, runtime) => (s.ran.push(`${name} ${JSON.stringify(input)}`), work(input, runtime))
  return lc.tool(noted, {
    name,
    description: 'A tool.',
    schema: z.object({ place: z.string().optional() }),
    ...options,
  })
}
const look = (s) => toolOf(s, 'look', ({ place = 'here' }) => `seen ${place}`)

function agentOf(s, { middleware = [], tools = [], asking, ...options } = {}) {
  return lc.createAgent({
    model: s.model,
    tools: [look(s), toolOf(s, 'pay', () => 'paid'), toolOf(s, 'refund', () => 'refunded'), ...tools],
    middleware: [lc.humanInTheLoopMiddleware({ interruptOn: { pay: true, refund: true }, ...asking }), ...middleware],
    checkpointer: s.saver,
    ...options,
  })
}

const cart = lg.Annotation({ reducer: (old, added) => old.concat(added), default: () => [] })
const Shop = lg.Annotation.Root({ ...lg.MessagesAnnotation.spec, cart })

/** Returns the builder of an agent's loop, which the node `last` follows. */
function loopOf(s, { last = () => ({}), state = Shop, start = START, ...options } = {}) {
  async function model({ messages, cart }) {
    return { messages: [await s.model.invoke([new SystemMessage(JSON.stringify(cart ?? null)), ...messages])] }
  }
  const pay = lc.tool(() => interrupt('Pay?') && (s.ran.push('pay'), 'paid'), { name: 'pay', schema: z.object({}) })
  const builder = new StateGraph(state).addNode('model', model, options).addNode('last', last)
  builder.addNode('tools', new ToolNode([look(s), pay])).addEdge('tools', 'model')
  builder.addConditionalEdges('model', ({ messages }) => (messages.at(-1).tool_calls?.length ? 'tools' : 'last'))
  return start === START ? builder.addEdge(START, 'model') : builder
}
const graphOf = (s, options) => loopOf(s, options).compile({ checkpointer: s.saver })
const around = (s, node) =>
  new StateGraph(Shop).addNode('inner', node).addEdge(START, 'inner').compile({ checkpointer: s.saver })

const ROWS = []
const row = (name, build, fields) => ROWS.push({ name, build, ...fields })
const plainRow = (name, responses, fields) => row(name, agentOf, { responses, ...fields })
const middlewareRow = (name, make, fields) => row(name, (s) => agentOf(s, { middleware: [make(s)].flat() }), fields)
const hookRow = (name, hooks, fields) =>
  middlewareRow(name, () => lc.createMiddleware({ name: 'hook', ...hooks }), fields)
const nodeRow = (name, last, fields) => row(name, (s) => graphOf(s, { last }), fields)

function toolRow(name, work, { options, middleware = () => [], ...fields }) {
  const build = (s) =>
    agentOf(s, { tools: [toolOf(s, 'own', (...x) => work(s, ...x), options)], middleware: middleware() })
  row(name, build, { responses: [call('own'), 'One.'], ...fields })
}

// --- Questions and responses ---

const PNG = { type: 'image', mimeType: 'image/png', data: 'AAAA' }
plainRow('text', ['One.'])
plainRow('files', ['One.'], { question: [{ type: 'text', text: 'First?' }, PNG], has: /AAAA/ })
plainRow('an empty response', [''], { has: /Two/ })
plainRow('content blocks', [[{ type: 'reasoning', reasoning: 'Hm.', signature: 'signed' }, PNG]], { has: /signed/ })
plainRow('parallel calls', [['I look.', call('look'), call('refund'), call('pay')], 'One.'])
plainRow('a denial', [call('refund'), 'One.'], { denial: { type: 'reject', message: 'Too much.' }, has: /Too much/ })
plainRow('an edited call', [call('refund'), 'One.'], {
  denial: { type: 'edit', editedAction: { name: 'look', args: { place: 'there' } } },
  has: /seen there/,
})
plainRow('an unknown tool', [call('guess'), 'One.'])
plainRow('invalid arguments', [call('look', { place: 1 }), 'One.'])
plainRow('reused call ids', [call('refund', {}, 'call_0'), call('look', {}, 'call_0'), 'One.'])
row('an approval for each call', (s) => agentOf(s, { asking: { interruptMode: 'per_call' } }), {
  responses: [[call('refund'), call('look'), call('pay')], 'One.'],
})
row('a system prompt and a name', (s) => agentOf(s, { systemPrompt: 'Be brief.', name: 'clerk' }), { has: /clerk/ })

const CITY = { title: 'City', type: 'object', properties: { name: { type: 'string' } }, required: ['name'] }
row('an output tool', (s) => agentOf(s, { responseFormat: lc.toolStrategy(CITY) }), {
  responses: [call('City', { name: 'Oslo' })],
  later: [call('City', { name: 'Rome' })],
  has: /^structuredResponse: .*Oslo/m,
  variants: ['late', 'approval', 'replay', 'plain'],
})
row('a native output', (s) => agentOf(s, { responseFormat: lc.providerStrategy(CITY) }), {
  responses: ['{"name":"Oslo"}'],
  later: ['{"name":"Rome"}'],
  has: /^structuredResponse: .*Oslo/m,
})

// --- Tools ---

const throwing = (message) => () => {
  throw new Error(message)
}
toolRow('returnDirect', () => 'the receipt', {
  options: { returnDirect: true },
  responses: [call('own')],
  has: /receipt/,
})
toolRow('an artifact', () => ['found', { rows: 2 }], {
  options: { responseFormat: 'content_and_artifact' },
  has: /rows/,
})
toolRow('an image from a tool', () => [PNG], { has: /AAAA/ })
toolRow('a tool that throws', throwing('down'), { has: /down/ })
toolRow('a tool that interrupts twice', () => `${interrupt('Sure?')} ${interrupt('Really?')}`, {
  has: /true true/,
  variants: ['approval', 'replay', 'plain'], // A further attempt runs a node up to its interrupt.
})
toolRow('a model in a tool', async (s) => (await s.sideModel('Rated.').invoke('Rate.')).text, { has: /Rated/ })
for (const checkpointer of [undefined, true, false]) {
  toolRow(
    `an agent with the checkpointer ${checkpointer} in a tool`,
    async (s) => {
      const inner = lc.createAgent({ model: s.sideModel('Rated.'), checkpointer })
      return `${(await inner.invoke({ messages: ['Rate.'] })).messages.length} messages`
    },
    { later: [call('own'), 'Two.'], has: /2 messages/ },
  )
}
row(
  'a tool with state, context and a store',
  (s) => {
    const note = toolOf(s, 'note', async (_, { state, context, store, toolCallId }) => {
      const content = `${state.card} ${context.shop} ${(await store.search(['notes'])).length}`
      await store.put(['notes'], toolCallId, {})
      const messages = [new ToolMessage({ content, tool_call_id: toolCallId })]
      return new Command({ update: { card: `${state.card}!`, messages } })
    })
    Object.assign(s, { input: { card: 'gold' }, config: { context: { shop: 'Oslo' } } })
    const schemas = { stateSchema: z.object({ card: z.string() }), contextSchema: z.object({ shop: z.string() }) }
    return agentOf(s, { tools: [note], store: s.store, ...schemas })
  },
  { responses: [call('note'), call('note'), 'One.'], has: /gold! Oslo 1/ },
)

// --- Hooks ---

const lastText = ({ messages }) => messages.at(-1).text
const refuse = (state) => (lastText(state).includes('VISA') ? throwing('Blocked.')() : undefined)
const withoutHistory = (...kept) => ({ messages: [new RemoveMessage({ id: lg.REMOVE_ALL_MESSAGES }), ...kept] })

middlewareRow(
  'a dynamic prompt',
  () => lc.dynamicSystemPromptMiddleware(({ messages }) => `${messages.length} so far`),
  {
    has: /3 so far/,
  },
)
hookRow(
  'a guardrail before the agent',
  {
    beforeAgent: {
      canJumpTo: ['end'],
      hook: (state) =>
        lastText(state) === 'Second?' ? { messages: [new AIMessage('No.')], jumpTo: 'end' } : undefined,
    },
  },
  { has: /No\./ },
)
hookRow(
  'a guardrail after the agent',
  { afterAgent: ({ messages }) => ({ messages: [new AIMessage({ id: messages.at(-1).id, content: 'Withheld.' })] }) },
  { has: /Withheld/ },
)
hookRow('a guardrail that throws', { afterModel: refuse }, { responses: ['Use VISA.'], has: /Blocked/, ...FAILS })
hookRow(
  'a retracted response',
  {
    afterModel: {
      canJumpTo: ['model'],
      hook: ({ messages }) =>
        messages.at(-1).text === 'VISA' ? { ...withoutHistory(...messages.slice(0, -1)), jumpTo: 'model' } : undefined,
    },
  },
  { responses: ['VISA', 'One.'] },
)
hookRow(
  'a trimmed history',
  { beforeModel: ({ messages }) => withoutHistory(...messages.slice(-2)) },
  { responses: [...LOOKS, 'One.'] },
)
hookRow(
  'a changed request',
  {
    wrapModelCall: (request, next) => next({ ...request, systemPrompt: 'Changed.', tools: request.tools.slice(0, 2) }),
  },
  { has: /Changed/ },
)
hookRow(
  'a changed call',
  {
    wrapToolCall: (request, next) => next({ ...request, toolCall: { ...request.toolCall, args: { place: 'there' } } }),
  },
  { responses: [call('look'), 'One.'], has: /seen there/ },
)

// --- LangChain's middleware ---

const LONG = { responses: [...LOOKS, 'One.'] }
const NO_DELAY = { initialDelayMs: 0, jitter: false }
const pii = (options) => () => [lc.piiMiddleware('credit_card', options)]
middlewareRow('PII in a question', pii(), { question: `Use ${CARD}.`, has: /REDACTED/ })
middlewareRow('PII in a response', pii({ applyToOutput: true }), { responses: [`Use ${CARD}.`], has: /REDACTED/ })
toolRow('PII in a result', () => CARD, { middleware: pii({ applyToToolResults: true }), has: /REDACTED/ })
middlewareRow(
  'summarization',
  (s) => lc.summarizationMiddleware({ model: s.sideModel('So far.'), trigger: { messages: 4 }, keep: { messages: 2 } }),
  { ...LONG, has: /So far/ },
)
middlewareRow(
  'context editing',
  () =>
    lc.contextEditingMiddleware({
      edits: [new lc.ClearToolUsesEdit({ trigger: { tokens: 1 }, keep: { messages: 1 } })],
    }),
  { ...LONG, has: /cleared/ },
)
for (const limit of ['threadLimit', 'runLimit']) {
  middlewareRow(`the ${limit} of model calls`, () => lc.modelCallLimitMiddleware({ [limit]: 2, exitBehavior: 'end' }), {
    responses: [...LOOKS.slice(1), 'One.'],
    failsAt: 1,
    has: /limit/,
    ...NO_APPROVAL,
  })
  middlewareRow(`the ${limit} of tool calls`, () => lc.toolCallLimitMiddleware({ [limit]: 2 }), {
    ...LONG,
    failsAt: 1,
    has: /limit/,
  })
}
const DOWN = new Error('down')
middlewareRow('model retries', () => lc.modelRetryMiddleware(NO_DELAY), { responses: [DOWN, 'One.'], ...NO_REPLAY })
middlewareRow('a fallback', (s) => lc.modelFallbackMiddleware(s.sideModel('One.')), { responses: [DOWN], ...NO_REPLAY })
middlewareRow('a refusal', (s) => [lc.modelFallbackMiddleware(s.sideModel('One.')), lc.modelRefusalMiddleware()], {
  responses: [{ type: 'refusal', refusal: 'No.' }],
  ...NO_REPLAY,
})
toolRow('tool retries', throwing('down'), { middleware: () => [lc.toolRetryMiddleware(NO_DELAY)], has: /3 attempts/ })
toolRow('tool errors', throwing('down'), {
  middleware: () => [lc.toolErrorMiddleware({ onError: () => 'Hidden.' })],
  has: /Hidden/,
})
middlewareRow('a list of tasks', () => lc.todoListMiddleware(), {
  responses: [call('write_todos', { todos: [{ content: 'Pay.', status: 'pending' }] }), 'One.'],
  has: /^todos: /m,
})
const selectorOf = (s) =>
  Object.assign(s.sideModel(), { withStructuredOutput: () => ({ invoke: () => ({ tools: ['pay'] }) }) })
middlewareRow('a tool selector', (s) => lc.llmToolSelectorMiddleware({ model: selectorOf(s) }), {
  has: /"tools":\["pay"\]/,
  ...NO_REPLAY,
})
middlewareRow(
  'an emulated tool',
  (s) => lc.toolEmulatorMiddleware({ tools: ['look'], model: s.sideModel('Emulated.') }),
  {
    responses: [call('look'), 'One.'],
    has: /Emulated/,
  },
)
const classifierOf = (s, kind, answer) => ({
  invoke: async ({ questions }) => (s.ran.push('classifier'), { [kind]: { [Object.keys(questions)[0]]: answer } }),
})
middlewareRow(
  'auto mode',
  (s) => lc.autoModeMiddleware({ tools: ['look'], classifier: classifierOf(s, 'nouls', { noul: 1 }) }),
  {
    responses: [call('look'), 'One.'],
    has: /risky/,
  },
)
row('a model router', (s) => {
  const classifier = classifierOf(s, 'choices', { type: 'choice', choice: 'a', probabilities: { a: 1 }, confidence: 1 })
  const router = lc.modelRouterMiddleware({
    choices: { a: { model: s.model, criteria: 'All.' } },
    instructions: 'Choose.',
    classifier,
  })
  return agentOf(s, { model: s.sideModel('The wrong model.'), middleware: [router] })
})

// --- Graphs ---

nodeRow('objects in the state', () => ({ cart: [new Map([[1, 2]]), new Set([1]), Uint8Array.of(255), null] }), {
  has: /Map/,
})
nodeRow('an overwritten channel', ({ messages }) => ({ cart: new lg.Overwrite([messages.length]) }))
nodeRow(
  'a message that is changed in place',
  ({ messages }) => ({ messages: [Object.assign(messages.at(-1), { content: 'clerk' })] }),
  {
    has: /clerk/,
  },
)
row('parallel nodes that interrupt', (s) => {
  const builder = loopOf(s, { start: null })
  for (const name of 'ab') builder.addNode(name, () => ({ cart: [name, interrupt(name)] })).addEdge(START, name)
  return builder.addEdge(['a', 'b'], 'model').compile({ checkpointer: s.saver })
})
row('Send and a deferred node', (s) => {
  const builder = loopOf(s, { start: null, defer: true }).addNode(
    'rate',
    ({ item }) => (s.ran.push(item), { cart: [item] }),
  )
  builder.addConditionalEdges(START, () => [...'abcdefghijkl'].map((item) => new lg.Send('rate', { item })))
  return builder.addEdge('rate', 'model').compile({ checkpointer: s.saver })
})
row('a cached node that routes', (s) => {
  const fetch = () => (s.ran.push('fetch'), new Command({ goto: 'model', update: { cart: ['tea'] } }))
  const builder = loopOf(s, { start: null }).addNode('fetch', fetch, {
    ends: ['model'],
    cachePolicy: { keyFunc: () => 'k' },
  })
  return builder.addEdge(START, 'fetch').compile({ checkpointer: s.saver, cache: new InMemoryCache() })
})
row('a retry policy', (s) => graphOf(s, { retryPolicy: { initialInterval: 1, jitter: false, logWarning: false } }), {
  responses: [DOWN, 'One.'],
})
row('an error handler', (s) => graphOf(s, { errorHandler: () => ({ messages: [new AIMessage('Sorry.')] }) }), {
  responses: [DOWN],
  has: /Sorry/,
  ...NO_REPLAY,
})
row('the recursion limit', (s) => ((s.config = { recursionLimit: 4 }), graphOf(s)), {
  responses: LOOKS.slice(1),
  has: /Recursion/,
  ...FAILS,
})
row('input and output schemas', (s) =>
  graphOf(s, { state: { state: Shop, input: lg.MessagesAnnotation, output: lg.Annotation.Root({ cart }) } }),
)
row('a StateSchema', (s) =>
  graphOf(s, { state: new lg.StateSchema({ messages: lg.MessagesValue, cart: z.array(z.string()).default(['tea']) }) }),
)
row(
  'a DeltaChannel',
  (s) => graphOf(s, { state: lg.Annotation.Root({ messages: () => new lg.DeltaChannel(lg.messagesDeltaReducer) }) }),
  LONG,
)
row(
  'the functional API',
  (s) => {
    const think = lg.task('think', (messages) => s.model.invoke(messages))
    const use = lg.task(
      'use',
      (asked) => (asked.name === 'pay' && interrupt('Pay?'), look(s).invoke({ ...asked, name: 'look' })),
    )
    return lg.entrypoint({ name: 'agent', checkpointer: s.saver }, async (input) => {
      const messages = [...(lg.getPreviousState() ?? []), ...input.messages]
      do messages.push(...(await Promise.all((messages.at(-1).tool_calls ?? []).map(use))), await think([...messages]))
      while (messages.at(-1).tool_calls.length > 0)
      return lg.entrypoint.final({ value: { answer: messages.at(-1).text }, save: messages })
    })
  },
  { responses: [[call('look'), call('look', { place: 'there' })], 'One.'] },
)

// --- Subgraphs ---

const WITH_TOOLS = { responses: [call('look'), call('pay'), 'One.'] }
row('an agent as a node', (s) => around(s, agentOf(s, { checkpointer: undefined }).graph), WITH_TOOLS)
row(
  'nested subgraphs',
  (s) => around(s, new StateGraph(Shop).addNode('loop', loopOf(s).compile()).addEdge(START, 'loop').compile()),
  WITH_TOOLS,
)
for (const checkpointer of [undefined, true]) {
  row(
    `a subgraph with its own messages and the checkpointer ${checkpointer}`,
    (s) => {
      const inner = loopOf(s).compile({ checkpointer })
      return around(s, async (state) => ({
        messages: (await inner.invoke({ messages: [lastText(state)] })).messages.slice(-1),
      }))
    },
    WITH_TOOLS,
  )
}
row('a subgraph without checkpoints', (s) => around(s, loopOf(s).compile({ checkpointer: false })), {
  responses: [call('look'), 'One.'],
  variants: ['late', 'plain'],
})
row(
  'a handoff to the parent',
  (s) => {
    const transfer = toolOf(s, 'transfer', (_, { state, toolCallId }) => {
      const messages = [state.messages.at(-1), new ToolMessage({ content: 'Transferred.', tool_call_id: toolCallId })]
      return new Command({ goto: 'billing', update: { messages }, graph: Command.PARENT })
    })
    return new StateGraph(Shop)
      .addNode('sales', agentOf(s, { tools: [transfer], checkpointer: undefined }).graph, { ends: ['billing', END] })
      .addNode('billing', agentOf(s, { systemPrompt: 'Bill.', checkpointer: undefined }).graph)
      .addEdge(START, 'sales')
      .compile({ checkpointer: s.saver })
  },
  { responses: [call('transfer'), 'One.'], has: /Bill\./ },
)

// With few rounds, a row with its own variants takes the first, and the other rows take all variants in turn.
for (const [i, each] of ROWS.entries()) {
  const few = [each.variants?.[0] ?? VARIANTS[i % VARIANTS.length]]
  for (const variant of rounds(0, 1) > 0 ? (each.variants ?? VARIANTS) : few) {
    test(`${each.name} (${variant})`, async () => compare(each, variant, await emptyClient(cluster, { onError() {} })))
  }
}
