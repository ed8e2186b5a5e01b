// The assistant's worker. Writes in task.effects commit with the task's completion, so they apply exactly once.
import { Fail, Holdfast, flagOutage } from 'holdfast-client'
import { model } from './model.js'
import { withoutReplaced } from './public/messages.js'

const hf = new Holdfast({ onError: (error) => console.error(error.message) })
const newest = (id, limit) => hf.sessions.events(id, { order: 'desc', limit }).toArray(limit)

// Matches the start of "Remember that I like tea", "Remember, I am vegan" and "Remember: no nuts".
const REMEMBER = /^remember[\s,:]+(that([\s,:]+|[.!?]*$))?(?<note>.*)/is

async function answer(task) {
  const events = withoutReplaced((await newest(task.session_id, 100)).reverse())
  const end = events.findLastIndex(({ type }) => type === 'question') + 1
  if (end === 0) throw new Fail('this question has been answered too often', { retry: false })
  const note = events[end - 1].data.text.match(REMEMBER)?.groups.note
  if (note) return askForApproval(task, note)

  const notes = await hf.items.list({ prefix: `notes/${task.user_id}/`, values: true, order: 'desc' }).toArray(20)
  const messages = events
    .slice(Math.max(end - 40, 0), end)
    .filter(({ type, data }) => !['decision', 'outcome'].includes(type) && data.text)
    .map(({ type, data }) => ({ role: type === 'question' ? 'user' : 'assistant', content: data.text }))
  const system = ['You are a helpful assistant. Answer in plain text.', ...notes.map(({ value }) => `Note: ${value}`)]
  messages.unshift({ role: 'system', content: system.join('\n') })
  const draft = task.draft()
  try {
    for await (const text of model(messages, task.signal)) draft.add(text)
    if (!draft.parts.join('').trim()) throw new Fail('the model returned an empty answer')
  } catch (error) {
    if (!task.signal.aborted) throw flagOutage(error) // If the task was stopped, keep the partial answer.
  }
  // Half an answer does not replace an earlier one.
  if (task.signal.aborted && events.slice(end).some(({ type }) => type === 'answer')) return
  const data = { text: draft.parts.join(''), stopped: task.signal.aborted }
  task.effects.sessions.append(task.session_id, [{ id: draft.id, type: 'answer', data }])
}

// Create a task that waits for approval. With `lane: null`, it does not block the chat's later tasks.
function askForApproval({ id, session_id, user_id, effects }, note) {
  const task = { id: `${id}.remember`, agent_id: 'assistant', type: 'remember', payload: { note } }
  effects.tasks.create({ ...task, session_id, user_id, lane: null, retention_ms: 60_000 })
  const text = `May I remember this in all your chats?\n“${note}”`
  effects.sessions.append(session_id, [{ type: 'answer', data: { text, approval: task.id } }])
}

// The wait occupies no worker. After the signal or the timeout, the handler runs again and continues past the wait.
async function remember(task) {
  const { id, session_id, user_id, payload } = task
  const approved = (await task.waitFor('approval', { timeout_ms: 3 * 86_400_000 }))?.value === true
  await task.step('save', ({ effects }) => {
    if (approved) effects.items.put(`notes/${user_id}/${id}`, payload.note, { user_id })
    const text = `${approved ? 'Saved' : 'Not saved'}: ${payload.note}`
    effects.sessions.append(session_id, [{ type: 'outcome', data: { text } }])
  })
}

async function digest({ session_id, user_id, effects }) {
  const chats = await hf.sessions.list({ user_id, sort: 'updated' }).toArray(20)
  const lines = chats
    .filter((chat) => chat.id !== session_id && Date.parse(chat.updated_at) > Date.now() - 24 * 3600_000)
    .map((chat) => `• ${chat.metadata.title} (${chat.event_count} messages)`)
  const text = ['Your chats of the last 24 hours:', ...(lines.length > 0 ? lines : ['None.'])].join('\n')
  const [last] = await newest(session_id, 1)
  if (text !== last?.data.text) effects.sessions.append(session_id, [{ type: 'digest', data: { text } }])
}

const handlers = { answer, remember, digest }
const worker = hf.worker('assistant', (task) => handlers[task.type](task), { concurrency: 32, ttl_ms: 5000 })
process.on('SIGTERM', () => worker.close())
await worker.done
