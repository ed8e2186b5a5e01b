// Compiles src/ to dist/esm and dist/cjs. Arguments go to tsc: an installation from Git skips the frameworks' types.
import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'

process.chdir(fileURLToPath(new URL('..', import.meta.url)))
const compiler = createRequire(import.meta.url).resolve('typescript/bin/tsc')
const tsc = (...flags) =>
  execFileSync(process.execPath, [compiler, ...flags, ...process.argv.slice(2)], { stdio: ['ignore', 2, 2] })

rmSync('dist', { recursive: true, force: true })
tsc()
// The first run has checked the types.
tsc('--module', 'commonjs', '--moduleResolution', 'node10', '--noCheck', '--outDir', 'dist/cjs')
writeFileSync('dist/cjs/package.json', '{ "type": "commonjs" }\n')
