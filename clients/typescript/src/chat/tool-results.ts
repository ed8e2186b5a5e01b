// The write that stores a tool's result. If it failed because the cluster is slow, the answer could not continue.
import type { RunningTask } from '../run.js'
import { after, onAbort } from '../time.js'
import type { Transaction, TransactionResult } from '../transaction.js'

// Nodes wait this long for a cancelled task.
const AFTER_STOP_MS = 30_000

/** A transaction that has no deadline until the task is stopped. */
export async function commitResults(task: RunningTask, collect: (tx: Transaction) => void): Promise<TransactionResult> {
  const limit = new AbortController()
  let stopTimer: (() => void) | undefined
  const stopListening = onAbort(task.signal, () => (stopTimer = after(AFTER_STOP_MS, () => limit.abort())))
  try {
    return await task.client.transaction(collect, { deadline_ms: Infinity, signal: limit.signal })
  } finally {
    stopListening()
    stopTimer?.()
  }
}
