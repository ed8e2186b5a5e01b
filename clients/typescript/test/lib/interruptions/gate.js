// Everything that one worker can reach: the nodes, the model, the payment service, and an agent in another process.
// The gate stops the worker at a chosen point, and counts its payments.
//
// A point is named after the request that comes next, such as "before write 3", or after a response that is under way,
// such as "during model 2" and "during pay 1". Polls, registrations and drafts depend on time, and are no points.
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { buffer } from 'node:stream/consumers'

import { KEEP_IDLE, stopServer } from '../cluster.js'
import { gate as latch } from '../integrations.js'
import { flawOf, responseTo } from './provider.js'

const isBackground = ({ url }) => /\/(agents\/|drafts\b)/.test(url)
/** Whether a write has a partial message that the task's own attempts ignore. */
const isForRoute = (body) => /:r[\da-f-]{36}"/.test(body)
export const isAtNode = (point) => /read|write/.test(point)
const problem = (res, status, body, headers) =>
  res.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify(body))

export class Gate {
  /** The points that the worker has passed, in order. */
  points = []
  /** The names of the tools that have paid, in order. */
  payments = []
  /** What must never happen, such as a payment without an approval. */
  violations = []
  /** The tools that may pay only after `approved` is set. */
  guarded = []
  isApproved = false
  modelCalls = 0
  /** May return a status with which the model rejects a call, or "cut" to close its connection halfway. */
  modelFault = () => {}
  /** May return a promise, for which each model call then waits. */
  beforeModel = () => {}
  /** The number of the next requests to the nodes that get 503, and of those whose response is lost. */
  nodeErrors = 0
  lostResponses = 0
  /** The worker has reached the point, and stays there until `release()`. */
  isHolding = false

  #point
  #released = latch()
  #counts = new Map()
  /** The responses of the model and of the agent that have begun, and not ended. */
  #streams = new Set()
  /** For each tool whose result no write can have stored yet: whether it has that result. */
  #unstored = new Map()
  #endpoints
  #server = createServer(KEEP_IDLE, (req, res) => this.#serve(req, res))

  /** `endpoints` are the nodes, the leader first. */
  static async start(endpoints, point) {
    const gate = new Gate()
    gate.#endpoints = [...endpoints]
    gate.#point = point
    await once(gate.#server.listen(0, '127.0.0.1'), 'listening')
    gate.url = `http://127.0.0.1:${gate.#server.address().port}`
    return gate
  }

  close() {
    this.release()
    stopServer(this.#server)
  }

  release() {
    this.#point = undefined
    this.isHolding = false
    this.#released.open()
  }

  /** The tools that are running, or whose result has not yet been followed by a write. */
  get unstoredTools() {
    return [...this.#unstored.keys()]
  }

  /** Closes the connections of the responses that are under way. */
  breakStreams() {
    for (const res of this.#streams) res.socket.end()
    this.#streams.clear()
  }

  /** Ends those responses without an error. */
  endStreams() {
    for (const res of this.#streams) res.end()
    this.#streams.clear()
  }

  /** Returns false if the worker has closed the connection meanwhile. */
  async #pass(name, res) {
    this.points.push({ name, hasStreams: this.#streams.size > 0 })
    this.isHolding ||= name === this.#point
    // A slow model or tool does not delay a write that the worker makes meanwhile.
    if (this.isHolding && (isAtNode(this.#point) || !isAtNode(name))) await this.#released
    return !res.destroyed
  }

  #number(kind) {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1)
    return `${kind} ${this.#counts.get(kind)}`
  }

  async #serve(req, res) {
    // This rejects only if the worker has closed the connection, and so has not made the request.
    const body = await buffer(req).catch(() => undefined)
    const [, service, tool] = req.url.split('/')
    if (body === undefined) return
    if (service === 'model') return this.#model(JSON.parse(body), res)
    if (service === 'payments') return this.#pay(tool, res)
    if (service === 'agent')
      return this.#forward(this.agentUrl, Object.assign(req, { url: '/' }), body, res, () => this.#begin(res))
    return this.#node(req, body, res)
  }

  #begin(res) {
    this.#streams.add(res)
    res.on('close', () => this.#streams.delete(res))
  }

  async #model(body, res) {
    const call = this.#number('model')
    if (!(await this.#pass(`before ${call}`, res))) return
    await this.beforeModel()
    if (res.destroyed) return
    const flaw = flawOf(body.messages)
    if (flaw) this.violations.push(`a provider would reject the prompt: ${flaw}`)
    const fault = flaw ? 400 : this.modelFault()
    if (fault > 0) return problem(res, fault, { error: { message: `the provider says ${fault}` } })
    this.modelCalls++
    const { type, halves } = responseTo(body)
    res.writeHead(200, { 'content-type': type }).write(halves[0])
    if (fault === 'cut') return res.socket.end()
    this.#begin(res)
    await this.#pass(`during ${call}`, res)
    await this.beforeModel()
    if (this.#streams.delete(res)) res.end(halves[1])
  }

  async #pay(tool, res) {
    const call = this.#number(tool)
    this.#unstored.set(tool, false)
    if (!(await this.#pass(`before ${call}`, res))) return
    this.payments.push(tool)
    if (this.guarded.includes(tool) && !this.isApproved) this.violations.push(`${tool} ran without an approval`)
    await this.#pass(`during ${call}`, res)
    this.#unstored.set(tool, true)
    res.end('paid')
  }

  async #node(req, body, res) {
    if (isBackground(req)) return this.#forward(this.#endpoints[0], req, body, res)
    const kind = req.method === 'GET' ? 'read' : 'write'
    const stored = kind === 'write' && !isForRoute(body) ? this.unstoredTools.filter((tool) => this.#unstored.get(tool)) : []
    if (!(await this.#pass(`before ${this.#number(kind)}`, res))) return
    if (this.nodeErrors > 0) {
      this.nodeErrors--
      const headers = { 'content-type': 'application/problem+json', 'holdfast-problem': 'overloaded' }
      return problem(res, 503, { type: '/problems/overloaded', title: 'The node is overloaded', status: 503 }, headers)
    }
    for (const tool of stored) this.#unstored.delete(tool)
    const isLost = this.lostResponses > 0 && this.lostResponses--
    this.#forward(this.#endpoints[0], req, body, res, () => isLost && res.destroy())
  }

  /** If the server fails, so does the worker's connection, and its next request goes to another node. */
  #forward(url, { method, url: path, headers }, body, res, onResponse = () => {}) {
    const forwarded = request(url + path, { method, headers: { ...headers, host: new URL(url).host }, agent: false })
    const fail = () => {
      if (url === this.#endpoints[0] && !res.destroyed) this.#endpoints.push(this.#endpoints.shift())
      res.destroy()
    }
    forwarded.on('error', fail).end(body)
    forwarded.on('response', (response) => {
      onResponse()
      res.writeHead(response.statusCode, { ...response.headers, connection: 'keep-alive' })
      response.on('error', fail)
      response.on('data', (bytes) => res.writableEnded || res.write(bytes)).on('end', () => res.end())
    })
    res.on('close', () => forwarded.destroy())
  }
}
