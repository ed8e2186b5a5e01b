// One chat in which a user acts at random in two tabs, with one route and one worker.
//
// The user acts only while nothing else happens: the answer has ended, or the script holds it. One tab's requests wait
// until the other has come to rest. So the seed alone decides the transcript.
import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'

import { until } from '../cluster.js'
import { picker } from '../picker.js'
import { outlineOfChat, wordsIn } from './outline.js'
import { Script } from './script.js'
import { Tab } from './tab.js'

const ACTIONS = 7
const DAY_MS = 86_400_000
const HALF_EMOJI = '\ud83d'

const times = (count, action) => Array(count).fill(action)
const callsIn = (message, state) => message?.parts.filter((part) => part.state === state) ?? []
const hasEnded = ({ status }) => !['queued', 'running'].includes(status)

export class Play {
  /** What the user did, what the model got, and what the log and the tabs had. */
  transcript = []
  #hf
  #crew
  #route
  #worker
  #id
  #pick
  #script
  #tabs
  #words = 0
  #failure
  #events = []
  /** The id of the reminder that is answering. */
  #reminder
  /** The id of the reminder for tomorrow. */
  #later
  #wasKilled = false

  /** `workers` has all workers that play this seed, because the script uses only the features that they share. */
  constructor({ hf, crew, seed, route, worker, workers }) {
    this.#hf = hf
    this.#crew = crew
    this.#route = route
    this.#worker = worker
    this.#id = hf.newId()
    this.#pick = picker(seed)
    this.#script = new Script(this, picker(`${seed} script`))
    this.hasGraph = workers.includes('langgraph')
    this.isPythonOnly = workers.every((each) => ['pydantic_ai', 'langgraph'].includes(each))
    this.#tabs = [this.#openTab(0), this.#openTab(1)]
  }

  word(kind) {
    return `${kind}_${++this.#words}_`
  }

  get isReminding() {
    return this.#reminder !== undefined
  }

  note(...lines) {
    this.transcript.push(...lines)
  }

  async run() {
    this.#crew.scripts.set(this.#id, (request) => this.#script.reply(request).catch((error) => this.#fail(error)))
    try {
      for (let i = 0; i < ACTIONS; i++) {
        const choices = this.#tabs.flatMap((tab, index) => this.#actionsOf(tab).map((action) => [index, action]))
        await this.#perform(...this.#pick(choices))
      }
      await this.#finish()
    } finally {
      for (const tab of this.#tabs) tab.close()
      this.#crew.scripts.delete(this.#id)
      const unfinished = this.#reminder ?? this.#script.hold?.task_id // After a failure.
      if (unfinished) await this.#hf.tasks.cancel(unfinished)
    }
  }

  #fail(error) {
    this.#failure ??= error
  }

  #until(condition) {
    return until(() => assert.ifError(this.#failure) ?? condition())
  }

  /** The first tab runs the page's tool at once. In the second, the user does. */
  #openTab(index) {
    const onToolCall = ({ toolCall: { toolName, toolCallId } }) => {
      if (index === 0 && toolName === 'locate') this.#script.dueOutputs.push(this.#locate(tab, toolCallId))
    }
    const tab = new Tab(this.#id, this.#route, { onToolCall, onError: (error) => this.#fail(error) })
    return tab
  }

  #locate({ page }, toolCallId) {
    const output = toolCallId.replace('locate', 'place')
    void page.addToolOutput({ tool: 'locate', toolCallId, output })
    return output
  }

  async #perform(index, action) {
    const [tab, other] = [this.#tabs[index], this.#tabs[1 - index]]
    const { promise, resolve } = Promise.withResolvers()
    other.network = promise
    this.note(`tab ${index}: ${action.name.slice(1)}`)
    const check = await action.call(this, tab)
    await this.#untilSent(this.#tabs[index])
    await this.#settle([this.#tabs[index]])
    resolve()
    await this.#settle(this.#tabs)
    await this.#observe()
    check?.()
  }

  /** Waits for the tab's requests, and forgets a hold whose task they have ended. */
  async #untilSent(tab) {
    await nextTurn()
    await this.#until(() => tab.requests === 0)
    const { hold } = this.#script
    if (hold && hasEnded(await this.#hf.tasks.get(hold.task_id)) && this.#script.hold === hold) {
      this.#script.hold = undefined
    }
  }

  async #settle(tabs) {
    await this.#until(() => {
      const { hold } = this.#script
      return tabs.every((tab) => tab.isAtRest || (hold && tab.follows(hold))) && (hold || !this.#reminder)
    })
  }

  /** Waits until a hold's results would survive the worker. */
  async #untilStored({ task_id, point, outputs }) {
    if (point === 'outage') await this.#until(async () => (await this.#hf.tasks.get(task_id)).status === 'queued')
    if (outputs.length === 0) return
    await this.#until(async () => {
      const stored = wordsIn(await this.#hf.sessions.events(this.#id).toArray())
      return outputs.every((output) => stored.includes(output))
    })
  }

  async #observe() {
    const { hold } = this.#script
    if (hold) {
      await this.#untilStored(hold)
      this.note(`  held at: ${hold.point}`)
    } else {
      this.#events = (await this.#hf.sessions.get(this.#id)) ? await this.#hf.sessions.events(this.#id).toArray() : []
      const notes = this.#events.filter(({ type }) => type === 'note').map(({ data }) => data)
      this.note(...this.#storedChat().map((line) => `  stored: ${line}`), `  notes: ${notes}`)
      assert(!this.#events.some(({ type }) => type === 'partial_message'), 'a partial message is left')
    }
    this.note(`  finished: ${this.#script.finishedCalls}`)
    for (const [i, { page, isAtRest }] of this.#tabs.entries()) {
      if (!isAtRest) this.note(`  tab ${i} follows`)
      else this.note(...outlineOfChat(page.messages).map((line) => `  tab ${i}: ${line}`), `  error: ${page.error?.message}`)
    }
  }

  #storedChat() {
    const versions = this.#events.filter(({ type }) => type === 'message').map(({ data }) => [data.id, data])
    return outlineOfChat([...new Map(versions).values()])
  }

  /** Whatever has happened, the chat answers another question, and the page then shows the log. */
  async #finish() {
    this.#script.isPlain = true
    if (this.#reminder) await this.#perform(0, this.#stopChat)
    await this.#perform(0, this.#send)
    assert.match(this.#storedChat().at(-1), /^assistant: say_\d+_say_\d+_$/)
    assert.deepEqual(outlineOfChat(this.#tabs[0].page.messages), this.#storedChat())
    if (this.#later) assert.equal((await this.#hf.tasks.get(this.#later)).status, 'queued', "tomorrow's reminder")
  }

  /** What the user can do now. An action is listed as often as it should be likely. */
  #actionsOf(tab) {
    const { hold } = this.#script
    const { messages, lastMessage } = tab.page
    const hasChat = this.#words > 0
    const canRespond = (state) => tab.isAtRest && callsIn(lastMessage, state).length > 0
    // `plain` forgets an open call, and so cannot repeat it beside a finished one.
    const canKill = hold?.release && !this.#wasKilled && !hold.hasOthers
    return [
      ...times(hold ? 2 : 4, this.#send),
      ...(hasChat ? [this.#reload, this.#reload, this.#clear, this.#remindTomorrow] : []),
      ...(hasChat && !hold ? [this.#remind, this.#remind, this.#addNote] : []),
      ...(messages.some(({ role }) => role === 'user') ? [this.#edit, this.#regenerate] : []),
      ...(canRespond('approval-requested') ? times(30, this.#decide) : []),
      ...(canRespond('input-available') ? times(30, this.#giveOutput) : []),
      ...(tab.isAtRest ? [] : times(6, this.#stop)),
      ...(hold ? times(this.#reminder ? 2 : 1, this.#stopChat) : []),
      ...(this.#reminder ? times(2, this.#clear) : []),
      ...(hold?.release ? times(5, this.#proceed) : []),
      ...(canKill ? [this.#kill, this.#kill, this.#killAndStop] : []),
    ]
  }

  // An action can return a check, which runs when all has come to rest.

  #send({ page }) {
    const { isReminding } = this
    void page.sendMessage({ text: this.word('ask') })
    return () => assert.equal(page.error?.status, isReminding ? 409 : undefined, page.error?.message)
  }

  #questionIn(page) {
    return this.#pick(page.messages.filter(({ role }) => role === 'user')).id
  }

  #edit({ page }) {
    void page.sendMessage({ text: this.word('edit'), messageId: this.#questionIn(page) })
  }

  #regenerate({ page }) {
    void page.regenerate({ messageId: this.#pick([this.#questionIn(page), undefined]) })
  }

  /** Usually decides all requests. */
  async #decide({ page }) {
    const requests = callsIn(page.lastMessage, 'approval-requested')
    for (const { toolCallId, approval } of requests.slice(0, this.#pick([1, Infinity, Infinity]))) {
      const approved = this.#pick([true, false])
      if (approved) this.#script.approved.add(toolCallId)
      const reason = approved ? undefined : this.word('reason') + this.#pick(['', HALF_EMOJI])
      await page.addToolApprovalResponse({ id: approval.id, approved, reason })
    }
  }

  #giveOutput(tab) {
    for (const { toolCallId } of callsIn(tab.page.lastMessage, 'input-available')) this.#locate(tab, toolCallId)
  }

  #stop({ page }) {
    void page.stop()
    return () => assert.equal(this.#script.hold, undefined, 'the answer goes on')
  }

  async #stopChat({ sidebar }) {
    await sidebar.stop(this.#id)
    return () => assert.equal(this.#script.hold, undefined, 'the answer goes on')
  }

  #clear(tab) {
    // A refused tab follows the running answer, and gets the error only at its end.
    tab.page.transport.clear().catch((error) => error.status === 409 || this.#fail(error))
    return () => {
      this.note(`  status: ${tab.deletionStatus}`)
      if (tab.deletionStatus !== 409) assert.deepEqual([this.#script.hold, this.#events], [undefined, []])
    }
  }

  #reload(tab) {
    const index = this.#tabs.indexOf(tab)
    tab.close()
    this.#tabs[index] = this.#openTab(index)
    void this.#tabs[index].page.resumeStream()
  }

  #proceed() {
    this.#script.hold.release()
  }

  async #kill(tab, meanwhile) {
    this.#wasKilled = true
    await this.#crew.kill(async () => {
      this.#script.noteKill()
      await meanwhile?.()
    })
  }

  async #killAndStop(tab) {
    for (const each of this.#tabs) each.network = undefined // A load would time out, and no answer follows a stop.
    await this.#kill(tab, () => this.#stopChat(tab))
  }

  /** The application's own event. */
  async #addNote() {
    await this.#hf.sessions.append(this.#id, [{ type: 'note', data: this.word('note') }])
  }

  #reminderWith(fields) {
    return { agent_id: this.#worker, type: 'reminder', session_id: this.#id, user_id: 'ann', backoff_ms: 1, ...fields }
  }

  async #remind() {
    const id = (this.#reminder = this.#hf.newId())
    const data = { id: `question-${id}`, role: 'user', parts: [{ type: 'text', text: this.word('remind') }] }
    await this.#hf.transaction((tx) => {
      tx.sessions.append(this.#id, [{ type: 'message', data }])
      tx.tasks.create(this.#reminderWith({ id }))
    })
    this.#hf.tasks.wait(id).then(
      () => (this.#reminder = undefined),
      (error) => this.#fail(error),
    )
  }

  async #remindTomorrow() {
    this.#later = (await this.#hf.tasks.create(this.#reminderWith({ delay_ms: DAY_MS }))).id
  }
}
