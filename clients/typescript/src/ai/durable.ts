// Makes each model call and tool call of the SDK's loop a step.
import { gateway, type LanguageModel, type ToolSet } from 'ai'

import * as is from '../arguments.js'
import type { RunningTask } from '../run.js'
import { Loop, type Answer } from './loop.js'
import { generateInStep, streamInStep, type Model } from './model-steps.js'

/** The member of a task through which `durable` reaches the answer that `answerWith` is writing. */
export const ANSWER_WRITER = Symbol.for('holdfast-client.answer-writer')

interface AnsweringTask extends RunningTask {
  [ANSWER_WRITER]?: Answer & { isDurable: boolean }
}

export interface DurableOptions<Tools extends ToolSet> {
  model: LanguageModel
  tools?: Tools
  /** A prefix for the names of the steps. Each further loop of a task needs its own. */
  name?: string
  /** With false, a replay gets each stored answer, whatever its prompt is now. */
  compare_prompt?: boolean
}

/** Settings for `streamText` or `generateText`. */
export interface DurableSettings<Tools extends ToolSet> {
  model: Exclude<LanguageModel, string>
  tools: Tools
  /** The task's attempts replace the SDK's retries. */
  maxRetries: 0
}

const checkOptions = is.object(
  {
    model: is.rule(
      (value) => typeof value === 'string' || 'specificationVersion' in Object(value),
      'a model or its id',
    ),
    tools: is.mapOf(() => true, 'an object of tools'),
    name: is.label,
    compare_prompt: is.boolean,
  },
  ['model'],
)

/** Wraps a model and its tools, so that a later run of the handler continues after their last finished call. */
export function durable<Tools extends ToolSet = ToolSet>(
  task: RunningTask,
  options: DurableOptions<Tools>,
): DurableSettings<Tools> {
  is.runningTask(task, 'task')
  checkOptions(options, 'options')
  const model =
    typeof options.model === 'string'
      ? (globalThis.AI_SDK_DEFAULT_PROVIDER ?? gateway).languageModel(options.model)
      : options.model
  const writer = (task as AnsweringTask)[ANSWER_WRITER]
  if (writer) writer.isDurable = true

  const loop = new Loop(task, options, writer)
  const call = { task, loop, model: model as unknown as Model }
  const calls: Model = {
    doGenerate: (given) => generateInStep({ ...call, options: given }),
    doStream: (given) => streamInStep({ ...call, options: given }),
  }
  const { specificationVersion, provider, modelId, supportedUrls } = model
  // The SDK has no public option for the ids of approval requests.
  const internal = { _internal: { generateId: () => loop.nextId() } }
  return {
    model: { specificationVersion, provider, modelId, supportedUrls, ...calls } as typeof model,
    tools: loop.tools as Tools,
    maxRetries: 0,
    ...internal,
  }
}
