// Every screen and dialog, with the data of the shop and of a second tenant whose tasks have steps and children.
import { visit } from './browser.js'
import { shows } from './page.js'
import { VIEWS, fillShop, registerWorker, times } from './shop.js'
import { failTasks, startParent, startTask } from './tasks.js'

const LAB = '/v1/namespaces/lab'
const SUPPORT = 'agents?ns=shop&id=support'
const TRACE =
  'Traceback (most recent call last):\n  File "crawl.py", line 88, in fetch\nTimeoutError: no response in 30 s'
const CHAT = '019b7a3c-5d1e-7f42-9c0b-6e8d2a41f7b3'

/** A red square of 64 pixels. */
export const PNG =
  'iVBORw0KGgoAAAANSUhEUgAAAEAAAABAAQMAAACQp+OdAAAAA1BMVEXAOSuU7d9gAAAAD0lEQVR42mNgGAWjgHwAAAJAAAHgTR1EAAAAAElFTkSuQmCC'

/** Each stop has a view, a text that it shows, and optionally the button that opens a dialog there. */
export const STOPS = [
  ...Object.entries(VIEWS),
  ['namespaces?sort=quota', 'research'],
  [`${SUPPORT}&tab=queued`, 'reply-later'],
  [`${SUPPORT}&tab=running&task=reply-5010a4`, 'started on'],
  ['agents?ns=lab&id=reporter&task=report', 'crawl-2'],
  ['agents?ns=lab&id=publisher&tab=queued&task=publish', 'Wait for approval'],
  ['agents?ns=lab&id=crawler&tab=failed', 'Traceback'],
  ['agents?ns=default', 'has no agents yet'],
  [`sessions?ns=lab&id=${CHAT}`, 'Reasoning'],
  [`sessions?ns=lab&id=${CHAT}&view=json`, 'being written'],
  ['sessions?ns=lab', 'Why does the chart'],
  ['items?ns=shop', 'locks/stock-sync'],
  ['items?ns=shop&key=catalog%2Fexport', 'Download'],
  ['find?ns=shop&q=nobody', 'with this id'],
  ['overview', 'Members', 'Drain n1'],
  ['namespaces', 'research', 'Quotas of shop'],
  ['namespaces', 'research', 'Namespace:'],
  [SUPPORT, 'ToolError', 'Pause…'],
  [SUPPORT, 'ToolError', 'Limit…'],
  [SUPPORT, 'ToolError', 'Retry 6…'],
  [`${SUPPORT}&tab=failed`, 'ContextTooLong', 'Delete all'],
  ['agents?ns=lab&id=reporter', 'Suspended', 'waiting task…'],
  ['agents?ns=lab&id=reporter&task=report', 'crawl-2', 'Cancel task…'],
  ['agents?ns=lab&id=publisher&task=publish', 'Wait for approval', 'Send signal…'],
  [`sessions?ns=lab&id=${CHAT}`, 'Reasoning', 'Delete…'],
  ['items?ns=shop&key=carts%2Fu-7f3a', '100000000000000000001', 'Delete…'],
]

async function fillChat({ api }) {
  const image = { type: 'file', mediaType: 'image/png', filename: 'chart.png', url: `data:image/png;base64,${PNG}` }
  const answer = [
    { type: 'reasoning', text: 'The gap is in March. The export for that month may be missing.' },
    { type: 'tool-list_exports', state: 'output-available' },
    { type: 'tool-download_export', state: 'output-error', errorText: TRACE },
    { type: 'source-url', url: 'https://example.com/reports/2030/03/monthly-export?format=csv' },
    { type: 'text', text: 'The export for March could not be downloaded.\r\nShall I start it again?' },
    { type: 'tool-start_export', state: 'approval-requested' },
  ]
  const messages = [
    { role: 'user', parts: [{ type: 'text', text: 'Why does the chart have a gap?' }, image] },
    { role: 'assistant', content: '', error: { message: '529 Overloaded' } },
    { role: 'assistant', parts: answer },
  ]
  await api('POST', `${LAB}/sessions/${CHAT}/events`, {
    create: { agent_id: 'reporter', user_id: 'auth0|64f1c2d9e8b7a6', metadata: { title: messages[0].parts[0].text } },
    events: messages.map((data) => ({ type: 'message', data })),
  })
  for (const name of ['vote', `attachments/${'2030-03-monthly-export-'.repeat(3)}.csv`])
    await api('PUT', `${LAB}/items/@session/${CHAT}/${name}`, { up: true })
  await api('PUT', `${LAB}/items/lg-py/t/ai-chat.${CHAT}/last-run`, {})
}

export async function fillTour(cluster) {
  await Promise.all([fillShop(cluster), cluster.api('PUT', LAB, {})])
  const crawls = times(3, (i) => ({ id: `crawl-${i}`, agent_id: 'crawler' }))
  await startParent(cluster, 'lab', { id: 'report', agent_id: 'reporter' }, crawls)
  const crawler = await registerWorker(cluster, 'lab', 'crawler', 'crawler-1')
  await failTasks(cluster, 'lab', crawler, 1, { type: 'TimeoutError', message: TRACE })
  await crawler.take(1)
  const publish = await startTask(cluster, 'lab', { id: 'publish', agent_id: 'publisher', session_id: CHAT })
  await publish('steps', { name: 'render', value: { pages: 12 } })
  await publish('suspend', { name: 'approval', timeout_ms: 86_400_000 })
  await fillChat(cluster)
  await cluster.api('PATCH', '/v1/namespaces/staging', { mode: 'read-only' })
}

/** The page must be wide enough to show a list beside its panel. */
export async function goTo(page, cluster, [view, text, button]) {
  await page.keyboard.press('Escape')
  await page.locator('dialog').waitFor({ state: 'detached' })
  // A draft expires, so it is written when it is needed.
  if (view.includes(CHAT))
    await cluster.api('POST', `${LAB}/sessions/${CHAT}/drafts/next`, { from: 0, parts: ['I have started the'] })
  await visit(page, view)
  await shows(page, text)
  if (!button) return
  await page.getByRole('button', { name: button }).first().click()
  await page.getByRole('dialog').waitFor()
}
