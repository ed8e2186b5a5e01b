// What a list of chats shows of each session.
import { utf8 } from '../encoding.js'
import { safeId } from '../ids.js'
import type { SessionRow } from '../types.js'

const AUTOMATIC_TITLE_CHARACTERS = 80
export const MAX_METADATA_BYTES = 512
const MAX_METADATA_PAIRS = 16

export interface ChatSummary {
  id: string
  title: string | null
  created_at: string
  updated_at: string
}

export const oneLine = (text: string): string => text.replace(/[\s\p{Cc}\p{Cs}]+/gu, ' ').trim()

/** The start of the first of these texts that is not blank. */
export function titleFrom(...texts: string[]): string | undefined {
  const text = texts.map(oneLine).find(Boolean) ?? ''
  const characters = [...text.slice(0, 2 * AUTOMATIC_TITLE_CHARACTERS)]
  return characters.slice(0, AUTOMATIC_TITLE_CHARACTERS).join('').trim() || undefined
}

/** Whether the session has no title, and room for one. */
export const lacksTitle = ({ metadata }: SessionRow): boolean =>
  !('title' in metadata) && Object.keys(metadata).length < MAX_METADATA_PAIRS

/** `safeId()` hashes a long id, so the session's metadata has to keep it. */
export const idToKeep = (chat_id: string): string | undefined =>
  safeId(chat_id).startsWith('@@') && utf8(chat_id).length <= MAX_METADATA_BYTES ? chat_id : undefined

/** Undefined for a session that no known chat id leads to. */
export function summaryOf({ id: session_id, metadata, created_at, updated_at }: SessionRow): ChatSummary | undefined {
  // Unlike decodeURIComponent(), this accepts any input.
  const unescaped = new URLSearchParams(`id=${session_id.slice(1).replaceAll(':', '%')}`).get('id')
  const id = [session_id, unescaped, metadata['chat_id']].find((each) => each && safeId(each) === session_id)
  return id ? { id, title: metadata['title'] ?? null, created_at, updated_at } : undefined
}
