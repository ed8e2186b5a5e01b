// Finds faults of the layout by measuring the page.

/** Runs in the page. */
function measure() {
  const findings = []
  const name = (element) => `${element.localName}.${element.className} "${element.textContent.slice(0, 40)}"`
  const isShown = (element) =>
    element.checkVisibility() && !element.closest('.unseen, .skip, .jump span, thead, summary code')
  const shown = (selector) => [...document.querySelectorAll(selector)].filter(isShown)

  /** The rectangles of each word. A line may break after a hyphen or a slash. */
  function* wordsOf(element) {
    const texts = document.createTreeWalker(element, NodeFilter.SHOW_TEXT)
    for (let text; (text = texts.nextNode());) {
      if (!isShown(text.parentElement)) continue
      for (const { 0: word, index } of text.data.matchAll(/[\p{L}\d]+/gu)) {
        const range = new Range()
        range.setStart(text, index)
        range.setEnd(text, index + word.length)
        yield [word, [...range.getClientRects()]]
      }
    }
  }

  const isOutside = (inner, outer) => inner.width > 0 && (inner.left < outer.left - 1 || inner.right > outer.right + 1)

  for (const element of shown('button, .button, .badge, .dot, nav a')) {
    for (const [word, rects] of wordsOf(element)) {
      if (new Set(rects.map((it) => it.top)).size > 1) findings.push(`"${word}" is broken in ${name(element)}`)
      if (rects.some((it) => isOutside(it, element.getBoundingClientRect())))
        findings.push(`"${word}" is outside ${name(element)}`)
    }
  }
  for (const box of shown('.card, .panel, .message, .callout, dialog')) {
    const outer = box.getBoundingClientRect()
    const isOver = (it) =>
      !it.parentElement.closest('svg') && isShown(it) && isOutside(it.getBoundingClientRect(), outer)
    const element = [...box.querySelectorAll('*')].find(isOver)
    if (element) findings.push(`${name(element)} overflows ${name(box)}`)
  }
  for (const cell of shown('td, dd, pre')) {
    if (cell.scrollWidth > cell.clientWidth + 1) findings.push(`the text is wider than ${name(cell)}`)
  }
  if (shown('dialog').some((it) => it.getBoundingClientRect().bottom > innerHeight))
    findings.push('the dialog ends below the window')
  if (document.documentElement.scrollWidth > innerWidth) findings.push('the page scrolls sideways')
  return findings
}

/** One line for each word that is broken in a button or a badge, and for each thing that overflows its box. */
export const findingsOfLayout = (page) => page.evaluate(measure)

/** Replaces the console's fonts. Returns whether the machine has this one. */
export const useFont = (page, family) =>
  page.evaluate((family) => {
    document.body.style.fontFamily = `'${family}'`
    document.body.style.setProperty('--mono', "'DejaVu Sans Mono'")
    const context = new OffscreenCanvas(1, 1).getContext('2d')
    const widthIn = (fallback) =>
      Object.assign(context, { font: `16px '${family}', ${fallback}` }).measureText('Holdfast').width
    return widthIn('serif') === widthIn('monospace')
  }, family)
