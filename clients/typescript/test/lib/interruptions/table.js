// Runs one program of the table of interruptions. A cell is one chat with its own namespace, gate and worker. All
// cells of one interruption run in one process, so that one signal interrupts each of them at its own point.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

import { Cluster, PATIENCE_MS } from '../cluster.js'
import { emptyClient } from '../integrations.js'
import { BARE_ENV, PACKAGE, TOP } from '../project.js'
import { Gate } from './gate.js'
import { LATER_QUESTION, QUESTION } from './provider.js'

const HERE = fileURLToPath(new URL('.', import.meta.url))
const POLL_MS = 150

const isJavaScript = (files) => 'main.js' in files

/** A process of host.js or host.py. */
class Host {
  /** What it has printed. */
  log = ''

  constructor(files, cwd) {
    const command = isJavaScript(files)
      ? [process.execPath, join(HERE, 'host.js')]
      : [join(TOP, 'build-python/bin/python'), join(HERE, 'host.py')]
    const env = { ...BARE_ENV, PYTHONPATH: join(TOP, 'clients/python/src') }
    this.files = files
    this.process = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { cwd, env })
    this.process.stderr.on('data', (text) => (this.log += text))
    this.exited = once(this.process, 'exit')
    this.lines = createInterface(this.process.stdout)[Symbol.asyncIterator]()
  }

  async #command(command) {
    this.process.stdin.write(`${JSON.stringify(command)}\n`)
    const { value, done } = await this.lines.next()
    assert(!done, `the program has ended: ${this.log}`)
    return JSON.parse(value)
  }

  run({ gate, hf }, files = this.files) {
    return this.#command({
      files,
      env: { GATE: gate.url, HOLDFAST_ENDPOINTS: gate.url, HOLDFAST_NAMESPACE: hf.namespace },
    })
  }

  closeWorkers() {
    return this.#command({})
  }

  end(signal = 'SIGKILL') {
    this.process.kill(signal)
    return this.exited
  }
}

class Cell {
  /** The tools that had begun at the interruption, and whose results the worker had not sent yet. */
  unstoredTools = []

  constructor(program, point, hf, gate) {
    Object.assign(this, { point, hf, gate, user: new program.User(hf, program.agent_id) })
    gate.guarded = program.guarded
  }

  async lastTask() {
    const { items } = await this.hf.tasks.list({ limit: 1, values: true, consistency: 'linearizable' }).page()
    return items[0]
  }

  /** Waits until the last task has ended or is suspended, or until the worker is held at its point. */
  async resting(patience_ms = PATIENCE_MS) {
    for (const end = performance.now() + patience_ms; performance.now() < end; await sleep(POLL_MS)) {
      const task = await this.lastTask()
      if (this.gate.isHolding || task.suspended_on || !['queued', 'running'].includes(task.status)) return task
    }
    throw new Error(`the task has not ended: ${JSON.stringify(await this.lastTask())}`)
  }

  /** Gives each approval that the program asks for, until its worker is held or has finished. Returns the last task. */
  async approveAll(patience_ms) {
    for (;;) {
      const task = await this.resting(patience_ms)
      const isOver = this.gate.isHolding || ['failed', 'cancelled'].includes(task.status)
      const approve = !isOver && (await this.user.approve(task))
      if (!approve) return task
      this.gate.isApproved = true
      await approve()
    }
  }

  /** Asks another question, and returns what is then stored for it. */
  async askAgain() {
    const before = await this.user.answers()
    await this.user.ask(LATER_QUESTION)
    const task = await this.resting()
    return { task, answers: (await this.user.answers()).slice(before.length) }
  }
}

export class Table {
  #hosts = []
  #cells = []

  /** `flags` are those of the nodes. */
  static async start(t, program, size, flags) {
    const table = Object.assign(new Table(), { program, cluster: await Cluster.start({ size, flags }) })
    const modules = join(table.cluster.directory, 'node_modules')
    mkdirSync(modules)
    for (const name of readdirSync(join(PACKAGE, 'node_modules')))
      symlinkSync(join(PACKAGE, 'node_modules', name), join(modules, name))
    symlinkSync(PACKAGE, join(modules, 'holdfast-client'))
    writeFileSync(join(table.cluster.directory, 'package.json'), '{"type":"module"}')
    t.after(() => table.#close())
    table.worker = table.#host(program.files)
    table.agent = program.agent && table.#host(program.agent)
    return table
  }

  #host(filesOf) {
    this.#hosts.push(new Host(filesOf(this.program.page), this.cluster.directory))
    return this.#hosts.at(-1)
  }

  /** The last process for the language of these files, or a new one. */
  hostFor(files) {
    const host = this.#hosts.findLast((each) => isJavaScript(each.files) === isJavaScript(files))
    return host ?? this.#host(() => files)
  }

  /** Continues with another program in the same processes, which saves their imports. */
  async switchTo(program) {
    await this.closeWorkers()
    const hostOf = (files) => files && Object.assign(this.hostFor(files), { files })
    this.program = program
    this.worker = hostOf(program.files(program.page))
    this.agent = hostOf(program.agent?.(program.page))
  }

  /** Returns when their handlers have ended. */
  closeWorkers() {
    return Promise.all([this.worker.closeWorkers(), this.agent?.closeWorkers()])
  }

  async #close() {
    for (const { gate } of this.#cells) gate.close()
    await Promise.all([
      ...this.#hosts.map((host) => host.end()),
      ...this.cluster.nodes.map((node) => this.cluster.stopNode(node)),
    ])
  }

  /** Starts another process with the workers of all cells. The previous one must have ended. */
  async replaceWorker() {
    this.worker = this.#host(this.program.files)
    for (const cell of this.#cells) await this.worker.run(cell)
  }

  /** Ends the previous cells. Returns one new cell for each point, in which the user has asked the question. */
  async cells(points, prepare = () => {}) {
    await this.closeWorkers()
    for (const { gate } of this.#cells.splice(0)) gate.close()
    const leader = await this.cluster.leader()
    const endpoints = new Set([leader.url, ...this.cluster.endpoints])
    for (const point of points) {
      const cell = new Cell(this.program, point, await emptyClient(this.cluster), await Gate.start(endpoints, point))
      prepare(cell)
      cell.gate.agentUrl = (await this.agent?.run(cell))?.url
      await this.worker.run(cell)
      this.#cells.push(cell)
    }
    await Promise.all(this.#cells.map(({ user }) => user.ask(QUESTION)))
    return [...this.#cells]
  }
}
