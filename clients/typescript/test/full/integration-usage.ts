// What a user writes with the checkpointer, the store and the session. It is checked and run as ESM and as CommonJS.
import { Command, MessagesAnnotation, START, StateGraph } from '@langchain/langgraph'
import { Agent, Runner, run, type RunState, type Session } from '@openai/agents-core'
import session from 'express-session'
import { Holdfast, type RunningTask } from 'holdfast-client'
import { HoldfastStore } from 'holdfast-client/express-session'
import { HoldfastSaver, HoldfastStore as MemoryStore, type Thread } from 'holdfast-client/langgraph'
import { HoldfastSession } from 'holdfast-client/openai-agents'

declare module 'express-session' {
  interface SessionData {
    user: string
  }
}

const hf = new Holdfast()
const store = new HoldfastStore(hf, { userIdOf: (data) => data.user })
const saver = new HoldfastSaver(hf)
const chat: Session = new HoldfastSession(hf, 'chat', { user_id: 'ada' })
const graph = new StateGraph(MessagesAnnotation)
  .addNode('model', () => ({ messages: ['hello'] }))
  .addEdge(START, 'model')
  .compile({ checkpointer: saver, store: new MemoryStore(hf, { user: (labels) => labels[1] }) })

export async function handle(task: RunningTask<string>): Promise<unknown[]> {
  const config = { configurable: { thread_id: task.session_id } }
  const { messages } = await graph.invoke(...(await saver.prepare(task, { messages: [task.payload] }, config)))
  await graph.invoke(...(await saver.prepare(task, new Command({ resume: true }), config)))
  const stream = await saver.prepare(task, { messages }, { ...config, streamMode: 'updates', durability: 'sync' })
  for await (const update of await graph.stream(...stream)) console.log(update.model?.messages)
  await graph.stream(...(await saver.prepare(task, null, { ...config, streamMode: ['values', 'custom'], tags: ['a'] })))
  // @ts-expect-error -- the input keeps its type
  await graph.invoke(...(await saver.prepare(task, { messages: 7 }, config)))

  const threads: Thread[] = []
  for await (const thread of saver.threads()) threads.push(thread)
  const result = await run(new Agent({ name: 'a' }), task.payload, { session: HoldfastSession.of(task) })
  // @ts-expect-error -- the option is user_id
  return [result.finalOutput, threads, new HoldfastSession(hf, 'chat', { userId: 'ada' })]
}

export async function answer(task: RunningTask<string>, state?: RunState<undefined, Agent>): Promise<string | undefined> {
  const [agent, runner] = [new Agent({ name: 'a' }), new Runner()]
  const options = { runConfig: runner.config }
  await HoldfastSession.run(task, task.payload, (input, more) => runner.run(agent, input, more), options)
  const result = await HoldfastSession.run(task, state ?? task.payload, (input, more) => run(agent, input, more), {
    runConfig: {},
  })
  return result.finalOutput
}

export const middleware = session({ store, secret: 'secret', resave: false, saveUninitialized: false })
void chat.getSessionId().then((id) => console.log(id, store instanceof session.Store, graph.checkpointer === saver))
