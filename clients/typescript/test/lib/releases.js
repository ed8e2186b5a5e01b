// The client of a release, from the repository's history.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

import { PACKAGE, TOP } from './project.js'

/** Builds the client and one of its integrations below `parent`, and imports them. The default is the previous release. */
export async function importRelease(parent, entry = 'ai', version = undefined) {
  const table = readFileSync(join(TOP, 'docs/compatibility.md'), 'utf8')
  const rows = [...table.matchAll(/^\| ([\d.]+) \| `(\w{40})` \|/gm)]
  const [, , commit] = version ? rows.find((row) => row[1] === version) : rows.at(-1)
  // The feature tests load this file too, but do not install esbuild.
  const { build } = await import('esbuild')
  const directory = mkdtempSync(join(parent, 'release-'))
  const input = execFileSync('git', ['-C', TOP, 'archive', `${commit}:clients/typescript/src`], { maxBuffer: Infinity })
  execFileSync('tar', ['-x', '-C', directory], { input })
  symlinkSync(join(PACKAGE, 'node_modules'), join(directory, 'node_modules'))
  const outfile = join(directory, 'released.mjs')
  const contents = `export * from './${entry}/index.ts'; export { Holdfast } from './node.ts'`
  const stdin = { contents, resolveDir: directory }
  await build({ stdin, bundle: true, format: 'esm', platform: 'node', packages: 'external', outfile })
  return import(outfile)
}
