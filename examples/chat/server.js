// The web server. It makes all writes for the page, which reads directly from the nodes.
import { fileURLToPath } from 'node:url'
import express from 'express'
import { Holdfast } from 'holdfast-client'
import { login, refuse } from './login.js'

const hf = new Holdfast() // Configured by the variables HOLDFAST_ENDPOINTS, _NAMESPACE, _TOKEN and _CA.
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

// Cancel the chat's answers, and wait until they end, so that their partial text is stored before the next question.
async function stop(chat) {
  for await (const task of hf.tasks.list({ session_id: chat.id })) {
    if (task.lane !== chat.id || !['queued', 'running'].includes(task.status)) continue
    await hf.tasks.cancel(task.id)
    await hf.tasks.wait(task.id)
  }
}

function requestAnswer(tx, { id, user_id }) {
  const limits = { when_busy: 'reject', timeout_ms: 600_000, retention_ms: 60_000 }
  const agent_id = process.env.ANSWER_AGENT ?? 'assistant'
  tx.tasks.create({ agent_id, type: 'answer', session_id: id, user_id, ...limits })
}

app.param('chat', async (req, res, next, id) => {
  req.chat = await hf.sessions.get(id)
  if (req.chat?.user_id !== req.user) refuse(404, 'There is no such chat.')
  next()
})

app.post('/api/chats', async (req, res) => {
  res.json(await hf.sessions.create({ user_id: req.user, metadata: { title: textOf(req).slice(0, 80) } }))
})

app.post('/api/chats/:chat/ask', async (req, res) => {
  const text = textOf(req)
  await stop(req.chat)
  await hf.transaction((tx) => {
    tx.sessions.append(req.chat.id, [{ type: 'question', data: { text } }])
    requestAnswer(tx, req.chat)
  })
  res.json({})
})

app.post('/api/chats/:chat/regenerate', async (req, res) => {
  await stop(req.chat)
  const [last] = await hf.sessions.events(req.chat.id, { order: 'desc', limit: 1 }).toArray(1)
  if (!['question', 'answer'].includes(last?.type) || last.data.approval) refuse(409, 'There is nothing to regenerate.')
  await hf.transaction((tx) => {
    tx.sessions.rewind(req.chat.id, last.type === 'answer' ? last.seq - 1 : last.seq, { expected_seq: last.seq })
    requestAnswer(tx, req.chat)
  })
  res.json({})
})

app.post('/api/chats/:chat/stop', (req, res) => stop(req.chat).then(() => res.json({})))

app.post('/api/chats/:chat/decide', async ({ chat, body: { approval, approved } = {} }, res) => {
  if (typeof approved !== 'boolean') refuse(400, '"approved" must be true or false.')
  const task = await hf.tasks.get(approval)
  if (task?.session_id !== chat.id || task.type !== 'remember') refuse(404, 'There is no such approval.')
  const data = { text: approved ? 'You approved.' : 'You declined.', approval, approved }
  await hf.transaction((tx) => {
    tx.tasks.signal(approval, 'approval', approved) // A second or late decision gets 409, and appends no event.
    tx.sessions.append(chat.id, [{ type: 'decision', data }])
  })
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
