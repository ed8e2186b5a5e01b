// The page's requests to the web server, and the banner that shows their errors.
const notice = document.querySelector('[role=alert]')
const WAITING = 'The service is unavailable. Trying again…'
let user // The user whom this page shows.

// Show any unhandled error until the next click.
addEventListener('unhandledrejection', ({ reason }) => (notice.textContent = reason.message))
addEventListener('click', () => (notice.textContent = ''))

export async function api(method, path, fields) {
  const headers = { 'Content-Type': 'application/json', ...(user && { 'Chat-User': user }) }
  const request = { method, headers, body: JSON.stringify(fields) }
  const response = await fetch(`/api/${path}`, request).catch(() => Promise.reject(new Error('The server is offline.')))
  if (response.status === 401) return user && reload() // Nobody is signed in, or another user is.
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

// The signed-in user with a new JWT, or undefined.
export async function whoAmI() {
  const me = await keepTrying(() => api('GET', 'me'))
  user = me?.user
  return me
}
