// The web page: the login and the list of chats. It sends writes to the web server, and reads directly from the nodes.
import { Holdfast } from '/holdfast/index.js'
import { html, render, useEffect, useMemo, useState } from '/preact/standalone.module.js'
import { api, keepTrying, whoAmI } from './api.js'
import { Chat } from './chat.js'

const chatId = () => location.hash.match(/^#([\w-]{1,128})$/)?.[1]

// A page's token outlasts a sign-out, so each change of the user reloads all tabs.
const userChanges = new BroadcastChannel('user')
userChanges.onmessage = () => location.reload()
const listChanges = new BroadcastChannel('chats')

function Login() {
  async function submit(event) {
    event.preventDefault()
    await api('POST', 'login', Object.fromEntries(new FormData(event.target)))
    userChanges.postMessage('signed in')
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

// The choice needs a button, because the arrow keys change a closed list at once.
function Digest({ onOpen }) {
  const [saved, setSaved] = useState('')
  const [chosen, setChosen] = useState()
  const cron = chosen ?? saved
  useEffect(() => void keepTrying(() => api('GET', 'digest')).then((digest) => setSaved(digest.cron)), [])
  async function submit(event) {
    event.preventDefault()
    const { id } = await api('PUT', 'digest', { cron, time_zone: Intl.DateTimeFormat().resolvedOptions().timeZone })
    setSaved(cron)
    if (cron) onOpen(id)
  }
  return html`<form onSubmit=${submit}>
    <select aria-label="Digest" value=${cron} onChange=${({ target }) => setChosen(target.value)}>
      <option value="">No digest</option>
      <option value="0 9 * * *">Digest daily at 9:00</option>
      <option value="* * * * *">Digest every minute</option>
    </select>
    ${cron !== saved && html`<button class="primary">Save</button>`}
  </form>`
}

function App({ hf, user }) {
  const [id, setId] = useState(chatId)
  const [chats, setChats] = useState([])
  const [, redraw] = useState()

  // The view keeps the chat's events, drafts and tasks up to date, and fails over between nodes.
  const view = useMemo(() => id && hf.sessions.view(id, { heartbeat_ms: 1000 }), [id])
  const snapshot = view?.snapshot() ?? { events: [], drafts: [], tasks: [] }
  useEffect(() => view?.subscribe(() => redraw({})), [view])

  const list = () => hf.sessions.list({ user_id: user, sort: 'updated', limit: 500 }).toArray()
  const refresh = () => void keepTrying(list).then(setChats)
  useEffect(refresh, [id, view?.snapshot().tasks])
  useEffect(() => {
    addEventListener('hashchange', () => setId(chatId()))
    addEventListener('focus', refresh) // The user may have worked on another device.
    listChanges.onmessage = refresh
  }, [])

  // After a write that has changed the list.
  function open(chat) {
    listChanges.postMessage('changed')
    location.hash = chat
  }
  async function signOut() {
    await api('POST', 'logout')
    userChanges.postMessage('signed out')
    location.assign('/')
  }
  const close = (event) => event.target.closest('a') && event.currentTarget.hidePopover()
  const link = (chat) => html`<a href="#${chat.id}" aria-current=${chat.id === id}>${chat.metadata.title}</a>`
  const title = chats.find((chat) => chat.id === id)?.metadata.title
  return html`<aside id="menu" popover="auto" onClick=${close}>
      <strong>Holdfast Chat</strong>
      <a class="button" href="#">+ New chat</a>
      <nav aria-label="Chats">${chats.map(link)}</nav>
      <${Digest} onOpen=${open} />
      <button onClick=${signOut}>Sign out ${user}</button>
    </aside>
    <${Chat} key=${id} id=${id} title=${title} newId=${() => hf.newId()} onOpen=${open} ...${snapshot} />`
}

const root = document.querySelector('#app')
let me = await whoAmI()
// A JWT expires after five minutes. When a node rejects it, the client calls this with refresh = true.
const token = async ({ refresh }) => (refresh ? (me = await whoAmI()) : me).token
const hf = me && new Holdfast({ endpoints: me.endpoints, namespace: me.namespace, token })
root.replaceChildren()
render(me ? html`<${App} hf=${hf} user=${me.user} />` : html`<${Login} />`, root)
