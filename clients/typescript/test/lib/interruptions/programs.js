// The rows of the table of interruptions: each worker program of the manual that calls a model or pays.
//
// | member    | meaning                                                                                    |
// | --------- | ------------------------------------------------------------------------------------------ |
// | `page`    | where it is printed                                                                        |
// | `kind`    | its row in the table of docs/run-twice.md                                                  |
// | `files`   | returns the worker's files                                                                 |
// | `agent`   | returns the files of an agent that runs in another process                                 |
// | `User`    | a class of users.js, for the agent `agent_id`                                              |
// | `paid`    | the tools that pay without an interruption. Those in `guarded` need an approval            |
// | `answers` | what it stores for the first question, and `later` for the second, if that is not `ANSWER` |
import { blocksOf, edited, javascript, python } from './printed.js'
import { ANSWER, QUESTION, TOOLS } from './provider.js'
import { ChatUser, DecisionUser, EventUser, TaskUser, ThreadUser } from './users.js'

const JS = 'clients/typescript/docs'
const PY = 'clients/python/docs'
const WITH_APPROVAL = { paid: TOOLS, guarded: ['pay'] }

const aiFiles = (page, name) => ({
  'main.js': javascript(blocksOf(page, 'js', new RegExp(`^// ${name}`))),
  'limited.js': blocksOf(`${JS}/ai.md`, 'js', /^\/\/ limited.js/),
  'model.js': javascript(`
    import { createOpenAI } from '@ai-sdk/openai'
    import { tool } from 'ai'
    import { z } from 'zod'
    const paying = (name) =>
      tool({ inputSchema: z.object({}), needsApproval: name === 'pay', execute: fixtures.paying(name) })
    export const model = createOpenAI(fixtures.modelSettings()).chat('mock')
    export const tools = { charge: paying('charge'), pay: paying('pay') }`),
})

const remoteWorker = (page) => ({
  'main.js': javascript(edited(blocksOf(page, 'js', /^\/\/ worker.mjs/), { "'http://127.0.0.1:8000'": 'agentUrl' }), {
    given: 'const agentUrl = `${process.env.GATE}/agent`',
  }),
})
// The printed tool `pay` only prints.
const PRINTED_PAYMENT = 'print = lambda *_, pay=fixtures.paying("pay"), **__: pay()'
const PYDANTIC_TOOLS = `
  ${PRINTED_PAYMENT}
  TestModel = FunctionModel = lambda **_: fixtures.pydantic_model()`
const remoteAgent = (page) =>
  python(blocksOf(page, 'python'), { given: PYDANTIC_TOOLS, last: 'agent.tool_plain(fixtures.paying("charge"))' })

const pydanticFiles = (page, agent, handler) =>
  python(edited(blocksOf(page, 'python'), { 'pay(cents: int)': 'pay()' }), {
    given: PYDANTIC_TOOLS,
    last: `
      ${agent}.tool_plain(fixtures.paying("charge"))
      AsyncHoldfast().worker("assistant", ${handler}).run()`,
  })

/** The page's worker whose block matches `pattern`. */
const chatFiles = (page, pattern, edits, last = '') =>
  python(edited(blocksOf(page, 'python', pattern), { 'pay(cents: int)': 'pay()', ...edits }), {
    given: PRINTED_PAYMENT,
    last: `${last}create_worker().run()`,
  })

/** The page's node for the model runs between two nodes that pay. */
/** A graph with a breakpoint pays in plain nodes, and one without in LangChain's tools. */
const graphFiles = (page, options) => ({
  'main.js': javascript(blocksOf(page, 'js', /new StateGraph|\.worker\('assistant'/), {
    given: "import { tool } from '@langchain/core/tools'; const model = fixtures.langchainModel()",
    last: `
      const paying = (pay) => async ({ messages }) => {
        if (messages.findLast((each) => each.getType() === 'human').content !== '${QUESTION}') return {}
        await ${options ? 'pay()' : "tool(pay, { name: 'pay', schema: { type: 'object' } }).invoke({})"}
        return {}
      }
      const nodes = { charge: paying(fixtures.paying('charge')), callModel, pay: paying(fixtures.paying('pay')) }
      const graph = new StateGraph(MessagesAnnotation).addSequence(nodes).addEdge(START, 'charge')
        .compile({ checkpointer: saver, ${options} })`,
  }),
})
const pythonGraphFiles = (page, options) =>
  python(blocksOf(page, 'python', /Holdfast\(\)|\.worker\("assistant"/), {
    given: 'from langchain_core.tools import tool; chat_model = fixtures.langchain_model()',
    last: `
      def paying(name):
          pay = fixtures.paying_async(name)
          async def node(state):
              if [each for each in state["messages"] if each.type == "human"][-1].content == "${QUESTION}":
                  await ${options ? 'pay()' : 'tool(pay).ainvoke({})'}
          return name, node
      builder = StateGraph(MessagesState).add_sequence([paying("charge"), reply, paying("pay")])
      builder.add_edge(START, "charge")
      assistant = builder.compile(checkpointer=saver, ${options})`,
  })
const AT_BREAKPOINT = { kind: 'A LangGraph node that calls no LangChain tool', paid: ['charge'], guarded: ['pay'] }

const agentsFiles = (page, needsApproval, last) => ({
  'main.js': javascript(blocksOf(page, 'js'), {
    given: `
      import { Agent, Usage, setTracingDisabled, tool } from '@openai/agents-core'
      import { z } from 'zod'
      setTracingDisabled(true)
      const paying = (name, needsApproval) =>
        tool({ name, description: 'Pays.', parameters: z.object({}), needsApproval, execute: fixtures.paying(name) })
      const tools = [paying('charge'), paying('pay', ${needsApproval})]
      const agent = new Agent({ name: 'a', model: fixtures.agentsModel(Usage), tools })`,
    last,
  }),
})
const pythonAgentsFiles = (page, needsApproval, last) =>
  python(blocksOf(page, 'python'), {
    given: `
      import agents
      agents.set_tracing_disabled(True)
      paying = lambda name, **options: agents.function_tool(fixtures.paying_async(name), **options)
      _model = agents.OpenAIChatCompletionsModel("mock", fixtures.client())
      _tools = [paying("charge"), paying("pay", needs_approval=${needsApproval})]
      agent = agents.Agent("a", model=_model, tools=_tools)`,
    last,
  })

const REFUND = {
  kind: 'Steps',
  agent_id: 'refunds',
  User: class extends TaskUser {
    ask = (question) => this.create({ payload: { price: question === QUESTION ? 80 : 0 } })
    answers = async () => (await super.answers()).map((text) => text.split(' with')[0])
  },
  ...WITH_APPROVAL,
  answers: ['paid 40'],
  later: [],
}

export const PROGRAMS = {
  'AI SDK': {
    page: `${JS}/ai.md`,
    kind: 'AI SDK',
    User: ChatUser,
    ...WITH_APPROVAL,
    files: (page) => aiFiles(page, 'worker.js'),
  },
  'AI SDK, durable': {
    page: `${JS}/ai-durable.md`,
    kind: 'AI SDK with `durable`',
    User: ChatUser,
    ...WITH_APPROVAL,
    files: (page) => aiFiles(page, 'agent.js'),
  },
  'Python chat, Pydantic AI': {
    page: `${PY}/chat.md`,
    kind: 'A chat with Pydantic AI',
    User: ChatUser,
    ...WITH_APPROVAL,
    files: (page) =>
      chatFiles(
        page,
        /HoldfastDurability/,
        { '"openai:gpt-6.1-sol"': 'fixtures.pydantic_model()' },
        'agent.tool_plain(fixtures.paying("charge")); ',
      ),
  },
  'Python chat, LangGraph': {
    page: `${PY}/chat.md`,
    kind: 'A chat with LangGraph',
    User: ChatUser,
    ...WITH_APPROVAL,
    files: (page) =>
      chatFiles(page, /HoldfastSaver/, {
        '"openai:gpt-6.1-sol", [pay]': 'fixtures.langchain_model(), [fixtures.paying("charge"), pay]',
      }),
  },
  'AG-UI': {
    page: `${JS}/ag-ui.md`,
    kind: 'An agent in another process',
    User: ThreadUser,
    outlasts: [503], // An agent's error during a tool call is final, and a cut response leaves its call open.
    ...WITH_APPROVAL,
    files: remoteWorker,
    agent: remoteAgent,
  },

  'LangGraph.js': { page: `${JS}/langgraph.md`, kind: 'LangGraph', paid: TOOLS, files: (page) => graphFiles(page, '') },
  'LangGraph.js, breakpoint': {
    page: `${JS}/langgraph.md`,
    ...AT_BREAKPOINT,
    files: (page) => graphFiles(page, "interruptBefore: ['pay']"),
  },
  'LangGraph, Python': {
    page: `${PY}/langgraph.md`,
    kind: 'LangGraph',
    paid: TOOLS,
    files: (page) => pythonGraphFiles(page, ''),
  },
  'LangGraph, Python, breakpoint': {
    page: `${PY}/langgraph.md`,
    ...AT_BREAKPOINT,
    files: (page) => pythonGraphFiles(page, 'interrupt_before=["pay"]'),
  },

  'Agents SDK, JavaScript': {
    page: `${JS}/openai-agents.md`,
    kind: 'Agents SDK',
    paid: TOOLS,
    files: (page) => agentsFiles(page, false),
  },
  'Agents SDK, JavaScript, approvals': {
    page: `${JS}/openai-agents.md`,
    kind: 'Agents SDK',
    User: DecisionUser,
    ...WITH_APPROVAL,
    files: (page) => agentsFiles(page, true, "const worker = hf.worker('assistant', answerOrAsk)"),
  },
  'Agents SDK, Python': {
    page: `${PY}/openai-agents.md`,
    kind: 'Agents SDK',
    paid: TOOLS,
    files: (page) => pythonAgentsFiles(page, 'False'),
  },
  'Agents SDK, Python, approvals': {
    page: `${PY}/openai-agents.md`,
    kind: 'Agents SDK',
    User: DecisionUser,
    ...WITH_APPROVAL,
    files: (page) => pythonAgentsFiles(page, 'True', 'answer = answer_or_ask'),
  },

  'Pydantic AI, approvals': {
    page: `${PY}/pydantic-ai.md`,
    kind: 'Pydantic AI',
    ...WITH_APPROVAL,
    files: (page) => pydanticFiles(page, 'agent', 'handle'),
  },
  'Pydantic AI, children': {
    page: `${PY}/pydantic-ai.md`,
    kind: 'Pydantic AI',
    ...WITH_APPROVAL,
    files: (page) => pydanticFiles(page, 'agent', 'lead'),
  },
  'Pydantic AI, streaming': {
    page: `${PY}/pydantic-ai.md`,
    kind: 'Pydantic AI',
    User: EventUser,
    paid: ['charge'],
    files: (page) => pydanticFiles(page, 'writer', 'answer'),
  },

  'steps, JavaScript': {
    page: 'docs/steps.md',
    ...REFUND,
    files: (page) => ({
      'main.js': javascript(
        edited(blocksOf(page, 'ts', /'refunds'/), {
          '// Call your model': '\nif (data.amount) await charge() //',
          '(step) => `paid': 'async (step) => await pay() && `paid',
        }),
        { given: "const [charge, pay] = ['charge', 'pay'].map(fixtures.paying)" },
      ),
    }),
  },
  'steps, Python': {
    page: 'docs/steps.md',
    ...REFUND,
    files: (page) =>
      python(
        edited(blocksOf(page, 'python', /"refunds"/), {
          '# Call your model': '; data["amount"] and charge()  #',
          'lambda step: f"paid': 'lambda step: pay() and f"paid',
        }),
        {
          given: 'charge, pay = map(fixtures.paying, ["charge", "pay"])',
        },
      ),
  },

  'a model call, JavaScript': {
    page: 'docs/workers.md',
    files: (page) => ({
      'main.js': blocksOf(page, 'js', /flagOutage/).replace('model.mjs', 'model.js'),
      'model.js': javascript('export const model = fixtures.plainModel()'),
    }),
  },
  'a model call, Python': {
    page: 'docs/workers.md',
    files: (page) =>
      python(edited(blocksOf(page, 'python', /flag_outage/), { 'from model import model': '' }), {
        given: 'model = fixtures.plain_model()',
      }),
  },
  'a draft, TypeScript': {
    page: 'docs/streams.md',
    agent_id: 'writer',
    User: EventUser,
    files: (page) => ({
      'main.js': javascript(blocksOf(page, 'ts', /\.worker\b/), {
        given: `
          import { Holdfast, flagOutage } from 'holdfast-client'
          const [hf, model] = [new Holdfast(), fixtures.streamingModel()]`,
      }),
    }),
  },
  'a draft, Python': {
    page: 'docs/streams.md',
    agent_id: 'writer',
    User: EventUser,
    files: (page) =>
      python(blocksOf(page, 'python', /\.worker\b/), {
        given: `
          import asyncio
          from holdfast_client import AsyncHoldfast, AsyncTask, flag_outage
          hf, model = AsyncHoldfast(), fixtures.streaming_model()`,
      }),
  },
}

for (const [name, program] of Object.entries(PROGRAMS)) {
  PROGRAMS[name] = {
    agent_id: 'assistant',
    User: TaskUser,
    paid: [],
    guarded: [],
    answers: [ANSWER],
    later: [ANSWER],
    ...program,
  }
}
