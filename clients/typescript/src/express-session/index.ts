// The store for express-session.
import { Session, Store, type SessionData } from 'express-session'

import * as is from '../arguments.js'
import { itemPath } from '../builders.js'
import type { Client } from '../client.js'
import { HoldfastError, OWNER_DIFFERS, PreconditionFailed, unlessAbsent } from '../errors.js'
import { safeId } from '../ids.js'
import type { ItemRow } from '../types.js'

const DAY_MS = 86_400_000
const LONGEST_TTL_MS = 1e12
// A renewal is skipped if it would move the expiry by less than both of these.
const SKIPPED_SHARE = 0.01
const LONGEST_SKIP_MS = 60_000
// express-session computes `originalMaxAge` again for each renewal, from two readings of the clock.
const LIFETIME_DRIFT_MS = 1000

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

/** What a request can change in a cookie, apart from renewing it. */
interface CookieSettings {
  lifetime_ms: number
  attributes: string
}

/** A session as it was last loaded or saved. */
interface Known {
  sid: string
  revision: number
  end_ms: number
  cookie: CookieSettings
}

type Version = Pick<ItemRow, 'revision' | 'expires_at'>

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

const settingsOf = ({ cookie }: SessionData): CookieSettings => ({
  lifetime_ms: cookie?.originalMaxAge ?? 0,
  attributes: JSON.stringify(cookie, (name, value: unknown) =>
    name === 'expires' || name === 'originalMaxAge' ? undefined : value,
  ),
})

const areSame = (a: CookieSettings, b: CookieSettings): boolean =>
  a.attributes === b.attributes && Math.abs(a.lifetime_ms - b.lifetime_ms) < LIFETIME_DRIFT_MS

/** Waits for a conditional write, which another request may have overtaken. */
async function unlessOvertaken<Result>(write: Promise<Result>): Promise<Result | undefined> {
  try {
    return await write
  } catch (error) {
    if (error instanceof PreconditionFailed) return undefined
    throw error
  }
}

/** Keeps each session as an item that expires with its cookie: `session({ store: new HoldfastStore(hf), ... })`. */
export class HoldfastStore extends Store {
  readonly #hf: Client
  readonly #prefix: string
  readonly #ttl_ms: number
  readonly #userIdOf: HoldfastStoreOptions['userIdOf']
  /** The sessions that have been in the store. If one is missing there, it has ended. */
  readonly #known = new WeakMap<object, Known>()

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
      return this.#remember(sessionOf(item.value), sid, item)
    })
  }

  override createSession(...[request, data]: Parameters<Store['createSession']>): Session & SessionData {
    const session = super.createSession(request, data)
    const known = this.#known.get(data)
    if (known) this.#known.set(session, { ...known, cookie: settingsOf(session) })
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
      const if_match = this.#known.get(session)?.sid === sid ? '*' : undefined
      const cookie = settingsOf(session) // The request can change it during the write.
      const options = { ttl_ms, user_id: this.#userOf(session) }
      const put = (if_match?: '*') => unlessOvertaken(this.#hf.items.put(key, stored, { ...options, if_match }))
      const row = await put(if_match).catch((error: unknown) => {
        // The application has saved a copy of a session with a new user. Only a conditional write changes the user.
        if (error instanceof HoldfastError && error.type === OWNER_DIFFERS) return put('*')
        throw error
      })
      if (row && session instanceof Session) this.#remember(session, sid, row, cookie)
    })
  }

  /**
   * Changes only the cookie. A mere renewal is skipped if it gains little, or if another request has written meanwhile:
   * that one has renewed the session too, and may have changed its lifetime.
   */
  override touch(sid: string, session: SessionData, callback?: Callback<void>): void {
    this.#run(callback, async () => {
      const key = this.#keyOf(sid)
      const ttl_ms = this.#ttlOf(session)
      if (ttl_ms <= 0) return void (await this.#hf.items.delete(key))
      const known = this.#known.get(session)
      const isRenewal = known?.sid === sid && areSame(known.cookie, settingsOf(session))
      const skipped_ms = Math.min(SKIPPED_SHARE * ttl_ms, LONGEST_SKIP_MS)
      if (isRenewal && Math.abs(Date.now() + ttl_ms - known.end_ms) < skipped_ms) return
      const headers: Record<string, string> = isRenewal ? { 'If-Match': `"${known.revision}"` } : {}
      // In a merge patch, null removes an attribute that the cookie no longer has.
      const cookie: unknown = JSON.parse(JSON.stringify(session.cookie ?? {}, (_, value: unknown) => value ?? null))
      // A touch is safe to repeat, and each key would keep a response for a day.
      const options = { body: { session: { cookie } }, query: { ttl_ms }, headers, idempotency_key: null }
      await unlessOvertaken(unlessAbsent(this.#hf.request('PATCH', itemPath(key), options)))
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
        sessions[stored.id] = this.#remember(sessionOf(stored), stored.id, row)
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

  #remember(session: SessionData, sid: string, item: Version, cookie = settingsOf(session)): SessionData {
    this.#known.set(session, { sid, revision: item.revision, end_ms: Date.parse(item.expires_at ?? ''), cookie })
    return session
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
