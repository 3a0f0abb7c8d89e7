/**
 * The settings of a tool that a program calls. The AI SDK never sees such a call, so we honour each setting in its place, or refuse the tool.
 *
 * In code mode, the model sees only one tool, `run_code`.
 */
import { jsonOf, resultJson } from "@toolscope/adapter/internal/shared/portable"
import { asSchema, type FlexibleSchema, jsonSchema, type ToolExecutionOptions, TypeValidationError } from "ai"
import { isObject } from "effect/Predicate"
import type { Arrival } from "./arrival.ts"
import { findToolCaller } from "./callers.ts"
import type { ToolDefinition } from "./execute.ts"

/** The parts of a tool that a program calls. */
export interface ProgramTool extends ToolDefinition {
  readonly inputSchema?: FlexibleSchema
  readonly contextSchema?: FlexibleSchema
  readonly needsApproval?: unknown
  readonly inputExamples?: ReadonlyArray<{ readonly input: unknown }>
  readonly deferLoading?: boolean
  readonly providerOptions?: object
  readonly onInputStart?: (options: object) => unknown
  readonly onInputAvailable?: (options: object) => unknown
  readonly toModelOutput?: (options: object) => unknown
}

export type ProgramTools = ReadonlyArray<readonly [name: string, definition: ProgramTool]>

/** Says which settings of a tool cannot hold inside a program, and what to do. */
export const listUnsupportedSettings = (
  name: string,
  definition: ProgramTool,
  contract: unknown
): ReadonlyArray<string> => {
  const { deferLoading, providerOptions = {} } = definition
  const alternativeAdvice = "or pass the tool to the AI SDK beside ts.tools"
  const hasUndo = isObject(contract) && typeof contract["compensate"] === "function"
  return [
    deferLoading === true && `${name} has deferLoading, but code lists every tool: remove it, ${alternativeAdvice}`,
    Object.keys(providerOptions).length > 0 &&
      `${name} has providerOptions, but with code the provider sees only run_code: remove them, ${alternativeAdvice}`,
    findToolCaller(definition) !== undefined &&
      `${name} calls other tools, which code hides from it: remove one of the two`,
    hasUndo &&
      mayHideValue(definition) &&
      `${name} has toModelOutput, so with code its compensate would not get the whole value: remove one of the two`
  ].filter((mistake) => mistake !== false)
}

/**
 * Whether `toModelOutput` may hide a part of the value from the model. A tool of the AI SDK's MCP client, which has
 * `_meta`, only changes the form of its value.
 */
export const mayHideValue = (definition: ProgramTool): boolean =>
  definition.toModelOutput !== undefined && !("_meta" in definition)

/** A program can return whatever it gets, so it gets what the model would read. */
export const toProgramValue = async (
  definition: ProgramTool,
  { id, input }: Arrival,
  output: unknown
): Promise<unknown> => {
  if (!mayHideValue(definition)) return output
  const modelOutput = await definition.toModelOutput!({ toolCallId: id, input, output })
  const { reason, value = reason } = modelOutput as { readonly reason?: string; readonly value?: unknown }
  return resultJson(value)
}

/** The description of `run_code`, with the descriptions that depend on the context, and with the examples. */
export const describeRunCode = (
  baseDescription: string,
  tools: ProgramTools
): string | ((options: object) => string) => {
  const describe = (options: object): string => {
    const lines = tools.flatMap(([name, { description, inputExamples = [] }]) => [
      ...(typeof description === "function" ? [`tools.${name}: ${String(description(options))}`] : []),
      ...inputExamples.map(({ input }) => `Example: tools.${name}(${JSON.stringify(jsonOf(input))})`)
    ])
    return lines.length === 0 ? baseDescription : [baseDescription, "", ...lines].join("\n")
  }
  return tools.some(([, { description }]) => typeof description === "function") ? describe : describe({})
}

/** Makes the AI SDK refuse a context of `run_code` that one of the tools does not accept, before the program starts. */
export const combineContextSchemas = (tools: ProgramTools): FlexibleSchema | undefined => {
  if (tools.every(([, { contextSchema }]) => contextSchema === undefined)) return undefined
  const validate = async (value: unknown) => {
    for (const [name, definition] of tools) await validateContext(name, definition, value)
    return { success: true as const, value }
  }
  return jsonSchema({}, { validate })
}

const validateContext = async (name: string, { contextSchema }: ProgramTool, value: unknown): Promise<unknown> => {
  const result = contextSchema === undefined ? undefined : await asSchema(contextSchema).validate?.(value)
  if (result === undefined) return value
  if (result.success) return result.value
  const advice = `with code, ${name} gets toolsContext.run_code, which its contextSchema refuses`
  throw new TypeValidationError({ value, cause: new Error(`${advice}: ${result.error.message}`) })
}

/** Whether {@link prepareExecute} has anything to do. */
export const needsPreparing = ({ contextSchema, onInputAvailable, onInputStart }: ProgramTool): boolean =>
  (contextSchema ?? onInputAvailable ?? onInputStart) !== undefined

/** Does what the AI SDK does before `execute`, and returns the options for it. */
export const prepareExecute = async (
  name: string,
  definition: ProgramTool,
  input: unknown,
  outerOptions: ToolExecutionOptions<any>
): Promise<ToolExecutionOptions<any>> => {
  const options = { ...outerOptions, context: await validateContext(name, definition, outerOptions.context) }
  await definition.onInputStart?.(options)
  await definition.onInputAvailable?.({ ...options, input })
  return options
}
