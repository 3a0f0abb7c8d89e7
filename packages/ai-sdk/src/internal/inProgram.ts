/**
 * The settings of a tool that a program calls. The AI SDK never sees such a call, so we honour each setting in its place, or refuse the tool.
 */
import { jsonOf, resultJson } from "@toolscope/adapter/internal/shared/portable"
import { asSchema, type FlexibleSchema, jsonSchema, type ToolExecutionOptions, TypeValidationError } from "ai"
import { isObject } from "effect/Predicate"
import type { Arrival } from "./arrival.ts"
import { callerOf } from "./callers.ts"
import type { Definition } from "./execute.ts"

/** The parts of a tool that a program calls. */
export interface Callable extends Definition {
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

export type Callables = ReadonlyArray<readonly [name: string, definition: Callable]>

/** Says which settings of a tool cannot hold inside a program, and what to do. */
export const notHonoured = (name: string, definition: Callable, contract: unknown): ReadonlyArray<string> => {
  const { deferLoading, providerOptions = {} } = definition
  const beside = "or pass the tool to the AI SDK beside ts.tools"
  const isUndone = isObject(contract) && typeof contract["compensate"] === "function"
  return [
    deferLoading === true && `${name} has deferLoading, but code lists every tool: remove it, ${beside}`,
    Object.keys(providerOptions).length > 0 &&
      `${name} has providerOptions, but with code the provider sees only run_code: remove them, ${beside}`,
    callerOf(definition) !== undefined && `${name} calls other tools, which code hides from it: remove one of the two`,
    isUndone &&
      hidesValue(definition) &&
      `${name} has toModelOutput, so with code its compensate would not get the whole value: remove one of the two`
  ].filter((why) => why !== false)
}

/** A tool of the AI SDK's MCP client, which has `_meta`, only changes the form of its value. */
export const hidesValue = (definition: Callable): boolean =>
  definition.toModelOutput !== undefined && !("_meta" in definition)

/** A program can return whatever it gets, so it gets what the model would read. */
export const valueOf = async (definition: Callable, { id, input }: Arrival, output: unknown): Promise<unknown> => {
  if (!hidesValue(definition)) return output
  const shown = await definition.toModelOutput!({ toolCallId: id, input, output })
  const { reason, value = reason } = shown as { readonly reason?: string; readonly value?: unknown }
  return resultJson(value)
}

/** The description of `run_code`, with the descriptions that depend on the context, and with the examples. */
export const descriptionOf = (fixed: string, tools: Callables): string | ((options: object) => string) => {
  const describe = (options: object): string => {
    const lines = tools.flatMap(([name, { description, inputExamples = [] }]) => [
      ...(typeof description === "function" ? [`tools.${name}: ${String(description(options))}`] : []),
      ...inputExamples.map(({ input }) => `Example: tools.${name}(${JSON.stringify(jsonOf(input))})`)
    ])
    return lines.length === 0 ? fixed : [fixed, "", ...lines].join("\n")
  }
  return tools.some(([, { description }]) => typeof description === "function") ? describe : describe({})
}

/** Makes the AI SDK refuse a context of `run_code` that one of the tools does not accept, before the program starts. */
export const contextSchemaOf = (tools: Callables): FlexibleSchema | undefined => {
  if (tools.every(([, { contextSchema }]) => contextSchema === undefined)) return undefined
  const validate = async (value: unknown) => {
    for (const [name, definition] of tools) await contextOf(name, definition, value)
    return { success: true as const, value }
  }
  return jsonSchema({}, { validate })
}

const contextOf = async (name: string, { contextSchema }: Callable, value: unknown): Promise<unknown> => {
  const result = contextSchema === undefined ? undefined : await asSchema(contextSchema).validate?.(value)
  if (result === undefined) return value
  if (result.success) return result.value
  const advice = `with code, ${name} gets toolsContext.run_code, which its contextSchema refuses`
  throw new TypeValidationError({ value, cause: new Error(`${advice}: ${result.error.message}`) })
}

/** Whether {@link prepare} has anything to do. */
export const needsPreparing = ({ contextSchema, onInputAvailable, onInputStart }: Callable): boolean =>
  (contextSchema ?? onInputAvailable ?? onInputStart) !== undefined

/** Does what the AI SDK does before `execute`, and returns the options for it. */
export const prepare = async (
  name: string,
  definition: Callable,
  input: unknown,
  given: ToolExecutionOptions<any>
): Promise<ToolExecutionOptions<any>> => {
  const options = { ...given, context: await contextOf(name, definition, given.context) }
  await definition.onInputStart?.(options)
  await definition.onInputAvailable?.({ ...options, input })
  return options
}
