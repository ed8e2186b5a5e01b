// LangGraph's serializer writes the undefined members of a message, but drops them when it reads the message. Streamed
// messages have such members, so a list that was read and written again would never begin with the stored bytes.
import { utf8 } from '../encoding.js'

const UNDEFINED = '{"lc":2,"type":"undefined"}'

function strip(value: unknown, isInMessage: boolean): void {
  if (typeof value !== 'object' || value === null) return
  const members = value as Record<string, { lc?: unknown; type?: unknown } | null>
  const { lc, type, id } = value as Record<string, unknown>
  const isInside = isInMessage || (lc === 1 && type === 'constructor' && Array.isArray(id))
  for (const [name, member] of Object.entries(members)) {
    if (isInside && !Array.isArray(value) && member?.lc === 2 && member.type === 'undefined') delete members[name]
    else strip(member, isInside)
  }
}

/** The serializer's JSON without the members that reading would drop. */
export function withoutUndefinedInMessages(json: Uint8Array): Uint8Array {
  const text = new TextDecoder().decode(json)
  if (!text.includes(UNDEFINED)) return json
  const value: unknown = JSON.parse(text)
  strip(value, false)
  return utf8(JSON.stringify(value))
}
