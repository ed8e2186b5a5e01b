// The handler of families.test.js. clients/python/tests/family_worker.py is the same in Python.
import { setTimeout as sleep } from 'node:timers/promises'

import { Fail, Holdfast } from 'holdfast-client'

const hf = new Holdfast({ onError() {} })

async function handle(task) {
  const { log, path, kind, ms, calls } = task.payload
  const note = (effects, type, data) => void effects.sessions.append(log, [{ type, data }], { create: {} })
  for (const [index, { tasks, timeout_ms }] of calls.entries()) {
    const outcomes = await task.children(`call/${index}`, tasks, { timeout_ms })
    await task.step(`seen/${index}`, async ({ effects }) => {
      for (const { id, status } of outcomes) {
        const row = await hf.tasks.get(id)
        const has_kept = row.attempts.some(({ error }) => error?.type === 'effects-kept')
        note(effects, 'outcome', { path: row.payload.path, status, row: row.status, has_kept })
      }
    })
  }
  if (kind === 'step') await task.step('work', ({ effects }) => sleep(ms).then(() => note(effects, 'step', { path })))
  else await sleep(ms, null, kind === 'throws' ? { signal: task.signal } : {})
  if (kind === 'fails') throw new Fail('declined', { retry: false })
  if (task.parent) note(task.effects, 'effect', { path })
}

await hf.worker('node', handle, { concurrency: 200, ttl_ms: 1000 }).done
