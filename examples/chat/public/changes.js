// How a tab learns what other tabs and devices have done.
import { useEffect, useState } from '/preact/standalone.module.js'
import { api, keepTrying } from './api.js'

// A page's token outlasts a sign-out, so each change of the user reloads all tabs.
const userChanges = new BroadcastChannel('user')
userChanges.onmessage = () => location.reload()

/** @param {string} [hash] the screen that this tab shows next */
export function announceUser(hash = '') {
  userChanges.postMessage('changed')
  history.replaceState(null, '', `/${hash}`)
  location.reload()
}

// Another device or an operator can delete the account. The server then responds with 401, which reloads the page.
async function watchAccount() {
  if (!document.hidden) await api('GET', 'me').catch(console.warn)
  setTimeout(watchAccount, 3000)
}

// A channel does not receive its own messages, so this one reaches all tabs, including the sender's.
const announcer = new BroadcastChannel('data')
export const announceChange = () => announcer.postMessage('changed')

/**
 * Returns a number that grows whenever the user's data may have changed.
 * @param {import('holdfast-client').Holdfast} hf
 * @param {string} user_id
 */
export function useVersion(hf, user_id) {
  const [version, setVersion] = useState(0)
  useEffect(() => {
    const next = () => setVersion((version) => version + 1)
    new BroadcastChannel('data').onmessage = next
    addEventListener('focus', next) // The feed reports only sessions, and not notes.
    // A browser opens only six connections to a host, so one tab follows the change feed for all tabs.
    async function follow() {
      for await (const { type } of hf.changes({ user_id })) if (type !== 'mark') announceChange()
    }
    navigator.locks.request(`changes of ${user_id}`, () => keepTrying(follow))
    watchAccount()
  }, [])
  return version
}
