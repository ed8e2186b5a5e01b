// Starts the processes of the application, and exchanges lines of JSON with them. Each ends when its input is closed.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

export const WEB_SERVERS = 4
const WORKERS = 2
const NODES = 3

const pathOf = (file) => fileURLToPath(new URL(file, import.meta.url))
export const sum = (values) => values.reduce((total, value) => total + value, 0)

function start(program, ...parameters) {
  const child = spawn(program, parameters, { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  child.on('exit', (status) => assert.equal(status, 0, `${program} ${parameters.join(' ')} has failed`))
  return {
    pid: child.pid,
    send: (message) => child.stdin.write(`${JSON.stringify(message)}\n`),
    async receive() {
      const { done, value } = await lines.next()
      assert(!done, `${program} ${parameters.join(' ')} has ended early`)
      return JSON.parse(value)
    },
    finish() {
      child.stdin.end()
      return this.receive()
    },
  }
}

/** Its `finish()` returns the share of a core that each node has used. */
export const throttle = (share, pids) =>
  start('python3', '-B', pathOf('../../../../tools/compare/throttle.py'), share, ...pids.split(','))

/**
 * Resolves when all processes hold their locks. They spread over the nodes, unless `endpoint` is the index of one.
 * The workers are in Python if WORKER_PYTHON names an interpreter.
 */
export async function startApplication(webProgram, endpoint) {
  const { WORKER_PYTHON } = process.env
  const worker = WORKER_PYTHON
    ? [WORKER_PYTHON, pathOf('../../../python/bench/overload.py')]
    : [process.execPath, pathOf('worker.js')]
  const commands = [...Array(WEB_SERVERS).fill([process.execPath, pathOf(webProgram)]), ...Array(WORKERS).fill(worker)]
  const all = commands.map((command, i) => start(...command, i, endpoint ?? i % NODES))
  await Promise.all(all.map((child) => child.receive()))
  return {
    pids: all.map(({ pid }) => pid),
    /** Sends a message to each web server, and returns their replies. */
    ask: (messageFor) =>
      Promise.all(
        all.slice(0, WEB_SERVERS).map((child, i) => {
          child.send(messageFor(i))
          return child.receive()
        }),
      ),
    /** Ends the processes. Returns a function that collects the values of one count from all of them. */
    async finish() {
      const counts = await Promise.all(all.map((child) => child.finish()))
      return (name) => counts.flatMap((count) => count[name] ?? [])
    },
  }
}
