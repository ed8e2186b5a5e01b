// Compiles only if the types fit the package's use. It is never run.
import { Fenced, Holdfast, HoldfastError, type Snapshot, type Task } from 'holdfast-client'

declare function model(text: string, signal: AbortSignal): AsyncIterable<string>
declare function show(snapshot: Snapshot<string, string>): void
declare const token: string | undefined

const hf = new Holdfast({ endpoints: ['n1'], namespace: 'chat', token, fetch })

export async function ask(id: string, user_id: string, text: string): Promise<number> {
  const { revision } = await hf.transaction((tx) => {
    tx.sessions.append(id, [{ type: 'question', data: text }], { create: { user_id } })
    tx.tasks.create({ agent_id: 'writer', session_id: id, user_id, payload: text, retention_ms: 60_000 })
  })
  return revision
}

export const worker = hf.worker<string>(
  'writer',
  async (task) => {
    const draft = task.draft<string>()
    for await (const word of model(task.payload, task.signal)) draft.add(word)
    task.effects.sessions.append(task.session_id, [{ id: draft.id, type: 'answer', data: draft.parts.join('') }])
  },
  { concurrency: 8 },
)

const view = hf.sessions.view<string, string>('s')
export const stop: () => void = view.subscribe(() => show(view.snapshot()))

export async function count(): Promise<number | undefined> {
  for await (const frame of hf.sessions.follow<{ n: number }>('s'))
    if (frame.type === 'event') return frame.event.data.n
  try {
    return await hf.lock('locks/report', { ttl_ms: 10_000 }, async () => (await hf.items.get<number>('n'))?.value)
  } catch (error) {
    if (error instanceof Fenced) return error.epoch
    if (error instanceof HoldfastError && error.may_be_executed) return error.status
    throw error
  }
}

export const refunds = hf.worker('refunds', async ({ step, waitFor }) => {
  const offer = await step('offer', async ({ key }) => ({ key, times: [new Date()], token, total: () => 1 }))
  offer satisfies { key: string; times: string[]; token: string | undefined }
  // @ts-expect-error Methods are not stored.
  void offer.total
  const nothing: null = await step('notify', () => {})
  const isApproved: boolean | undefined = (await waitFor<boolean>('approval', { timeout_ms: 1 }))?.value
  return isApproved ?? nothing
})

export const sums = hf.worker<number[]>('sums', async (task) => {
  task satisfies Task // As in programs from before task.children().
  await task.step('fetch', () => 1, { max_attempts: 5, backoff_ms: 100 })
  // @ts-expect-error Children have no lane.
  await task.children('wrong', [{ agent_id: 'squares', lane: 'l' }], { timeout_ms: 1 })
  const [first] = await task.children<number>('squares', [{ agent_id: 'squares' }], { timeout_ms: 1 })
  return first?.result satisfies number | null | undefined
})

// @ts-expect-error A task needs an agent.
void hf.tasks.create({ payload: 1 })
// @ts-expect-error The item may be missing.
void hf.items.get('k').then((item) => item.value)
