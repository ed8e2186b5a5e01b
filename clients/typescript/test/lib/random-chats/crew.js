// The processes of the four chat workers, which all plays share.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

import { until } from '../cluster.js'
import { BARE_ENV, TOP } from '../project.js'

/** Each is the id of an agent. */
export const WORKERS = ['plain', 'durable', 'pydantic_ai', 'langgraph']

export class Crew {
  /** By the chat's id: the function that gets the requests of its model and its tools, and resolves to the replies. */
  scripts = new Map()
  #cluster
  #hf
  #server = createServer({ noDelay: true }, (socket) => this.#serve(socket)).unref()
  #python
  #node
  /** By process id. */
  #sockets = new Map()
  /** The number of plays that have neither ended nor asked for a kill. */
  #playing = 0
  #waiting = []

  static async start(cluster) {
    const crew = new Crew()
    crew.#cluster = cluster
    crew.#hf = cluster.client()
    await once(crew.#server.listen(0, '127.0.0.1'), 'listening')
    crew.#python = crew.#spawn(join(TOP, 'build-python/bin/python'), 'workers.py')
    await crew.#startWorkers()
    return crew
  }

  /** Runs the functions concurrently, and returns their outcomes as `Promise.allSettled()` does. */
  playAll(plays) {
    this.#playing = plays.length
    return Promise.allSettled(plays.map((play) => play().finally(() => this.#leave())))
  }

  /**
   * Kills the workers as soon as every other play has ended or asks for that too, so that a kill hits no play by chance.
   * `meanwhile` runs while there is no worker.
   */
  kill(meanwhile) {
    const { promise, resolve, reject } = Promise.withResolvers()
    this.#waiting.push({ meanwhile, resolve, reject })
    this.#leave()
    return promise
  }

  /** The workers exit when they lose their connections. */
  async close() {
    this.#python.stdin.end()
    for (const socket of this.#sockets.values()) socket.end()
    await Promise.all([this.#python, this.#node].map((each) => once(each, 'exit')))
  }

  #leave() {
    if (--this.#playing > 0 || this.#waiting.length === 0) return
    const waiting = this.#waiting.splice(0)
    this.#playing = waiting.length
    this.#replaceWorkers(waiting).then(
      (results) => waiting.forEach(({ resolve }, i) => resolve(results[i])),
      (error) => waiting.forEach(({ reject }) => reject(error)),
    )
  }

  async #replaceWorkers(waiting) {
    for (const pid of this.#sockets.keys()) process.kill(pid, 'SIGKILL')
    await until(() => this.#sockets.size === 0)
    // A registration under the same name ends the lease at once.
    for (const agent of WORKERS) {
      for (const { id } of await this.#hf.agents.instances(agent).toArray()) {
        await this.#hf.request('PUT', `agents/${agent}/instances/${id}`, { body: {} })
      }
    }
    const results = waiting.map(({ meanwhile }) => meanwhile())
    await Promise.allSettled(results)
    await this.#startWorkers()
    return results
  }

  async #startWorkers() {
    this.#python.stdin.write('\n')
    this.#node = this.#spawn(process.execPath, 'workers.js')
    await until(() => {
      assert.deepEqual([this.#python.exitCode, this.#node.exitCode], [null, null], 'a worker has exited')
      return this.#sockets.size === 2
    })
  }

  #spawn(program, file) {
    const words = [program, join(import.meta.dirname, file), this.#server.address().port]
    const PYTHONPATH = ['src', 'tests'].map((folder) => join(TOP, 'clients/python', folder)).join(':')
    const env = { ...BARE_ENV, PYTHONPATH, HOLDFAST_ENDPOINTS: this.#cluster.endpoints.join() }
    return spawn('setpriv', ['--pdeathsig=KILL', ...words], { env, stdio: ['pipe', 'ignore', 'inherit'] })
  }

  #serve(socket) {
    const lines = createInterface(socket)
    lines.on('error', (error) => assert.match(error.code, /^(ECONNRESET|EPIPE)$/)) // The process was killed.
    lines.once('line', (pid) => {
      this.#sockets.set(Number(pid), socket)
      socket.on('close', () => this.#sockets.delete(Number(pid)))
      lines.on('line', async (line) => {
        const request = JSON.parse(line)
        const reply = (await this.scripts.get(request.session_id)?.(request)) ?? { status: 400 }
        if (socket.writable) socket.write(`${JSON.stringify({ id: request.id, ...reply })}\n`)
      })
    })
  }
}
