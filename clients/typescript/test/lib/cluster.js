// Real nodes for tests. HOLDFASTD is the program.
import { execFileSync, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from 'holdfast-client'

// The one limit for waiting, as in tests/lib/base/patience.h. It detects a hang, and says nothing about speed.
export const PATIENCE_MS = 120_000
const DAEMON = process.env.HOLDFASTD ?? './holdfastd'

/** How many rounds a test makes: few, or many in the full run. */
export const rounds = (few, many) => Number(process.env.HOLDFAST_TEST_ROUNDS) * many || few

/** Waits until the condition returns something true, and returns that. */
export async function until(condition) {
  for (const end = performance.now() + PATIENCE_MS; performance.now() < end; await sleep(20)) {
    const value = await condition()
    if (value) return value
  }
  throw new Error(`this did not come true: ${condition}`)
}

/**
 * Options for an HTTP server whose client is in the same process. By default, the server closes an idle connection one
 * second after `fetch` would. If the process is busy for that long, `fetch` reuses the connection and gets ECONNRESET.
 */
export const KEEP_IDLE = { keepAliveTimeout: 0 }

/** Stops an HTTP server without waiting for its clients. */
export function stopServer(server) {
  server.close()
  server.closeAllConnections()
}

async function listen(address) {
  const server = createServer().listen(address).unref()
  try {
    await once(server, 'listening')
    return server
  } catch (error) {
    if (error.code !== 'EADDRINUSE') throw error
  }
}

/** A free port that no other test gets while this process runs, by the claims of tools/free-ports.sh. */
export async function takePort() {
  for (;;) {
    const port = randomInt(10240, 32240)
    const claim = await listen(`\0holdfast-port-${port}`)
    const probe = claim && (await listen({ port, host: '127.0.0.1' }))
    if (probe) return once(probe.close(), 'close').then(() => port)
  }
}

/** For the clients that `Cluster.client()` has made. */
export const optionsOfClients = new WeakMap()

export class Cluster {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-client.'))
  nodes = []
  #flags = []
  #daemon
  #env

  /** With `secure`, `ca` is the authority's certificate and `token` may do everything. */
  static async start({ size = 3, secure = false, flags = [], daemon = DAEMON, env } = {}) {
    const cluster = new Cluster()
    cluster.#daemon = daemon
    cluster.#env = env
    for (let i = 1; i <= size; i++) {
      const [api, peer] = [await takePort(), await takePort()]
      const url = `${secure ? 'https' : 'http'}://127.0.0.1:${api}`
      cluster.nodes.push({ name: `n${i}`, api, peer, url, directory: join(cluster.directory, `n${i}`) })
    }
    const members = cluster.nodes.map(({ name, peer }) => `${name}=127.0.0.1:${peer}`).join()
    cluster.#flags = ['--initial-cluster', members, '--archive', 'none', ...flags]
    if (secure) {
      const authority = join(cluster.directory, 'authority.pem')
      cluster.cli('tls', 'new', authority)
      cluster.ca = cluster.cli('tls', 'ca', authority)
      cluster.#flags.push('--authority', authority)
    }
    process.once('exit', (status) => cluster.#clean(status))
    await Promise.all(cluster.nodes.map((node) => cluster.startNode(node)))
    if (secure)
      cluster.token = cluster.cli('-e', cluster.nodes[0].directory, 'token', 'create', 'tests', 'admin').trim()
    return cluster
  }

  get endpoints() {
    return this.nodes.map((node) => node.url)
  }

  client(options) {
    const all = { endpoints: this.endpoints, ca: this.ca, token: this.token, ...options }
    const hf = new Holdfast(all)
    optionsOfClients.set(hf, all)
    return hf
  }

  /** Runs the command line, and returns its output. */
  cli(...words) {
    return execFileSync(join(dirname(DAEMON), 'holdfast'), words, { encoding: 'utf8', stdio: 'pipe' })
  }

  /** Until it is ready. */
  async startNode(node) {
    const log = openSync(`${node.directory}.log`, 'a')
    const addresses = ['--api-address', `127.0.0.1:${node.api}`, '--peer-address', `127.0.0.1:${node.peer}`]
    const flags = ['--name', node.name, '--data-dir', node.directory, ...addresses, ...this.#flags]
    // setpriv ends the node when the test dies.
    node.process = spawn('setpriv', ['--pdeathsig', 'KILL', this.#daemon, ...flags], {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...this.#env },
    })
    node.process.unref()
    closeSync(log)
    await this.client({ endpoints: node.url }).request('GET', '/readyz', { deadline_ms: PATIENCE_MS })
  }

  async stopNode(node, signal = 'SIGKILL') {
    node.process.ref()
    node.process.kill(signal)
    await once(node.process, 'exit')
  }

  async leader() {
    const hf = this.client()
    const name = await until(async () => (await hf.request('GET', '/v1/cluster')).body.leader)
    return this.nodes.find((node) => node.name === name)
  }

  /** Kills the leader, and starts it again. */
  async killLeader() {
    const leader = await this.leader()
    await this.stopNode(leader)
    await this.startNode(leader)
  }

  /** Runs `work`, and kills the leader after each interval until that has ended. `work` can ask for the number of kills. */
  async whileKillingLeaders(interval_ms, work) {
    let kills = 0
    let isOver = false
    const killing = (async () => {
      while (await sleep(interval_ms).then(() => !isOver)) {
        await this.killLeader()
        kills++
      }
    })()
    const working = (async () => work(() => kills))().finally(() => (isOver = true))
    return (await Promise.all([working, killing]))[0]
  }

  /** When the process exits. The logs and the data stay if a test has failed. */
  #clean(status) {
    for (const node of this.nodes) node.process?.kill('SIGKILL')
    if (status === 0 && !process.exitCode) rmSync(this.directory, { recursive: true, maxRetries: 5 })
    else console.error(`the logs and the data are in ${this.directory}`)
  }
}
