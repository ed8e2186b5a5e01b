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
  wrap: (tool: SchemaOwner & { execute(): never }) => SchemaOwner,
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
    Object.defineProperty(tools, name, { value: wrap({ inputSchema, execute }), configurable: true, enumerable: false })
    return () => delete tools[name]
  })
  return () => undos.forEach((undo) => undo())
}
