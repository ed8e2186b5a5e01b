// The model and the tools of one chat. A worker asks before each model call, in the middle of each text, and in each
// tool. The script can hold it at such a point, so that the user acts at an exact moment of the answer.
import assert from 'node:assert/strict'

import { outlineOfPrompt } from './outline.js'

/** The tools that a response calls. `pay` needs an approval, and `locate` is a tool of the page. */
const CALLS = [['look'], ['look'], ['look', 'look'], ['pay'], ['pay'], ['pay', 'pay']]
/** LangGraph has no tools of the page, and runs no tool before the approvals of the same response. */
const CALLS_WITHOUT_GRAPH = [...CALLS, ['locate'], ['locate'], ['locate', 'locate'], ['look', 'pay'], ['look', 'locate']]
const MOST_RESPONSES = 3

const FAULTS = {
  outage: { point: 'model', reply: { status: 503 } },
  'long outage': { point: 'model', reply: { status: 503, headers: { 'retry-after': '60' } }, isLasting: true },
  rejection: { point: 'model', reply: { status: 400 }, isLasting: true },
  'broken stream': { point: 'text', reply: { error: 'the stream has broken' } },
}
const FAULT_NAMES = [...Object.keys(FAULTS), ...Array(20)]

export class Script {
  /**
   * Where the answer waits, if it does: its `task_id`, the `point`, the `words` that pages can show by now, and the
   * `outputs` of the task's tools. The point `outage` is in the queue. Every other one has the function `release`.
   */
  hold
  /** Makes the model answer with a text, and without a pause or a fault. */
  isPlain = false
  /** The ids of the calls that the user has approved. */
  approved = new Set()
  /** The outputs of the page's tools that the next prompt must have. */
  dueOutputs = []
  #play
  #pick
  #tasks = new Map()
  /** By the call's id: its `amount`, its `output`, whether it `hasRun`, and the calls that it is `heldAfter`. */
  #calls = new Map()

  constructor(play, pick) {
    this.#play = play
    this.#pick = pick
  }

  async reply(request) {
    if (!this.#tasks.has(request.task_id)) {
      this.#tasks.set(request.task_id, { id: request.task_id, responses: new Map(), outputs: [], mayFail: true })
    }
    const task = this.#tasks.get(request.task_id)
    if (request.point === 'tool') return this.#runTool(task, request)
    if (request.point === 'model') task.response = this.#responseTo(task, request.prompt)
    return this.#continueResponse(task, request.point)
  }

  /** The worker that was held no longer exists. The next one passes that point, and has no attempts left for a fault. */
  noteKill() {
    const task = this.#tasks.get(this.hold.task_id)
    task.mayFail = false
    if (task.response) task.response.fault = undefined
    this.hold = undefined
  }

  /** A task gets the same response to the same prompt, because some workers repeat a call that others replay. */
  #responseTo(task, prompt) {
    const lines = outlineOfPrompt(prompt)
    const key = lines.join('\n')
    if (task.responses.has(key)) return task.responses.get(key)
    this.#play.note(...lines.map((line) => `  prompt: ${line}`))
    const idsOf = (kind) => prompt.flatMap((line) => (line[0] === kind ? line[1] : [])).sort()
    assert.deepEqual(idsOf('result'), idsOf('call'), 'each call needs one result')
    for (const output of this.dueOutputs.splice(0)) assert(key.includes(output), `the prompt lacks ${output}`)

    const asked = prompt.findLastIndex(([kind]) => kind === 'user')
    const earlier = prompt.filter(([kind], i) => i > asked && kind === 'call' && prompt[i + 1][0] !== 'call').length
    const response = this.#newResponse(task, earlier)
    task.responses.set(key, response)
    return response
  }

  #newResponse(task, earlier) {
    const [pick, play] = [this.#pick, this.#play]
    const hasCalls = !this.isPlain && earlier + 1 < MOST_RESPONSES && pick([true, earlier === 0, earlier === 0, false])
    const names = hasCalls ? pick(play.hasGraph ? CALLS : CALLS_WITHOUT_GRAPH) : []
    const words = !hasCalls || pick([true, false, false]) ? [play.word('say'), play.word('say')] : []
    // The frameworks differ in whether they announce a request to the page before the other tools have returned.
    const calls = names.map((name) => this.#newCall(name))
    // A page can load a reminder's partial message, which has an open call beside a finished one only in Python.
    if (new Set(names).size === 1 && !(play.isReminding && names.length > 1) && pick([true, false])) {
      this.#calls.get(calls.at(-1).id).heldAfter = calls.slice(0, -1).map(({ id }) => id)
    }
    if (this.isPlain) return { words, calls }

    const fault = task.mayFail ? pick(FAULT_NAMES) : undefined
    const pause = pick(['model', 'text', ...Array(hasCalls ? 8 : 2)])
    if (fault) task.mayFail = false
    play.note(`  response: ${[...words, ...calls.map(({ id }) => id), fault ?? ''].join(' ')}`)
    return { words, calls, pause, fault: FAULTS[fault] }
  }

  #newCall(name) {
    const id = this.#play.word(name)
    const amount = this.#play.isPythonOnly ? '1234567890123456789' : '7' // JavaScript would round the large one.
    this.#calls.set(id, { amount, output: this.#play.word('output') })
    return { id, name, input: `{"call":"${id}","amount":${amount}}` }
  }

  async #continueResponse(task, point) {
    const { response } = task
    const { words, calls } = response
    if (response.pause === point) {
      response.pause = undefined
      const { id: task_id, outputs } = task
      await this.#wait({ task_id, point, words: point === 'text' ? words.slice(0, 1) : outputs, outputs })
    }
    const { fault } = response
    if (fault?.point !== point) return { words, calls }
    if (!fault.isLasting) response.fault = undefined
    if (fault.reply.headers) this.hold = { task_id: task.id, point: 'outage', words: [], outputs: task.outputs }
    return fault.reply
  }

  async #runTool(task, { call: id, amount }) {
    const call = this.#calls.get(id)
    assert.equal(amount, call.amount, `the argument of ${id} has changed`)
    assert(this.#mayRun(id), `${id} runs without an approval`)
    assert(!call.hasRun, `${id} runs again`)
    if (call.heldAfter) {
      const others = call.heldAfter.filter((other) => this.#mayRun(other)).map((other) => this.#calls.get(other).output)
      call.heldAfter = undefined
      const outputs = [...task.outputs, ...others]
      await this.#wait({ task_id: task.id, point: 'tool', words: [id, ...others], outputs, hasOthers: others.length > 0 })
    }
    call.hasRun = true
    task.outputs.push(call.output)
    return { output: call.output }
  }

  #mayRun(id) {
    return !id.startsWith('pay') || this.approved.has(id)
  }

  /** The calls whose tools have returned. */
  get finishedCalls() {
    return [...this.#calls].flatMap(([id, { hasRun }]) => (hasRun ? id : []))
  }

  /** Never resolves if the user ends the answer instead. */
  #wait(hold) {
    const { promise, resolve } = Promise.withResolvers()
    const release = () => {
      this.hold = undefined
      resolve()
    }
    this.hold = { ...hold, release }
    return promise
  }
}
