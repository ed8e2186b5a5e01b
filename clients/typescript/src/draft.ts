import * as is from './arguments.js'
import { Caller } from './caller.js'
import type { Cluster, Scope } from './cluster.js'
import { DraftSender, type DraftSource } from './draft-sender.js'
import { Fenced, HoldfastError, isUnserved } from './errors.js'
import { repeatable, write, type Operation } from './operation.js'
import { after, now } from './time.js'

export interface DraftOptions {
  session_epoch?: number
}

// Nodes drop a draft five minutes after its last part.
const RENEWAL_MS = 4 * 60_000

const checkOptions = is.object({ session_epoch: is.integer() })

/** Keeps track of which parts of a draft the nodes have. */
class Upload implements DraftSource {
  readonly request: Operation
  readonly fence: string | undefined
  readonly identity: string
  caller: Caller | undefined
  state: 'open' | 'stopped' | 'ending' = 'open'
  readonly #cluster: Cluster
  readonly #sender: DraftSender
  /** Strings cannot change, so they are not kept a second time as JSON. */
  readonly #parts: (string | { json: string })[] = []
  /** How many parts the nodes have. */
  #from = 0
  /** How many they have if the last request succeeds: 0 if that ends the draft, undefined if there was none. */
  #sent: number | undefined
  #isEnqueued = false
  #hasOnlyStrings = true
  #unavailable_since: number | undefined
  #sent_at = now()
  #stopRenewal: (() => void) | undefined

  constructor({ cluster, fence }: Scope, sessionPath: string, id: string, options: DraftOptions) {
    const [task_id, epoch] = fence?.split('=') ?? []
    const task = epoch === undefined ? {} : { task_id, task_epoch: Number(epoch) }
    const session_id = sessionPath.slice('sessions/'.length)
    this.request = repeatable(write('POST', `${sessionPath}/drafts/${id}`, undefined, options))
    this.fence = fence
    this.identity = JSON.stringify({ session_id, id, session_epoch: options.session_epoch, ...task }).slice(1, -1)
    this.#cluster = cluster
    this.#sender = DraftSender.of(cluster)
  }

  add(part: unknown): void {
    if (this.state !== 'open') return
    try {
      is.json(part, 'part')
      this.#hasOnlyStrings &&= typeof part === 'string'
      this.#parts.push(typeof part === 'string' ? part : { json: JSON.stringify(part) })
    } catch (error) {
      return this.#fail(error)
    }
    this.#enqueue()
  }

  /** Sends all parts again whenever the draft has been idle for long, until it is stopped. */
  renew(): void {
    if (this.state !== 'open') return
    if (now() - this.#sent_at >= RENEWAL_MS) {
      this.#sent_at = now()
      if (!this.#isEnqueued) this.#from = 0
      this.#enqueue()
    }
    this.#stopRenewal = after(this.#sent_at + RENEWAL_MS - now(), () => this.renew())
  }

  stop(): void {
    this.#stopRenewal?.()
    if (this.state === 'open') this.state = 'stopped'
  }

  end(): void {
    this.#stopRenewal?.()
    this.state = this.#sent === undefined ? 'stopped' : 'ending'
    this.#enqueue()
  }

  isWanted(): boolean {
    return this.state === 'ending' || (this.state === 'open' && this.#from < this.#parts.length)
  }

  encode(): string {
    if (this.state === 'ending') this.#parts.length = this.#from = 0
    this.#sent = this.#parts.length
    this.#sent_at = now()
    const parts = this.#parts.slice(this.#from)
    // One call for the whole list is much faster than one for each part.
    const list = this.#hasOnlyStrings
      ? JSON.stringify(parts)
      : `[${parts.map((part) => (typeof part === 'string' ? JSON.stringify(part) : part.json)).join()}]`
    return `"from":${this.#from},"parts":${list}`
  }

  skip(): void {
    this.#isEnqueued = false
  }

  settle(error?: unknown): void {
    this.#isEnqueued = false
    if (this.#shouldRetry(error)) return this.#enqueue()
    if (this.#sent === 0) {
      this.state = 'stopped'
      // A fenced draft has ended with its task.
      if (error !== undefined && !(error instanceof Fenced)) this.#cluster.report(error)
    } else if (error === undefined || this.state !== 'open') {
      this.#from = this.#sent ?? 0
    } else if (error instanceof HoldfastError && error.type === 'draft-conflict') {
      const { parts = 0 } = error
      this.#from = parts <= this.#parts.length ? parts : 0
    } else if (isUnserved(error) || isBusy(error)) {
      this.#cluster.report(error)
      if (this.#parts.length === this.#sent) return // The next part tries again.
    } else {
      this.#fail(error)
    }
    this.#enqueue()
  }

  /** A 503 within a batch is retried for as long as that of a request. */
  #shouldRetry(error: unknown): boolean {
    if (isBusy(error) && now() - (this.#unavailable_since ??= now()) < this.#cluster.deadline_ms) return true
    this.#unavailable_since = undefined
    return false
  }

  #enqueue(): void {
    if (this.#isEnqueued || !this.isWanted()) return
    this.#isEnqueued = true
    if (this.#cluster.hasTokenFunction) this.caller ??= new Caller(this.#cluster.askForToken)
    if (this.#sent === undefined) this.#sender.begin(this)
    else this.#sender.enqueue(this)
  }

  #fail(error: unknown): void {
    this.state = 'stopped'
    this.#cluster.report(error)
  }
}

const isBusy = (error: unknown): boolean => error instanceof HoldfastError && error.status === 503 && !isUnserved(error)

const uploads = new WeakMap<object, Upload>()

/** Whether the draft has parts that it will still send, or that no node has acknowledged yet. */
export const isSending = (draft: Draft): boolean => uploads.get(draft)?.isWanted() ?? false

/** Keeps the nodes from dropping the draft while it gets no parts. The caller must stop or end it. */
export const keepAlive = (draft: Draft<never>): void => uploads.get(draft)?.renew()

/** Shows the parts of an event to those who follow the session. It never makes its caller wait or fail. */
export class Draft<Part = unknown> {
  /** Give the event this id, so that it replaces the draft. */
  readonly id: string
  readonly #parts: Part[] = []
  readonly #upload: Upload

  constructor(scope: Scope, sessionPath: string, options: DraftOptions) {
    checkOptions(options, 'options')
    this.id = scope.cluster.uuid()
    this.#upload = new Upload(scope, sessionPath, this.id, options)
    uploads.set(this, this.#upload)
  }

  /** All that were added, whether or not they were sent. */
  get parts(): readonly Part[] {
    return this.#parts
  }

  add(part: Part): void {
    this.#parts.push(part)
    this.#upload.add(part)
  }

  /** Sends nothing more. Call it before the event is appended; a worker does that for the drafts of its task. */
  stop(): void {
    this.#upload.stop()
  }

  /** Stops the draft, and removes it from those who follow the session. For a draft that no event will replace. */
  end(): void {
    this.#upload.end()
  }
}
