// A tool call that has run must replay, although a deployment has changed or removed its tool. Otherwise the SDK would
// tell the model that the call was invalid, and the model would make it again.
import { asSchema, jsonSchema } from 'ai'

export interface ToolCall {
  toolCallId: string
  toolName: string
  /** JSON text. */
  input: string
}

export interface SchemaOwner {
  inputSchema?: Parameters<typeof asSchema>[0]
}

const REMOVED = 'this tool no longer exists'

/** Undefined for text that is not JSON, which no schema gets to see. */
function inputOf({ input }: ToolCall): string | undefined {
  try {
    return JSON.stringify(JSON.parse(input.trim() || '{}'))
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return undefined
  }
}

/** Undefined for a value with a bigint or a cycle, which a schema can return. */
function jsonOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value)
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    return undefined
  }
}

/** What the application has made of a call that the SDK had rejected. A replay must not depend on another repair. */
export type Repair = Pick<ToolCall, 'toolName' | 'input'>

/** Undefined unless the model's call was repaired before the SDK executed this tool with this input. */
export async function repairOf(
  call: ToolCall,
  toolName: string,
  tool: SchemaOwner,
  input: unknown,
): Promise<Repair | undefined> {
  const [executed, written] = [jsonOf(input), inputOf(call)]
  if (executed === undefined) return undefined
  const repair = { toolName, input: executed }
  if (toolName !== call.toolName || written === undefined) return repair
  if (written === executed) return undefined
  // The schema may only have transformed the input. If it throws, the SDK has taken that as a rejection too.
  const validate = async () => asSchema(tool.inputSchema).validate?.(JSON.parse(written))
  const [result] = await Promise.allSettled([validate()])
  return result.status === 'rejected' || result.value?.success === false ? repair : undefined
}

/** The tool's schema, which also accepts these inputs. */
function widened(tool: SchemaOwner | undefined, inputs: Set<string | undefined>): SchemaOwner['inputSchema'] {
  const schema = tool && asSchema(tool.inputSchema)
  return jsonSchema(() => schema?.jsonSchema ?? {}, {
    async validate(value) {
      const accepted = { success: true, value } as const
      const refused = { success: false, error: new Error(REMOVED) } as const
      const result = schema ? ((await schema.validate?.(value)) ?? accepted) : refused
      return !result.success && inputs.has(JSON.stringify(value)) ? accepted : result
    },
  })
}

/** Changes the tools so that they accept the calls that are stored. Returns the function that undoes it. */
export function acceptStoredCalls(
  tools: Record<string, SchemaOwner | undefined>,
  calls: ToolCall[],
  isStored: (call: ToolCall) => boolean,
  wrap: (name: string, tool: SchemaOwner & { execute(): never }) => SchemaOwner,
): () => void {
  const undos = [...new Set(calls.filter(isStored).map(({ toolName }) => toolName))].map((name) => {
    const own = calls.filter(({ toolName }) => toolName === name)
    const inputs = new Set(own.map(inputOf))
    // A schema does not see the call's id, and a call without a record must not execute with an invalid input.
    for (const call of own) if (!isStored(call)) inputs.delete(inputOf(call))
    const tool = Object.hasOwn(tools, name) ? tools[name] : undefined
    const inputSchema = widened(tool, inputs)
    if (tool) {
      const original = tool.inputSchema
      tool.inputSchema = inputSchema
      return () => (tool.inputSchema = original)
    }
    const execute = (): never => {
      throw new Error(REMOVED)
    }
    // Not enumerable, so that no model is offered it.
    const value = wrap(name, { inputSchema, execute })
    Object.defineProperty(tools, name, { value, configurable: true, enumerable: false })
    return () => delete tools[name]
  })
  return () => undos.forEach((undo) => undo())
}
