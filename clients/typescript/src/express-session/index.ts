// The store for express-session.
import { Session, Store, type SessionData } from 'express-session'

import * as is from '../arguments.js'
import { itemPath } from '../builders.js'
import type { Client } from '../client.js'
import { HoldfastError, PreconditionFailed, unlessAbsent } from '../errors.js'
import { safeId } from '../ids.js'

const DAY_MS = 86_400_000
const LONGEST_TTL_MS = 1e12

export interface HoldfastStoreOptions {
  /** What the keys of the items begin with; `web/` by default. It ends in a slash. */
  prefix?: string
  /** How long an unused session is kept if its cookie has no end; a day by default. */
  ttl_ms?: number
  /** The user whose erasure deletes the session. */
  userIdOf?: (session: SessionData) => string | number | null | undefined
}

/** The value of an item. Its key may be a hash of the id. */
interface Stored {
  id: string
  session: SessionData
}

type Callback<Result> = (error: unknown, result?: Result) => void

const checkOptions = is.object({
  prefix(value, name) {
    is.rule((prefix) => typeof prefix === 'string' && prefix.endsWith('/'), 'a string that ends in a slash')(
      value,
      name,
    )
    is.key(`${value as string}${'x'.repeat(128)}`, `${name} with an id of 128 bytes`)
  },
  ttl_ms: is.integer(1, LONGEST_TTL_MS),
  userIdOf: is.callback,
})

/** A merge patch cannot store null, so a touch removes these two members. */
function sessionOf({ session }: Stored): SessionData {
  if (session.cookie) session.cookie = Object.assign({ originalMaxAge: null, expires: null }, session.cookie)
  return session
}

/** Keeps each session as an item that expires with its cookie: `session({ store: new HoldfastStore(hf), ... })`. */
export class HoldfastStore extends Store {
  readonly #hf: Client
  readonly #prefix: string
  readonly #ttl_ms: number
  readonly #userIdOf: HoldfastStoreOptions['userIdOf']
  /** The sessions that have been in the store, with their ids. If one is missing there, it has ended. */
  readonly #known = new WeakMap<object, string>()

  constructor(hf: Client, options: HoldfastStoreOptions = {}) {
    is.client(hf, 'hf')
    checkOptions(options, 'options')
    super()
    this.#hf = hf
    this.#prefix = options.prefix ?? 'web/'
    this.#ttl_ms = options.ttl_ms ?? DAY_MS
    this.#userIdOf = options.userIdOf
  }

  get(sid: string, callback: Callback<SessionData | null>): void {
    this.#run(callback, async () => {
      const item = await this.#hf.items.get<Stored>(this.#keyOf(sid))
      if (item === undefined) return null
      this.#known.set(item.value.session, sid)
      return sessionOf(item.value)
    })
  }

  override createSession(...[request, data]: Parameters<Store['createSession']>): Session & SessionData {
    const session = super.createSession(request, data)
    const sid = this.#known.get(data)
    if (sid !== undefined) this.#known.set(session, sid)
    return session
  }

  /** Does nothing if the session was loaded from the store and has ended since, so that a logout stays one. */
  set(sid: string, session: SessionData, callback?: Callback<void>): void {
    this.#run(callback, async () => {
      // As in other stores, JSON.stringify() decides what is kept: NaN becomes null, and a Set becomes {}.
      const stored = JSON.parse(JSON.stringify({ id: sid, session })) as Stored
      is.jsonObject(stored.session, 'session')
      const key = this.#keyOf(sid)
      const ttl_ms = this.#ttlOf(session)
      if (ttl_ms <= 0) return void (await this.#hf.items.delete(key))
      const if_match = this.#known.get(session) === sid ? '*' : undefined
      try {
        await this.#hf.items.put(key, stored, { ttl_ms, user_id: this.#userOf(session), if_match })
      } catch (error) {
        if (!(error instanceof PreconditionFailed)) throw error
      }
      if (session instanceof Session) this.#known.set(session, sid)
    })
  }

  /** Changes only the cookie, so it undoes no change of another request. */
  override touch(sid: string, session: SessionData, callback?: Callback<void>): void {
    this.#run(callback, async () => {
      const key = this.#keyOf(sid)
      const ttl_ms = this.#ttlOf(session)
      if (ttl_ms <= 0) return void (await this.#hf.items.delete(key))
      // In a merge patch, null removes an attribute that the cookie no longer has.
      const cookie: unknown = JSON.parse(JSON.stringify(session.cookie ?? {}, (_, value: unknown) => value ?? null))
      // Nearly every request touches its session, and each key would keep a response for a day.
      const options = { body: { session: { cookie } }, query: { ttl_ms }, idempotency_key: null }
      await unlessAbsent(this.#hf.request('PATCH', itemPath(key), options))
    })
  }

  destroy(sid: string, callback?: Callback<void>): void {
    this.#run(callback, async () => void (await this.#hf.items.delete(this.#keyOf(sid))))
  }

  /** All sessions, by their ids. */
  override all(callback: Callback<Record<string, SessionData>>): void {
    this.#run(callback, async () => {
      const sessions = Object.create(null) as Record<string, SessionData>
      for await (const row of this.#hf.items.list({ prefix: this.#prefix, values: true, limit: 500 })) {
        const stored = row.value as Stored
        this.#known.set(stored.session, stored.id)
        sessions[stored.id] = sessionOf(stored)
      }
      return sessions
    })
  }

  override length(callback: Callback<number>): void {
    this.#run(callback, async () => {
      const rows = this.#hf.items.list({ prefix: this.#prefix, limit: 500 })
      let count = 0
      let cursor: string | undefined
      do {
        const page = await rows.page(cursor)
        count += page.items.length
        cursor = page.next_cursor ?? undefined
      } while (cursor !== undefined)
      return count
    })
  }

  override clear(callback?: Callback<void>): void {
    this.#run(callback, async () => void (await this.#hf.items.deletePrefix(this.#prefix)))
  }

  #keyOf(sid: string): string {
    is.anyText(sid, 'sid')
    return this.#prefix + safeId(sid)
  }

  #ttlOf(session: SessionData): number {
    const expires = session.cookie?.expires
    const left_ms = expires ? new Date(expires).getTime() - Date.now() : NaN
    return Number.isNaN(left_ms) ? this.#ttl_ms : Math.min(left_ms, LONGEST_TTL_MS)
  }

  #userOf(session: SessionData): string | undefined {
    const given = this.#userIdOf?.(session) ?? undefined
    const user_id = Number.isSafeInteger(given) ? String(given) : given
    if (user_id !== undefined) is.label(user_id, 'the result of options.userIdOf')
    return user_id as string | undefined
  }

  #run<Result>(callback: Callback<Result> | undefined, work: () => Promise<Result>): void {
    // What the callback throws is not the store's error, and must not reach the callback again.
    work().then(
      (result) => callback && process.nextTick(callback, null, result),
      (cause: unknown) => {
        // Express would answer the browser with the error's status, such as the 401 for the server's own token.
        const error = cause instanceof HoldfastError ? new Error(`session store: ${cause.message}`, { cause }) : cause
        if (callback) process.nextTick(callback, error)
        else this.#hf.report(error)
      },
    )
  }
}
