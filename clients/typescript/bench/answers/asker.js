// Asks the questions for measure.js. It is a separate process, so that its requests do not wait for the followers.
//
// usage: fork('asker.js', ['holdfast' or 'redis', ADDRESS])
import { setTimeout as sleep } from 'node:timers/promises'

import { now } from '../clock.js'

const QUESTION = 'q'.repeat(200)

const [system, address] = process.argv.slice(2)
let failures = 0
const application = (await import(`./${system}.js`)).connect(address, (error) => {
  if (failures++ === 0) console.error(`asker: ${error.message}`)
})

/** Returns when each group was due. A question counts from then, so a late start is part of its result. */
function askAll({ groups, tokens, arrival_ms }) {
  const began = now()
  return Promise.all(
    groups.map(async (ids, i) => {
      const delay_ms = (i * arrival_ms) / groups.length
      await sleep(delay_ms)
      await application.ask(ids, QUESTION, tokens)
      return began + delay_ms
    }),
  )
}

process.on('message', async (questions) => process.send({ due: await askAll(questions), failures }))
process.on('disconnect', () => process.exit())
process.send('ready')
