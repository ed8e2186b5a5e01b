// The frames of a session's stream and of the change feed.
import * as is from './arguments.js'
import type { Cluster } from './cluster.js'
import { withQuery } from './operation.js'
import { LONGEST_HEARTBEAT_MS, SHORTEST_HEARTBEAT_MS } from './silence.js'
import { follow, type Frame, type StreamNews } from './stream.js'
import type { Change, SessionEvent, TaskChange } from './types.js'

export type SessionFrame<Data = unknown, Part = unknown> =
  /** A connection has begun. Forget all drafts and tasks: they are sent again. */
  | { type: 'open' }
  | { type: 'event'; event: SessionEvent<Data> }
  /** Drop all events after this number. */
  | { type: 'rewind'; after_seq: number }
  /** Keep the first `from` parts of the draft, and add these. A draft without parts has ended. */
  | { type: 'draft'; id: string; from: number; parts: Part[] }
  | { type: 'task'; task: TaskChange }

export type ChangeFrame =
  | { type: 'open' }
  | { type: 'change'; revision: number; time: string; changes: Change[] }
  /** Nothing that matches has changed up to this revision. */
  | { type: 'mark'; revision: number }
  /** Changes were missed: list again. The feed continues after this revision. */
  | { type: 'reset'; revision: number }

export interface FollowOptions {
  /** Begin after this event; by default, with the first. */
  after_seq?: number
  /** Begin with all unfinished tasks of the session, not only with the newest task. */
  tasks?: 'unfinished'
  /** Asks the node for a heartbeat this often, from 1000 to 15 000, and reconnects when three are missing. */
  heartbeat_ms?: number
  /** Ends the loop, without an error. */
  signal?: AbortSignal
}

export interface ChangeOptions {
  /** Of resources, such as `items/web/` or `tasks/`. */
  prefix?: string
  agent_id?: string
  user_id?: string
  /** Begin after this revision; by default, now. */
  after?: number
  /** Ends the loop, without an error. */
  signal?: AbortSignal
}

export const HEARTBEAT: is.Shape = { heartbeat_ms: is.integer(SHORTEST_HEARTBEAT_MS, LONGEST_HEARTBEAT_MS) }

function followEvents<T>(
  cluster: Cluster,
  path: string,
  { signal, heartbeat_ms, ...query }: FollowOptions,
  convert: (news: StreamNews) => T[],
): AsyncGenerator<T, void> {
  const events = ['message', 'rewind', 'draft', 'task']
  return follow(cluster, withQuery(`${path}/events`, query), events, { signal, heartbeat_ms }, convert)
}

export function sessionNews(cluster: Cluster, path: string, options: FollowOptions): AsyncGenerator<StreamNews, void> {
  return followEvents(cluster, path, options, (news) => (news.length === 0 ? [] : [news]))
}

export function toSessionFrame<Data, Part>({ event, data }: Frame): SessionFrame<Data, Part> {
  if (event === 'message') return { type: 'event', event: data as SessionEvent<Data> }
  if (event === 'task') return { type: 'task', task: data as TaskChange }
  const frame = Object(data) as { type: string }
  frame.type = event // A copy would take as long as parsing did.
  return frame as SessionFrame<Data, Part>
}

function frameByFrame<T>(convert: (frame: Frame) => T): (news: StreamNews) => (T | { type: 'open' })[] {
  return (news) => (news === 'open' ? [{ type: 'open' }] : news === 'closed' ? [] : news.map(convert))
}

export function followSession<Data, Part>(
  cluster: Cluster,
  path: string,
  options: FollowOptions,
): AsyncGenerator<SessionFrame<Data, Part>, void> {
  const shape = { after_seq: is.integer(), tasks: is.oneOf('unfinished'), ...HEARTBEAT, signal: is.signal }
  is.object(shape)(options, 'options')
  return followEvents(cluster, path, options, frameByFrame(toSessionFrame<Data, Part>))
}

export function followChanges(cluster: Cluster, options: ChangeOptions): AsyncGenerator<ChangeFrame, void> {
  is.filters({ prefix: is.text, agent_id: is.label, user_id: is.label, after: is.integer(), signal: is.signal })(
    options,
    'options',
  )
  const { signal, ...query } = options
  const convert = ({ event, data }: Frame): ChangeFrame =>
    ({ ...(data as object), type: event === 'message' ? 'change' : event }) as ChangeFrame
  return follow(cluster, withQuery('changes', query), ['message', 'mark', 'reset'], { signal }, frameByFrame(convert))
}
