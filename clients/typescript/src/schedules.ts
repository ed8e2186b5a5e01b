import * as is from './arguments.js'
import { TASK, alone as build, pathOf } from './builders.js'
import { bodyOf, call } from './call.js'
import type { Scope } from './cluster.js'
import { unlessAbsent } from './errors.js'
import { hashedId } from './ids.js'
import { LIST, List, type ListOptions } from './list.js'
import type { Operation } from './operation.js'
import type { Conditions, ReadOptions, Schedule, ScheduleFields, SchedulePatch, WriteOptions } from './types.js'

const FIELDS: is.ShapeOf<ScheduleFields & SchedulePatch> = {
  cron: is.text,
  time_zone: is.orNull(is.text),
  paused: is.orNull(is.boolean),
  task: is.object(TASK, ['agent_id']),
}

// Shorter than other ids, because the ids of its tasks also contain a time.
const LONGEST_ID = 100

function schedulePath(id: string): string {
  is.id(id, 'id')
  return pathOf('schedules', id.length > LONGEST_ID ? hashedId(id) : id)
}

const change = (method: string, id: string, fields: unknown, options: Conditions): Operation =>
  build.change(method, schedulePath(id), fields, options)

/** Each schedule creates a task whenever its time has come. */
export class Schedules {
  readonly #scope: Scope

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** Can be called at each start of a program: the next time and an operator's pause stay. */
  async put(id: string, fields: ScheduleFields, options: Conditions & WriteOptions = {}): Promise<Schedule> {
    is.object(FIELDS, ['cron', 'task'])(fields, 'fields')
    return bodyOf(this.#scope, change('PUT', id, fields, options), options)
  }

  /** Undefined if there is no such schedule. */
  async get(id: string, options: ReadOptions = {}): Promise<Schedule | undefined> {
    return unlessAbsent(bodyOf(this.#scope, build.get(schedulePath(id), options), options))
  }

  async patch(id: string, fields: SchedulePatch, options: Conditions & WriteOptions = {}): Promise<Schedule> {
    is.object(FIELDS)(fields, 'fields')
    return bodyOf(this.#scope, change('PATCH', id, fields, options), options)
  }

  /** False if there was no such schedule. Its tasks stay. */
  async delete(id: string, options: Conditions & WriteOptions = {}): Promise<boolean> {
    return (await unlessAbsent(call(this.#scope, change('DELETE', id, undefined, options), options))) !== undefined
  }

  list(options: ListOptions = {}): List<Schedule> {
    is.object(LIST)(options, 'options')
    return new List(this.#scope, 'schedules', options)
  }
}
