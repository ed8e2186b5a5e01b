// npm installs only the root of a Git repository, so the package.json there must describe this package.
// Copies the fields to it. With --check, fails if they differ instead.
import { readFileSync, writeFileSync } from 'node:fs'

const FOLDER = 'clients/typescript'
// The root needs only what the build uses, and its own scripts are not all ES modules.
const NOT_COPIED = ['type', 'files', 'scripts', 'devDependencies']
const FOR_BUILD = ['@noble/hashes', '@types/node', 'esbuild', 'eventsource-parser', 'typescript']

const path = new URL('../../../package.json', import.meta.url)
const current = readFileSync(path, 'utf8')
const client = JSON.parse(
  readFileSync(new URL('../package.json', import.meta.url), 'utf8').replaceAll('"./dist/', `"./${FOLDER}/dist/`),
)
const root = {
  ...Object.fromEntries(Object.entries(client).filter(([field]) => !NOT_COPIED.includes(field))),
  private: true,
  files: [...client.files, 'package.json', 'README.md'].map((name) => `${FOLDER}/${name}`),
  scripts: { prepare: `node ${FOLDER}/scripts/build.js --noCheck --noResolve` },
  devDependencies: Object.fromEntries(FOR_BUILD.map((name) => [name, client.devDependencies[name]])),
}
const wanted = `${JSON.stringify(root, null, 2)}\n`

if (!process.argv.includes('--check')) {
  writeFileSync(path, wanted)
} else if (current !== wanted) {
  console.error(`the top-level package.json is stale: run "npm run root" in ${FOLDER}`)
  process.exitCode = 1
}
