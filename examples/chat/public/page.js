// The web page: the login and the list of chats. It sends writes to the web server, and reads directly from the nodes.
import { Holdfast } from '/holdfast/index.js'
import { html, render, useEffect, useMemo, useState } from '/preact/standalone.module.js'
import { Account } from './account.js'
import { api, keepTrying, useRead, whoAmI } from './api.js'
import { announceChange, announceUser, useVersion } from './changes.js'
import { Chat } from './chat.js'

// The id of a chat, "account", or undefined for a new chat.
const screenOf = () => location.hash.match(/^#([\w-]{1,128})$/)?.[1]

function Login() {
  async function submit(event) {
    event.preventDefault()
    await api('POST', 'login', Object.fromEntries(new FormData(event.target)))
    announceUser(location.hash)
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

function App({ hf, user, name }) {
  const [screen, setScreen] = useState(screenOf)
  useEffect(() => addEventListener('hashchange', () => setScreen(screenOf())), [])
  const id = screen === 'account' ? undefined : screen
  const version = useVersion(hf, user)

  // The view keeps the chat's events, drafts and tasks up to date, and fails over between nodes.
  const view = useMemo(() => id && hf.sessions.view(id, { heartbeat_ms: 1000 }), [id])
  const snapshot = view?.snapshot() ?? { events: [], drafts: [], tasks: [] }
  const [, redraw] = useState()
  useEffect(() => view?.subscribe(() => redraw({})), [view])

  async function list() {
    const chats = await hf.sessions.list({ user_id: user, sort: 'updated', limit: 500 }).toArray()
    return { titles: new Map(chats.map((chat) => [chat.id, chat.metadata.title])), readFor: id }
  }
  const { titles = new Map(), readFor } = useRead(list, [id, version, snapshot.error]) ?? {}
  // A list that was read before the chat was opened can lack a new chat.
  const isMissing = id !== undefined && readFor === id && !titles.has(id)

  // After a write. A user who has moved on meanwhile stays there.
  function open(chat) {
    announceChange()
    if (screenOf() === screen) location.hash = chat
  }
  // On a narrow screen, the menu is a modal dialog. A tap on the dimmed area has the dialog as its target.
  const close = ({ target, currentTarget: menu }) => (target === menu || target.closest('a')) && menu.close()
  const link = ([to, title]) => html`<a key=${to} href="#${to}" aria-current=${to === screen}>${title}</a>`
  const chat = { id, titles, isMissing, newId: () => hf.newId(), onOpen: open, ...snapshot }
  return html`<dialog aria-label="Menu" onClick=${close}>
      <aside>
        <strong>Holdfast Chat</strong>
        <a class="button" href="#">+ New chat</a>
        <nav aria-label="Chats">${[...titles].map(link)}</nav>
        <${Digest} onOpen=${open} />
        <a class="button" href="#account">Notes and account</a>
        <button onClick=${() => api('POST', 'logout').then(() => announceUser())}>Sign out ${name}</button>
      </aside>
    </dialog>
    ${screen === 'account' ? html`<${Account} name=${name} version=${version} />` : html`<${Chat} key=${id} ...${chat} />`}`
}

const root = document.querySelector('#app')
let me = await whoAmI()
// A JWT expires after five minutes. When a node rejects it, the client calls this with refresh = true.
const token = async ({ refresh }) => (refresh ? (me = await whoAmI()) : me).token
const hf = me && new Holdfast({ endpoints: me.endpoints, namespace: me.namespace, token })
root.replaceChildren()
render(me ? html`<${App} hf=${hf} user=${me.user} name=${me.name} />` : html`<${Login} />`, root)
