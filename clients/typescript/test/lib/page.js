// Runs the code of a page in docs/ as it is printed.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'

import { PACKAGE, codeOf } from './project.js'

/** Starts the page's blocks of JavaScript as one program, after `before`. */
export function startPage(name, cluster, { before = '', env = {} } = {}) {
  const blocks = codeOf(join(PACKAGE, `docs/${name}.md`))
  return spawn(process.execPath, ['--input-type=module', '--eval', [before, ...blocks].join('\n')], {
    cwd: PACKAGE,
    env: { ...process.env, ...env, HOLDFAST_ENDPOINTS: cluster.endpoints.join() },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
}

/** The lines that the program has printed when it ends. */
export async function runPage(name, cluster, options) {
  const program = startPage(name, cluster, options)
  let output = ''
  program.stdout.setEncoding('utf8').on('data', (text) => (output += text))
  const [status] = await once(program, 'close')
  if (status !== 0) throw new Error(`the code of ${name}.md has ended with ${status} after printing: ${output}`)
  return output.trimEnd().split('\n')
}
