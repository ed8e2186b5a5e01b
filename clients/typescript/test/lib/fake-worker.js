// A worker on fake nodes.
import { Fake } from './fake.js'

export const REGISTER = /^PUT agents\/a\/instances\/[\w.-]+$/
export const POLL = /\/poll$/
export const LEAVE = /^DELETE agents\/a\/instances\/[\w.-]+\?epoch=5$/
export const OF_A_TASK = /^POST (tasks|transactions)/

export const row = (id, epoch = 7) => ({ id, epoch, session_id: 's', payload: id })
export const rows = (length, prefix = 't') => Array.from({ length }, (_, i) => row(`${prefix}${i}`))

/** A registered worker. Without the option `handler`, its handlers run until the test ends them. */
export async function start(t, { handler, ...options } = {}, clientOptions) {
  const fake = new Fake(t, clientOptions)
  const runs = []
  handler ??= (task) => new Promise((finish, fail) => runs.push({ task, finish, fail }))
  const worker = fake.hf.worker('a', handler, options)
  await fake.answer(REGISTER, { status: 201, json: { epoch: 5 } })
  /** Answers the waiting poll, and returns its body. */
  const poll = async (tasks = [], stop = {}) => (await fake.answer(POLL, { status: 200, json: { tasks, stop } })).body
  return { fake, worker, runs, poll }
}

/** The handlers of `count` tasks return together, while a poll waits. */
export async function finishTogether(t, count, resultOf = (i) => i) {
  const started = await start(t, { concurrency: count })
  await started.poll(rows(count))
  started.runs.forEach((run, i) => run.finish(resultOf(i, run.task)))
  return started
}
