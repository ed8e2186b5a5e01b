// A React page with a chat and a sidebar. page.js and sidebar.js are those of docs/ai.md.
import { useChat } from '@ai-sdk/react'
import { StrictMode, useEffect, useState } from 'react'
import { createRoot } from 'react-dom/client'

import { openChat } from './page.js'
import { chats } from './sidebar.js'

const chat = openChat(location.hash.slice(1))

function Sidebar({ status }) {
  const [items, setItems] = useState([])
  const refresh = async () => setItems((await chats.list()).items)
  useEffect(() => void refresh(), [status])
  return items.map(({ id, title }) => (
    <nav key={id}>
      <h2>{title}</h2>
      <button onClick={() => chats.rename(id, 'Renamed').then(refresh)}>Rename</button>
      <button onClick={() => chats.delete(id).then(refresh)}>Delete</button>
    </nav>
  ))
}

function Page() {
  const { messages, status, error, sendMessage, regenerate, stop, addToolApprovalResponse } = useChat({
    chat,
    resume: true,
  })
  const request = messages.at(-1)?.parts.find(({ state }) => state === 'approval-requested')
  const approve = () => addToolApprovalResponse({ id: request.approval.id, approved: true }).then(() => sendMessage())
  return (
    <>
      <Sidebar status={status} />
      {messages.map(({ id, parts }) => (
        <p key={id}>{parts.flatMap((part) => part.text ?? part.state ?? []).join(' ')}</p>
      ))}
      <output>{error?.message ?? status}</output>
      <input onKeyDown={({ key, target }) => key === 'Enter' && sendMessage({ text: target.value })} />
      <button onClick={() => regenerate()}>Regenerate</button>
      <button onClick={stop}>Stop</button>
      {request && <button onClick={approve}>Approve</button>}
    </>
  )
}

createRoot(document.querySelector('main')).render(
  <StrictMode>
    <Page />
  </StrictMode>,
)
