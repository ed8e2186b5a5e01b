// LangGraph stores a node's writes and the next checkpoint at almost the same time, so they share a transaction.
import type { Client } from '../client.js'
import { HoldfastError, isUnserved } from '../errors.js'
import { internalsOf } from '../internals.js'
import { SharedCommits, type Use } from '../shared-commits.js'
import type { Step } from '../transaction.js'

const shared = new WeakMap<Client, SharedCommits>()

/** The revisions of a task's pending writes decide which of them count, so they need separate transactions. */
function useOf({ path }: Step): Use {
  const task = /^items\/lg-js\/t\/[^/]+\/w\/[^?]*\//.exec(path)?.[0]
  return { name: task ?? path, exclusive: task !== undefined }
}

/** A second request has another idempotency key, so it may follow only a refusal. */
const mayResend = (error: unknown): boolean =>
  error instanceof HoldfastError && !error.may_be_executed && !isUnserved(error)

/** Executes a checkpointer's steps atomically, and resolves when they are stored. */
export function commitShared(hf: Client, steps: readonly Step[]): Promise<unknown> {
  const { commit: send, sharingTurn: nextTurn } = internalsOf(hf)
  if (nextTurn === undefined) return send(steps)
  const commits = shared.get(hf) ?? new SharedCommits({ send, nextTurn, useOf, mayResend })
  shared.set(hf, commits)
  return commits.send(steps)
}
