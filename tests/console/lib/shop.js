// Realistic data: a shop whose support agent waits and fails in several ways, and a few other tenants.
const SHOP = '/v1/namespaces/shop'
const LEASE_MS = 300_000

/** One view of each screen, with a text that it shows after fillShop(). */
export const VIEWS = {
  overview: 'shop / mailer has no worker',
  namespaces: 'research',
  requests: 'Slow requests',
  'requests?kind=audit': 'chat-deleted',
  'agents?ns=shop': 'refund-approval',
  'agents?ns=shop&id=support&task=reply-backoff': 'Attempt 3 of 3 is due in',
  'agents?ns=shop&id=support&tab=failed': 'ContextTooLong',
  'agents?ns=shop&id=support&tab=schedules': '0 9 * * mon-fri',
  'sessions?ns=shop': 'chat-4471d',
  'sessions?ns=shop&id=chat-4471d': 'the glass jug is cracked',
  'sessions?ns=shop&id=chat-deleted': 'This session was deleted',
  'find?ns=shop&q=u-58c2': '429 from the model provider',
  'items?ns=shop&key=carts%2Fu-7f3a': '100000000000000000001',
}

const FAILURES = [
  [14, 'RateLimitError', '429 from the model provider: retry after 32 s'],
  [6, 'ToolError', 'lookup_order: order 4099 not found'],
  [2, 'ContextTooLong', 'prompt has 205032 tokens, the limit is 200000'],
]

const message = (role, content) => ({ type: 'message', data: { role, content } })
const CONVERSATION = [
  message('user', 'My order 4471 came today, but the glass jug is cracked. Can I get a new one before Friday?'),
  { type: 'tool_call', data: { name: 'lookup_order', order: 4471 } },
  {
    type: 'tool_result',
    data: { name: 'lookup_order', status: 'delivered', items: [{ sku: 'JUG-1500', price: 49.9 }] },
  },
  message('assistant', [
    { type: 'text', text: 'I am sorry about the jug. Would you like a replacement, or a refund of €49.90?' },
  ]),
  message('user', 'A replacement, if it arrives in time. Otherwise the refund.'),
  { type: 'tool_call', data: { name: 'check_stock', sku: 'JUG-1500', postcode: 'LS1' } },
  { type: 'tool_result', data: { name: 'check_stock', error: 'warehouse timed out after 2 s' } },
  { type: 'tool_result', data: { name: 'check_stock', in_stock: 14, earliest_delivery: '2026-12-30' } },
]

export const times = (n, make) => Array.from({ length: n }, (_, i) => make(i))

/** Registers a worker whose lease outlasts a test. Its `take(n)` returns up to n new tasks. */
export async function registerWorker({ api }, ns, agent, name) {
  const path = `/v1/namespaces/${ns}/agents/${agent}/instances/${name}`
  const { epoch } = await api('PUT', path, { ttl_ms: LEASE_MS, metadata: { version: '2.14.1' } })
  const holding = {}
  return {
    async take(take) {
      const { tasks, stop } = await api('POST', `${path}/poll`, { epoch, holding, take })
      for (const id in stop) delete holding[id]
      for (const task of tasks) holding[task.id] = task.epoch
      return tasks
    },
  }
}

async function fillSupport(cluster) {
  const { api } = cluster
  const workers = await Promise.all(
    ['b2kx', 'm4qz', 't8wn'].map((it) => registerWorker(cluster, 'shop', 'support', `support-7d9f-${it}`)),
  )
  const reply = (id, fields) => ({
    id: `reply-${id}`,
    agent_id: 'support',
    type: 'reply',
    payload: { after_seq: 14, model: 'large' },
    ...fields,
  })
  const create = (...tasks) => api('POST', `${SHOP}/tasks`, { tasks })
  const end = (tasks, verb, fields) =>
    Promise.all(tasks.map(({ id, epoch }) => api('POST', `${SHOP}/tasks/${id}/${verb}`, { epoch, ...fields })))
  const chat = { session_id: 'chat-4471d', user_id: 'u-7f3a' }

  await create(reply('7690c0', chat), ...times(24, (i) => reply(`done-${i}`)))
  await end(await workers[0].take(32), 'complete', { result: { tokens: 412 } })
  for (const [n, type, message] of FAILURES) {
    await create(...times(n, (i) => reply(`${type.toLowerCase()}-${i}`)))
    await end(await workers[1].take(32), 'fail', { error: { type, message }, retry: false })
  }
  await create(reply('backoff', { session_id: 'chat-9e21c', user_id: 'u-58c2' }))
  for (const [i, delay_ms] of [0, 900_000].entries()) {
    await end(await workers[i].take(1), 'fail', { error: { type: FAILURES[0][1], message: FAILURES[0][2] }, delay_ms })
  }

  await api('PATCH', `${SHOP}/agents/support`, { max_running: 6 })
  await create(reply('5010a4', chat), ...times(5, (i) => reply(`running-${i}`)))
  for (const worker of workers) await worker.take(2)
  await create(
    reply('37a74c', chat),
    reply('later', { delay_ms: 7_200_000 }),
    reply('refund'),
    { id: 'approve-4471', agent_id: 'refund-approval', blocks: 'reply-refund' },
    ...times(9, (i) => reply(`queued-${i}`)),
    ...times(37, (i) => ({ id: `mail-${i}`, agent_id: 'mailer', type: 'receipt' })),
  )
  await api('PATCH', `${SHOP}/agents/refund-approval`, { manual: true })
  await api('PUT', `${SHOP}/schedules/digest`, {
    cron: '0 9 * * mon-fri',
    time_zone: 'Europe/London',
    task: { agent_id: 'support' },
  })
}

async function fillSessions({ api }) {
  const append = (id, user_id, events, fields) =>
    api('POST', `${SHOP}/sessions/${id}/events`, { create: { agent_id: 'support', user_id, ...fields }, events })
  await Promise.all(times(6, (i) => append(`chat-20${i}af`, `u-10${i}b`, CONVERSATION.slice(0, i + 1))))
  await append('chat-9e21c', 'u-58c2', [message('user', 'Where is my parcel?')])
  await append('chat-4471d', 'u-7f3a', CONVERSATION, {
    ttl_ms: 30 * 86_400_000,
    metadata: { channel: 'web', locale: 'en-GB' },
    state: { topic: 'damaged delivery', order: 4471, verified: true, refund: { amount: 49.9, approved: false } },
  })
  await append('chat-deleted', 'u-0001', CONVERSATION)
  await api('DELETE', `${SHOP}/sessions/chat-deleted`)
}

async function fillItems(cluster) {
  const { api } = cluster
  await api('PUT', `${SHOP}/items/locks/stock-sync?ttl_ms=3600000`, 'worker 7')
  await api(
    'PUT',
    `${SHOP}/items/catalog/export`,
    times(9000, (i) => `SKU-${i}`),
  )
  // JSON.stringify cannot write this number.
  const access = cluster.token ? cluster.nodes[0].directory : cluster.endpoints.join()
  cluster.cli(
    '-e',
    access,
    '-n',
    'shop',
    'put',
    'carts/u-7f3a',
    '{"items":[{"sku":"JUG-1500","count":1}],"ledger":100000000000000000001}',
  )
}

async function fillTenant({ api }, name, kib, max_bytes) {
  await api('PUT', `/v1/namespaces/${name}`, { quotas: { max_bytes } })
  await api('PUT', `/v1/namespaces/${name}/items/corpus`, 'x'.repeat(kib * 1024))
}

export async function fillShop(cluster) {
  await cluster.api('PUT', SHOP, { quotas: { max_bytes: 2 << 20, max_tasks: 10_000 } })
  await Promise.all([
    fillSupport(cluster),
    fillSessions(cluster),
    fillTenant(cluster, 'research', 912, 1 << 20),
    fillTenant(cluster, 'crawler', 590, null),
    fillTenant(cluster, 'staging', 20, 1 << 20),
  ])
  await fillItems(cluster)
}
