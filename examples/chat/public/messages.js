// For the page, the server and the worker. A regenerated answer is appended, so that the old one remains if the model
// fails. Of several answers to one question, the last one counts.
export const isMessage = ({ type }) => type === 'question' || type === 'answer'

export function withoutReplaced(events) {
  const messages = events.filter(isMessage)
  const replaced = new Set(messages.filter(({ type }, i) => type === 'answer' && messages[i + 1]?.type === 'answer'))
  return events.filter((event) => !replaced.has(event))
}

export const canRegenerate = (lastMessage) => lastMessage !== undefined && !lastMessage.data.approval
export const isUnfinished = (task) => task?.status === 'queued' || task?.status === 'running'
