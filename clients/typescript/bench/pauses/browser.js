// For "tools/bench-compare failover": freezes each node of examples/chat once per round, during an answer.
// Prints a line for each: the longest pause in seconds, the task's attempts, and the node's role.
//
// usage: HOLDFASTD=PROGRAM node browser.js TREE ROUNDS
import { setTimeout as sleep } from 'node:timers/promises'

import { BalancedChat } from './balanced-chat.js'

// The answer outlasts the worker's lease, and HAProxy's health checks.
const WORDS = 80
// HAProxy uses a node again after two health checks. The random part varies their phase at the next freeze.
const recover = () => sleep(2000 + 2000 * Math.random())

const [tree, rounds] = process.argv.slice(2)
const chat = new BalancedChat()
try {
  await chat.start(tree)
  for (let round = 0; round < Number(rounds); round++) {
    for (const node of (await chat.nodes()).reverse()) {
      await recover()
      const role = node === (await chat.nodes())[0] ? 'leader' : 'follower'
      const { pause_ms, attempts } = await chat.freezeDuringAnswer([node], WORDS)
      console.log(`${(pause_ms / 1000).toFixed(2)} ${attempts} ${role}`)
    }
  }
} finally {
  await chat.stop()
}
