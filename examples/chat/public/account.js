// The screen with the user's notes, and the deletion of the account.
import { html } from '/preact/standalone.module.js'
import { api, useRead } from './api.js'
import { announceChange, announceUser } from './changes.js'
import { Header } from './chat.js'

/** @param {{ name: string, version: number }} props */
export function Account({ name, version }) {
  const notes = useRead(() => api('GET', 'notes'), [version])
  const note = ({ id, text }) =>
    html`<li key=${id}>
      <p>${text}</p>
      <button onClick=${() => api('DELETE', `notes/${id}`).then(announceChange)}>Remove</button>
    </li>`
  async function remove() {
    if (!confirm(`Delete the account “${name}” with all its chats and notes? This cannot be undone.`)) return
    await api('DELETE', 'account')
    announceUser()
  }
  return html`<main>
    <${Header} title="Notes and account" />
    <section tabindex="0" aria-label="Notes and account">
      <div class="account">
        <h2>Notes</h2>
        <p>The assistant gets all of these notes with each question.</p>
        ${notes?.length === 0 && html`<small>There are none yet. Try “Remember that I like tea” in a chat.</small>`}
        <ul>${notes?.map(note)}</ul>
        <h2>Account</h2>
        <p>Deleting the account erases all your chats, notes and digests, and signs you out on every device.</p>
        <button class="error" onClick=${remove}>Delete account</button>
      </div>
    </section>
  </main>`
}
