// The node that all tests of a process share. It stops when its standard input closes, however this process ends.
import { ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'

import { variable } from '../platform-node.js'

const MOST_LOG_CHARACTERS = 4000

// Jest gives each test file new globals and new modules, but the same built-in classes.
const KEY = Symbol.for('holdfast-client.testing.node')
const shared = ChildProcess as { [KEY]?: Promise<string> | undefined }

function start(onEnd: () => void): Promise<string> {
  const program = variable('HOLDFASTD') ?? 'holdfastd'
  // In its own process group, the node can clean up after the runner's group is killed.
  const child = spawn(program, ['--dev', '--stop-on-eof'], { detached: true, env: process.env })
  let output = ''
  let log = ''
  return new Promise((resolve, reject) => {
    const fail = (cause: string): void => {
      onEnd()
      reject(
        new Error(
          `could not start "${program} --dev": ${cause}\n` +
            'Put holdfastd 0.8 or later in PATH or its path in HOLDFASTD, or set HOLDFAST_TEST_ENDPOINTS to a running node.',
        ),
      )
    }
    child.once('error', (error) => fail(error.message))
    child.once('spawn', () => child.once('close', (code, signal) => fail(log.trim() || `it ended with ${code ?? signal}`)))
    child.stderr.setEncoding('utf8').on('data', (text: string) => (log = (log + text).slice(-MOST_LOG_CHARACTERS)))
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text
      if (!output.includes('\n')) return
      child.unref()
      for (const pipe of child.stdio) (pipe as Socket).unref()
      resolve(output.trim())
    })
  })
}

/** Starts the node unless it is running. */
export function devNodeUrl(): Promise<string> {
  return (shared[KEY] ??= start(() => (shared[KEY] = undefined)))
}
