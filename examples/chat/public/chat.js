// One chat: its messages, the answer that is being written, and the box for the next question.
import { html, useEffect, useMemo, useState } from '/preact/standalone.module.js'
import { api } from './api.js'
import { canRegenerate, withoutReplaced } from './messages.js'

const isUnfinished = (task) => task?.status === 'queued' || task?.status === 'running'

function progressOf({ status, error }) {
  if (error?.type === 'outage') return 'The model is unavailable. Waiting for it to return…'
  if (status === 'running') return 'Thinking…'
  return error ? 'That did not work. Trying again…' : 'Waiting for a worker…'
}

export function Chat({ id, title, newId, onOpen, events, drafts, tasks, connected, error }) {
  function act(action, fields) {
    return (event) => {
      // The button is about to disappear. A keyboard's click has no count, and its user needs the focus elsewhere.
      if (event.detail === 0) document.querySelector('textarea').focus()
      return api('POST', `chats/${id}/${action}`, fields)
    }
  }
  async function remove() {
    if (!confirm(`Delete all messages of “${title}”?`)) return
    await api('DELETE', `chats/${id}`)
    onOpen('')
  }
  const task = tasks.findLast(({ type }) => type === 'answer')
  const isBusy = isUnfinished(task)
  const last = events.at(-1)
  const failure = task?.status === 'failed' && task.error
  const reason = (failure?.type === 'Fail' && failure.message) || 'something went wrong' // Only a Fail is for users.
  const decided = events.filter(({ type }) => type === 'decision').map(({ data }) => data.approval)
  const waiting = tasks.filter((task) => isUnfinished(task) && !decided.includes(task.id))

  useEffect(() => {
    const press = (event) => isBusy && event.key === 'Escape' && !event.isComposing && act('stop')(event)
    addEventListener('keydown', press)
    return () => removeEventListener('keydown', press)
  }, [isBusy])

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
  const messages = useMemo(() => html`<div>${withoutReplaced(events).map(message)}</div>`, [events, tasks])
  const empty = id
    ? html`<small>${title ? 'No messages yet.' : 'This chat is loading, or is not one of yours.'}</small>`
    : html`<h2>What can I help with?</h2>
        <small>Ask anything, or try “Remember that I like tea”.</small>`
  const trouble = error?.status === 410 ? 'This chat was deleted.' : 'This chat cannot be loaded. Reload the page.'

  return html`<main>
    <header>
      <button popovertarget="menu" aria-label="Chats">☰</button>
      <h1>${title ?? (id ? '' : 'New chat')}</h1>
      ${id && !error && html`<small role="status" class=${connected && 'live'}>${connected ? 'Live' : 'Connecting…'}</small>`}
      ${title && html`<button onClick=${remove}>Delete</button>`}
    </header>
    <section tabindex="0" aria-label="Messages">
      <div role="log" aria-busy=${isBusy} class=${!last && 'empty'}>
        ${last ? messages : !error && empty}
        ${isBusy && html`<article class="draft"><p>${drafts.at(-1)?.parts.join('') ?? progressOf(task)}</p></article>`}
        ${failure && html`<p class="error">No ${last?.type === 'answer' && 'new '}answer: ${reason}</p>`}
        ${error && html`<p class="error">${trouble}</p>`}
        ${!isBusy && canRegenerate(last) && html`<button onClick=${act('regenerate')}>↻ Regenerate</button>`}
      </div>
    </section>
    <${Composer} id=${id} newId=${newId} onSent=${onOpen} onStop=${isBusy && act('stop')} />
  </main>`
}

// What the user has typed in each chat, and has not sent. The page chooses the ids of a question and of a new chat,
// so that the server recognizes them if its reply is lost and the user sends again.
const unsent = new Map()

function Composer({ id, newId, onSent, onStop }) {
  const [isSending, setSending] = useState(false)
  useEffect(() => document.querySelector('textarea').focus(), [isSending])
  const keep = ({ target }) => unsent.set(id, { ...unsent.get(id), text: target.value })

  async function submit(event) {
    event.preventDefault()
    const message = unsent.get(id)
    if (isSending || !message?.text.trim()) return
    const { text } = message
    if (message.sent?.text !== text) message.sent = { id: newId(), text }
    message.chat ??= id ?? newId()
    setSending(true)
    try {
      if (!id) await api('POST', 'chats', { id: message.chat, text })
      await api('POST', `chats/${message.chat}/ask`, message.sent)
      unsent.delete(id) // Not reached after an error, so the user keeps the text.
      onSent(message.chat)
      document.querySelector('section').scrollTo(0, 0)
    } finally {
      setSending(false)
    }
  }
  function press(event) {
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return
    event.preventDefault()
    event.target.form.lastChild.click()
  }
  const box = { value: unsent.get(id)?.text ?? '', readonly: isSending, onInput: keep, onKeyDown: press }
  return html`<form onSubmit=${submit}>
    <textarea aria-label="Message" placeholder="Message" ...${box} />
    ${onStop && html`<button type="button" title="Esc" onClick=${onStop}>Stop</button>`}
    <button class="primary" title="Enter" disabled=${isSending}>Send</button>
  </form>`
}
