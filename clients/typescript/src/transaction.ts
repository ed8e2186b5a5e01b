import * as is from './arguments.js'
import {
  SESSION_CONDITIONS,
  inTransaction as build,
  itemPath,
  pathOf,
  type AppendOptions,
  type CutOptions,
  type ItemOptions,
} from './builders.js'
import { bodyOf } from './call.js'
import type { Scope } from './cluster.js'
import { decodeMember, toBase64 } from './encoding.js'
import { InvalidArgument } from './errors.js'
import { write, type Operation } from './operation.js'
import type {
  Conditions,
  NewEvent,
  NewTask,
  OperationResult,
  ReadOptions,
  SessionConditions,
  SessionFields,
  SessionId,
  SessionPatch,
  WriteOptions,
} from './types.js'

export interface Skippable {
  /** If the conditions do not hold, leave this operation out and execute the others. */
  else?: 'skip'
}

export interface TransactionResult {
  revision: number
  /** One for each operation. */
  results: OperationResult[]
}

export type TransactionOptions = WriteOptions & ReadOptions

/** Collects operations, and sends nothing. Each method returns the index of its operation in the results. */
export interface Transaction {
  sessions: {
    get(id: SessionId): number
    put(id: SessionId, fields?: SessionFields, options?: SessionConditions & Skippable): number
    patch(id: SessionId, fields: SessionPatch, options?: SessionConditions & Skippable): number
    delete(id: SessionId, options?: SessionConditions & Skippable): number
    append(id: SessionId, events: readonly NewEvent[], options?: AppendOptions & Skippable): number
    rewind(id: SessionId, after_seq: number, options?: CutOptions & Skippable): number
    trim(id: SessionId, before_seq: number, options?: CutOptions & Skippable): number
    check(id: SessionId, conditions: SessionConditions): number
  }
  items: {
    get(key: string): number
    put(key: string, value: unknown, options?: ItemOptions & Skippable): number
    patch(key: string, patch: unknown, options?: ItemOptions & Skippable): number
    delete(key: string, options?: Conditions & Skippable): number
    touch(key: string, options?: Omit<ItemOptions, 'user_id'> & Skippable): number
    add(key: string, amount: number, options?: ItemOptions & Skippable): number
    check(key: string, conditions: Conditions): number
  }
  tasks: {
    create(tasks: NewTask | readonly NewTask[], options?: Skippable): number
    cancel(id: string, options?: Conditions & Skippable): number
    signal(id: string, name: string, value?: unknown, options?: Skippable): number
  }
  /** Fails the transaction with `PreconditionFailed` unless the lock is still held. */
  check(lock: { key: string; token: number }): number
}

export interface Step extends Operation, Skippable {}

function checkOf(path: string, conditions: SessionConditions, shape: is.Shape): Operation {
  is.object(shape)(conditions, 'conditions')
  return write('CHECK', path, undefined, conditions)
}

function checkOfLock(lock: { key: string; token: number }): Operation {
  is.integer(1)((lock as typeof lock | undefined)?.token, 'lock.token')
  return checkOf(itemPath(lock.key), { if_match: lock.token }, is.CONDITIONS)
}

/**
 * A transaction whose operations go into `steps`. Freeze that array when it is sent. Every method checks its arguments
 * and adds its operation inside `around`.
 */
export function collectInto(steps: Step[], around = (add: () => number): number => add()): Transaction {
  const add = (make: () => Operation, options?: Skippable): number =>
    around(() => {
      const operation = make()
      if (Object.isFrozen(steps)) {
        throw new InvalidArgument('the transaction', 'was already sent: add its operations before the function returns')
      }
      return steps.push({ else: options?.else, ...operation }) - 1
    })
  return {
    sessions: {
      get: (id) => add(() => build.get(pathOf('sessions', id), {})),
      put: (id, fields = {}, options = {}) => add(() => build.writeSession('PUT', id, fields, options), options),
      patch: (id, fields, options = {}) => add(() => build.writeSession('PATCH', id, fields, options), options),
      delete: (id, options = {}) => add(() => build.deleteSession(id, options), options),
      append: (id, events, options = {}) => add(() => build.append(id, events, options), options),
      rewind: (id, seq, options = {}) => add(() => build.cut(id, 'after_seq', seq, options), options),
      trim: (id, seq, options = {}) => add(() => build.cut(id, 'before_seq', seq, options), options),
      check: (id, conditions) => add(() => checkOf(pathOf('sessions', id), conditions, SESSION_CONDITIONS)),
    },
    items: {
      get: (key) => add(() => build.get(itemPath(key), {})),
      put: (key, value, options = {}) => add(() => build.putItem(key, value, options), options),
      patch: (key, patch, options = {}) => add(() => build.patchItem(key, patch, options), options),
      delete: (key, options = {}) => add(() => build.deleteItem(key, options), options),
      touch: (key, options = {}) => add(() => build.touchItem(key, options), options),
      add: (key, amount, options = {}) => add(() => build.addToItem(key, amount, options), options),
      check: (key, conditions) => add(() => checkOf(itemPath(key), conditions, is.CONDITIONS)),
    },
    tasks: {
      create: (tasks, options = {}) => add(() => build.createTasks(tasks, options), options),
      cancel: (id, options = {}) => add(() => build.cancelTask(id, options), options),
      signal: (id, name, value, options = {}) => add(() => build.signalTask(id, name, value, options), options),
    },
    check: (lock) => add(() => checkOfLock(lock)),
  }
}

function encodeStep({ method, path, headers = {}, body, else: otherwise }: Step): string {
  const head = JSON.stringify({
    method,
    path,
    headers: Object.keys(headers).length > 0 ? headers : undefined,
    else: otherwise,
  })
  if (body === undefined) return head
  return `${head.slice(0, -1)},${typeof body === 'string' ? `"body":${body}` : `"body_base64":"${toBase64(body)}"`}}`
}

/** The fence goes with the first operation that writes. */
export function transactionOf(steps: readonly Step[], fence?: string): Operation {
  const firstWrite = steps.findIndex(({ method }) => method !== 'GET' && method !== 'CHECK')
  const ops = steps.map((step, i) =>
    encodeStep(i === firstWrite && fence ? { ...step, headers: { ...step.headers, 'Task-Epoch': fence } } : step),
  )
  const kind = steps.every(({ method }) => method === 'GET') ? 'read' : 'write'
  return { method: 'POST', path: 'transactions', kind, body: `{"ops":[${ops.join(',')}]}` }
}

export const checkTransactionOptions = is.object({ ...is.READ, ...is.WRITE })

export async function commit(
  { cluster, fence }: Scope,
  steps: readonly Step[],
  options: TransactionOptions,
): Promise<TransactionResult> {
  Object.freeze(steps)
  if (steps.length === 0) return { revision: cluster.revision, results: [] }
  const { revision, results } = await bodyOf<TransactionResult>({ cluster }, transactionOf(steps, fence), options)
  return { revision, results: results.map((result) => decodeMember(result, 'body')) }
}
