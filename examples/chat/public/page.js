// The web page. It sends writes to the web server, and reads directly from the Holdfast nodes.
import { Holdfast } from '/holdfast/index.js'
import { html, render, useEffect, useMemo, useState } from '/preact/standalone.module.js'

let me, hf
const notice = document.querySelector('[role=alert]')
const chatId = () => location.hash.match(/^#([\w-]{1,128})$/)?.[1]

// Show any unhandled error until the next click.
addEventListener('unhandledrejection', ({ reason }) => (notice.textContent = reason.message))
addEventListener('click', () => (notice.textContent = ''))

// A page's token outlasts a sign-out, so each change of the user reloads all tabs.
const tabs = new BroadcastChannel('user')
tabs.onmessage = reload

// Never resolves, so that the caller does not continue.
function reload() {
  location.reload()
  return new Promise(() => {})
}

async function api(method, path, fields) {
  const headers = { 'Content-Type': 'application/json', ...(me && { 'Chat-User': me.user }) }
  const request = { method, headers, body: JSON.stringify(fields) }
  const response = await fetch(`/api/${path}`, request).catch(() => Promise.reject(new Error('The server is offline.')))
  if (response.status === 401) return me && reload() // Nobody is signed in, or another user is.
  if (!response.ok) throw new Error((await response.json()).message)
  return response.json()
}

function Login() {
  async function submit(event) {
    event.preventDefault()
    await api('POST', 'login', Object.fromEntries(new FormData(event.target)))
    tabs.postMessage('signed in')
    location.reload()
  }
  return html`<form class="login" onSubmit=${submit}>
    <h1>Holdfast Chat</h1>
    <label>Name <input name="name" autocomplete="username" required autofocus /></label>
    <label>Password <input name="password" type="password" minlength="8" required /></label>
    <button class="primary">Sign in</button>
    <small>A new name creates an account.</small>
  </form>`
}

function App() {
  const [id, setId] = useState(chatId)
  const [chats, setChats] = useState([])
  const [cron, setCron] = useState('')
  const [, redraw] = useState()

  // The view keeps the chat's events, drafts and tasks up to date, and fails over between nodes.
  const view = useMemo(() => id && hf.sessions.view(id, { heartbeat_ms: 1000 }), [id])
  const snapshot = view?.snapshot() ?? { events: [], drafts: [], tasks: [] }
  useEffect(() => view?.subscribe(() => redraw({})), [view])
  useEffect(() => addEventListener('hashchange', () => setId(chatId())), [])
  useEffect(() => void api('GET', 'digest').then((digest) => setCron(digest.cron)), [])
  const listChats = () => hf.sessions.list({ user_id: me.user, sort: 'updated', limit: 500 }).toArray()
  useEffect(() => void listChats().then(setChats), [id, view?.snapshot().tasks])

  async function schedule({ target: { value } }) {
    const time_zone = Intl.DateTimeFormat().resolvedOptions().timeZone
    const digest = await api('PUT', 'digest', { cron: value, time_zone })
    setCron(value)
    if (value) location.hash = digest.id
  }
  async function signOut() {
    await api('POST', 'logout')
    tabs.postMessage('signed out')
    location.assign('/')
  }
  const close = (event) => event.target.closest('a') && event.currentTarget.hidePopover()
  const link = (chat) => html`<a href="#${chat.id}" aria-current=${chat.id === id}>${chat.metadata.title}</a>`
  return html`<aside id="menu" popover="auto" onClick=${close}>
      <strong>Holdfast Chat</strong>
      <a class="button" href="#">+ New chat</a>
      <nav aria-label="Chats">${chats.map(link)}</nav>
      <select aria-label="Digest" value=${cron} onChange=${schedule}>
        <option value="">No digest</option>
        <option value="* * * * *">Digest every minute</option>
        <option value="0 9 * * *">Digest daily at 9:00</option>
      </select>
      <button onClick=${signOut}>Sign out ${me.user}</button>
    </aside>
    <${Chat} key=${id} id=${id} title=${chats.find((chat) => chat.id === id)?.metadata.title} ...${snapshot} />`
}

function Chat({ id, title, events, drafts, tasks, connected, error }) {
  const act = (action, fields) => () => api('POST', `chats/${id}/${action}`, fields)
  const task = tasks.findLast(({ type }) => type === 'answer')
  const isBusy = task?.status === 'queued' || task?.status === 'running'
  const last = events.at(-1)
  const failure = last?.type === 'question' && task?.status === 'failed' && task.error
  const reason = (failure?.type === 'Fail' && failure.message) || 'something went wrong' // Only a Fail is for users.
  const canRegenerate = !isBusy && ['question', 'answer'].includes(last?.type) && !last.data.approval
  const decided = events.filter(({ type }) => type === 'decision').map(({ data }) => data.approval)
  const waiting = tasks.filter(({ id, status }) => ['queued', 'running'].includes(status) && !decided.includes(id))

  const message = ({ seq, type, data: { text, stopped, approval } }) =>
    html`<article key=${seq} class=${type}>
      <p>${text}</p>
      ${stopped && html`<small>Stopped</small>`}
      ${
        waiting.some((task) => task.id === approval) &&
        html`<button class="primary" onClick=${act('decide', { approval, approved: true })}>Approve</button>
          <button onClick=${act('decide', { approval, approved: false })}>Decline</button>`
      }
    </article>`
  // A streamed token changes only the drafts, so the stored messages are not rendered again.
  const messages = useMemo(() => html`<div>${events.map(message)}</div>`, [events, tasks])
  const usual = task?.status === 'queued' ? 'Waiting for a worker…' : 'Thinking…'
  const progress = task?.error?.type === 'outage' ? 'The model is unavailable. Waiting for it to return…' : usual
  const empty = id
    ? html`<small>${title ? 'No messages yet.' : 'This chat is loading, or is not one of yours.'}</small>`
    : html`<h2>What can I help with?</h2>
        <small>Ask anything, or try “Remember that I like tea”.</small>`

  return html`<main>
    <header>
      <button popovertarget="menu" aria-label="Chats">☰</button>
      <h1>${title ?? 'New chat'}</h1>
      ${id && html`<small role="status" class=${connected && 'live'}>${connected ? 'Live' : 'Connecting…'}</small>`}
    </header>
    <section tabindex="0" aria-label="Messages">
      <div role="log" aria-busy=${isBusy} class=${!last && 'empty'}>
        ${last ? messages : empty}
        ${isBusy && html`<article class="draft"><p>${drafts.at(-1)?.parts.join('') ?? progress}</p></article>`}
        ${failure && html`<p class="error">No answer: ${reason}</p>`}
        ${error && html`<p class="error">${error.detail ?? error.message}</p>`}
        ${canRegenerate && html`<button onClick=${act('regenerate')}>↻ Regenerate</button>`}
      </div>
    </section>
    <${Composer} id=${id} onStop=${isBusy && act('stop')} />
  </main>`
}

function Composer({ id, onStop }) {
  const [isSending, setSending] = useState(false)
  useEffect(() => document.querySelector('textarea').focus(), [isSending])
  async function submit(event) {
    event.preventDefault()
    const text = event.target.elements.text.value
    if (isSending || !text.trim()) return
    setSending(true)
    try {
      const chat = id ?? (await api('POST', 'chats', { text })).id
      await api('POST', `chats/${chat}/ask`, { text })
      event.target.reset() // Not reached after an error, so the user keeps the text.
      if (!id) location.hash = chat
      document.querySelector('section').scrollTo(0, 0)
    } finally {
      setSending(false)
    }
  }
  function press(event) {
    if (event.key === 'Escape' && onStop) onStop()
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return
    event.preventDefault()
    event.target.form.lastChild.click()
  }
  return html`<form onSubmit=${submit}>
    <textarea name="text" aria-label="Message" placeholder="Message" readonly=${isSending} onKeyDown=${press} />
    ${onStop && html`<button type="button" title="Esc" onClick=${onStop}>Stop</button>`}
    <button class="primary" title="Enter" disabled=${isSending}>Send</button>
  </form>`
}

me = await api('GET', 'me')
// A JWT expires after five minutes. When a node rejects it, the client calls this with refresh = true.
const token = async ({ refresh }) => (refresh ? (me = await api('GET', 'me')) : me).token
if (me) hf = new Holdfast({ endpoints: me.endpoints, namespace: me.namespace, token })
render(html`<${me ? App : Login} />`, document.querySelector('#app'))
