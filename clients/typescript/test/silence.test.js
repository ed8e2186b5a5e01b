// Heartbeats of streams. conformance.json has the limits.
import assert from 'node:assert/strict'
import { test } from 'node:test'

import { Fake, watch } from './lib/fake.js'

const EVENT = 'id: 1\ndata: {"seq":1}\n\n'
const stream = (...pieces) => ({
  status: 200,
  headers: { 'content-type': 'text/event-stream' },
  pieces,
  finally: 'stall',
})

for (const [name, pieces, type, n_requests] of [
  ['first reads what has arrived', [{ wait_ms: 4000 }, EVENT], 'event', 0],
  ['reconnects if nothing has arrived', [], undefined, 1],
]) {
  test(`rule 16: a process that was blocked ${name}`, async (t) => {
    const fake = new Fake(t)
    const frames = fake.hf.sessions.follow('s', { heartbeat_ms: 1000 })
    const next = watch(frames.next().then(() => frames.next()))
    await fake.answer(/events/, stream(':heartbeat 1000\n', ...pieces))
    fake.clock.jump(10_000)
    await fake.tick()
    await fake.tick()
    assert.deepEqual([next.value?.value.type, fake.requests.length], [type, n_requests])
  })
}
