// Messages and prompts as lines of text, without what depends on the framework or on the run, such as ids.

/** Every question, text, call, output and reason has a unique word, such as `look_7_`. */
export const wordsIn = (value) => JSON.stringify(value)?.match(/[a-z]+_\d+_/g) ?? []

/** Each framework has its own sentence around the reason for a denial. */
const gistOf = (text) => wordsIn(text).join() || text

function outlineOfPart({ type, text, toolCallId, state, output, errorText, approval }) {
  if (toolCallId === undefined) return type === 'text' ? text : type
  const decision = approval?.approved === undefined ? undefined : `(${approval.approved} ${approval.reason})`
  return [toolCallId, state, output, errorText, decision].filter(Boolean).join(' ')
}

export const outlineOfChat = (messages) =>
  messages.map(({ role, parts }) => {
    const shown = parts.filter(({ type }) => type !== 'step-start')
    return `${role}: ${shown.map(outlineOfPart).join(' | ')}`
  })

/** A worker reports each part of a prompt as `[role, text]`, `['call', id, amount]` or `['result', id, text]`. */
export function outlineOfPrompt(prompt) {
  const lines = prompt.map(([kind, first, second]) => [kind, first, gistOf(second)].filter(Boolean).join(' '))
  // The order of one response's results means nothing to a model, and LangGraph puts the denials first.
  const sorted = (results) => results.split(/(?<=\n)/).sort().join('')
  return `${lines.join('\n')}\n`.replace(/^(result .*\n)+/gm, sorted).trimEnd().split('\n')
}
