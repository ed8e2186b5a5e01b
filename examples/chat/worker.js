// The assistant's worker. Writes in task.effects commit with the task's completion, so they apply exactly once.
import { isDeepStrictEqual } from 'node:util'
import { Fail, Holdfast, flagOutage } from 'holdfast-client'
import { model } from './model.js'
import { isMessage, withoutReplaced } from './public/messages.js'

const hf = new Holdfast({ onError: (error) => console.error(error.message) })
const newest = (id, limit) => hf.sessions.events(id, { order: 'desc', limit }).toArray(limit)

// The model gets all notes with each question, so their total length is limited when one is saved.
const NOTES_CHARACTERS = 20_000
const notesOf = async (user_id) =>
  (await hf.items.list({ prefix: `notes/${user_id}/`, values: true }).toArray()).map(({ value }) => value)

// Matches the start of "Remember that I like tea", "Remember, I am vegan" and "Remember: no nuts".
const REMEMBER = /^remember[\s,:]+(that([\s,:]+|[.!?]*$))?(?<note>.*)/is

async function answer(task) {
  const events = withoutReplaced((await newest(task.session_id, 100)).reverse())
  const end = events.findLastIndex(({ type }) => type === 'question') + 1
  if (end === 0) throw new Fail('this question has been answered too often', { retry: false })
  const note = events[end - 1].data.text.match(REMEMBER)?.groups.note
  if (note) return askForApproval(task, note)

  const notes = await notesOf(task.user_id)
  const messages = events
    .slice(Math.max(end - 40, 0), end)
    .filter((event) => isMessage(event) && event.data.text)
    .map(({ type, data }) => ({ role: type === 'question' ? 'user' : 'assistant', content: data.text }))
  const system = ['You are a helpful assistant. Answer in plain text.', ...notes.map((note) => `Note: ${note}`)]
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
  await task.step('save', async ({ effects }) => {
    const fits = [...(await notesOf(user_id)), payload.note].join('').length <= NOTES_CHARACTERS
    if (approved && fits) effects.items.put(`notes/${user_id}/${id}`, payload.note, { user_id })
    const outcome = !approved ? 'Not saved' : fits ? 'Saved' : 'Not saved, because your notes are full'
    const data = { text: `${outcome}: ${payload.note}`, approval: id }
    effects.sessions.append(session_id, [{ type: 'outcome', data }])
  })
}

// A digest refers to chats by their ids, so that it keeps nothing of a deleted chat. The page adds the titles.
async function digest({ session_id, user_id, effects }) {
  const chats = []
  for await (const { id, updated_at } of hf.sessions.list({ user_id, sort: 'updated', order: 'desc' })) {
    if (Date.parse(updated_at) < Date.now() - 24 * 3600_000) break
    if (id === session_id) continue
    chats.push({ id, messages: withoutReplaced(await hf.sessions.events(id).toArray()).filter(isMessage).length })
  }
  const [last] = await newest(session_id, 1)
  if (isDeepStrictEqual(chats, last?.data.chats)) return
  effects.sessions.append(session_id, [{ type: 'digest', data: { chats } }])
}

// The erasure deletes all sessions, items, schedules and tasks that have this user_id, including this task.
const erase = async ({ user_id }) => void (await hf.request('DELETE', `users/${user_id}`))

const handlers = { answer, remember, digest, erase }
const worker = hf.worker('assistant', (task) => handlers[task.type](task), { concurrency: 32, ttl_ms: 5000 })
process.on('SIGTERM', () => worker.close())
await worker.done
