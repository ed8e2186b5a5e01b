// A worker of "tools/bench-compare overload". A task's payload is the pause before each part of its draft, in milliseconds.
// clients/python/bench/overload.py is the same in Python.
import { setTimeout as sleep } from 'node:timers/promises'

import { counts, hf, holdLock, send } from './application.js'

const CONCURRENCY = 128

Object.assign(counts, { tasks_lost: [], model_calls: [] })

async function answer(task) {
  if (task.attempt > 1) counts.tasks_lost.push(task.id) // A worker does not notice each loss itself.
  task.signal.addEventListener('abort', () => counts.tasks_lost.push(task.id))
  await hf.sessions.events(task.session_id, { order: 'desc', limit: 20 }).page()
  counts.model_calls.push(task.id)
  const draft = task.draft()
  for (const word of ['one ', 'two ', 'three']) {
    if (task.payload > 0) await sleep(task.payload)
    draft.add(word)
  }
  task.effects.sessions.append(task.session_id, [{ id: draft.id, type: 'answer', data: draft.parts.join('') }])
}

hf.worker('assistant', answer, { concurrency: CONCURRENCY })
await holdLock()
send('ready')
