// The cases that all client libraries share. docs/internals/clients.md describes their form.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

import * as library from 'holdfast-client'

import { Fake, watch } from './lib/fake.js'

const UUID = /[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}/
const cases = JSON.parse(readFileSync(new URL('../../conformance.json', import.meta.url)))

/** An object may have more members than expected. `$name` is a UUID that no other name has. */
function match(actual, expected, names, where) {
  const [name] = /\$\w+/.exec(typeof expected === 'string' ? expected : '') ?? []
  if (name !== undefined) {
    const [uuid] = UUID.exec(actual) ?? assert.fail(`${where}: ${actual} has no UUID of version 7`)
    if (!names.has(name)) assert(![...names.values()].includes(uuid), `${where}: ${uuid} is used twice`)
    if (!names.has(name)) names.set(name, uuid)
    assert.equal(actual, expected.replace(name, names.get(name)), where)
  } else if (typeof expected === 'object' && expected !== null) {
    if (Array.isArray(expected)) assert.equal(actual?.length, expected.length, `${where}: ${JSON.stringify(actual)}`)
    for (const key in expected) {
      match(actual instanceof Map ? actual.get(key) : actual?.[key], expected[key], names, `${where}.${key}`)
    }
  } else {
    assert.equal(actual ?? null, expected, `${where}: ${actual} is not ${expected}`)
  }
}

const at = (ms) => new Promise((resolve) => setTimeout(resolve, ms - performance.now()))

async function invoke(hf, spec, { call, arguments: values, options, take }, signal) {
  if (call === 'safeId') return library.safeId(...values)
  const [group, method] = call.includes('.') ? [hf[call.split('.')[0]], call.split('.')[1]] : [hf, call]
  const value = group[method](...values, { ...options, signal })
  if (call === 'sessions.view') {
    const stop = value.subscribe(() => {})
    return at(spec.until_ms).then(value.snapshot).finally(stop)
  }
  if (call === 'sessions.draft') {
    for (const step of spec.steps) await at(step.at_ms).then(() => (step.stop ? value.stop() : value.add(step.add)))
    return at(spec.until_ms).then(() => value)
  }
  if (!value[Symbol.asyncIterator]) return value
  const all = []
  for await (const each of value) if (all.push(each) === take) break
  return all
}

for (const spec of cases) {
  test(`rule ${spec.rule}: ${spec.name}`, async (t) => {
    const fake = new Fake(t, spec.client)
    const canceller = spec.cancel_at_ms === undefined ? undefined : new AbortController()
    if (canceller) setTimeout(() => canceller.abort(), spec.cancel_at_ms)
    fake.onRequest = (request) => request.answer(spec.exchanges[fake.requests.push(request) - 1]?.answer ?? 'stall')

    const outcomes = []
    const calling = watch(
      (async () => {
        for (const call of spec.calls) {
          const [outcome] = await Promise.allSettled([invoke(fake.hf, spec, call, canceller?.signal)])
          outcomes.push({ ...outcome, at_ms: fake.clock.now })
        }
      })(),
    )
    await fake.tick(300_000)

    const names = new Map()
    const seen = fake.requests.map(({ at_ms, node, line }) => `${at_ms} ${node} ${line}`)
    assert.equal(seen.length, spec.exchanges.length, seen.join('\n'))
    for (const [i, { at_ms, node, request, headers = {}, body }] of spec.exchanges.entries()) {
      match(fake.requests[i], { at_ms, node, line: request, headers }, names, `exchanges[${i}]`)
      if (body !== undefined) assert.deepEqual(fake.requests[i].body, body)
    }
    assert.deepEqual(calling, { isOver: true, value: undefined })
    for (const [i, call] of spec.calls.entries()) {
      const { value, reason, at_ms } = outcomes[i]
      if (call.error === undefined) {
        assert.ifError(reason)
        if ('result' in call) match(value, call.result, names, `calls[${i}].result`)
      } else {
        const { class: name, ...fields } = call.error
        assert.equal(reason?.constructor, library[name], reason)
        match(reason, fields, names, `calls[${i}].error`)
      }
      assert.equal(at_ms, call.ends_at_ms ?? at_ms)
    }
    assert.equal(fake.clock.countTimers(), 0)
  })
}
