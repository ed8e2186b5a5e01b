// Steps and observations on an open page.
import assert from 'node:assert/strict'

const MAX_TABS = 200

export const shows = (within, text) => within.getByText(text).filter({ visible: true }).first().waitFor()

export const buttonOf = (within, name) => within.getByRole('button', { name, exact: true })

export const apiRequests = (page) => page.record.requests.filter((it) => new URL(it.url()).pathname.includes('/v1/'))

export const isStream = (request) => request.headers().accept === 'text/event-stream'

/** The numbers of the events that a session shows. */
export const eventNumbers = async (page) =>
  (await page.locator('.events .seq').allTextContents()).filter(Boolean).map(Number)

export const showsEvent = (page, seq) => page.locator('.events .seq').getByText(String(seq), { exact: true }).waitFor()

/** Presses Tab until the element has the focus. */
export async function tabTo(target) {
  const element = await target.elementHandle()
  for (let presses = 0; !(await element.evaluate((it) => it === document.activeElement)); presses++) {
    assert.ok(presses < MAX_TABS, `Tab does not reach ${target}`)
    await target.page().keyboard.press('Tab')
  }
}

/** Advances the clock by which the page measures intervals, without firing its timers. */
export const skipAhead = (page, ms) =>
  page.evaluate((ms) => {
    const now = performance.now.bind(performance)
    performance.now = () => now() + ms
  }, ms)
