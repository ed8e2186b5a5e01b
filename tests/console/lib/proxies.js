// Proxies in front of a cluster.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { connect, createServer as createTcpServer } from 'node:net'
import { join } from 'node:path'

import { KEEP_IDLE, startCluster, takePort, until } from './cluster.js'

const accepts = (port) =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy()))
    socket.on('error', () => resolve(false))
  })

/** A self-signed certificate and its key, as PEM. */
export function newCertificate(name) {
  const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout -`.split(' ')
  return execFileSync('openssl', [...words, '-addext', `subjectAltName=DNS:${name}`], { stdio: 'pipe' })
}

/** Runs deploy/nginx.conf with other ports and paths until the test `t` ends, optionally below a prefix. Returns its port. */
export async function startNginx(t, cluster, prefix) {
  const port = await takePort()
  const folder = join(cluster.directory, `nginx-${port}`)
  const site = join(folder, 'site.pem')
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((it) => `${it}_temp_path ${folder}/${it};`)
  const configuration = readFileSync(new URL('../../../deploy/nginx.conf', import.meta.url), 'utf8')
    .replaceAll('/etc/nginx', folder)
    .replace(/^user .*/m, `daemon off; master_process off; pid ${folder}/pid;`)
    .replace(/^http {/m, `http { access_log off; ${paths.join(' ')}`)
    .replace('listen 443', `listen 127.0.0.1:${port}`)
    .replace(/^ *server {/m, (it) => (prefix ? `${it} rewrite ^${prefix}(/.*)$ $1 last; return 404;` : it))
    .replace(/10\.0\.0\.(\d):7080/g, (_, n) => `127.0.0.1:${cluster.nodes[n - 1].api}`)
  mkdirSync(folder)
  writeFileSync(site, newCertificate('holdfast.test'))
  writeFileSync(join(folder, 'ca.pem'), cluster.ca)
  writeFileSync(join(folder, 'nginx.conf'), configuration)

  const nginx = spawn('setpriv', ['--pdeathsig', 'KILL', 'nginx', '-e', 'stderr', '-p', folder, '-c', 'nginx.conf'], {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { PATH: `${process.env.PATH}:/usr/sbin` },
  })
  t.after(() => nginx.kill())
  await until(() => {
    if (nginx.exitCode !== null) throw new Error('nginx did not start: "tools/dev setup --full" installs it')
    return accepts(port)
  })
  return port
}

/** Serves a node below `prefix`, and answers 404 elsewhere. Returns the URL of the prefix. */
export async function serveBelow(prefix, node) {
  const server = createServer(KEEP_IDLE, (incoming, answer) => {
    const { method, url, headers } = incoming
    if (!url.startsWith(`${prefix}/`)) return answer.writeHead(404).end()
    const outgoing = request(node.url + url.slice(prefix.length), { method, headers }, (reply) => {
      answer.writeHead(reply.statusCode, reply.headers).flushHeaders()
      reply.pipe(answer)
    })
    outgoing.on('error', (error) => answer.destroy(error))
    answer.on('close', () => outgoing.destroy())
    incoming.pipe(outgoing)
  })
  await once(server.listen(await takePort(), '127.0.0.1').unref(), 'listening')
  return `http://127.0.0.1:${server.address().port}${prefix}`
}

/**
 * Starts an open cluster whose nodes reach each other through relays. Its `isolate(node)` silently discards all traffic
 * between that node and the others, and `heal()` ends that.
 */
export async function startDivisibleCluster() {
  const env = {}
  const cluster = await startCluster({ env })
  const silenced = new Set()
  let isolated

  function relay(caller, node) {
    const callee = connect(node.peer, '127.0.0.1')
    let greeting // The first frame has the caller's address.
    for (const [from, to] of [
      [caller, callee],
      [callee, caller],
    ]) {
      from.unref().setNoDelay()
      from.on('error', () => to.destroy()).on('close', () => to.end())
      from.on('data', (data) => {
        greeting ??= data
        if (isolated && (node === isolated || greeting.includes(isolated.advertised))) silenced.add(caller)
        if (!silenced.has(caller)) to.write(data)
      })
    }
  }

  for (const node of cluster.nodes) {
    await cluster.stopNode(node)
    const server = createTcpServer((caller) => relay(caller, node))
    const port = node.peer
    node.peer = await takePort()
    await once(server.listen(port, '127.0.0.1').unref(), 'listening')
    env.HOLDFAST_PEER_ADVERTISE = node.advertised = `127.0.0.1:${port}`
    await cluster.startNode(node)
  }
  cluster.isolate = (node) => (isolated = node)
  cluster.heal = () => {
    isolated = undefined
    for (const socket of silenced) socket.destroy()
  }
  return cluster
}
