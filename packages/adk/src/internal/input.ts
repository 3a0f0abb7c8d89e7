/**
 * Checks the input of a call where ADK does not, or hides that it has.
 */
import type { BaseTool } from "@google/adk"
import { exactInput, type ExactInput } from "@toolscope/adapter/internal/shared/portable"
import type { ToolCall } from "./callbacks.ts"
import { hasModel, schemaOf } from "./private.ts"

/** The schema that the model reads. Any tool has one, also that of an MCP server. */
export const parametersOf = (tool: BaseTool): unknown => {
  const { parameters, parametersJsonSchema } = tool._getDeclaration() ?? {}
  return parameters ?? parametersJsonSchema
}

/** Keeps the digits of long integers. A workflow that calls a tool itself has no model, which could write them again. */
export const inputOf = ({ tool, toolArgs, toolContext }: ToolCall): ExactInput<ToolCall["toolArgs"]> => {
  if (!hasModel(toolContext.invocationContext)) return { input: toolArgs }
  return exactInput(toolArgs, { schema: () => parametersOf(tool) })
}

/** A `FunctionTool` throws the same error for wrong input as for a failure of its function. */
export const isInvalid = ({ tool, toolArgs }: ToolCall, { message }: Error): boolean => {
  try {
    const { error } = schemaOf(tool).safeParse(toolArgs)
    return error !== undefined && message.endsWith(error.message)
  } catch {
    // the tool has no schema of zod
    return false
  }
}

/** A `FunctionTool` applies the defaults and transforms of zod. Any other tool gets its input as it is. */
export const parseInput = ({ tool, toolArgs }: ToolCall): unknown => schemaOf(tool)?.parse?.(toolArgs) ?? toolArgs
