// What the checkpointer reads from the config of a run.
import type { RunnableConfig } from '@langchain/core/runnables'
import { getCheckpointId } from '@langchain/langgraph-checkpoint'

import * as is from '../arguments.js'
import { InvalidArgument } from '../errors.js'
import { safeId } from '../ids.js'
import type { Attempt } from './attempt.js'
import { ThreadKeys } from './layout.js'

/** The member of `configurable` that `prepare` sets. LangGraph keeps names with two underscores out of traces. */
export const ATTEMPT = '__holdfast_attempt'

export interface Place {
  keys: ThreadKeys
  ns: string
  /** Empty if the config names no checkpoint. */
  id: string
}

/** Ids often come from a database as numbers. */
const asText = (value: unknown): unknown => (Number.isSafeInteger(value) ? String(value) : value)

export function threadOf(thread_id: unknown, name: string): ThreadKeys {
  const id = asText(thread_id)
  is.anyText(id, name)
  return new ThreadKeys(id as string)
}

export function namespaceOf(config: RunnableConfig): string | undefined {
  const ns = (config.configurable?.['checkpoint_ns'] ?? undefined) as string | undefined
  if (ns !== undefined) is.anyText(ns, 'config.configurable.checkpoint_ns')
  return ns
}

export function checkpointIdOf(config: RunnableConfig): string {
  const id = getCheckpointId(config)
  is.anyText(id, 'config.configurable.checkpoint_id')
  return id
}

export const hasThread = (config: RunnableConfig): boolean => (config.configurable?.['thread_id'] ?? null) !== null

export function placeOf(config: RunnableConfig): Place {
  const name = 'config.configurable.thread_id'
  if (!hasThread(config)) throw new InvalidArgument(name, 'is missing: a graph with a checkpointer needs it')
  const keys = threadOf(config.configurable?.['thread_id'], name)
  return { keys, ns: namespaceOf(config) ?? '', id: checkpointIdOf(config) }
}

/** Applications keep anything under the name `user_id`, so no value of it fails a run. */
export function userOf(config: RunnableConfig, ofTask: string | null = attemptOf(config)?.user_id ?? null): string | undefined {
  const given = asText(config.configurable?.['user_id'])
  if (is.isLabel(given)) return given as string
  return ofTask ?? (typeof given === 'string' && given !== '' ? safeId(given) : undefined)
}

export const attemptOf = (config: RunnableConfig): Attempt | undefined =>
  config.configurable?.[ATTEMPT] as Attempt | undefined
