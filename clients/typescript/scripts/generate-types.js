// Writes src/schema.ts from the schemas of docs/openapi.json. With --check, it fails if that file is stale.
import { readFileSync, writeFileSync } from 'node:fs'
import generate, { astToString } from 'openapi-typescript'

const target = new URL('../src/schema.ts', import.meta.url)
const { openapi, info, components } = JSON.parse(readFileSync(new URL('../../../docs/openapi.json', import.meta.url)))
const types = await generate({ openapi, info, components: { schemas: components.schemas } })
const text = `// Generated from docs/openapi.json by "npm run types". Do not edit.\n${astToString(types)}`

if (!process.argv.includes('--check')) {
  writeFileSync(target, text)
} else if (readFileSync(target, 'utf8') !== text) {
  console.error('src/schema.ts is stale: run "npm run types" in clients/typescript')
  process.exit(1)
}
