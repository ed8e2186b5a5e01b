// The web server. It makes all writes for the page, which reads directly from the nodes.
import { fileURLToPath } from 'node:url'
import express from 'express'
import { Holdfast } from 'holdfast-client'
import { login, refuse } from './login.js'
import { canRegenerate, isMessage, isUnfinished } from './public/messages.js'

const hf = new Holdfast() // Configured by the variables HOLDFAST_ENDPOINTS, _NAMESPACE, _TOKEN and _CA.
const agent_id = process.env.ANSWER_AGENT ?? 'assistant'
const app = express()
app.set('trust proxy', 'loopback') // Behind a local proxy with HTTPS, the cookie is then marked as secure.
const files = (path) => express.static(fileURLToPath(new URL(path, import.meta.url)))
app.use(files('public'))
app.use('/holdfast', files('node_modules/holdfast-client/dist/esm'))
app.use('/preact', files('node_modules/htm/preact'))
app.use('/api', (req, res, next) => res.set('Cache-Control', 'no-store') && next())
app.use('/api', express.json(), login(hf))

function textOf({ body }) {
  const text = typeof body?.text === 'string' ? body.text.trim() : ''
  return text && text.length <= 8000 ? text : refuse(400, 'A message needs 1 to 8000 characters.')
}

// The page chooses the ids of chats and questions, so that it can repeat a request. It must not name a digest.
function idOf({ body }) {
  return typeof body?.id === 'string' && /^[\da-f-]{36}$/.test(body.id) ? body.id : refuse(400, '"id" must be a UUID.')
}

// A transaction that commits only while the account exists, so that a slow request cannot write after the erasure.
async function write({ account }, collect) {
  try {
    await hf.transaction((tx) => {
      tx.items.check(account.key, { if_match: account.revision })
      collect(tx)
    })
  } catch (error) {
    if (error.status === 412) refuse(401, 'Please sign in.')
    if (error.type !== 'event-id-reused') throw error // Otherwise the request was a repetition.
  }
}

async function lastMessage(chat) {
  for await (const event of hf.sessions.events(chat.id, { order: 'desc' })) if (isMessage(event)) return event
}

const unfinishedTasks = async (chat) => (await hf.tasks.list({ session_id: chat.id }).toArray()).filter(isUnfinished)
const cancel = (tasks) => Promise.all(tasks.map(({ id }) => hf.tasks.cancel(id).then(() => hf.tasks.wait(id))))

// The text of the answer that is being written. A stream begins with the drafts, and then reports the newest task.
async function draftOf(chat) {
  let parts = []
  for await (const frame of hf.sessions.follow(chat.id, { after_seq: chat.last_seq })) {
    if (frame.type === 'draft') parts = [...parts.slice(0, frame.from), ...frame.parts]
    if (frame.type === 'task') return parts.join('')
  }
}

// Stop all answers except the task `spared`. A worker stores its partial text; if it has died, the server does.
async function stop(req, spared) {
  const tasks = (await unfinishedTasks(req.chat)).filter(({ id, type }) => type === 'answer' && id !== spared)
  if (tasks.length === 0) return
  const data = { text: await draftOf(req.chat), stopped: true }
  await cancel(tasks)
  if ((await lastMessage(req.chat))?.type !== 'question') return
  await write(req, (tx) => tx.sessions.append(req.chat.id, [{ id: tasks[0].id, type: 'answer', data }]))
}

// A digest that was stored as text contains the chats' titles. Append those digests again without the chat's line.
async function removeFromTextDigests({ user_id, metadata }) {
  const id = `digest-${user_id}`
  const line = new RegExp(`\\n• ${RegExp.escape(metadata.title)} \\(\\d+ messages\\)`, 'g')
  const log = (await hf.sessions.get(id)) ? await hf.sessions.events(id).toArray() : []
  if (!log.some(({ data }) => data.text?.match(line))) return
  const events = log.map(({ type, data }) => ({ type, data: { ...data, text: data.text?.replace(line, '') } }))
  await hf.transaction((tx) => {
    tx.sessions.rewind(id, 0, { expected_seq: log.at(-1).seq })
    while (events.length > 0) tx.sessions.append(id, events.splice(0, 256))
  })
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
  const chat = await hf.sessions.get(id)
  if (!chat) await write(req, (tx) => tx.sessions.put(id, { user_id: req.user, metadata: { title } }))
  else if (chat.user_id !== req.user) refuse(409, 'This id is taken.')
  res.json({ id })
})

app.delete('/api/chats/:chat', async (req, res) => {
  const { id, user_id } = req.chat
  await cancel(await unfinishedTasks(req.chat))
  await removeFromTextDigests(req.chat)
  await write(req, (tx) => {
    // The id of a deleted session cannot be used for a day, so the digest is only emptied.
    if (id.startsWith('digest-')) tx.sessions.rewind(id, 0)
    else tx.sessions.delete(id)
    // Another agent may keep its own copy of the chat.
    if (agent_id !== 'assistant') tx.tasks.create({ agent_id, type: 'forget', user_id, payload: id })
  })
  res.json({})
})

app.post('/api/chats/:chat/ask', async (req, res) => {
  const [{ chat }, text, id] = [req, textOf(req), idOf(req)]
  const newest = await hf.sessions.events(chat.id, { order: 'desc', limit: 20 }).toArray(20)
  if (newest.some((event) => event.id === id)) return res.json({}) // An earlier reply was lost.
  const task_id = `${chat.id}.${id}`
  await stop(req, task_id)
  await write(req, (tx) => {
    tx.sessions.append(chat.id, [{ id, type: 'question', data: { text } }])
    requestAnswer(tx, chat, task_id)
  })
  res.json({})
})

app.post('/api/chats/:chat/regenerate', async (req, res) => {
  await stop(req)
  if (!canRegenerate(await lastMessage(req.chat))) refuse(409, 'There is nothing to regenerate.')
  await write(req, (tx) => requestAnswer(tx, req.chat, hf.newId()))
  res.json({})
})

app.post('/api/chats/:chat/stop', (req, res) => stop(req).then(() => res.json({})))

app.post('/api/chats/:chat/decide', async (req, res) => {
  const { chat, body: { approval, approved } = {} } = req
  if (typeof approved !== 'boolean') refuse(400, '"approved" must be true or false.')
  const task = await hf.tasks.get(approval)
  if (task?.session_id !== chat.id || task.type !== 'remember') refuse(404, 'There is no such approval.')
  const data = { text: approved ? 'You approved.' : 'You declined.', approval, approved }
  try {
    await write(req, (tx) => {
      tx.sessions.append(chat.id, [{ id: `${approval}.${approved}`, type: 'decision', data }])
      tx.tasks.signal(approval, 'approval', approved) // A different or late decision gets 409, and appends no event.
    })
  } catch (error) {
    if (error.status === 409) refuse(409, 'This is already decided.')
    throw error
  }
  res.json({})
})

app.get('/api/notes', async ({ user }, res) => {
  const notes = await hf.items.list({ prefix: `notes/${user}/`, values: true, order: 'desc' }).toArray()
  res.json(notes.map(({ key, value }) => ({ id: key.split('/').at(-1), text: value })))
})

app.delete('/api/notes/:id', async ({ user, params }, res) => {
  await hf.items.delete(`notes/${user}/${params.id}`)
  res.json({})
})

// Deleting the account stops all further writes. The task then erases everything else, even if this server crashes.
app.delete('/api/account', async (req, res) => {
  await write(req, (tx) => {
    tx.items.delete(req.account.key)
    tx.tasks.create({ agent_id: 'assistant', type: 'erase', user_id: req.user, max_attempts: 100 })
  })
  res.json({})
})

app.get('/api/digest', async (req, res) => {
  res.json({ cron: (await hf.schedules.get(`digest-${req.user}`))?.cron ?? '' })
})

app.put('/api/digest', async (req, res) => {
  const { user, body: { cron, time_zone } = {} } = req
  if (!['', '* * * * *', '0 9 * * *'].includes(cron)) refuse(400, 'A digest comes every minute, daily at 9, or never.')
  const id = `digest-${user}`
  const task = { agent_id: 'assistant', type: 'digest', session_id: id, user_id: user, retention_ms: 60_000 }
  if (cron) await write(req, (tx) => tx.sessions.put(id, { user_id: user, metadata: { title: 'Digest' } }))
  await (cron ? hf.schedules.put(id, { cron, time_zone, task }) : hf.schedules.delete(id))
  // A schedule cannot be part of a transaction. Remove it if the account was deleted meanwhile.
  if ((await hf.items.get(req.account.key))?.revision !== req.account.revision) await hf.schedules.delete(id)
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
