// Compares a graph in a worker, with HoldfastSaver and `prepare`, with the same graph alone, with a MemorySaver.
// Both get two questions. The model's prompts, the graph's outputs and the tools that run must be equal.
import assert from 'node:assert/strict'

import { BaseChatModel } from '@langchain/core/language_models/chat_models'
import { AIMessage, BaseMessage } from '@langchain/core/messages'
import { Command, InMemoryStore, MemorySaver } from '@langchain/langgraph'
import { HoldfastSaver, HoldfastStore } from 'holdfast-client/langgraph'

import { runTask } from './integrations.js'
import './langgraph.js'

/**
 * `approval` puts a call of `pay` before the last response of the first answer. In `replay`, the first attempt fails at
 * that response instead. In `late`, the first attempt of each task fails after the graph has returned.
 */
export const VARIANTS = ['plain', 'approval', 'replay', 'late']
const IDS = /[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}/g

let calls = 0
export const call = (name, args = {}, id = `call_${++calls}`) => ({ type: 'tool_call', name, args, id })

/** Shows what a provider gets of a message, and the types that JSON would lose. */
function shown(key, json) {
  const value = this[key]
  if (value instanceof Map || value instanceof Set) return { [value.constructor.name]: [...value] }
  if (!BaseMessage.isInstance(value)) return value instanceof Uint8Array ? { bytes: [...value] } : json
  const { type, content, name, tool_calls, tool_call_id, status, artifact, additional_kwargs } = value
  return [type, content, name, tool_calls, tool_call_id, status, artifact, additional_kwargs]
}
const lineOf = (value) => String(JSON.stringify(value, shown)).replace(IDS, 'ID')

class Model extends BaseChatModel {
  /** `respond` gets a prompt's lines, and returns a part or a list: texts, content blocks, calls or an error. */
  constructor(respond, settings) {
    super({})
    Object.assign(this, { respond, settings })
  }

  _llmType() {
    return 'mock'
  }

  bindTools(tools, options) {
    return new Model(this.respond, { tools: tools.map((each) => each.name ?? each.function.name), ...options })
  }

  async _generate(messages) {
    const parts = [this.respond([this.settings, ...messages].map(lineOf))].flat()
    if (parts[0] instanceof Error) throw parts[0]
    const tool_calls = structuredClone(parts.filter(({ type }) => type === 'tool_call'))
    const rest = parts.filter(({ type }) => type !== 'tool_call')
    const content = rest.some(({ type }) => type) ? rest : rest.join('')
    return { generations: [{ text: '', message: new AIMessage({ content, tool_calls }) }] }
  }
}

function answerTo(value, denial) {
  const decisionOn = ({ name }) => (name === 'refund' && denial) || { type: 'approve' }
  if (typeof value === 'string') return true
  return value.actionRequests ? { decisions: value.actionRequests.map(decisionOn) } : decisionOn(value)
}

/** One conversation. A row's function gets it, and returns the graph. */
class Subject {
  prompts = []
  ran = []
  /** Further members of the input and of the config. */
  input = {}
  config = {}

  /** `hf` is undefined for the framework alone. */
  constructor(row, variant, hf) {
    Object.assign(this, { row, variant, hf })
    this.saver = hf ? new HoldfastSaver(hf) : new MemorySaver()
    this.store = hf ? new HoldfastStore(hf, { user: null }) : new InMemoryStore()
    const { responses = ['One.'], later = ['Two.'] } = row
    const first = [...responses.slice(0, -1), ...(variant === 'approval' ? [call('pay', {}, 'paying')] : [])]
    const script = [...first, responses.at(-1), ...later]
    let failsAt = hf && variant === 'replay' ? (row.failsAt ?? first.length) : undefined
    this.model = new Model((prompt) => {
      if (this.prompts.length !== failsAt) return script[this.prompts.push(prompt) - 1]
      failsAt = undefined
      return new Error('the first attempt fails')
    })
  }

  /** A model besides the row's own, which always gives this response. */
  sideModel(response) {
    return new Model((prompt) => (this.ran.push(`side model ${prompt.slice(1)}`), response))
  }

  /** Returns the graph's output, or only the message of its error. */
  async #run(graph, input) {
    const config = { ...this.config, configurable: { thread_id: 'chat' } }
    if (!this.hf) return graph.invoke(input, config).catch(({ message }) => ({ error: message }))
    let output
    const { status, error } = await runTask(
      this.hf,
      { max_attempts: VARIANTS.indexOf(this.variant) < 2 ? 1 : 2 },
      async (task) => {
        output = await graph.invoke(...(await this.saver.prepare(task, input, config)))
        assert(this.variant !== 'late' || task.attempt > 1, 'the first attempt fails')
      },
    )
    return status === 'succeeded' ? output : { error: error.message }
  }

  /** Returns everything that must be equal. Parallel tools run in any order. */
  async lines() {
    const [graph, outputs] = [this.row.build(this), []]
    for (const question of [this.row.question ?? 'First?', 'Second?']) {
      for (let input = { ...this.input, messages: [{ role: 'user', content: question }] }; input;) {
        const output = await this.#run(graph, input)
        const members = Object.entries(output ?? {}).sort(([a], [b]) => a.localeCompare(b))
        outputs.push(...members.flatMap(([name, value]) => [value].flat().map((each) => `${name}: ${lineOf(each)}`)))
        const answers = output?.__interrupt__?.map(({ id, value }) => [id, answerTo(value, this.row.denial)])
        input = answers && new Command({ resume: Object.fromEntries(answers) })
      }
    }
    const prompts = this.prompts.flatMap((lines, i) => lines.map((line) => `prompt ${i}: ${line}`))
    return [...prompts, ...outputs, ...this.ran.sort().map((each) => `ran: ${each}`)]
  }
}

/**
 * A row has `build`, and optionally `responses` to the first question, `later` ones, the `question`, the decision
 * `denial` for calls of `refund`, and the index of the response at which a replay `failsAt`. `has` is a pattern that
 * proves that the feature has acted. With `fails`, a run may end with an error.
 */
export async function compare(row, variant, hf) {
  const [theirs, ours] = [await new Subject(row, variant).lines(), await new Subject(row, variant, hf).lines()]
  assert.match(theirs.join('\n'), row.has ?? /One\./)
  if (!row.fails) assert.doesNotMatch(theirs.join('\n'), /^error: .*/m)
  assert.deepEqual(ours, theirs)
}
