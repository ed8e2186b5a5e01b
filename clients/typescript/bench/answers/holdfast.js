import { generate } from './model.js'

// Only a worker uses the client in WORKER_CLIENT.
const client = (process.argv[1].endsWith('worker.js') && process.env.WORKER_CLIENT) || '../..'
const { Holdfast } = await import(`${client}/dist/esm/node.js`)

export function work(address, concurrency, onStart, onError) {
  const hf = new Holdfast({ endpoints: address.split(','), onError })
  const answer = async (task) => {
    onStart(task.session_id)
    await task.client.sessions.events(task.session_id, { order: 'desc', limit: 20 }).page()
    const draft = task.draft()
    await generate(task.payload, (token) => draft.add(token))
    task.effects.sessions.append(task.session_id, [{ id: draft.id, type: 'answer', data: draft.parts.join('') }])
  }
  hf.worker('assistant', answer, { concurrency })
}

export function connect(address, onError) {
  const hf = new Holdfast({ endpoints: address.split(','), onError })
  return {
    create: (ids) => hf.transaction((tx) => ids.forEach((id) => tx.sessions.put(id, {}))),
    ask: (ids, question, tokens) =>
      hf.transaction((tx) => {
        for (const id of ids) {
          tx.sessions.append(id, [{ type: 'question', data: question }])
          tx.tasks.create({ agent_id: 'assistant', session_id: id, payload: tokens, retention_ms: 60_000 })
        }
      }),
  }
}
