// What the nodes of a cluster have done and stored, according to their metrics.
import { setTimeout as sleep } from 'node:timers/promises'

import { until } from './clock.js'

/** Returns a function that adds up the samples that match a pattern. */
async function scrape(endpoint) {
  const lines = (await (await fetch(`${endpoint}/metrics`)).text()).split('\n')
  return (pattern) =>
    lines.filter((line) => pattern.test(line)).reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}

async function readOnce(endpoints) {
  const nodes = await Promise.all(endpoints.map(scrape))
  const total = (pattern) => nodes.reduce((sum, node) => sum + node(pattern), 0)
  const [first] = nodes
  return {
    requests: total(/^holdfast_http_requests_total\{route="\/v1\//),
    polls: total(/^holdfast_http_requests_total\{route="[^"]*\/poll"/),
    cpu_seconds: total(/^process_cpu_seconds_total /),
    term: first(/^holdfast_raft_term /),
    entries: first(/^holdfast_raft_applied_index /),
    unapplied:
      Math.max(...nodes.map((node) => node(/^holdfast_raft_commit_index /))) - first(/^holdfast_raft_applied_index /),
    commands: first(/^holdfast_executed_commands_total /),
    response_bytes: first(/^holdfast_answer_bytes /),
    records: first(/^holdfast_store_records /),
    stored_bytes: first(/^holdfast_store_used_bytes /),
    unflushed_bytes: first(/^holdfast_store_unflushed_bytes /),
  }
}

/** Waits for a pause in the writes. Requests and CPU time are those of all nodes, and the rest is the first node's. */
export function readUsage(endpoints) {
  return until(async () => {
    const before = await readOnce(endpoints)
    await sleep(300)
    const after = await readOnce(endpoints)
    return after.entries === before.entries && after.unapplied === 0 && after
  })
}

/** `records` and `stored_bytes` describe the state file, which is written every few seconds. */
export function readFlushedUsage(endpoints) {
  return until(async () => {
    const usage = await readUsage(endpoints)
    return usage.unflushed_bytes === 0 && usage
  })
}

/** The growth of each figure, divided by `count`. */
export const growth = (before, after, count = 1) =>
  Object.fromEntries(Object.keys(after).map((name) => [name, (after[name] - before[name]) / count]))
