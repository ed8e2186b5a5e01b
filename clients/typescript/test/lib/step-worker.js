// A worker that tests kill. usage: step-worker.js HANDLER ENDPOINT...
import { once } from 'node:events'

import { stepCountIs, streamText } from 'ai'
import { Holdfast, StepFailed } from 'holdfast-client'
import { durable } from 'holdfast-client/ai'

import { calls, modelOf, text, toolOf } from './ai-model.js'

/** Tells the test what is executing, and waits for its decision. */
async function note(message) {
  process.send(message)
  await once(process, 'message')
}

const handlers = {
  async events(task) {
    for (let i = 0; i < 300; i++) {
      await task.step(`event/${i}`, async ({ effects }) => {
        effects.sessions.append(task.session_id, [{ type: 'number', data: i }])
        await note(i)
      })
    }
  },

  async fallback(task) {
    try {
      return await task.step('pay', () => note('pay').then(() => Promise.reject(new RangeError('declined'))))
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error
      return task.step('escalate', () => note('escalate').then(() => `${error.type}: ${error.message}`))
    }
  },

  counted: (task) =>
    task.step('pay', () => note('pay').then(() => Promise.reject(new Error('busy'))), { max_attempts: 5 }),

  async parent(task) {
    await note('run')
    const tasks = Array.from({ length: 3000 }, (_, payload) => ({ agent_id: 'long', payload, retention_ms: 0 }))
    const outcomes = await task.children('parts', tasks, { timeout_ms: 86_400_000 })
    return outcomes.filter(({ result }, i) => result === String(i).padEnd(10_000)).length
  },

  agent(task) {
    const model = modelOf(async ({ results }) => {
      await note('model')
      return results.length < 24 ? calls(`look/${results.length}`) : text('Done')
    })
    const tools = { look: toolOf(() => note('tool')) }
    return streamText({ ...durable(task, { model, tools }), prompt: 'Go', stopWhen: stepCountIs(30) }).text
  },
}

let commits = 0

async function dropSomeResponses(url, init) {
  if (String(init.body).includes('$holdfast/children/')) await note('page')
  const response = await fetch(url, init)
  if (!url.endsWith('/transactions') || ++commits % 7 > 0) return response
  await response.arrayBuffer()
  throw new Error('the response was dropped')
}

const [name, ...endpoints] = process.argv.slice(2)
process.once('disconnect', () => process.exit(1))
await new Holdfast({ endpoints, fetch: dropSomeResponses }).worker(name, handlers[name], { ttl_ms: 5000 }).done
