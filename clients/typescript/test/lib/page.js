// Runs the code of a page in docs/ as it is printed.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'

import { PACKAGE, codeOf } from './project.js'

/** The JavaScript of a page from one text up to the next occurrence of another. */
export function excerptOf(name, from, to) {
  const code = codeOf(join(PACKAGE, `docs/${name}.md`)).join('\n')
  const start = code.indexOf(from)
  const end = code.indexOf(to, start)
  assert(start >= 0 && end >= 0, `${name}.md has no code from "${from}" to "${to}"`)
  return code.slice(start, end)
}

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

/**
 * Runs a page's code in this process, and returns the value of the expression `result`. `names` replaces its imports,
 * and `new Holdfast()` returns `hf`.
 */
export function evaluate(code, result, hf, names) {
  const all = {
    ...names,
    Holdfast: function () {
      return hf
    },
  }
  const body = code.replace(/^import .*\n|^export /gm, '')
  return new Function(...Object.keys(all), `${body}\nreturn ${result}`)(...Object.values(all))
}
