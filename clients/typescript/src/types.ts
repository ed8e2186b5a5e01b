// Rows and fields under the API's names. docs/api.md describes them.
import type { components } from './schema.js'

type Schemas = components['schemas']
type With<Row, Fields> = Omit<Row, keyof Fields> & Fields

export type Problem = Schemas['Problem']
export type SessionFields = Schemas['SessionFields']
export type SessionPatch = Schemas['SessionPatch']
export type SessionRow = Schemas['SessionRow']
export type SessionStatus = Schemas['SessionStatus']
export type Session<State = Record<string, unknown>> = SessionRow & { state: State }
export type NewEvent<Data = unknown> = With<Schemas['NewEvent'], { data: Data }>
export type SessionEvent<Data = unknown> = With<Schemas['Event'], { data: Data }>
export type AppendFields = Omit<Schemas['AppendRequest'], 'events'>
export type Append = Schemas['Append']
export type Trim = Schemas['Trim']
/** `value` is there if it was asked for; bytes are a `Uint8Array`. */
export type ItemRow<Value = unknown> = With<Omit<Schemas['ItemRow'], 'value_base64'>, { value?: Value }>
export type NewTask<Payload = unknown> = With<Schemas['NewTask'], { payload?: Payload; run_at?: Date | string | null }>
export type Task<Payload = unknown, Result = unknown> = With<Schemas['Task'], { payload?: Payload; result?: Result }>
export type TaskStatus = Schemas['TaskStatus']
export type TaskChange = Schemas['TaskFrame']
export type StepRecord<Value = unknown> = With<Schemas['StepRecord'], { value?: Value }>
export type ErrorFields = Schemas['ErrorFields']
export type Agent = Schemas['Agent']
export type AgentRow = Schemas['AgentRow']
export type AgentFields = Schemas['AgentFields']
export type AgentPatch = Schemas['AgentPatch']
export type AgentSummary = Schemas['AgentSummary']
export type Instance = Schemas['Instance']
export type InstanceFields = Schemas['InstanceFields']
export type PollResult = Schemas['PollResult']
export type Schedule = Schemas['Schedule']
export type ScheduleFields = Schemas['ScheduleFields']
export type SchedulePatch = Schemas['SchedulePatch']
export type Change = Schemas['Change']
/** The result of one operation of a transaction. Bytes are a `Uint8Array` in `body`. */
export type OperationResult = Omit<Schemas['OperationResult'], 'body_base64'>

type NotJson = void | symbol | ((...values: never[]) => unknown)
type Json = string | number | boolean | null | Json[] | { [name: string]: Json | undefined }
type StoredName<Name, Value> = Name extends symbol
  ? never
  : unknown extends Value
    ? Name
    : [Value] extends [NotJson]
      ? never
      : Name
type StoredMember<Value> = unknown extends Value ? Value : Value extends NotJson ? undefined : Stored<Value>

/** A value after encoding and decoding as JSON: a `Date` is a string, methods are gone, and undefined is null. */
export type Stored<Value> = unknown extends Value
  ? Value
  : Value extends Json
    ? Value
    : Value extends { toJSON(): infer Encoded }
      ? Stored<Encoded>
      : Value extends NotJson
        ? null
        : Value extends readonly unknown[]
          ? { [Index in keyof Value]: Stored<Value[Index]> }
          : { [Name in keyof Value as StoredName<Name, Value[Name]>]: StoredMember<Value[Name]> }

/** Null is refused. The type allows it, so that a task's `session_id` can be passed as it is. */
export type SessionId = string | null

export type Order = 'asc' | 'desc'
export type Consistency = 'linearizable' | 'own-writes' | 'stale'

export interface CallOptions {
  /** Cancels the call, which then throws `Aborted`. */
  signal?: AbortSignal
  /** The time for all attempts together. */
  deadline_ms?: number
}

export interface ReadOptions extends CallOptions {
  consistency?: Consistency
  min_revision?: number
}

export interface WriteOptions extends CallOptions {
  /** Names the write, so that even another process can repeat it safely. By default, each call gets a new key. */
  idempotency_key?: string
}

export interface Conditions {
  /** A revision, a list of revisions, an ETag, or `'*'`: the resource must exist. */
  if_match?: number | string | readonly number[]
  /** The resource must not exist. */
  if_none_match?: '*'
}

export interface SessionConditions extends Conditions {
  session_epoch?: number
}
