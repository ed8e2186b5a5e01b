// Finds words in a user's chats. The route does this, because only it knows which events a page shows.
import * as is from '../arguments.js'
import type { Client } from '../client.js'
import { InvalidArgument, unlessAbsent } from '../errors.js'
import type { Page } from '../list.js'
import type { SessionEvent, SessionRow } from '../types.js'
import { eventsOf, pagesOf, readTogether, withFurtherPages, type EventPage } from './reads.js'
import { ChatRefused } from './requests.js'
import { summaryOf, type ChatSummary } from './titles.js'

const LONGEST_QUERY = 256
const MOST_TERMS = 8
const CHATS_PER_REQUEST = 50
const BYTES_AT_ONCE = 4 * 1024 * 1024
const CONTEXT_CHARACTERS = 60
const ALL_EVENTS = { limit: 500 }

export interface ChatHit extends ChatSummary {
  /** The newest message that matches; null if only the title does. */
  message_id: string | null
  /** Plain text around the first term. */
  snippet: { before: string; match: string; after: string }
}

/** `content` is a text, or a list of parts. */
type Message = { id: string; role: string; content?: unknown }

/** The current messages in a session's events, the oldest first. */
export type MessagesIn = (events: SessionEvent[], session_id: string) => Message[]

// Accents, the optional marks of Hebrew and Arabic, and invisible characters. Indic and Japanese marks distinguish words.
const IGNORED =
  /[\u0300-\u036f\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u064b-\u065f\u0670\u0640\u00ad\u061c\u200b-\u200f\u202a-\u202e\u2060-\u2069]|[\ufe00-\ufe0f]/g
// What people type for characters that Unicode does not decompose.
const TYPED = {
  "'": '‘’‚‛ʼ\u05f3',
  '"': '“”„‟«»\u05f4',
  '-': '‐‒–—―−\u05be',
  ae: 'æ',
  d: 'đð',
  h: 'ħ',
  l: 'ł',
  o: 'ø',
  oe: 'œ',
  ss: 'ß',
  σ: 'ς',
}
const PLAIN = new Map(Object.entries(TYPED).flatMap(([plain, others]) => [...others].map((other) => [other, plain])))
const REPLACED = new RegExp(`[${Object.values(TYPED).join('')}]`, 'g')
const NOT_ASCII = /[\x80-\uffff]/

/** Removes the differences of case, accents and typography. Each character's length is independent of the others. */
function fold(text: string): string {
  if (!NOT_ASCII.test(text)) return text.toLowerCase()
  return text
    .normalize('NFKD')
    .replace(IGNORED, '')
    .toUpperCase()
    .toLowerCase()
    .replace(REPLACED, (character) => PLAIN.get(character) as string)
}

export function termsOf(query: unknown): [string, ...string[]] {
  const terms = typeof query === 'string' && query.length <= LONGEST_QUERY ? fold(query).match(/\S+/g) : null
  if (terms !== null && terms.length <= MOST_TERMS) return terms as [string, ...string[]]
  throw new InvalidArgument('query', `must have 1 to ${MOST_TERMS} words, and at most ${LONGEST_QUERY} characters`)
}

function textOf(content: unknown): string {
  if (!Array.isArray(content)) return typeof content === 'string' ? content : ''
  const parts = content as ({ type?: unknown; text?: unknown } | null)[]
  return parts
    .filter((part) => part?.type === 'text' && typeof part.text === 'string')
    .map((part) => part?.text)
    .join('\n')
}

function snippetOf(text: string, term: string): ChatHit['snippet'] {
  const at = fold(text).indexOf(term)
  let [start, end, folded] = [0, 0, 0]
  for (const character of text) {
    const size = character < '\x80' ? 1 : fold(character).length
    if (folded >= at + term.length && size > 0) break // An accent belongs to the letter before it.
    folded += size
    end += character.length
    if (folded <= at) start = end
  }
  const reach = 2 * CONTEXT_CHARACTERS
  return {
    before: [...text.slice(Math.max(0, start - reach), start)].slice(-CONTEXT_CHARACTERS).join(''),
    match: text.slice(start, end),
    after: [...text.slice(end, end + reach)].slice(0, CONTEXT_CHARACTERS).join(''),
  }
}

function hitIn(chat: ChatSummary, messages: Message[], terms: [string, ...string[]]): ChatHit | undefined {
  const shown = messages.filter(({ role }) => role === 'user' || role === 'assistant')
  const found = [{ id: null, content: chat.title }, ...shown].findLast(({ content }) => {
    const text = fold(textOf(content))
    return terms.every((term) => text.includes(term))
  })
  return found && { ...chat, message_id: found.id, snippet: snippetOf(textOf(found.content), terms[0]) }
}

/** Splits the sessions into groups of at most `BYTES_AT_ONCE`. A larger session is alone in its group. */
function groupsOf(sessions: SessionRow[]): SessionRow[][] {
  const groups: SessionRow[][] = []
  let bytes = Infinity
  for (const session of sessions) {
    if (bytes + session.event_bytes > BYTES_AT_ONCE) {
      groups.push([])
      bytes = 0
    }
    groups.at(-1)?.push(session)
    bytes += session.event_bytes
  }
  return groups
}

/** The hits in one page of the user's chats. */
export async function searchChats(
  hf: Client,
  owners: { agent_id: string; user_id: string },
  body: unknown,
  messagesIn: MessagesIn,
  signal: AbortSignal,
): Promise<Page<ChatHit>> {
  is.object({ query: termsOf, cursor: is.orNull(is.text) }, ['query'])(body, 'request')
  const { query, cursor } = body as { query: string; cursor?: string | null }
  const sessions = hf.sessions.list({
    ...owners,
    sort: 'updated',
    limit: CHATS_PER_REQUEST,
    consistency: 'linearizable',
  })
  const { items, next_cursor } = await sessions.page(cursor ?? undefined)
  const terms = termsOf(query)
  const hitOf = async (session: SessionRow, first?: EventPage): Promise<ChatHit | undefined> => {
    const chat = summaryOf(session)
    if (chat === undefined || first === undefined) return undefined
    const events = await unlessAbsent(withFurtherPages(first, ALL_EVENTS, pagesOf(hf, session.id)))
    return events && hitIn(chat, messagesIn(events, session.id), terms)
  }
  const hits: (ChatHit | undefined)[] = []
  for (const group of groupsOf(items)) {
    if (signal.aborted) throw new ChatRefused(408, 'the request was aborted')
    const reads = group.map(({ id }) => eventsOf(id, ALL_EVENTS))
    const pages = await readTogether<(EventPage | undefined)[]>(hf, reads)
    hits.push(...(await Promise.all(group.map((session, i) => hitOf(session, pages[i])))))
  }
  return { items: hits.filter((hit) => hit !== undefined), next_cursor }
}
