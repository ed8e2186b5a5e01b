// A process that runs many copies of one JavaScript program of the manual, each with its own gate and namespace.
// host.py does the same for Python.
//
// Each line of its input is `{ files, env }`, to run the file main.js, or `{}`, to close all workers. It answers each
// with a line. SIGTERM closes the workers, and ends the process.
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

import { Holdfast } from 'holdfast-client'

const workers = []
const { worker } = Holdfast.prototype
Holdfast.prototype.worker = function (...words) {
  workers.push(worker.apply(this, words))
  return workers.at(-1)
}
const closeAll = () => Promise.all(workers.splice(0).map((each) => each.close()))
process.on('SIGTERM', () => closeAll().then(() => process.exit()))

for await (const line of createInterface(process.stdin)) {
  const { files, env } = JSON.parse(line)
  if (files) {
    const directory = mkdtempSync(join(process.cwd(), 'program.'))
    for (const [name, code] of Object.entries(files)) writeFileSync(join(directory, name), code)
    Object.assign(process.env, env)
    await import(join(directory, 'main.js'))
  } else {
    await closeAll()
  }
  console.log('{}')
}
