// The check that a server program keeps two users apart.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'

import { Holdfast } from 'holdfast-client'

import { erase } from './integrations.js'

/** Each of Ada's texts contains this. */
export const SECRET = 'my diagnosis'

/** A stored response has its texts unchanged, between binary fields. */
const decoded = (line) =>
  line.replace(/(?<="stored_base64":)"([^"]*)"/, (_, base64) => JSON.stringify(atob(base64).replace(/[^ -~]/g, ' ')))

/** The lines of an export, without its header and its end. */
export async function exportOf({ endpoints, namespace, token = '', ca = '' }) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-export.'))
  const file = join(directory, 'export.jsonl')
  const env = { ...process.env, HOLDFAST_ENDPOINTS: String(endpoints), HOLDFAST_TOKEN: token, HOLDFAST_CA: ca }
  const cli = join(dirname(process.env.HOLDFASTD), 'holdfast')
  try {
    await promisify(execFile)(cli, ['namespace', 'export', namespace, file], { env })
    return readFileSync(file, 'utf8').trimEnd().split('\n').slice(1, -1).map(decoded)
  } finally {
    rmSync(directory, { recursive: true })
  }
}

/** Her lines, and all lines in her chats. A task that has succeeded is left out, because it can expire. */
function linesOfAda(lines, chats, hers) {
  return lines.filter((line) => {
    const { kind, id, session_id, status } = JSON.parse(line)
    return status !== 'succeeded' && (hers.test(line) || chats.includes(kind === 'session' ? id : session_id))
  })
}

/**
 * Call this when Ada has used the program, and her data is at rest. `admin` has a client's options, with the name of a
 * file as `ca`. `asBob` gets the ids of her chats and tasks, and returns all that the program has sent to him.
 */
export async function assertKeptApart(admin, asBob, user_id = 'ada') {
  const hers = new RegExp(`\\bada\\b|\\b${user_id}\\b|${SECRET}`)
  const hf = new Holdfast(admin)
  const idsOf = async (group) => (await group.list({ user_id }).toArray()).map(({ id }) => id)
  const [chats, tasks] = await Promise.all([idsOf(hf.sessions), idsOf(hf.tasks)])
  const before = linesOfAda(await exportOf(admin), chats, hers)
  assert.notDeepEqual(before, [], 'Ada has stored nothing')

  assert.doesNotMatch(JSON.stringify(await asBob({ chats, tasks })), hers)
  assert.deepEqual(linesOfAda(await exportOf(admin), chats, hers), before)

  await erase(hf, user_id)
  const left = await exportOf(admin)
  // The id of a deleted session is blocked for a day.
  const isMarker = (line) => JSON.parse(line).kind === 'deleted_session' && chats.includes(JSON.parse(line).id)
  const isHers = (line) => hers.test(line) || chats.some((id) => line.includes(id))
  assert.deepEqual(
    left.filter((line) => isHers(line) && !isMarker(line)),
    [],
  )
  assert.match(left.join(), /\bbob\b/, "the erasure has removed Bob's data")
}

/** A browser that keeps its cookie. `send` is like `fetch`. Each request checks its status, and returns its body. */
export function browserOf(send, { cookie = '', headers = {} } = {}) {
  const browser = async (status, method, path, body) => {
    const all = { 'content-type': 'application/json', cookie, ...headers }
    const response = await send(path, { method, headers: all, body: JSON.stringify(body) })
    assert.equal(response.status, status, `${method} ${path}`)
    cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie
    const text = await response.text()
    browser.received.push(text)
    return status !== 204 && response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : text
  }
  return Object.assign(browser, { received: [] })
}
