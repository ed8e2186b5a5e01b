// The web server. It makes all writes for the page, which reads directly from the nodes.
import { fileURLToPath } from 'node:url'
import express from 'express'
import { Holdfast } from 'holdfast-client'
import { login, refuse } from './login.js'
import { canRegenerate, isMessage } from './public/messages.js'

const hf = new Holdfast() // Configured by the variables HOLDFAST_ENDPOINTS, _NAMESPACE, _TOKEN and _CA.
const agent_id = process.env.ANSWER_AGENT ?? 'assistant'
const app = express()
const files = (path) => express.static(fileURLToPath(new URL(path, import.meta.url)))
app.use(files('public'))
app.use('/holdfast', files('node_modules/holdfast-client/dist/esm'))
app.use('/preact', files('node_modules/htm/preact'))
app.use('/api', express.json(), login(hf))

function textOf({ body }) {
  const text = typeof body?.text === 'string' ? body.text.trim() : ''
  return text && text.length <= 8000 ? text : refuse(400, 'A message needs 1 to 8000 characters.')
}

// The page chooses the ids of chats and questions, so that it can repeat a request. It must not name a digest.
function idOf({ body }) {
  return typeof body?.id === 'string' && /^[\da-f-]{36}$/.test(body.id) ? body.id : refuse(400, '"id" must be a UUID.')
}

const newest = ({ id }, limit) => hf.sessions.events(id, { order: 'desc', limit }).toArray(limit)

// Cancel the chat's tasks that match, and wait until they end. Returns their ids.
async function cancel(chat, matches) {
  const ids = []
  for await (const task of hf.tasks.list({ session_id: chat.id })) {
    if (!['queued', 'running'].includes(task.status) || !matches(task)) continue
    await hf.tasks.cancel(task.id)
    await hf.tasks.wait(task.id)
    ids.push(task.id)
  }
  return ids
}

// Stop all answers except the task `spared`. A worker stores its partial text; without one, the answer is empty.
async function stop(chat, spared) {
  const [id] = await cancel(chat, (task) => task.type === 'answer' && task.id !== spared)
  if (!id || (await newest(chat, 20)).find(isMessage)?.type !== 'question') return
  await hf.sessions.append(chat.id, [{ id, type: 'answer', data: { text: '', stopped: true } }])
}

function requestAnswer(tx, chat, id) {
  const limits = { when_busy: 'reject', timeout_ms: 600_000, retention_ms: 60_000 }
  tx.tasks.create({ id, agent_id, type: 'answer', session_id: chat.id, user_id: chat.user_id, ...limits })
}

app.param('chat', async (req, res, next, id) => {
  req.chat = await hf.sessions.get(id)
  if (req.chat?.user_id !== req.user) refuse(404, 'There is no such chat.')
  next()
})

app.post('/api/chats', async (req, res) => {
  const [text, id] = [textOf(req), idOf(req)]
  const title = text.slice(0, new Intl.Segmenter().segment(text).containing(80)?.index) || 'Chat' // No half emoji.
  const chat = (await hf.sessions.get(id)) ?? (await hf.sessions.put(id, { user_id: req.user, metadata: { title } }))
  if (chat.user_id !== req.user) refuse(409, 'This id is taken.')
  res.json({ id })
})

app.delete('/api/chats/:chat', async ({ chat }, res) => {
  await cancel(chat, () => true)
  await hf.transaction((tx) => {
    // The id of a deleted session cannot be used for a day, so the digest is only emptied.
    if (chat.id.startsWith('digest-')) tx.sessions.rewind(chat.id, 0)
    else tx.sessions.delete(chat.id)
    // Another agent may keep its own copy of the chat.
    if (agent_id !== 'assistant') tx.tasks.create({ agent_id, type: 'forget', payload: chat.id })
  })
  res.json({})
})

app.post('/api/chats/:chat/ask', async (req, res) => {
  const [{ chat }, text, id] = [req, textOf(req), idOf(req)]
  if ((await newest(chat, 20)).some((event) => event.id === id)) return res.json({}) // An earlier reply was lost.
  const task_id = `${chat.id}.${id}`
  await stop(chat, task_id)
  try {
    await hf.transaction((tx) => {
      tx.sessions.append(chat.id, [{ id, type: 'question', data: { text } }])
      requestAnswer(tx, chat, task_id)
    })
  } catch (error) {
    if (error.type !== 'event-id-reused') throw error // Otherwise the earlier request was still under way.
  }
  res.json({})
})

app.post('/api/chats/:chat/regenerate', async ({ chat }, res) => {
  await stop(chat)
  if (!canRegenerate((await newest(chat, 1))[0])) refuse(409, 'There is nothing to regenerate.')
  await hf.transaction((tx) => requestAnswer(tx, chat, hf.newId()))
  res.json({})
})

app.post('/api/chats/:chat/stop', (req, res) => stop(req.chat).then(() => res.json({})))

app.post('/api/chats/:chat/decide', async ({ chat, body: { approval, approved } = {} }, res) => {
  if (typeof approved !== 'boolean') refuse(400, '"approved" must be true or false.')
  const task = await hf.tasks.get(approval)
  if (task?.session_id !== chat.id || task.type !== 'remember') refuse(404, 'There is no such approval.')
  const data = { text: approved ? 'You approved.' : 'You declined.', approval, approved }
  try {
    await hf.transaction((tx) => {
      tx.tasks.signal(approval, 'approval', approved) // A second or late decision gets 409, and appends no event.
      tx.sessions.append(chat.id, [{ type: 'decision', data }])
    })
  } catch (error) {
    if (error.status === 409) refuse(409, 'This is already decided.')
    throw error
  }
  res.json({})
})

app.get('/api/digest', async (req, res) => {
  res.json({ cron: (await hf.schedules.get(`digest-${req.user}`))?.cron ?? '' })
})

app.put('/api/digest', async ({ user, body: { cron, time_zone } = {} }, res) => {
  if (!['', '* * * * *', '0 9 * * *'].includes(cron)) refuse(400, 'A digest comes every minute, daily at 9, or never.')
  const id = `digest-${user}`
  const task = { agent_id: 'assistant', type: 'digest', session_id: id, user_id: user, retention_ms: 60_000 }
  if (cron) await hf.sessions.put(id, { user_id: user, metadata: { title: 'Digest' } })
  await (cron ? hf.schedules.put(id, { cron, time_zone, task }) : hf.schedules.delete(id))
  res.json({ id })
})

app.use('/api', (error, req, res, next) => {
  if (res.headersSent) return next(error)
  const status = error.name === 'InvalidArgument' ? 400 : error.status
  if (status >= 400 && status < 500) return res.status(status).json({ message: error.detail ?? error.message })
  console.error(error)
  const outcome = error.may_be_executed ? 'Your request may have been saved.' : 'Please try again.'
  res.status(503).json({ message: `The service is unavailable. ${outcome}` })
})

app.listen(process.env.PORT ?? 3000, '127.0.0.1', (error) => {
  if (error) throw error
})
