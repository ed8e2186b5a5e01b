// Prints the public interface of a compiled TypeScript client, one fact per line.
// A compatible change, such as a new method or optional parameter, only adds lines.
//
// usage: node list-exports.mjs PACKAGE_DIR
import { realpathSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'

const directory = realpathSync(process.argv[2])
const require = createRequire(join(directory, 'package.json'))
const ts = require('@typescript/typescript6')

const entries = Object.entries(require('./package.json').exports)
  .filter(([, targets]) => targets.import)
  .map(([name, targets]) => ({ name, file: join(directory, targets.import.types) }))
const options = { module: ts.ModuleKind.NodeNext, types: [] }
const host = ts.createCompilerHost(options)
// The frameworks' declarations are not listed, and take long to load.
host.fileExists = (file) => !file.includes('/node_modules/') && ts.sys.fileExists(file)
const program = ts.createProgram(
  entries.map((entry) => entry.file),
  options,
  host,
)
const checker = program.getTypeChecker()
const described = new Set()

const resolve = (symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)
const isPrivate = (member) =>
  ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Private || member.name?.getText().startsWith('#')

// Types that a caller reaches through a signature count, even if they are not exported.
function describeSymbol(symbol) {
  if (described.has(symbol) || symbol.flags & ts.SymbolFlags.TypeParameter) return
  described.add(symbol)
  for (const declaration of ownDeclarations(symbol)) describe(symbol.name, declaration)
  // A member that has moved to a base interface is still a member.
  if (symbol.flags & ts.SymbolFlags.Interface) {
    for (const member of checker.getDeclaredTypeOfSymbol(symbol).getProperties().flatMap(ownDeclarations)) {
      if (!symbol.declarations.includes(member.parent)) describe(symbol.name + stepTo(member, member.parent), member)
    }
  }
}

function ownDeclarations(symbol) {
  return (symbol.declarations ?? []).filter((each) => each.getSourceFile().fileName.startsWith(join(directory, 'dist')))
}

// Each leaf of a declaration becomes a line with the path to it. Members and alternatives have no order.
function describe(path, node) {
  const children = []
  ts.forEachChild(node, (child) => {
    if (child !== node.name) children.push(child)
  })
  if (children.length === 0) {
    console.log(`${path}: ${node.getText().replace(/\s+/g, ' ')}`)
    const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node)
    if (symbol) describeSymbol(resolve(symbol))
  }
  if (node.parameters) {
    const required = node.parameters.filter((each) => !each.questionToken && !each.dotDotDotToken)
    console.log(`${path} requires ${required.length} arguments`)
  }
  for (const child of children) {
    if (!isPrivate(child)) describe(path + stepTo(child, node), child)
  }
}

function stepTo(child, parent) {
  if (parent.members?.includes(child)) {
    return `.${child.name?.getText() ?? ts.SyntaxKind[child.kind]}${child.questionToken ? '?' : ''}`
  }
  if (ts.isParameter(child)) return `(${parent.parameters.indexOf(child)})`
  if (ts.isArrayTypeNode(parent)) return '[]'
  const position = (parent.typeArguments ?? parent.typeParameters ?? parent.elements ?? []).indexOf(child)
  return position < 0 ? '' : `<${position}>`
}

for (const { name, file } of entries) {
  for (const symbol of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))) {
    console.log(`"${name}" exports ${symbol.name}`)
    describeSymbol(resolve(symbol))
  }
}
