// examples/chat as "tools/dev example" starts it, and a stand-in for a model's server.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'

import { Holdfast } from 'holdfast-client'
import { chromium } from 'playwright-core'

import { KEEP_IDLE, until } from './cluster.js'
import { TOP } from './project.js'

export const inCheckout = (path) => join(TOP, path)

export function launchBrowser() {
  const executablePath = process.env.PATH.split(':')
    .map((folder) => join(folder, 'chromium'))
    .find(existsSync)
  assert.ok(
    executablePath && existsSync(inCheckout('examples/chat/node_modules')),
    'run "tools/dev setup --full=clients"',
  )
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] })
}

export class Example {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-example.'))

  /** `tree` is the checkout whose example runs. With the interpreter `python`, the LangGraph agent answers. */
  constructor(tree = TOP, python = undefined) {
    this.tree = tree
    this.python = python
    process.once('exit', (status) => {
      if (status === 0 && !process.exitCode) rmSync(this.directory, { recursive: true })
      else console.error(`the logs and the data are in ${this.directory}`)
    })
  }

  /** Returns the process, which collects its `output`. setpriv ends it when the test dies. */
  launch(variables) {
    const words = [
      '--pdeathsig',
      'TERM',
      join(this.tree, 'tools/run-example'),
      dirname(process.env.HOLDFASTD),
      this.directory,
      ...(this.python ? [this.python] : []),
    ]
    const env = { ...process.env, MODEL_URL: '', MODEL: '', MODEL_KEY: '', ...variables }
    const child = Object.assign(spawn('setpriv', words, { env }), { output: '' })
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (child.output += bytes))
    return Object.assign(child, { ended: once(child, 'close') })
  }

  async start(variables) {
    const child = (this.process = this.launch(variables))
    await until(() => child.output.includes('Ctrl-C') || child.exitCode !== null)
    assert.equal(child.exitCode, null, child.output)
    this.url = child.output.match(/http:\/\/[\d.:]+/)[0]
    const script = '. "$0" && "$1" -p "JSON.stringify(process.env)"'
    const env = JSON.parse(execFileSync('bash', ['-c', script, join(this.directory, 'env'), process.execPath]))
    this.env = { ...env, MODEL_URL: '', ...variables }
    this.hf = new Holdfast({
      endpoints: env.HOLDFAST_ENDPOINTS,
      namespace: 'chat',
      token: env.HOLDFAST_TOKEN,
      ca: env.HOLDFAST_CA,
    })
  }

  /** The options of a client with the operator's token. */
  get admin() {
    const token = readFileSync(join(this.directory, 'admin.token'), 'utf8').trim()
    return { endpoints: this.env.HOLDFAST_ENDPOINTS, namespace: 'chat', ca: this.env.HOLDFAST_CA, token }
  }

  /** Stops it as Ctrl-C does. Returns the exit status, or undefined if the example was never started. */
  async stop() {
    if (!this.process) return undefined
    this.process.kill('SIGINT')
    return (await this.process.ended)[0]
  }

  /** Of "leader" or "worker", from the last command that was printed. */
  pidOf(name) {
    return Number([...this.process.output.matchAll(new RegExp(`kill -9 (\\d+) +# the ${name}`, 'g'))].at(-1)[1])
  }

  /** The children of tools/run-example whose command lines have this text. */
  pidsWith(text) {
    const { pid } = this.process
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number)
    return children.filter((child) => {
      try {
        return readFileSync(`/proc/${child}/cmdline`, 'utf8').includes(text)
      } catch (error) {
        if (!['ENOENT', 'ESRCH'].includes(error.code)) throw error
        return false // Its short commands can end meanwhile.
      }
    })
  }

  /** Returns when it was started again. */
  async kill(name) {
    const { length } = this.process.output
    process.kill(this.pidOf(name), 'SIGKILL')
    await until(() => this.process.output.includes('# the worker', length))
  }

  startWorker() {
    return this.startProgram('worker.js')
  }

  /** Runs a further server or worker. */
  startProgram(file, variables = {}) {
    const words = ['--pdeathsig', 'KILL', process.execPath, join(this.tree, 'examples/chat', file)]
    return spawn('setpriv', words, { env: { ...this.env, ...variables }, stdio: 'ignore' })
  }
}

/** Writes a self-signed certificate for 127.0.0.1 to `file`, and its key to `file`.key. */
export function makeCertificate(file) {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', `${file}.key`]
  const subject = ['-subj', '/CN=chat', '-addext', 'subjectAltName=IP:127.0.0.1']
  execFileSync('openssl', ['req', '-x509', ...key, ...subject, '-out', file], { stdio: 'pipe' })
}

/** An OpenAI-compatible server. It sends the first half of each answer, and the rest when `finish()` is called. */
export async function startModel() {
  const waiting = []
  const chunk = (delta, finish_reason = null) =>
    `data: ${JSON.stringify({ choices: [{ delta, finish_reason }] })}\r\n\r\n`
  const server = createServer(KEEP_IDLE, async (req, res) => {
    const number = model.requests.push({ url: req.url, authorization: req.headers.authorization, ...(await json(req)) })
    if (model.status !== 200)
      return res.writeHead(model.status, model.headers).end('{"error":{"message":"a secret detail"}}')
    res.writeHead(200, { 'content-type': 'text/event-stream' })
    if (model.isEmpty) return res.end(chunk({ content: '\n' }, 'content_filter'))
    res.write(`: waiting\n\n${chunk({ role: 'assistant' })}${chunk({ content: `Answer ${number}: <b>grüße</b>` })}`)
    waiting.push(res)
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  const model = {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    requests: [],
    status: 200,
    isAnswering: () => waiting.some((res) => !res.destroyed),
    finish: () =>
      waiting.splice(0).forEach((res) => res.end(`${chunk({ content: ' 🙂 end' }, 'stop')}data: [DONE]\n\n`)),
    hangUp: (last) => waiting.splice(0).forEach((res) => res.end(last && `data: ${JSON.stringify(last)}\n\n`)),
  }
  return model
}
