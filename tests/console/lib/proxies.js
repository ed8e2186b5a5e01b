// Proxies in front of a cluster.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { connect } from 'node:net'
import { join } from 'node:path'

import { KEEP_IDLE, takePort, until } from './cluster.js'

const accepts = (port) =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy()))
    socket.on('error', () => resolve(false))
  })

/** Runs deploy/nginx.conf with other ports and paths until the test `t` ends. Returns its port. */
export async function startNginx(t, cluster) {
  const port = await takePort()
  const folder = join(cluster.directory, 'nginx')
  const site = join(folder, 'site.pem')
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((it) => `${it}_temp_path ${folder}/${it};`)
  const configuration = readFileSync(new URL('../../../deploy/nginx.conf', import.meta.url), 'utf8')
    .replaceAll('/etc/nginx', folder)
    .replace(/^user .*/m, `daemon off; master_process off; pid ${folder}/pid;`)
    .replace(/^http {/m, `http { access_log off; ${paths.join(' ')}`)
    .replace('listen 443', `listen 127.0.0.1:${port}`)
    .replace(/10\.0\.0\.(\d):7080/g, (_, n) => `127.0.0.1:${cluster.nodes[n - 1].api}`)
  const certificate = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=holdfast.test'.split(' ')
  mkdirSync(folder)
  writeFileSync(site, execFileSync('openssl', [...certificate, '-keyout', '-'], { stdio: 'pipe' }))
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
