// One chat: its messages, the answer that is being written, and the box for the next question.
import { html, useEffect, useMemo, useState } from '/preact/standalone.module.js'
import { api } from './api.js'
import { canRegenerate, isMessage, isUnfinished, withoutReplaced } from './messages.js'

function progressOf({ status, error }) {
  if (error?.type === 'outage') return 'The model is unavailable. Waiting for it to return…'
  if (status === 'running') return 'Thinking…'
  return error ? 'That did not work. Trying again…' : 'Waiting for a worker…'
}

// A decision and its outcome appear below their request, even if later messages came between them.
function inDisplayOrder(events) {
  const isReply = (event) => !isMessage(event) && event.data.approval
  const replies = Map.groupBy(events.filter(isReply), ({ data }) => data.approval)
  return withoutReplaced(events).flatMap((it) => (isReply(it) ? [] : [it, ...(replies.get(it.data.approval) ?? [])]))
}

function digestOf(chats, titles) {
  if (titles.size === 0) return 'Loading…'
  const lines = chats
    .filter(({ id }) => titles.has(id))
    .map(({ id, messages }) => `• ${titles.get(id)} (${messages} message${messages === 1 ? '' : 's'})`)
  return `Your chats of the last 24 hours:\n${lines.join('\n') || 'None.'}`
}

export const Header = ({ title, children }) =>
  html`<header>
    <button class="menu" aria-label="Chats" onClick=${() => document.querySelector('dialog').showModal()}>☰</button>
    <h1>${title}</h1>
    ${children}
  </header>`

export function Chat({ id, titles, isMissing, newId, onOpen, events, drafts, tasks, connected, error }) {
  const title = titles.get(id)
  const isDigest = id?.startsWith('digest-')
  function act(action, fields) {
    return (event) => {
      // The button is about to disappear. A keyboard's click has no count, and its user needs the focus elsewhere.
      if (event.detail === 0) document.querySelector('textarea')?.focus()
      return api('POST', `chats/${id}/${action}`, fields)
    }
  }
  async function remove() {
    if (!confirm(`Delete all messages of “${title}”? Saved notes stay under “Notes and account”.`)) return
    await api('DELETE', `chats/${id}`)
    onOpen('')
  }
  const task = tasks.findLast(({ type }) => type === 'answer')
  const isBusy = isUnfinished(task)
  const last = events.findLast(isMessage)
  const failure = task?.status === 'failed' && task.error
  const reason = (failure?.type === 'Fail' && failure.message) || 'something went wrong' // Only a Fail is for users.
  const decided = events.filter(({ type }) => type === 'decision').map(({ data }) => data.approval)
  const waiting = tasks.filter((task) => isUnfinished(task) && !decided.includes(task.id))

  useEffect(() => {
    const isForChat = (event) => !event.isComposing && !document.querySelector('dialog').open
    const press = (event) => isBusy && event.key === 'Escape' && isForChat(event) && act('stop')(event)
    addEventListener('keydown', press)
    return () => removeEventListener('keydown', press)
  }, [isBusy])

  const message = ({ seq, type, data: { text, chats, stopped, approval } }) =>
    html`<article key=${seq} class=${type}>
      <p>${text ?? digestOf(chats, titles)}</p>
      ${stopped && html`<small>Stopped</small>`}
      ${
        type === 'answer' &&
        waiting.some((task) => task.id === approval) &&
        html`<button class="primary" onClick=${act('decide', { approval, approved: true })}>Approve</button>
          <button onClick=${act('decide', { approval, approved: false })}>Decline</button>`
      }
    </article>`
  // A streamed token changes only the drafts, so the stored messages are not rendered again.
  const messages = useMemo(() => html`<div>${inDisplayOrder(events).map(message)}</div>`, [events, tasks, titles])
  const empty = id
    ? html`<small>${title ? 'No messages yet.' : 'Loading…'}</small>`
    : html`<h2>What can I help with?</h2>
        <small>Ask anything, or try “Remember that I like tea”.</small>`

  if (error || isMissing) {
    const trouble = error?.status === 410 ? 'This chat was deleted.' : 'This chat cannot be loaded. Reload the page.'
    return html`<main><${Header} /><p class="empty">${error ? trouble : 'There is no such chat.'}</p></main>`
  }
  return html`<main>
    <${Header} title=${id ? title : 'New chat'}>
      ${id && html`<small role="status" class=${connected && 'live'}>${connected ? 'Live' : 'Connecting…'}</small>`}
      ${title && html`<button onClick=${remove}>Delete</button>`}
    <//>
    <section tabindex="0" aria-label="Messages">
      <div role="log" aria-busy=${isBusy} class=${events.length === 0 && 'empty'}>
        ${events.length > 0 ? messages : empty}
        ${isBusy && html`<article class="draft"><p>${drafts.at(-1)?.parts.join('') ?? progressOf(task)}</p></article>`}
        ${failure && html`<p class="error">No ${last?.type === 'answer' && 'new '}answer: ${reason}</p>`}
        ${!isBusy && !isDigest && canRegenerate(last) && html`<button onClick=${act('regenerate')}>↻ Regenerate</button>`}
      </div>
    </section>
    ${!isDigest && html`<${Composer} id=${id} newId=${newId} onSent=${onOpen} onStop=${isBusy && act('stop')} />`}
  </main>`
}

// What the user has typed in each chat, and has not sent. The page chooses the ids of a question and of a new chat,
// so that the server recognizes them if its reply is lost and the user sends again.
const unsent = new Map()

function Composer({ id, newId, onSent, onStop }) {
  if (!unsent.has(id)) unsent.set(id, { text: '', isSending: false })
  const message = unsent.get(id)
  message.redraw = useState()[1] // The user can leave the chat and return while the message is being sent.
  const { isSending } = message
  useEffect(() => document.querySelector('textarea').focus(), [isSending])
  const keep = ({ target }) => (message.text = target.value)

  async function submit(event) {
    event.preventDefault()
    const { text } = message
    if (message.isSending || !text.trim()) return
    if (message.sent?.text !== text) message.sent = { id: newId(), text }
    message.chat ??= id ?? newId()
    message.isSending = true
    message.redraw({})
    const section = document.querySelector('section')
    try {
      if (!id) await api('POST', 'chats', { id: message.chat, text })
      await api('POST', `chats/${message.chat}/ask`, message.sent)
      unsent.delete(id) // Not reached after an error, so the user keeps the text.
      onSent(message.chat)
      section.scrollTo(0, 0)
    } finally {
      message.isSending = false
      message.redraw({})
    }
  }
  function press(event) {
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return
    event.preventDefault()
    event.target.form.lastChild.click()
  }
  const box = { value: message.text, readonly: isSending, onInput: keep, onKeyDown: press }
  return html`<form onSubmit=${submit}>
    <textarea aria-label="Message" placeholder="Message" ...${box} />
    ${onStop && html`<button type="button" title="Esc" onClick=${onStop}>Stop</button>`}
    <button class="primary" title="Enter" disabled=${isSending}>Send</button>
  </form>`
}
