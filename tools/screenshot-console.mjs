// Creates the README's screenshot of the console: starts three nodes, puts them under load for some minutes, and kills
// the leader once. It needs the packages of "tools/dev setup --full=default", and pngquant to shrink the file.
//
// usage: HOLDFASTD=build/holdfastd node tools/screenshot-console.mjs docs/console.png [MINUTES]
import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'

import { launchBrowser, openPage } from '../tests/console/lib/browser.js'
import { startCluster } from '../tests/console/lib/cluster.js'
import { fillShop, registerWorker, times } from '../tests/console/lib/shop.js'

const CRAWLER = '/v1/namespaces/crawler'
const [file, minutes = '8'] = process.argv.slice(2)
if (!file || !(Number(minutes) > 0)) {
  console.error('usage: node tools/screenshot-console.mjs FILE [MINUTES]')
  process.exit(2)
}

/** Creates and finishes tasks at a rate that rises and falls. About 5 % of the tasks fail. */
async function work(cluster, duration_ms) {
  const worker = await registerWorker(cluster, 'crawler', 'fetcher', 'fetcher-1')
  for (const end = Date.now() + duration_ms; Date.now() < end; await sleep(1000)) {
    const wave = (period_s) => 1 + Math.sin((2 * Math.PI * Date.now()) / (period_s * 1000))
    const tasks = times(Math.round(2 + 2 * wave(170) + wave(70)), () => ({ agent_id: 'fetcher' }))
    await cluster.api('POST', `${CRAWLER}/tasks`, { tasks })
    for (const { id, epoch } of await worker.take(32)) {
      const failure = Math.random() < 0.05 && { error: { type: 'Timeout' }, retry: false }
      await cluster.api('POST', `${CRAWLER}/tasks/${id}/${failure ? 'fail' : 'complete'}`, { epoch, ...failure })
    }
    for (let i = 0; i < 6 + 6 * wave(130); i++) await cluster.api('GET', `${CRAWLER}/stats`)
  }
}

const cluster = await startCluster()
const duration_ms = Number(minutes) * 60_000
await fillShop(cluster)
await Promise.all([work(cluster, duration_ms), sleep(duration_ms / 2).then(() => cluster.killLeader())])

const browser = await launchBrowser()
const page = await openPage(browser, cluster.nodes[0].url)
await page.getByText('shop / mailer').waitFor()
await page.locator('.chart').first().waitFor()
await page.getByText('Loading…').first().waitFor({ state: 'detached' })
execFileSync('pngquant', ['--force', '--nofs', '--strip', '--output', file, '-'], { input: await page.screenshot() })
await browser.close()
