// For "tools/bench-compare failover": the route and the page of docs/ai.md, in Chromium. During each answer, the node
// behind the route freezes. Prints a line for each: the longest pause of the page's text in ms, and the node's role.
//
// usage: HOLDFASTD=PROGRAM node ai-chat.js ROUNDS
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { launchBrowser } from '../../../../tests/console/lib/browser.js'
import { answerWith } from '../../dist/esm/ai/index.js'
import { answer, text } from '../../test/lib/ai-model.js'
import { documentedServer, listen } from '../../test/lib/ai-server.js'
import { Cluster, PATIENCE_MS, until } from '../../test/lib/cluster.js'

const WORDS = Array.from({ length: 100 }, (_, i) => `[${i}]`)
const WORD_MS = 30

/** Runs in the page, and records the longest time between two words. */
function recordPause() {
  let [length, grown_at] = [0, Infinity]
  globalThis.pause_ms = 0
  new MutationObserver(() => {
    const shown = document.querySelector('p + p')?.textContent ?? ''
    if (!shown.includes('[') || shown.length <= length) return
    globalThis.pause_ms = Math.max(globalThis.pause_ms, performance.now() - grown_at)
    ;[length, grown_at] = [shown.length, performance.now()]
  }).observe(document, { subtree: true, childList: true, characterData: true })
}

const cluster = await Cluster.start()
const hasStream = async ({ url }) => !/^holdfast_streams 0$/m.test(await (await fetch(`${url}/metrics`)).text())
const streaming = async () => (await Promise.all(cluster.nodes.map(hasStream))).indexOf(true)
const reply = () => text(...WORDS.flatMap((word) => [word, () => sleep(WORD_MS)]))
const hf = cluster.client()
hf.worker(
  'assistant',
  answerWith((context) => answer(context, reply)),
)
const url = await listen({ after() {} }, await documentedServer(cluster))
const browser = await launchBrowser()

for (let round = 0; round < Number(process.argv[2]); round++) {
  const page = await browser.newPage()
  page.setDefaultTimeout(PATIENCE_MS)
  await page.addInitScript(recordPause)
  await page.goto(`${url}/#${hf.newId()}`)
  await page.fill('input', 'Count')
  await page.press('input', 'Enter')
  await page.getByText('[5]').waitFor()
  const node = cluster.nodes[await streaming()]
  const role = node === (await cluster.leader()) ? 'leader' : 'follower'
  node.process.kill('SIGSTOP')
  await page.locator('output', { hasText: 'ready' }).waitFor()
  node.process.kill('SIGCONT')
  assert.deepEqual(await page.locator('p').allTextContents(), ['Count', WORDS.join('')])
  console.log(Math.round(await page.evaluate(() => globalThis.pause_ms)), role)
  await page.close()
  await until(async () => (await streaming()) < 0)
  await sleep(10_000) // A client leaves no second node within 10 s.
}
await browser.close()
process.exit(0)
