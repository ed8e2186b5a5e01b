// examples/chat in Chromium. Its pages, its server and its worker reach the nodes only through deploy/haproxy.cfg.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { Holdfast } from '../../dist/esm/node.js'
import { KEEP_IDLE, PATIENCE_MS, takePort, until } from '../../test/lib/cluster.js'
import { Example, launchBrowser, makeCertificate } from '../../test/lib/example.js'

const WORD_MS = 100
const read = (path) => readFileSync(path, 'utf8')

/** An OpenAI-compatible server that counts until `finish()`. A repeated request gets the same text. */
async function startModel() {
  const responses = []
  const chunk = (content) => `data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`
  const done = 'data: [DONE]\n\n'
  let timer
  const server = createServer(KEEP_IDLE, (req, res) => {
    model.requests++
    res.writeHead(200, { 'content-type': 'text/event-stream' }).write(chunk(model.words.join('')))
    if (timer) responses.push(res)
    else res.end(done)
  })
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  const model = {
    url: `http://127.0.0.1:${server.address().port}/v1`,
    begin() {
      model.words = []
      model.requests = 0
      timer = setInterval(() => {
        model.words.push(`[${model.words.length}] `)
        for (const res of responses) res.write(chunk(model.words.at(-1)))
      }, WORD_MS).unref()
    },
    finish() {
      timer = clearInterval(timer)
      for (const res of responses.splice(0)) res.end(done)
    },
  }
  return model
}

/** Runs in a page, and records each text that its draft shows. */
function recordDrafts() {
  const drafts = (globalThis.drafts = [])
  new MutationObserver(() => {
    const text = document.querySelector('.draft p')?.textContent
    if (text?.includes('[')) drafts.push({ at: performance.now(), text })
  }).observe(document, { subtree: true, childList: true, characterData: true })
}

function longestPause(drafts) {
  let [longest] = drafts
  let pause_ms = 0
  for (const draft of drafts) {
    if (draft.text.length <= longest.text.length) continue
    pause_ms = Math.max(pause_ms, draft.at - longest.at)
    longest = draft
  }
  return pause_ms
}

async function findStreaming(nodes) {
  for (const node of nodes) {
    const response = await fetch(`${node.url}/metrics`, { headers: { authorization: `Bearer ${node.token}` } })
    if (/^holdfast_streams (\d+)/m.exec(await response.text())[1] !== '0') return node
  }
}

export class BalancedChat {
  #example
  #model
  #balancer
  #browser
  #context
  #nodes

  /** `tree` has the example, the client and HAProxy's configuration. By default, it is this checkout. */
  async start(tree) {
    const example = (this.#example = new Example(tree))
    this.#model = await startModel()
    await example.start({ PORT: await takePort(), MODEL_URL: this.#model.url, MODEL: 'counter' })
    const token = read(join(example.directory, 'admin.token')).trim()
    this.#nodes = example.env.PAGE_ENDPOINTS.split(',').map((url, i) => ({ name: `n${i + 1}`, url, token }))
    const { url, ca } = await this.#startBalancer()
    const variables = `export HOLDFAST_ENDPOINTS=${url} PAGE_ENDPOINTS=${url} HOLDFAST_CA='${ca}'\n`
    appendFileSync(join(example.directory, 'env'), variables)
    process.kill(example.pidsWith('/server.js')[0], 'SIGKILL') // tools/run-example restarts both with these variables.
    process.kill(example.pidOf('worker'), 'SIGKILL')
    await until(() => example.process.output.includes('server stopped'))
    await until(() => fetch(example.url, { method: 'HEAD' }).catch(() => false))

    this.#browser = await launchBrowser()
    this.#context = await this.#browser.newContext({ baseURL: example.url, ignoreHTTPSErrors: true })
    this.#context.setDefaultTimeout(PATIENCE_MS)
    await this.#context.addInitScript(recordDrafts)
    // No tab follows the change feed, so that each stream in the nodes' metrics shows the answer.
    await this.#context.addInitScript('navigator.locks.request = () => {}')
    await this.#post('login', { name: 'ann', password: 'password of ann' })
    assert.equal((await (await this.#context.request.get('/api/me')).json()).endpoints, url)
  }

  async stop() {
    this.#balancer?.kill()
    await Promise.all([this.#browser?.close(), this.#example.stop()])
  }

  /** The leader is first. */
  async nodes() {
    const hf = new Holdfast({ endpoints: this.#nodes.map(({ url }) => url), token: this.#nodes[0].token })
    const leader = await until(async () => (await hf.request('GET', '/v1/cluster')).body.leader)
    return [...this.#nodes].sort((a, b) => (b.name === leader) - (a.name === leader))
  }

  /**
   * Freezes one of the nodes while it streams an answer, which continues for at least so many `words`. Fails unless each
   * tab shows the text whole and once. Returns the longest pause in any tab, and how often the model was asked.
   */
  async freezeDuringAnswer(nodes, words) {
    const { id } = await this.#post('chats', { id: randomUUID(), text: 'Count' })
    const { tabs, node } = await this.#openTabs(id, nodes)
    const allShow = (selector, hasText) => Promise.all(tabs.map((tab) => tab.locator(selector, { hasText }).waitFor()))
    this.#model.begin()
    await this.#post(`chats/${id}/ask`, { id: randomUUID(), text: 'Count' })
    await allShow('.draft', '[5]')
    const [pid] = this.#example.pidsWith(`--name\0${node.name}\0`)
    process.kill(pid, 'SIGSTOP')
    try {
      await allShow('.draft', `[${this.#model.words.length + words}]`)
      this.#model.finish()
      await allShow('.answer')
    } finally {
      process.kill(pid, 'SIGCONT')
    }

    const whole = this.#model.words.join('')
    const pauses = []
    for (const tab of tabs) {
      await tab.locator('.draft').waitFor({ state: 'detached' })
      assert.deepEqual(await tab.locator('article p').allTextContents(), ['Count', whole])
      const drafts = await tab.evaluate(() => globalThis.drafts)
      for (const { text } of drafts) assert.equal(text, whole.slice(0, text.length))
      pauses.push(longestPause(drafts))
      await tab.close()
    }
    const stored = (await this.#example.hf.sessions.events(id).toArray()).map(({ data }) => data.text)
    assert.deepEqual(stored, ['Count', whole])
    return { pause_ms: Math.max(...pauses), attempts: this.#model.requests }
  }

  /** Opens the chat in further tabs until HAProxy gives one of the nodes a stream. */
  async #openTabs(id, nodes) {
    await until(async () => !(await findStreaming(nodes)))
    const tabs = []
    const node = await until(async () => {
      // A browser opens at most six connections to one host.
      if (tabs.length === 4) await Promise.all([tabs.shift().close(), sleep(500)])
      const tab = await this.#context.newPage()
      tabs.push(tab)
      await tab.goto(`/#${id}`)
      await tab.getByRole('status').getByText('Live').waitFor()
      return findStreaming(nodes)
    })
    return { tabs, node }
  }

  async #startBalancer() {
    const { directory, tree } = this.#example
    const [ca, file] = ['site.pem', 'haproxy.cfg'].map((name) => join(directory, name))
    makeCertificate(ca)
    const address = `127.0.0.1:${await takePort()}`
    const configuration = read(join(tree, 'deploy/haproxy.cfg'))
      .replaceAll('/etc/haproxy', directory)
      .replace(/^ *(user|group) .*/gm, '')
      .replace('bind :443', `bind ${address}`)
      .replace(/10\.0\.0\.(\d):7080/g, (_, number) => new URL(this.#nodes[number - 1].url).host)
    assert.doesNotMatch(configuration, /10\.0\.0\.|bind :/)
    writeFileSync(file, configuration)
    this.#balancer = spawn('setpriv', ['--pdeathsig', 'KILL', 'haproxy', '-f', file])
    this.#balancer.stderr.on('data', (bytes) => appendFileSync(join(directory, 'haproxy.log'), bytes))
    const url = `https://${address}`
    await new Holdfast({ endpoints: url, ca }).request('GET', '/readyz', { deadline_ms: PATIENCE_MS })
    return { url, ca }
  }

  async #post(path, data) {
    const response = await this.#context.request.post(`/api/${path}`, { data, headers: { connection: 'close' } })
    assert.ok(response.ok(), await response.text())
    return response.json()
  }
}
