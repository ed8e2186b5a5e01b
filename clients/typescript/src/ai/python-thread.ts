// A Python worker for LangGraph keeps a copy of the conversation in a thread, which must not outlive its chat.
import type { Client } from '../client.js'
import { safeId } from '../ids.js'

/**
 * Does what Python's `HoldfastSaver.adelete_thread` does. Call it before the session changes, because a repeated request
 * needs the session to know who owns the thread.
 */
export async function deleteThread(hf: Client, session_id: string): Promise<void> {
  const segment = safeId(`ai-chat.${session_id}`)
  await hf.items.deletePrefix(`lg-py/t/${segment}/c/`) // No checkpoint outlives its values.
  await hf.items.deletePrefix(`lg-py/t/${segment}/`)
  await hf.items.delete(`lg-py/threads/${segment}`)
}
