// What both entries export besides their own class Holdfast.
export type { Agents, BulkOptions } from './agents.js'
export type { AppendOptions, CutOptions, ItemOptions } from './builders.js'
export type { Reply } from './call.js'
export { flagOutage } from './causes.js'
export type { ChildOutcome, NewChild } from './children.js'
export type { Client } from './client.js'
export type { Draft, DraftOptions } from './draft.js'
export {
  Aborted,
  Conflict,
  Fenced,
  HoldfastError,
  InvalidArgument,
  NotFound,
  OutcomeUnknown,
  PreconditionFailed,
  Unavailable,
} from './errors.js'
export type { ChangeFrame, ChangeOptions, FollowOptions, SessionFrame } from './follow.js'
export type { Hook, OutgoingRequest } from './hooks.js'
export { safeId } from './ids.js'
export type { FoundItem, FoundItems, Item, ItemFilters, ItemSearch, Items } from './items.js'
export type { List, ListOptions, Page } from './list.js'
export { LockLost, type Lock, type LockOptions } from './lock.js'
export type { RequestOptions } from './request.js'
export type { Handler, RunningTask } from './run.js'
export type { Schedules } from './schedules.js'
export type { EventFilters, SessionFilters, Sessions } from './sessions.js'
export type { HoldfastOptions, TokenSource } from './settings.js'
export type { RunningStep } from './step-body.js'
export type { StepOptions } from './step-rules.js'
export { Fail, HandlerStuck, Release, RunEnded, StepFailed, TaskStopped, type StopReason } from './task-errors.js'
export type { DecideOptions, StepFilters, TaskFilters, Tasks, WaitOptions } from './tasks.js'
export type { Skippable, Transaction, TransactionOptions, TransactionResult } from './transaction.js'
export type { Fetch } from './transport.js'
export type * from './types.js'
export { encodeVector, type Vector } from './vectors.js'
export type { Snapshot, View, ViewOptions } from './view.js'
export { ProcessBlocked, type Worker, type WorkerOptions } from './worker.js'
