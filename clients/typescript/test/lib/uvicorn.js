// Runs a Python web server with the client of this checkout.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'

import { takePort, until } from './cluster.js'
import { BARE_ENV, TOP } from './project.js'

function isListening(port) {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect').then(
    () => socket.end(),
    (error) => assert.equal(error.code, 'ECONNREFUSED'),
  )
}

/** Returns the process with its `url`, when it listens. It ends with this process at the latest. */
export async function startUvicorn(app, { cwd, env }) {
  const port = await takePort()
  const flags = [`--port=${port}`, '--log-level=warning', '--timeout-keep-alive=3600']
  const command = [join(TOP, 'build-python/bin/python'), '-m', 'uvicorn', app, ...flags]
  const server = spawn('setpriv', ['--pdeathsig=KILL', ...command], {
    cwd,
    env: { ...BARE_ENV, PYTHONPATH: join(TOP, 'clients/python/src'), ...env },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  server.unref()
  await until(() => assert.equal(server.exitCode, null) ?? isListening(port))
  return Object.assign(server, { url: `http://127.0.0.1:${port}` })
}
