// examples/chat in Chromium, behind HAProxy. "tools/bench-compare failover --parts browser" measures the pause.
import { test } from 'node:test'

import { BalancedChat } from '../../bench/pauses/balanced-chat.js'

test('an answer arrives whole and once if the node that streams it freezes', async (t) => {
  const chat = new BalancedChat()
  t.after(() => chat.stop())
  await chat.start()
  await chat.freezeDuringAnswer(await chat.nodes(), 5) // It compares each tab and the log with the model's text.
})
