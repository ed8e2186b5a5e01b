// The cases of clients/steps.json, which the Python client runs too.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import { generateText } from 'ai'
import { Release } from 'holdfast-client'
import { durable } from 'holdfast-client/ai'

import { notesFor } from '../dist/esm/ai/model-notes.js'
import { statusOf } from '../dist/esm/child-rows.js'
import { generatorOf } from './lib/ai-model.js'
import { Cluster, until } from './lib/cluster.js'
import { DAY, finish, start } from './lib/steps.js'

const VECTORS = JSON.parse(readFileSync(new URL('../../steps.json', import.meta.url)))
const cluster = await Cluster.start({ size: 1 })
const hf = cluster.client({ onError() {} })

const assertKnown = (unknown) => assert.deepEqual(unknown, {}, 'this suite cannot run these members')

async function perform(task, call) {
  const { step, options, value, bytes = 0, effect_key, inside, sleep, ms, children, tasks, effect, ...unknown } = call
  assertKnown(unknown)
  if (sleep) return task.sleep(sleep, ms)
  if (children) return task.children(children, tasks, DAY)
  if (effect) return task.effects.items.put(effect, 1)
  const work = async ({ effects }) => {
    if (inside) await perform(task, inside)
    if (effect_key !== undefined) effects.items.put(effect_key, 1)
    return value === 'not JSON' ? new Map() : 'x'.repeat(bytes)
  }
  return task.step(step, work, options)
}

const groups = {
  outcomes(_, { child, wait_end, status, ...unknown }) {
    assertKnown(unknown)
    assert.equal(statusOf(child ?? undefined, wait_end) ?? null, status)
  },

  async last_requests(t, { is_child, has_effects, throws, requests, ...unknown }) {
    assertKnown(unknown)
    const parent = is_child ? (await hf.tasks.create({ agent_id: 'nobody' })).id : undefined
    const handler = async (task) => {
      await hf.tasks.cancel(task.id)
      await until(() => task.signal.aborted)
      if (has_effects) task.effects.items.put(task.id, 1)
      if (throws) throw new Error('stopped')
    }
    const { id, status, attempts } = await finish(t, hf, handler, { parent })
    const ending = attempts.some(({ error }) => error?.type === 'effects-kept') ? 'fail' : 'release'
    assert.deepEqual([status, ...((await hf.items.get(id)) ? ['effects'] : []), ending], ['cancelled', ...requests])
    if (!is_child) assert.equal((await hf.tasks.retry(id)).status, ending === 'fail' ? 'cancelled' : 'queued')
  },

  fingerprints(_, { parts, fingerprint, ...unknown }) {
    assertKnown(unknown)
    const content = parts?.map((text) => (text === null ? { type: 'file' } : { type: 'text', text }))
    const asked = [{ type: 'text', text: 'earlier' }, ...(content ?? [])]
    const users = content ? [asked, content].map((content) => ({ role: 'user', content })) : []
    assert.equal(notesFor([{ role: 'system', content: 'rules' }, ...users]).$question, fingerprint)
  },

  async questions(t, { stored, asked, options, recorded, replay, ...unknown }) {
    assertKnown(unknown)
    let hasStored = false
    const executed = []
    const note = (name) => hasStored && executed.push(name)
    const model = generatorOf(() => (note('model'), [{ type: 'text', text: 'answer' }]))
    const oldRecord = async () => ({ ...(await model.doGenerate({})), ...recorded })
    const handler = async (task) => {
      const settings = durable(task, { model, ...options })
      for (const call of hasStored ? asked : stored) {
        if (call.wait) await task.sleep(call.wait, 1)
        else if (call.step) await task.step(call.step, () => note(call.step))
        else if (recorded && !hasStored) await task.step('model/1', oldRecord)
        else await generateText({ ...settings, prompt: call })
      }
      if (hasStored) return
      hasStored = true
      throw new Release()
    }
    const { error } = await finish(t, hf, handler)
    if (replay === 'succeeds') return assert.deepEqual([error, executed.includes('model')], [null, false])
    assert.deepEqual([error?.type, executed], ['StepMisuse', []])
    return assert.match(error.message, /was stored for another prompt.*compare_prompt.*Do not add a name/)
  },

  async misuse(t, { calls, together, named, ...unknown }) {
    assertKnown(unknown)
    const { status, attempt, error } = await finish(t, hf, async (task) => {
      if (together) await Promise.all(calls.map((call) => perform(task, call)))
      else for (const call of calls) await perform(task, call)
    })
    assert.deepEqual([status, attempt, error.type], ['failed', 1, 'StepMisuse'])
    assert.ok(error.message.includes(`"${named}"`), error.message)
  },

  async depths(t, { levels, status, ...unknown }) {
    assertKnown(unknown)
    const nested = JSON.parse('['.repeat(levels) + ']'.repeat(levels))
    const id = await start(t, hf, async (task) => {
      if (task.parent) return task.effects.items.put(task.parent, 1) >= 0 && nested
      const [child] = await task.children('child', [{ agent_id: task.agent_id }], DAY)
      return [child.status, child.error?.type ?? JSON.stringify(child.result)]
    })
    const { result } = await hf.tasks.wait(id)
    const expected = status === 'failed' ? ['StepMisuse', false] : [JSON.stringify(nested), true]
    assert.deepEqual([...result, Boolean(await hf.items.get(id))], [status, ...expected])
  },
}

for (const [group, vectors] of Object.entries(VECTORS)) {
  for (const { name, ...vector } of vectors) test(`${group}: ${name}`, (t) => groups[group](t, vector))
}
