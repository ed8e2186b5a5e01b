// Takes programs from the manual's pages, and turns them into the files that host.js and host.py run.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import ts from '@typescript/typescript6'

import { TOP } from '../project.js'

const TOOLS = JSON.stringify(new URL('tools.js', import.meta.url).href)

/** The page's blocks of code in this language that match `pattern`, as one text. */
export function blocksOf(page, language, pattern = /./) {
  const blocks = readFileSync(join(TOP, page), 'utf8').matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))
  const code = Array.from(blocks, ([, block]) => block)
    .filter((block) => pattern.test(block))
    .join('\n')
  assert(code, `${page} has no block that matches ${pattern}`)
  return code
}

/** Replaces the placeholders of a program, such as "Pay here". */
export function edited(code, edits = {}) {
  for (const [from, to] of Object.entries(edits)) {
    assert(code.includes(from), `the program has no "${from}"`)
    code = code.replace(from, to)
  }
  return code
}

const awaits = (node) => !ts.isFunctionLike(node) && (ts.isAwaitExpression(node) || ts.forEachChild(node, awaits))
const declaredBy = (statement) => statement.declarationList?.declarations.map(({ name }) => name.getText()) ?? []

/**
 * A page's JavaScript without the statements that only demonstrate its use. `given` runs first, and may use `fixtures`.
 * `last` runs after the page's code, and replaces the constants that it declares too.
 */
export function javascript(code, { given = '', last = '' } = {}) {
  const parse = (text) => ts.createSourceFile('page.ts', text, ts.ScriptTarget.Latest, true).statements
  const replaced = parse(last).flatMap(declaredBy)
  const isKept = (statement) =>
    !awaits(statement) &&
    !statement.awaitModifier &&
    !declaredBy(statement).some((name) => replaced.includes(name)) &&
    (!ts.isExpressionStatement(statement) || /\.worker\b/.test(statement.getText()))
  const page = parse(code)
    .filter(isKept)
    .map((statement) => `${statement.getText()};`)
  return ts.transpile([`import * as fixtures from ${TOOLS}`, given, ...page, last].join('\n'), {
    target: 'esnext',
    module: 'esnext',
  })
}

/** Removes the indentation of a template literal. */
const dedent = (text) => text.replaceAll(/\n */.exec(text)?.[0] ?? '\n', '\n')

/** The files for host.py, which says what `given` and `last` are. Both may use `fixtures`. */
export const python = (code, { given = '', last = '' } = {}) => ({
  'main.py': code,
  'given.py': `import tools as fixtures\n${dedent(given)}`,
  'last.py': dedent(last),
})
