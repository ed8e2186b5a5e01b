// Makes each model call and tool call of the SDK's loop a step, and names those steps.
import { gateway, type LanguageModel, type ToolSet } from 'ai'

import * as is from '../arguments.js'
import { segmentOf } from '../langgraph/layout.js'
import type { RunningTask } from '../run.js'
import { generateInStep, streamInStep, type Model, type ModelCall } from './model-steps.js'
import { executeInStep, type Execute } from './tool-steps.js'

/** The member of a task through which `durable` reaches the answer that `answerWith` is writing. */
export const ANSWER_WRITER = Symbol.for('holdfast-client.answer-writer')

interface AnsweringTask extends RunningTask {
  [ANSWER_WRITER]?: { isDurable: boolean; readonly stepPrefix: string }
}

export interface DurableOptions<Tools extends ToolSet> {
  model: LanguageModel
  tools?: Tools
  /** A prefix for the names of the steps. Each further loop of a task needs its own. */
  name?: string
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

  const loop = options.name === undefined ? '' : `${options.name}/`
  let prefix = loop
  let number = 0
  const uses = new Map<string, number>()

  function nextCall(given: ModelCall['options'], answerPrefix = ''): ModelCall {
    prefix = answerPrefix + loop
    uses.clear()
    return { task, name: `${prefix}model/${++number}`, model: model as unknown as Model, options: given }
  }

  /** Some providers give all calls of one response the same id. */
  function toolStepName(id: string): string {
    const use = (uses.get(id) ?? 0) + 1
    uses.set(id, use)
    return `${prefix}tool/${number}/${segmentOf(id)}${use > 1 ? `/${use}` : ''}`
  }

  const { specificationVersion, provider, modelId, supportedUrls } = model
  const calls: Model = {
    doGenerate: (given) => generateInStep(nextCall(given)),
    doStream: (given) => streamInStep(nextCall(given, writer?.stepPrefix)),
  }
  const tools = Object.entries(options.tools ?? {}).map(([name, tool]: [string, unknown]) => {
    const given = tool as { execute: Execute } | undefined
    return [name, given?.execute ? { ...given, execute: executeInStep(task, given, toolStepName) } : tool]
  })
  return {
    model: { specificationVersion, provider, modelId, supportedUrls, ...calls } as typeof model,
    tools: Object.fromEntries(tools) as Tools,
    maxRetries: 0,
  }
}
