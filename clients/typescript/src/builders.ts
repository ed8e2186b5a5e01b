// Checks arguments and builds the operations that can be sent alone or in a transaction.
import * as is from './arguments.js'
import { read, repeatable, withQuery, write, type Operation } from './operation.js'
import type {
  AppendFields,
  Conditions,
  NewEvent,
  NewTask,
  ScheduleFields,
  SessionConditions,
  SessionFields,
  SessionId,
  SessionPatch,
} from './types.js'

export interface ItemOptions extends Conditions {
  /** The time until the item expires. A put without it makes the item permanent. */
  ttl_ms?: number
  /** The user whose erasure deletes the item. */
  user_id?: string
}

export type AppendOptions = AppendFields & SessionConditions
export type CutOptions = SessionConditions & { expected_seq?: number }

export const SESSION_CONDITIONS: is.Shape = { ...is.CONDITIONS, session_epoch: is.integer() }

export const sessionFields = is.object({
  agent_id: is.orNull(is.label),
  user_id: is.orNull(is.label),
  status: is.orNull(is.oneOf('active', 'paused', 'closed')),
  metadata: is.orNull(is.metadata),
  state: is.orNull(is.jsonObject),
  ttl_ms: is.orNull(is.milliseconds),
  sliding: is.orNull(is.boolean),
  write_policy: is.orNull(is.oneOf('any', 'owner')),
} satisfies is.ShapeOf<SessionFields & SessionPatch>)

/** The fields that the task of a schedule has, too. */
export const TASK: is.ShapeOf<ScheduleFields['task']> = {
  agent_id: is.id,
  type: is.orNull(is.label),
  payload: is.json,
  session_id: is.orNull(is.id),
  user_id: is.orNull(is.label),
  lane: is.orNull(is.label),
  parallel: is.orNull(is.integer(1)),
  when_busy: is.orNull(is.oneOf('queue', 'replace', 'interrupt', 'reject')),
  priority: is.orNull(is.integer(0, 9)),
  max_attempts: is.orNull(is.integer(1)),
  backoff_ms: is.orNull(is.milliseconds),
  max_backoff_ms: is.orNull(is.milliseconds),
  timeout_ms: is.orNull(is.milliseconds),
  retention_ms: is.orNull(is.milliseconds),
}

export const NEW_TASK: is.ShapeOf<NewTask> = {
  id: is.orNull(is.id),
  ...TASK,
  blocks: is.orNull(is.id),
  parent: is.orNull(is.id),
  delay_ms: is.orNull(is.milliseconds),
  run_at: is.orNull(is.time),
}

const newTask = is.object(NEW_TASK, ['agent_id'])
const EVENT: is.ShapeOf<NewEvent> = { id: is.orNull(is.id), type: is.label, data: is.json }
const newEvents = is.listOf(is.object(EVENT, ['type', 'data']), 256)

export function pathOf(collection: string, id: SessionId): string {
  is.id(id, 'id')
  return `${collection}/${id}` // Every character of an id is allowed in a path.
}

export function itemPath(key: string): string {
  is.key(key, 'key')
  // Proxies merge repeated slashes, which would give another key.
  return `items/${key.split('/').map(encodeURIComponent).join('/')}`.replace(
    /\/(\/+)/g,
    (_, more: string) => `/${'%2F'.repeat(more.length)}`,
  )
}

/** `reads` and `writes` are the options that the caller has besides those of the operation. */
function builders(reads: is.Shape, writes: is.Shape) {
  const options = (shape: is.Shape, common = writes): ((given: object) => void) => {
    const check = is.object({ ...shape, ...common })
    return (given) => check(given, 'options')
  }
  const checkRead = options({}, reads)
  const checkWrite = options({})
  const checkConditions = options(is.CONDITIONS)
  const checkRetry = options({ ...is.CONDITIONS, now: is.boolean })
  const checkSession = options(SESSION_CONDITIONS)
  const checkCut = options({ ...SESSION_CONDITIONS, expected_seq: is.integer() })
  const checkItem = options({ ...is.CONDITIONS, ttl_ms: is.milliseconds, user_id: is.label })
  const checkTouch = options({ ...is.CONDITIONS, ttl_ms: is.milliseconds })
  const checkAppend = options({
    ...SESSION_CONDITIONS,
    create: is.orNull(sessionFields),
    expected_seq: is.orNull(is.integer()),
    truncate_after: is.orNull(is.integer()),
    state_patch: is.orNull(is.jsonObject),
  } satisfies is.ShapeOf<AppendFields>)

  function writeItem(method: string, key: string, value: unknown, given: ItemOptions, add?: number): Operation {
    checkItem(given)
    return write(method, withQuery(itemPath(key), { add, ttl_ms: given.ttl_ms, user_id: given.user_id }), value, given)
  }

  return {
    get(path: string, given: object): Operation {
      checkRead(given)
      return read(path)
    },
    change(method: string, path: string, fields: unknown, given: Conditions): Operation {
      checkConditions(given)
      return write(method, path, fields, given)
    },
    writeSession(
      method: string,
      id: SessionId,
      fields: SessionFields | SessionPatch,
      given: SessionConditions,
    ): Operation {
      sessionFields(fields, 'fields')
      checkSession(given)
      return write(method, pathOf('sessions', id), fields, given)
    },
    deleteSession(id: SessionId, given: SessionConditions): Operation {
      checkSession(given)
      return write('DELETE', pathOf('sessions', id), undefined, given)
    },
    append(id: SessionId, events: readonly NewEvent[], given: AppendOptions): Operation {
      const path = `${pathOf('sessions', id)}/events`
      newEvents(events, 'events')
      checkAppend(given)
      const { create, expected_seq, truncate_after, state_patch } = given
      return write('POST', path, { events, create, expected_seq, truncate_after, state_patch }, given)
    },
    cut(id: SessionId, bound: 'after_seq' | 'before_seq', seq: number, given: CutOptions): Operation {
      is.integer()(seq, bound)
      checkCut(given)
      const path = withQuery(`${pathOf('sessions', id)}/events`, { [bound]: seq, expected_seq: given.expected_seq })
      return write('DELETE', path, undefined, given)
    },
    putItem(key: string, value: unknown, given: ItemOptions): Operation {
      is.jsonOrBytes(value, 'value')
      return writeItem('PUT', key, value, given)
    },
    patchItem(key: string, patch: unknown, given: ItemOptions): Operation {
      is.json(patch, 'patch')
      return writeItem('PATCH', key, patch, given)
    },
    addToItem(key: string, amount: number, given: ItemOptions): Operation {
      is.rule(Number.isSafeInteger, 'a whole number')(amount, 'amount')
      return writeItem('POST', key, undefined, given, amount)
    },
    touchItem(key: string, given: Omit<ItemOptions, 'user_id'>): Operation {
      checkTouch(given)
      return repeatable(
        write('POST', withQuery(itemPath(key), { touch: true, ttl_ms: given.ttl_ms }), undefined, given),
      )
    },
    deleteItem(key: string, given: Conditions): Operation {
      checkConditions(given)
      return write('DELETE', itemPath(key), undefined, given)
    },
    createTasks(tasks: NewTask | readonly NewTask[], given: object): Operation {
      if (Array.isArray(tasks)) is.listOf(newTask, 256)(tasks, 'tasks')
      else newTask(tasks, 'task')
      checkWrite(given)
      return write('POST', 'tasks', { tasks: [tasks].flat() })
    },
    cancelTask(id: string, given: Conditions): Operation {
      checkConditions(given)
      return write('POST', `${pathOf('tasks', id)}/cancel`, undefined, given)
    },
    signalTask(id: string, name: string, value: unknown, given: object): Operation {
      const path = `${pathOf('tasks', id)}/signal`
      is.label(name, 'name')
      if (value !== undefined) is.json(value, 'value')
      checkWrite(given)
      return write('POST', path, { name, value })
    },
    retryTask(id: string, given: Conditions & { now?: boolean }): Operation {
      checkRetry(given)
      return write('POST', `${pathOf('tasks', id)}/retry`, given.now ? { now: true } : undefined, given)
    },
  }
}

export const alone = builders(is.READ, is.WRITE)
export const inTransaction = builders({}, { else: is.oneOf('skip') })
