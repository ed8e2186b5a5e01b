// A model that produces a token every 20 ms.
import { now } from '../clock.js'

export const TOKEN_MS = 20
const TICK_MS = 10

const answers = new Set()

// One timer serves all answers, so that the model costs little.
setInterval(() => {
  const time = now()
  for (const answer of answers) {
    for (; answer.left > 0 && answer.due <= time; answer.left--, answer.due += TOKEN_MS) answer.emit(` ${answer.due}`)
    if (answer.left === 0 && answers.delete(answer)) answer.resolve()
  }
}, TICK_MS).unref()

/** A token's text is the time at which it was due, so a worker that is late cannot hide that. */
export const generate = (count, emit) =>
  new Promise((resolve) => answers.add({ left: count, due: Math.round(now()), emit, resolve }))
