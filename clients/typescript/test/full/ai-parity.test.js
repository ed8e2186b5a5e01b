// Each feature of the AI SDK that changes a prompt, a response, a tool's result or the output, in a chat and alone.
import { once } from 'node:events'
import { describe, test } from 'node:test'

import { anthropic } from '@ai-sdk/anthropic'
import * as ai from 'ai'
import { z } from 'zod'

import { photo } from '../lib/ai-app.js'
import { calls, overloaded, text, toolOf } from '../lib/ai-model.js'
import { IS_VERSION_7, VARIANTS, compare } from '../lib/ai-parity.js'
import { Cluster, rounds } from '../lib/cluster.js'
import { gate } from '../lib/integrations.js'

const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })

const SECRET = '4111'
const DONE = text('Done.')
const [CALL, CALLED] = calls('own')
const SIGNED = { providerMetadata: { test: { signed: 'x' } } }
const PNG = Uint8Array.of(137, 80, 78, 71)

const callWith = (input, more) => [{ ...CALL, input: JSON.stringify(input), ...more }, CALLED]
const endingWith = (unified, parts) => [...parts.slice(0, -1), { ...CALLED, finishReason: { unified } }]
const reasoning = (delta) =>
  ['start', 'delta', 'end'].map((x) => ({ type: `reasoning-${x}`, id: 'r', delta, ...SIGNED }))
const streamedInput = (...pieces) => [
  { type: 'tool-input-start', id: 'own', toolName: 'own' },
  ...pieces.map((delta) => (typeof delta === 'string' ? { type: 'tool-input-delta', id: 'own', delta } : delta)),
  { type: 'tool-input-end', id: 'own' },
]
const throwing = (error) => () => Promise.reject(error)
const masking = (field) =>
  new TransformStream({
    transform: (part, controller) =>
      controller.enqueue(part.type === 'text-delta' ? { ...part, [field]: part[field].replace(SECRET, '*') } : part),
  })

/** A row whose model calls the tool `own`. */
const withTool = (execute, options, more) => ({
  build: ({ tool }) => ({ tools: { own: tool(execute, options) }, ...more }),
  responses: [calls('own'), DONE],
})
const withMiddleware = (middleware, ...responses) => ({
  build: ({ model }) => ({ model: ai.wrapLanguageModel({ model, middleware: middleware() }) }),
  ...(responses.length > 0 && { responses }),
})
const withOutput = (output, json) => ({ build: () => ({ output }), responses: [text(json)], later: [text(json)] })
const repairing = (change) => ({ experimental_repairToolCall: ({ toolCall }) => ({ ...toolCall, ...change }) })
const writing = (execute) => (kit) =>
  ai.createUIMessageStream({ originalMessages: kit.messages, execute: ({ writer }) => execute(writer, kit) })

const SILENT_ENDS = { sendStart: false, sendFinish: false }
const ERROR_TEXTS = 'the text of a tool error'
const ORDER = 'the order of results'
const STEERING = '`experimental_steering`, with `durable`'
const NEW_LOOP = 'an attempt without `durable`'
const DURABLE_REPLAY = { worker: 'durable', variant: 'replay' }
const isNewLoop = ({ worker, variant }) => worker === 'plain' && variant === 'replay'
const isReplayed = ({ worker, variant }) => worker === 'durable' && variant === 'replay'
/** Version 6 sends the page a fixed text for each error, unless the application chooses one. */
const SHOWS_ERRORS = IS_VERSION_7
  ? {}
  : { stream: { onError: (error) => error.message ?? (error.code ? JSON.stringify(error) : error) } }
const PROVIDER_TOOL = { type: 'provider', id: 'test.own', args: {}, isProviderExecuted: true }
const providerResult = (more) => ({ type: 'tool-result', toolCallId: 'own', toolName: 'own', result: [1], ...more })
const withProviderTool = (options, ...responses) => ({
  build: () => ({ tools: { own: toolOf(undefined, { ...PROVIDER_TOOL, ...options }) } }),
  responses,
})
const DEFERRED = { supportsDeferredResults: true }
const PROVIDER_CALL = { ...CALL, providerExecuted: true, ...SIGNED }

const ROWS = {
  // --- Prompts ---
  'a system prompt and settings': {
    build: () => ({ system: 'Be brief.', temperature: 0.5, seed: 1, providerOptions: { test: { a: 1 } } }),
  },
  'attachments and metadata of a question': {
    question: {
      text: 'See?',
      files: [photo(3), { ...photo(0), url: 'https://example.org/a.png' }],
      metadata: { a: 1 },
    },
  },
  'data parts for the model': {
    question: { parts: [{ type: 'data-page', data: 'Prices' }] },
    conversion: { convertDataPart: ({ data }) => ({ type: 'text', text: data }) },
  },
  'toolChoice and activeTools': { build: () => ({ toolChoice: 'auto', activeTools: ['pay', 'look'] }) },
  'prepareStep with a system prompt and fewer messages': {
    build: () => ({ prepareStep: ({ messages }) => ({ system: 'Short.', messages: messages.slice(-3) }) }),
  },
  'prepareStep by the number of the step': {
    build: () => ({ prepareStep: ({ stepNumber }) => ({ system: `Step ${stepNumber}.` }) }),
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /Step \d/],
  },
  'prepareStep with another model': {
    build({ other, wrap }) {
      const { model } = wrap({ model: other, name: 'other' })
      return { prepareStep: ({ messages }) => (messages.length > 1 ? { model } : {}) }
    },
    responses: [calls('look/1'), calls('look/2'), DONE],
  },
  'prepareStep with a model that is not durable': {
    build: ({ other }) => ({ prepareStep: () => ({ model: other }) }),
    responses: [calls('look'), DONE],
    refusal: ({ worker }) => worker === 'durable' && /a model that is not durable.*prepareStep/,
    always: DURABLE_REPLAY,
  },
  pruneMessages: {
    ...withTool(() => 1, {}, { prepareStep: ({ messages }) => ({ messages: pruned(messages) }) }),
    responses: [[...reasoning('Hm.'), ...calls('own')], DONE],
  },
  'middleware that adds to the prompt': withMiddleware(() => ({
    transformParams: ({ params }) => ({ ...params, prompt: [{ role: 'system', content: SECRET }, ...params.prompt] }),
  })),
  defaultSettingsMiddleware: withMiddleware(() => ai.defaultSettingsMiddleware({ settings: { topK: 3 } })),

  // --- Responses ---
  'reasoning with a signature': {
    responses: [[...reasoning('Hm.'), ...callWith({}, { toolName: 'look', ...SIGNED })], DONE],
  },
  'reasoning that the page does not get': {
    responses: [[...reasoning(SECRET), ...DONE]],
    stream: { sendReasoning: false },
    secret: SECRET,
    likeUseChat: '`sendReasoning: false`',
  },
  'only reasoning, up to the token limit': {
    responses: [endingWith('length', [...reasoning('Hm.'), CALLED])],
    differs: () => ['a response that has only reasoning', /^prompt.*"reasoning"/],
  },
  'text up to the token limit': { responses: [endingWith('length', text('Hal'))] },
  'an empty response from a content filter': { responses: [endingWith('content-filter', [CALLED])] },
  'text before and after a call': {
    responses: [[...text('Before.').slice(0, -1), calls('look')[0], ...endingWith('tool-calls', text('After.'))], DONE],
  },
  sources: {
    responses: [[{ type: 'source', sourceType: 'url', id: 's', url: 'https://example.org/' }, ...DONE]],
    stream: { sendSources: true },
  },
  'a generated file': {
    responses: [
      [{ type: 'file', mediaType: 'image/png', data: IS_VERSION_7 ? { type: 'data', data: PNG } : PNG }, ...DONE],
    ],
  },
  'raw chunks': {
    build: () => ({ includeRawChunks: true }),
    responses: [[{ type: 'raw', rawValue: SECRET }, ...DONE]],
    secret: SECRET,
  },
  'middleware that masks the text': {
    ...withMiddleware(
      () => ({
        wrapStream: async ({ doStream }) => ({ stream: (await doStream()).stream.pipeThrough(masking('delta')) }),
      }),
      text(`It is ${SECRET}.`),
    ),
    secret: SECRET,
  },
  extractReasoningMiddleware: withMiddleware(
    () => ai.extractReasoningMiddleware({ tagName: 'think' }),
    text('<think>Hm.</th', 'ink>Done.'),
  ),
  extractJsonMiddleware: withMiddleware(() => ai.extractJsonMiddleware(), text('```json\n{"a"', ':1}\n```')),
  'a transform that masks the text': {
    build: () => ({ experimental_transform: () => masking('text') }),
    responses: [text(`It is ${SECRET}.`)],
    secret: SECRET,
  },
  'a transform that stops the stream': {
    build: () => ({ experimental_transform: stopAtSecret }),
    responses: [text('It is ', SECRET, '.')],
    secret: SECRET,
  },
  smoothStream: {
    build: () => ({ experimental_transform: ai.smoothStream({ delayInMs: null }) }),
    responses: [text('One tw', 'o three.')],
  },

  // --- Tools ---
  'parallel calls': { responses: [calls('look/1', 'look/2'), DONE] },
  'one id in each step': { responses: [calls('look'), calls('look'), DONE], later: [calls('look'), DONE] },
  'a streamed input': {
    ...withTool(({ a }) => a),
    responses: [[...streamedInput('{"a"', ':1}'), ...callWith({ a: 1 })], DONE],
  },
  'an input that the application sees while the model writes it': {
    build({ agent, tool }) {
      agent.sawInput ??= gate()
      return { tools: { own: tool(() => 1, { onInputDelta: () => agent.sawInput.open() }) } }
    },
    responses: [({ agent }) => [...streamedInput('{', () => agent.sawInput, '}'), ...calls('own')], DONE],
    always: DURABLE_REPLAY,
  },
  'a schema with a default': {
    ...withTool((input) => input, { inputSchema: z.object({ a: z.number().default(2) }) }),
  },
  'no output': withTool(() => undefined),
  toModelOutput: withTool(() => ({ name: 'Ann', iban: 'DE89' }), {
    toModelOutput: ({ output }) => ({ type: 'text', value: output.name }),
  }),
  'toModelOutput with a date': {
    ...withTool(() => new Date(5), { toModelOutput: ({ output }) => ({ type: 'text', value: typeof output }) }),
    likeUseChat: '`toModelOutput`',
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /^prompt 2.*"own".*"tool-result"/],
  },
  'a dynamic tool with an image, as from MCP': withTool(() => ({ data: 'iVBORw==' }), {
    type: 'dynamic',
    metadata: { server: 'files' },
    toModelOutput: ({ output }) => ({
      type: 'content',
      value: [{ type: 'image-data', mediaType: 'image/png', ...output }],
    }),
  }),
  'preliminary outputs': withTool(async function* () {
    yield* ['working', 'finished']
  }),
  'an agent in a tool': {
    build: ({ tool, other }) => ({
      tools: { own: tool(async () => (await ai.streamText({ model: other, prompt: 'Check.' }).text).length) },
    }),
    responses: [calls('own'), text(SECRET), DONE],
    secret: SECRET,
  },
  'a tool that throws': { ...withTool(throwing(new RangeError('no'))), ...SHOWS_ERRORS },
  'a tool that throws an object': { ...withTool(throwing({ code: 7 })), ...SHOWS_ERRORS },
  'a tool whose error has its own toString': {
    ...withTool(throwing(Object.assign(new Error(IS_VERSION_7 ? SECRET : 'no'), { toString: () => 'Declined.' }))),
    ...SHOWS_ERRORS,
    secret: SECRET,
    always: DURABLE_REPLAY,
  },
  'a redacted tool error': {
    ...withTool(throwing(new Error(SECRET))),
    stream: { onError: () => 'Failed.' },
    secret: SECRET,
    likeUseChat: ERROR_TEXTS,
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /^prompt 2.*"error-text"/],
  },
  'the class of a tool error': {
    ...withTool(throwing(new RangeError('no'))),
    stream: { onError: (error) => (error instanceof RangeError ? (IS_VERSION_7 ? String(error) : 'no') : 'Failed.') },
    differs: ({ worker }) => worker === 'durable' && ["a tool's error, with `durable`", /"error-text"|"errorText"/],
  },
  'an invalid input': { ...withTool(() => 1, { inputSchema: z.object({ a: z.number() }) }), ...SHOWS_ERRORS },
  'an unknown tool': { responses: [calls('own'), DONE], ...SHOWS_ERRORS },
  'a repaired input': {
    ...withTool(({ a }) => a, { inputSchema: z.object({ a: z.number() }) }, repairing({ input: '{"a":1}' })),
    always: DURABLE_REPLAY,
  },
  'a repaired name': {
    ...withTool(() => 1, { toModelOutput: () => ({ type: 'text', value: 'One.' }) }, repairing({ toolName: 'own' })),
    responses: [calls('OWN'), DONE],
    always: DURABLE_REPLAY,
  },
  'a call that ends the loop': {
    build: () => ({ stopWhen: ai.hasToolCall('look') }),
    responses: [calls('look')],
    variants: ['direct'],
  },
  'a tool of the page': {
    build: () => ({ tools: { own: toolOf() } }),
    responses: [calls('own', 'look'), DONE],
    likeUseChat: ORDER,
  },
  'a tool of the provider': withProviderTool({}, [PROVIDER_CALL, providerResult(SIGNED), ...DONE]),
  'an error in a tool of the provider': withProviderTool({}, [
    PROVIDER_CALL,
    providerResult({ isError: true, result: 'busy', ...SIGNED }),
    ...DONE,
  ]),
  'a deferred result of the provider': {
    ...withProviderTool(DEFERRED, [PROVIDER_CALL, ...calls('look')], [providerResult(), ...calls('look/2')], DONE),
    likeUseChat: ORDER,
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /^prompt 3.*"assistant"/],
  },

  // --- Approvals ---
  'an approval by input': {
    ...withTool(({ a }) => a, { needsApproval: ({ a }) => a > 1 }),
    responses: [callWith({ a: 1 }, { toolCallId: 'small' }), callWith({ a: 2 }), DONE],
  },
  'two approvals with one id': { responses: [calls('pay'), calls('pay'), DONE] },
  'an approval beside a call that needs none': { responses: [calls('look', 'pay'), DONE] },
  'a denial': {
    build: ({ tool }) => ({ tools: { refund: tool(() => 1, { needsApproval: true }) } }),
    responses: [calls('refund'), DONE],
    likeUseChat: 'a denied call',
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /^prompt 2.*Too much/],
  },
  'an approval that the provider asks for': {
    ...withProviderTool(
      {},
      [PROVIDER_CALL, { type: 'tool-approval-request', approvalId: 'a', toolCallId: 'own' }, CALLED],
      [providerResult(), ...calls('look')],
      DONE,
    ),
    likeUseChat: ORDER,
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /^prompt 3.*"assistant"/],
  },

  // --- The output ---
  'Output.object': withOutput(ai.Output.object({ schema: z.object({ a: z.number() }) }), '{"a":1}'),
  'Output.array': withOutput(ai.Output.array({ element: z.number() }), '{"elements":[1,2]}'),
  'Output.choice': withOutput(ai.Output.choice({ options: ['a', 'b'] }), '{"result":"a"}'),
  'metadata of an answer': {
    stream: { messageMetadata: ({ part }) => (part.type === 'finish' ? { end: 1 } : { a: 1 }) },
  },
  'data parts': {
    chunks: writing(async (writer, { call }) => {
      writer.write({ type: 'start' })
      writer.write({ type: 'data-status', id: 's', data: 'working' })
      writer.write({ type: 'data-hint', data: 1, transient: true })
      for await (const chunk of ai.streamText(call).toUIMessageStream(SILENT_ENDS)) writer.write(chunk)
      writer.write({ type: 'data-status', id: 's', data: 'finished' })
    }),
  },
  'two loops in one answer': {
    chunks: writing(async (writer, { call, wrap, other }) => {
      const plan = ai.streamText({ ...wrap({ model: other, name: 'plan' }), prompt: 'Plan.' })
      const system = await plan.text
      writer.merge(ai.streamText({ ...call, system }).toUIMessageStream())
    }),
    responses: [text(SECRET), DONE],
    later: [text('Plan B.'), DONE],
    secret: SECRET,
    variants: ['direct'],
  },
  ToolLoopAgent: {
    ...withTool(() => ({ name: 'Ann' }), { toModelOutput: ({ output }) => ({ type: 'text', value: output.name }) }),
    chunks: ({ settings, messages, call: { abortSignal } }) => {
      const agent = new ai.ToolLoopAgent({
        ...settings,
        prepareCall: (call) => ({ ...call, instructions: call.options }),
      })
      return ai.createAgentUIStream({ agent, uiMessages: messages, options: 'Be brief.', abortSignal })
    },
  },
}

const pruned = (messages) => ai.pruneMessages({ messages, reasoning: 'all', toolCalls: 'before-last-message' })

/** The guardrail of the SDK's manual. */
function stopAtSecret({ stopStream }) {
  let hasStopped = false
  const end = { finishReason: 'stop', usage: {}, totalUsage: {}, response: {} }
  return new TransformStream({
    transform(part, controller) {
      if (hasStopped) return
      hasStopped = part.text === SECRET
      if (!hasStopped) return controller.enqueue(part)
      stopStream()
      for (const type of ['text-end', 'finish-step', 'finish']) controller.enqueue({ type, id: part.id, ...end })
    },
  })
}

/** The tool `look` steers the loop. The responses' messages lack what it sends. */
const steered = (send) => ({
  build({ tool, agent }) {
    const experimental_steering = (agent.steering = ai.experimental_createSteering())
    return { experimental_steering, tools: { look: tool(() => void send?.(experimental_steering)) } }
  },
  convertsChat: true,
})

/** Like code mode: the tool `own` runs a program, which calls the tools that it is given. */
function withCaller({ tool }) {
  const bind = (tools) =>
    tool(() => Promise.all([1, 2].map((i) => tools.inner.execute({ i }, { toolCallId: `inner/${i}`, messages: [] }))))
  const own = ai.experimental_toolCaller(toolOf(throwing(new Error('unbound'))), {
    type: 'local',
    bind,
    prepareModelMessage: (tools) => `Programs can call ${Object.keys(tools)}.`,
  })
  return { tools: { own, inner: tool(({ i }) => i) }, experimental_toolCallers: { inner: ['own'] } }
}

/** Version 6 lacks these features, or fails with them also alone. */
const ROWS_OF_VERSION_7 = () => ({
  'instructions and reasoning effort': { build: () => ({ instructions: 'Be brief.', reasoning: 'low' }) },
  'contexts, descriptions and examples of tools': withTool(
    (_, { context }) => context.key.length,
    { description: ({ context }) => `Has ${context.key.length} digits.`, inputExamples: [{ input: {} }], strict: true },
    { toolsContext: { own: { key: SECRET } }, runtimeContext: { key: SECRET }, toolOrder: ['own'] },
  ),
  'a summary in place of older messages': {
    build: () => ({
      prepareStep: ({ messages }) => ({ messages: [ai.createSummaryMessage('Earlier.'), ...messages.slice(-2)] }),
    }),
  },
  'citations and custom parts': {
    responses: [
      [
        { type: 'custom', kind: 'test.compaction', ...SIGNED },
        { type: 'reasoning-file', mediaType: 'image/png', data: { type: 'data', data: PNG } },
        { type: 'ping' },
        ...DONE.map((part) => (part.type === 'text-end' ? { ...part, citations: [{ sourceId: 's' }] } : part)),
      ],
    ],
  },
  streamRetries: {
    build: () => ({ streamRetries: 1 }),
    responses: [[{ ...overloaded(), error: { responseHeaders: { 'retry-after-ms': '0' } } }], DONE],
    variants: ['direct'],
  },
  'a refined input': withTool(
    ({ a }) => a,
    { needsApproval: true },
    { experimental_refineToolInput: { own: () => ({ a: 3 }) } },
  ),
  toolCallConcurrency: { build: () => ({ toolCallConcurrency: 1 }), responses: [calls('look/1', 'look/2'), DONE] },
  'a time limit for a tool': withTool(
    (_, { abortSignal }) => once(abortSignal, 'abort').then(() => abortSignal.throwIfAborted()),
    {},
    { timeout: { tools: { ownMs: 1 } } },
  ),
  'an output that JSON changes': withTool(() => ({ at: new Date(5), no: NaN, set: new Set([1]), gone: undefined })),
  'an approval before a deferred result': {
    ...withProviderTool(DEFERRED, [PROVIDER_CALL, ...calls('pay')], [providerResult(), ...DONE]),
    likeUseChat: "a provider's call without a result",
    variants: ['direct'],
  },
  toolSearch: {
    build: ({ tool }) => ({ tools: { own: ai.toolSearch(), weather: tool(() => 'Rain.', { deferLoading: true }) } }),
    responses: [callWith({ query: 'weather' }), calls('weather'), DONE],
  },
  'a tool that calls tools': {
    build: withCaller,
    responses: [calls('own'), DONE],
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /Programs can call/],
    always: DURABLE_REPLAY,
  },
  'a tool that runs beside later steps': {
    build({ tool, agent }) {
      agent.waits ??= gate()
      const own = tool(() => agent.waits.then(() => 'late'), { providerOptions: { anthropic: { async: true } } })
      return { tools: { own, wait: anthropic.tools.wait_20261101() } }
    },
    responses: [calls('own'), calls('look'), ({ agent }) => (agent.waits.open(), calls('wait')), DONE],
  },
  'toolApproval with a signature': withTool(
    () => 1,
    {},
    {
      toolApproval: { own: { type: 'user-approval', reason: 'It costs.' } },
      experimental_toolApprovalSecret: 'a'.repeat(32),
    },
  ),
  'an automatic approval': withTool(() => 1, {}, { toolApproval: { own: 'approved' } }),
  'an automatic denial': {
    ...withTool(() => 1, {}, { toolApproval: { own: { type: 'denied', reason: 'Never.' } } }),
    likeUseChat: 'a denied call',
    differs: (way) => isNewLoop(way) && [NEW_LOOP, /^prompt 2.*Never/],
  },
  steering: {
    ...steered((steering) => steering.steer('No, Oslo.', { id: 's' })),
    responses: [calls('look'), DONE],
    refusal: (way) => isReplayed(way) && /stored for another prompt/,
    always: DURABLE_REPLAY,
  },
  'steering just before an attempt ends': {
    ...steered((steering) => steering.steer('No, Oslo.', { id: 's' })),
    differs: (way) => isReplayed(way) && [STEERING, /No, Oslo/],
    variants: ['replay'],
    always: { worker: 'plain', variant: 'replay' },
  },
  'a queued message': {
    ...steered((steering) => steering.queue('And Oslo.', { id: 's' })),
    responses: [calls('look'), text('Rome.'), DONE],
    refusal: (way) => isReplayed(way) && /a message that this run lacks/,
    always: DURABLE_REPLAY,
  },
  'steering that interrupts the model': {
    ...steered(),
    responses: [
      ({ agent, abortSignal }) => {
        void agent.steering.steer('No, Oslo.', { id: 's', interrupt: true })
        return Promise.reject(abortSignal.reason)
      },
      DONE,
    ],
    differs: (way) => isReplayed(way) && [STEERING, /No, Oslo/],
    always: { worker: 'durable', variant: 'direct' },
  },
  'the function toUIMessageStream': {
    ...withTool(() => 1),
    chunks: ({ call }) => ai.toUIMessageStream({ stream: ai.streamText(call).stream, tools: call.tools }),
  },
  streamTextLowMemory: { chunks: ({ call }) => ai.experimental_streamTextLowMemory(call).toUIMessageStream() },
})

describe('a chat behaves like its agent alone', { concurrency: 8 }, () => {
  for (const [i, [name, row]] of Object.entries({ ...ROWS, ...(IS_VERSION_7 && ROWS_OF_VERSION_7()) }).entries()) {
    const { variants = VARIANTS } = row
    const ways = ['plain', 'durable'].flatMap((worker) => variants.map((variant) => ({ worker, variant })))
    // A short run gives each row one way, which is `always` if the row has one.
    const chosen = rounds(0, 1) > 0 ? ways : [row.always ?? ways[i % ways.length]]
    for (const way of chosen) test(`${name} (${way.worker}, ${way.variant})`, (t) => compare(t, hf, row, way))
  }
})
