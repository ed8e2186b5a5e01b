// A user's project outside the checkout, with the packed file installed.
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

export const PACKAGE = fileURLToPath(new URL('../..', import.meta.url))
export const TOP = join(PACKAGE, '../..')
const { PATH, NODE_COMPILE_CACHE, PYTHONPYCACHEPREFIX } = process.env
/** For a process of the tests that must not see the user's variables. */
export const BARE_ENV = { PATH, NODE_COMPILE_CACHE, PYTHONPYCACHEPREFIX }

/** The fenced blocks of JavaScript in a page. */
export const codeOf = (page) =>
  Array.from(readFileSync(page, 'utf8').matchAll(/^```js\n(.*?)^```/gms), ([, code]) => code)

export class Project {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-project.'))
  /** A copy of the package's source, without what was built or installed. */
  source = join(this.directory, 'clone/clients/typescript')
  application = mkdtempSync(join(this.directory, 'application.'))

  constructor() {
    cpSync(PACKAGE, this.source, {
      recursive: true,
      filter: (path) => !/^(node_modules|dist|.*\.tgz)$/.test(basename(path)),
    })
    this.write('package.json', '{"private":true}')
    process.once('exit', () => rmSync(this.directory, { recursive: true }))
  }

  write(name, text) {
    writeFileSync(join(this.application, name), text)
  }

  /** Returns the output. The error of a command that fails has it, too. */
  async run(command, cwd = this.application) {
    const env = {
      ...process.env,
      PATH: `${process.env.PATH}:${TOP}/node_modules/.bin`,
      npm_config_prefer_offline: 'true',
    }
    try {
      return (await promisify(execFile)('sh', ['-c', command], { cwd, env })).stdout
    } catch (error) {
      throw new Error(`${error.message}\n${error.stdout}`, { cause: error })
    }
  }
}
