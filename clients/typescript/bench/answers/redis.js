// Each session is a Redis stream, and the tasks are a list. There are no leases, and nothing waits for the replicas.
import { randomUUID } from 'node:crypto'

import Redis from 'ioredis'

import { generate } from './model.js'

const FLUSH_MS = 50

async function execute(pipeline) {
  for (const [error] of await pipeline.exec()) if (error) throw error
}

export async function work(address, _concurrency, onStart, onError) {
  const queue = new Redis(address).on('error', onError)
  const redis = new Redis(address, { enableAutoPipelining: true }).on('error', onError)
  const changed = new Set()
  let isFlushing = false

  // One pipeline is in flight, so frames get coarser under overload, as Holdfast's do.
  setInterval(async () => {
    if (isFlushing || changed.size === 0) return
    const pipeline = redis.pipeline()
    for (const draft of changed) {
      const { session, id, from, parts } = draft
      pipeline.xadd(session, '*', 'draft', JSON.stringify({ id, from, parts: parts.slice(from) }))
      draft.from = parts.length
    }
    changed.clear()
    isFlushing = true
    await execute(pipeline)
    isFlushing = false
  }, FLUSH_MS)

  async function answer({ session, tokens }) {
    onStart(session)
    await redis.xrevrange(session, '+', '-', 'COUNT', 20)
    const draft = { session, id: randomUUID(), from: 0, parts: [] }
    await generate(tokens, (token) => {
      draft.parts.push(token)
      changed.add(draft)
    })
    changed.delete(draft)
    const event = { id: draft.id, type: 'answer', data: draft.parts.join('') }
    await redis.xadd(session, '*', 'message', JSON.stringify(event))
  }

  for (;;) {
    const [, tasks] = await queue.blmpop(0, 1, 'tasks', 'LEFT', 'COUNT', 256)
    for (const task of tasks) answer(JSON.parse(task))
  }
}

export function connect(address, onError) {
  const redis = new Redis(address).on('error', onError)
  return {
    create: () => redis.ping(), // A stream begins with its first entry.
    ask(ids, question, tokens) {
      const transaction = redis.multi()
      for (const session of ids) {
        transaction.xadd(session, '*', 'message', JSON.stringify({ type: 'question', data: question }))
        transaction.rpush('tasks', JSON.stringify({ session, tokens }))
      }
      return execute(transaction)
    },
  }
}
