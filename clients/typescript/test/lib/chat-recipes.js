// The files of docs/chat-recipes.md as they are printed, and those that the page leaves to its reader.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'

import { KEEP_IDLE, stopServer } from './cluster.js'
import { blocksOf, edited } from './interruptions/printed.js'
import { BARE_ENV, PACKAGE, TOP } from './project.js'
import { startUvicorn } from './uvicorn.js'

export const PAGE = 'docs/chat-recipes.md'

const printed = (name, page = PAGE) =>
  blocksOf(page, name.endsWith('.py') ? 'python' : 'js', new RegExp(`^(#|//) ${name}\n`))
const filesOf = (...names) => Object.fromEntries(names.map((name) => [name, printed(name)]))

// A cookie names the user. While the model writes a title for "rename ID", the user renames that chat.
const JAVASCRIPT = {
  ...filesOf('chats.js', 'server.js', 'titles.js', 'tokens.js'),
  'package.json': '{"type":"module"}',
  'login.js': `
export const userOf = async (req) => req.headers.cookie?.split('=')[1]
export const planOf = async (user_id) => (user_id.startsWith('free') ? 'free' : 'pro')`,
  'model.js': `
import { createOpenAI } from '@ai-sdk/openai'
import { jsonSchema, tool } from 'ai'
import { hf } from './chats.js'
export const model = createOpenAI({ apiKey: 'none' }).chat('mock')
export const tools = { pay: tool({ inputSchema: jsonSchema({ type: 'object' }), execute: () => 'paid' }) }
export async function titleFor(question) {
  if (question.startsWith('rename ')) await hf.sessions.patch(question.slice(7), { metadata: { title: 'Mine' } })
  return 'About ' + question
}`,
  'main.js': `
import { app, transferChats } from './server.js'
app.put('/sign-up/:guest/:user', async (req, res) => res.json((await transferChats(req.params.guest, req.params.user)) ?? null))
export { app }`,
}

const PYTHON = {
  ...filesOf('chats.py', 'server.py', 'titles.py', 'agent_tokens.py', 'graph_tokens.py'),
  'login.py': `
async def user_of(request):
    return request.cookies.get("user")
async def plan_of(user_id):
    return "free" if user_id.startswith("free") else "pro"`,
  'model.py': `
from chats import hf
async def title_for(question):
    if question.startswith("rename "):
        await hf.sessions.patch(question[7:], metadata={"title": "Mine"})
    return "About " + question`,
  'main.py': `
from server import app, transfer_chats
app.put("/sign-up/{guest_id}/{user_id}")(transfer_chats)`,
}

const CHAT_MD = 'clients/python/docs/chat.md'
const METERED = "import { metered } from './tokens.js'\n"
const limited = printed('limited.js', 'clients/typescript/docs/ai.md')

/** The manual's workers, changed as the recipe for tokens says. Their tool needs no approval and no argument. */
export const METERED_WORKERS = {
  plain: {
    'limited.js': limited,
    'worker.js': edited(METERED + printed('worker.js', 'clients/typescript/docs/ai.md'), {
      '({ messages,': '({ task, messages,',
      '    model,': '    model: metered(model, task.user_id),',
    }),
  },
  durable: {
    'limited.js': limited,
    'worker.js': edited(METERED + printed('agent.js', 'clients/typescript/docs/ai-durable.md'), {
      '{ model, tools }': '{ model: metered(model, task.user_id), tools }',
    }),
  },
  pydantic_ai: {
    'worker.py': edited(`from agent_tokens import Metered, payer\n${blocksOf(CHAT_MD, 'python', /pydantic_ai/)}`, {
      '"openai:gpt-6.1-sol"': 'Metered("openai-chat:mock")',
      '    return await answer_chat': '    payer.set(task.user_id)\n    return await answer_chat',
      '(requires_approval=True)\ndef pay(cents: int)': '\ndef pay()',
    }),
  },
  langgraph: {
    'worker.py': edited(`from graph_tokens import Meter\n${blocksOf(CHAT_MD, 'python', /create_agent/)}`, {
      'answer_chat(task, graph)': 'answer_chat(task, graph, config={"callbacks": [Meter(task.user_id)]})',
      'gpt-6.1-sol': 'mock',
      'pay(cents: int)': 'pay()',
      '{"pay": True}': '{"pay": False}',
    }),
  },
}

/** Runs the recipes' programs in the namespace of `hf`, until the test `t` ends. Each gets its own copy of the files. */
export class Programs {
  #t
  #cluster
  #env

  constructor(t, cluster, hf, env) {
    this.#t = t
    this.#cluster = cluster
    this.#env = { HOLDFAST_ENDPOINTS: cluster.endpoints.join(), HOLDFAST_NAMESPACE: hf.namespace, ...env }
  }

  /** Returns its URL. */
  async startServer(language) {
    if (language === 'Python') {
      const server = await startUvicorn('main:app', { cwd: this.#write(PYTHON), env: this.#env })
      this.#t.after(() => server.kill('SIGKILL'))
      return server.url
    }
    const server = createServer(KEEP_IDLE, (await this.#import('main.js')).app)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    this.#t.after(() => stopServer(server))
    return `http://127.0.0.1:${server.address().port}`
  }

  async startWorker(file, files) {
    if (file.endsWith('.js')) {
      const { worker } = await this.#import(file, files)
      return this.#t.after(() => worker.close())
    }
    const worker = spawn('setpriv', ['--pdeathsig=KILL', join(TOP, 'build-python/bin/python'), file], {
      cwd: this.#write({ ...PYTHON, ...files }),
      env: { ...BARE_ENV, PYTHONPATH: join(TOP, 'clients/python/src'), ...this.#env },
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    this.#t.after(() => worker.kill('SIGKILL'))
  }

  #write(files) {
    const directory = mkdtempSync(join(this.#cluster.directory, 'recipes.'))
    for (const [name, code] of Object.entries(files)) writeFileSync(join(directory, name), code)
    return directory
  }

  #import(file, files) {
    const directory = this.#write({ ...JAVASCRIPT, ...files })
    mkdirSync(join(directory, 'node_modules'))
    symlinkSync(PACKAGE, join(directory, 'node_modules/holdfast-client'))
    for (const name of ['@ai-sdk', 'ai', 'express']) {
      symlinkSync(join(PACKAGE, 'node_modules', name), join(directory, 'node_modules', name))
    }
    Object.assign(process.env, this.#env)
    return import(join(directory, file))
  }
}
