// The integrations of earlier releases, from the repository's history.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

import { PACKAGE, TOP } from './project.js'

export const RELEASE_0_7 = 'd20df85c'

/** Builds the entry point of this commit below `parent`, and imports it. */
export async function importRelease(parent, commit, entry = 'ai') {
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
