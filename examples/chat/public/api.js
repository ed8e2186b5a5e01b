// The page's requests to the web server, and the banner that shows their errors.
import { useEffect, useState } from '/preact/standalone.module.js'

const notice = document.querySelector('[role=alert]')
const WAITING = 'The service is unavailable. Trying again…'
const OFFLINE = 'The server is offline.'
let user // The user whom this page shows.

// Show any unhandled error until the next click, or the next change of the chat.
addEventListener('unhandledrejection', ({ reason }) => (notice.textContent = reason.message))
for (const type of ['click', 'hashchange']) addEventListener(type, () => (notice.textContent = ''))

// The second half of a double click would repeat a request, or hit the button that has moved under the pointer.
function ignoreSecondClick(event) {
  if (event.detail < 2 || !event.target.closest('button')) return
  event.stopPropagation()
  event.preventDefault()
}
addEventListener('click', ignoreSecondClick, { capture: true })

export async function api(method, path, fields) {
  const headers = { 'Content-Type': 'application/json', ...(user && { 'Chat-User': user }) }
  const request = { method, headers, body: JSON.stringify(fields) }
  const response = await fetch(`/api/${path}`, request).catch(() => Promise.reject(new Error(OFFLINE)))
  if (response.status === 401) return user && reload() // Nobody is signed in, or another user is.
  if (response.status === 413) throw new Error('This text is too long. A message needs 1 to 8000 characters.')
  if (!response.headers.get('Content-Type')?.includes('json')) throw new Error(OFFLINE) // A proxy has responded.
  if (!response.ok) throw new Error((await response.json()).message)
  return response.json()
}

// Never resolves, so that the caller does not continue.
function reload() {
  location.reload()
  return new Promise(() => {})
}

// Repeats a read until it succeeds. Its errors can name the nodes' addresses, so users do not see them.
export async function keepTrying(read) {
  for (;;) {
    try {
      const value = await read()
      if (notice.textContent === WAITING) notice.textContent = ''
      return value
    } catch (error) {
      console.warn(error)
      notice.textContent = WAITING
      await new Promise((resolve) => setTimeout(resolve, 2000))
    }
  }
}

// The result of `read`, which runs again when one of the `inputs` changes. An outdated result is dropped.
export function useRead(read, inputs) {
  const [value, setValue] = useState()
  useEffect(() => {
    let isCurrent = true
    keepTrying(() => isCurrent && read()).then((result) => isCurrent && setValue(result))
    return () => (isCurrent = false)
  }, inputs)
  return value
}

// The signed-in user with a new JWT, or undefined.
export async function whoAmI() {
  const me = await keepTrying(() => api('GET', 'me'))
  user = me?.user
  return me
}
